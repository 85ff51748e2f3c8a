/** Sums up why the jobs of each task do not move, for the list of tasks. */
import { FOUND_MAX, isCountExact, sizeOf, type Found } from "../../risks/domain/risk-list.ts";
import { RISK_KINDS, RISKS } from "../../risks/domain/risks.ts";
import type { Stall } from "./work-health.ts";

/** The kinds of risk that report stalled jobs of a task. */
export const STALL_KINDS = RISK_KINDS.filter(
  (kind) => RISKS[kind].harm === "stalled" && RISKS[kind].isOfTasks,
);

/**
 * One stall for each task, queue and kind.
 *
 * @param found the subjects of {@link STALL_KINDS}
 * @param paused the queued jobs that wait for the end of a pause
 * @returns undefined if a check has failed, because a shorter list would look like an all-clear
 */
export function stallsOf(
  found: readonly Found[],
  paused: readonly Pick<Stall, "task" | "queue" | "count">[],
): readonly Stall[] | undefined {
  if (found.some(({ kind }) => kind === "check_failed")) return undefined;
  const stalls = new Map<string, Stall>();
  for (const subject of found) {
    const { task, queue, kind } = subject;
    if (task === undefined) continue;
    const key = JSON.stringify([task, queue, kind]);
    const known = stalls.get(key);
    stalls.set(key, {
      ...{ task, queue, kind },
      cause: RISKS[kind].what,
      count: (known?.count ?? 0) + sizeOf(subject),
      isCountExact: known?.isCountExact !== false && isCountExact(subject),
    });
  }
  const pauses = paused.map((one): Stall => ({
    ...one,
    kind: "paused",
    cause: RISKS.paused.what,
    isCountExact: one.count < FOUND_MAX,
  }));
  return [...stalls.values(), ...pauses];
}
