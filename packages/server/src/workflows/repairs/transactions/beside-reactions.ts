/**
 * A graph goes on after an optional step has failed, and a later child run may then roll the whole order back. The optional step is no effect
 * of that graph, so no question about the graph's steps covers it. Its child would go on, and keep a charge that was refunded.
 */
import type { FailedChild } from "./child-fates.ts";

/**
 * Tells for a failed child whether it is below such a step, and a reaction is below another step of the same graph. The items of one step stay
 * independent of each other. Otherwise an answer for the refunded items would also repeat the charges of the others.
 *
 * @param reacted the children that have reacted to their failures
 */
export function besideReactions(reacted: readonly FailedChild[]): (child: FailedChild) => boolean {
  const stepsByRun = new Map<string, Set<number>>();
  for (const { runId, step } of reacted.flatMap(({ places }) => places))
    stepsByRun.set(runId, (stepsByRun.get(runId) ?? new Set<number>()).add(step));
  return ({ places }) =>
    places.some(
      ({ runId, step, isPassed }) =>
        isPassed &&
        stepsByRun
          .get(runId)
          ?.values()
          .some((other) => other !== step),
    );
}
