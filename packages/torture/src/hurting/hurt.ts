/** Inflicts the planned faults, several at a time. */
import { setTimeout as sleep } from "node:timers/promises";

import { planFaults, type Fault, type Faults, type Part } from "../faults.ts";

export interface HurtOptions {
  readonly seed: number;
  readonly durationMs: number;
  /** It ends earlier after this number of faults. */
  readonly faultsMax?: number | undefined;
  /** Faults at the same time. @default 1 */
  readonly overlapMax?: number | undefined;
  /** Told each fault, and what is waited for. */
  readonly say: (text: string) => void;
}

/** The next fault is chosen among this many planned ones. If the first must wait for a long fault, a later one can overlap that fault. */
const LOOK_AHEAD = 8;

/**
 * Begins faults in the order of the plan until the time is up, and waits for their ends. Two faults of one part never overlap: the end of
 * one would undo the other, for example by starting a process that is meant to be dead.
 *
 * @param pause waits between two faults
 * @returns how many there were
 */
export async function hurt(
  faults: Faults,
  { seed, durationMs, faultsMax, overlapMax = 1, say }: HurtOptions,
  pause: (ms: number) => Promise<unknown> = sleep,
): Promise<number> {
  const startedAtMs = performance.now();
  const lasting = new Map<Promise<unknown>, readonly Part[]>();
  const errors: unknown[] = [];
  let count = 0;
  const plan = planFaults(seed, [...faults.keys()]);
  const planned: Fault[] = [];
  const isFree = ({ kind }: Fault): boolean =>
    lasting.size < overlapMax &&
    ![...lasting.values()].flat().some((part) => faults.get(kind)?.parts.includes(part));
  for (;;) {
    while (planned.length < LOOK_AHEAD) planned.push(plan.next().value);
    const fault = planned.find(isFree);
    if (fault === undefined) {
      await Promise.race(lasting.keys());
      continue;
    }
    planned.splice(planned.indexOf(fault), 1);
    const { parts = [], inflict } = faults.get(fault.kind) ?? {};
    await pause(fault.afterMs);
    const atMs = performance.now() - startedAtMs;
    if (inflict === undefined || atMs > durationMs || count === faultsMax || errors.length > 0)
      break;
    say(`${String(Math.round(atMs / 1_000)).padStart(5)} s  ${fault.kind}`);
    const over: Promise<unknown> = inflict(fault)
      .catch((error: unknown) => errors.push(error))
      .finally(() => lasting.delete(over));
    lasting.set(over, parts);
    count += 1;
  }
  // Also after an error, so that no process stays halted.
  await Promise.all(lasting.keys());
  if (errors.length > 0) throw errors[0];
  return count;
}
