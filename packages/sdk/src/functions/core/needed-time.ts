/** The time that a worker with a deadline must have left to start a step. It is the step's timeout, unless the SDK overrides it. */

const NEEDED_MS = new WeakMap<object, number>();

/** Declares how long one of the SDK's own steps needs. A short timeout would instead fail the step during an outage, on every worker. */
export function needing<Code extends object>(ms: number, run: Code): Code {
  NEEDED_MS.set(run, ms);
  return run;
}

/** Marks one of the SDK's own steps that is instant and safe to repeat, so that it may start before any deadline. */
export function brief<Code extends object>(run: Code): Code {
  return needing(-Infinity, run);
}

/** @returns the time that the step needs, or 0 if that is unbounded */
export function neededMs(code: {
  readonly run: object;
  readonly timeoutMs: number;
  readonly neededMs?: number | undefined;
}): number {
  return NEEDED_MS.get(code.run) ?? code.neededMs ?? code.timeoutMs;
}
