/** What servers of 0.1.0 need in the state of a run, which they may advance during a rolling upgrade. */
import { hasEnded, TOP, type RunState } from "../../runs/domain/run-state.ts";
import type { RunDraft } from "./run-draft.ts";

/**
 * Counts the running steps of each block. A server of 0.1.0 ends a block when its count is 0.
 *
 * Such a server would never start a step that only waits for a dependency which it does not know. So that step is counted too: the run then
 * waits for a newer server, instead of succeeding without the step.
 */
export function countRunning(run: RunDraft): RunState["running"] {
  const isOverlooked = (step: number): boolean => {
    const { block, needs = [] } = run.stepAt(step);
    const isBlockOpen =
      block === undefined
        ? run.isFinally(step) === (run.state.isClosing === true)
        : run.steps.get(block) === "running";
    if (!isBlockOpen || run.steps.get(step) !== "pending" || run.isStopped(step)) return false;
    return needs.every((need) => hasEnded(run.steps.get(need)));
  };
  const counts: RunState["running"] = {};
  for (const step of [...run.runningSteps(), ...run.graph.derived.filter(isOverlooked)]) {
    const { block = TOP } = run.stepAt(step);
    counts[block] = (counts[block] ?? 0) + 1;
  }
  return counts;
}
