/** Finds the results that an operator has given in a retry. */
import { isMarker } from "./fold-record.ts";
import type { Replay } from "./replay.ts";
import { isAction } from "./step.ts";

/**
 * The steps that the code has reached, and whose results an operator has given. Only those that no step has followed count, because only
 * their results can still be corrected by another retry.
 */
export function correctableSteps({ history, cursor }: Replay): readonly string[] {
  if (history.lastReset === 0) return [];
  const steps = [...history.steps.values()];
  const followed = new Set(steps.map(({ after }) => after));
  return steps.flatMap(({ name, kind, state, number, attempts }) => {
    // A given result directly follows its reset. Work that has really run has an attempt, or a request between its reset and its result.
    const isGiven = attempts === 0 && history.resets.get(name)?.number === number - 1;
    const hasResult = state === "succeeded" && isAction(kind) && !isMarker(name);
    return isGiven && hasResult && cursor.hasReached(name) && !followed.has(number) ? name : [];
  });
}
