/** What servers of 0.1.0 need in the state of a run, which they may advance during a rolling upgrade. */
import { hasEnded, TOP, type RunState } from "../../runs/domain/run-state.ts";
import type { RunDraft } from "./run-draft.ts";

/**
 * They end a block when its count is 0. They would never start a step that only waits for a dependency which they do not know, so
 * it counts too: its run then waits for a newer server, and does not succeed without the step.
 */
export function countRunning(run: RunDraft): RunState["running"] {
  const isOverlooked = (step: number): boolean => {
    const { block, needs = [] } = run.stepAt(step);
    const isTurn =
      block === undefined
        ? run.isFinally(step) === (run.state.isClosing === true)
        : run.steps.get(block) === "running";
    if (!isTurn || run.steps.get(step) !== "pending" || run.isStopped(step)) return false;
    return needs.every((need) => hasEnded(run.steps.get(need)));
  };
  const counts: RunState["running"] = {};
  for (const step of [...run.runningSteps(), ...run.graph.derived.filter(isOverlooked)]) {
    const { block = TOP } = run.stepAt(step);
    counts[block] = (counts[block] ?? 0) + 1;
  }
  return counts;
}
