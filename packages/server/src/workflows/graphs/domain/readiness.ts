/** What the dependencies of a step say about it. */
import { shownState } from "../../runs/domain/program-graph.ts";
import { hasEnded, type StepState } from "../../runs/domain/run-state.ts";
import type { RunDraft } from "./run-draft.ts";

export type Readiness = "ready" | "pending" | "skipped" | "blocked";

export function readiness(run: RunDraft, step: number): Readiness {
  const { when } = run.stepAt(step);
  const { all = [], any = [] } = run.graph.dependencies[step] ?? {};
  const hasWinner = any.some((need) => run.steps.get(need) === "succeeded");
  let hasFailed = false;
  // With `needsAny`, one success is enough, and the other alternatives no longer count. The reverse order is an optimisation: the last
  // dependency is the most likely to be still running.
  for (const need of (hasWinner ? all : [...all, ...any]).toReversed()) {
    const state = passedState(run, need);
    if (!hasEnded(state)) return "pending";
    const isLenient = when === undefined && run.stepAt(need).isPermissive === true;
    hasFailed ||= state === "blocked" || (state === "failed" && !isLenient);
  }
  if (when === "ended") return "ready";
  if (when === "failed") return hasFailed ? "ready" : "skipped";
  if (hasFailed) return "blocked";
  return any.length > 0 && !hasWinner ? "skipped" : "ready";
}

/**
 * The state of a step as the steps that depend on it see it. A step that an operator has skipped or kept has its state before its own
 * dependencies have ended, so it passes on their state. Otherwise, in `charge`, `notify`, `ship`, skipping `notify` would ship before the
 * charge.
 */
export function passedState(run: RunDraft, step: number): StepState {
  if (run.isKept(step)) {
    // A kept step is succeeded even before its block has started. Later steps must also wait for the dependencies of that block.
    const { block } = run.stepAt(step);
    const around = block !== undefined && !run.state.entered?.[block] && passedState(run, block);
    if (around === "pending" || around === "blocked") return around;
    const passed = readiness(run, step);
    return passed === "ready" || passed === "skipped" ? "succeeded" : passed;
  }
  for (let at: number | undefined = step; at !== undefined; at = run.stepAt(at).block) {
    if (run.isPassedOver(at)) {
      const passed = readiness(run, at);
      return passed === "ready" ? "skipped" : passed;
    }
    if (run.steps.get(at) !== "pending") break;
  }
  return shownState(run.program, run.steps, step);
}

/** Whether none of the steps directly in a block will do anything more. */
export function isOver(run: RunDraft, block: number): boolean {
  const isOpen = (step: number): boolean =>
    run.isStopped(step) ? run.steps.get(step) === "running" : !hasEnded(passedState(run, step));
  return run.childrenOf(block).findLast(isOpen) === undefined;
}
