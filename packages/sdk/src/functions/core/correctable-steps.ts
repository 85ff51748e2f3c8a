/** Finds the results that an operator has given in a retry. */
import { isMarker } from "./fold-record.ts";
import type { Replay } from "./replay.ts";
import { isAction } from "./step.ts";

/** The steps with such a result that the code has reached. It can be corrected until another step follows it. */
export function correctableSteps({ history, cursor }: Replay): readonly string[] {
  if (history.lastReset === 0) return [];
  const steps = [...history.steps.values()];
  const followed = new Set(steps.map(({ after }) => after));
  return steps.flatMap(({ name, kind, state, number, attempts }) => {
    // Work that has run has an attempt, or a request between its reset and its result.
    const isGiven = attempts === 0 && history.resets.get(name)?.number === number - 1;
    const hasResult = state === "succeeded" && isAction(kind) && !isMarker(name);
    return isGiven && hasResult && cursor.hasReached(name) && !followed.has(number) ? name : [];
  });
}
