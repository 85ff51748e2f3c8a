/** The time that a worker with a deadline must have left to start a step: its timeout, unless the SDK knows better. */

const NEEDED_MS = new WeakMap<object, number>();

/** Marks the code of a step of the SDK. A shorter timeout would not do: it would fail the step during an outage, on every worker. */
export function needing<Code extends object>(ms: number, run: Code): Code {
  NEEDED_MS.set(run, ms);
  return run;
}

/** For a step of the SDK that takes no time to speak of, and can be repeated. It fits before any deadline. */
export function brief<Code extends object>(run: Code): Code {
  return needing(-Infinity, run);
}

/** @returns 0 without a bound */
export function neededMs(code: {
  readonly run: object;
  readonly timeoutMs: number;
  readonly neededMs?: number | undefined;
}): number {
  return NEEDED_MS.get(code.run) ?? code.neededMs ?? code.timeoutMs;
}
