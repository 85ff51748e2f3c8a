/** Foresees which steps of a graph a repair starts from their beginning. reset-steps.ts carries that out, but a plan must not change the run. */
import { namesIn } from "../../../base/expression/template-input.ts";
import { FINALLY, stepsFrom } from "../../runs/domain/program-graph.ts";
import type { Repair } from "../../runs/domain/run-state.ts";
import { isAll, scopeOf } from "./commands.ts";
import type { GraphRun } from "./graph-run.ts";

/**
 * The steps that a repair starts from their beginning. A continued step is not among them, but the steps after it
 * are, and so are the steps after the blocks around it. A redrive names its step, but only continues it.
 *
 * @param answered the steps that the operator's answers start from their beginning
 */
export function restartedBy(
  run: GraphRun,
  command: Repair,
  answered: readonly number[] = [],
): ReadonlySet<number> {
  const { isFinally, reset, continued } = scopeOf(run, command);
  const restarted = new Set([
    ...reset,
    ...answered,
    ...(command.kind === "skipped" ? [command.step] : []),
    ...stepsFrom(run.program, command.kind === "rerun" ? [command.step] : []),
    ...(isFinally ? [] : run.childrenOf(FINALLY)),
  ]);
  /** The steps whose results no longer hold. */
  const changed = new Set<number>();
  const addFollowers = (step: number): void => {
    for (const at of [step, ...run.blocksAround(step)]) {
      changed.add(at);
      for (const next of run.graph.next[at] ?? []) {
        // As in `resetSteps`, a step with `needsAny` is not reset while another of its needs is still succeeded.
        const { any = [] } = run.graph.dependencies[next] ?? {};
        const hasOther = any.some((one) => run.steps.get(one) === "succeeded" && !changed.has(one));
        if (!any.includes(at) || !hasOther) restarted.add(next);
      }
    }
  };
  for (const step of continued) addFollowers(step);
  // The loop also visits the steps that it adds to the set.
  for (const step of restarted) {
    for (const inner of run.childrenOf(step)) restarted.add(inner);
    addFollowers(step);
  }
  return restarted;
}

/**
 * Whether an `each` or a loop starts again with a list that may differ. Items get their keys by position, so the key of one payee could go to
 * another.
 */
export function mayListChange(
  run: GraphRun,
  command: Repair,
  step: number,
  restarted: ReadonlySet<number>,
): boolean {
  const { action, reads = [] } = run.stepAt(step);
  if (!("items" in action) || !restarted.has(step)) return false;
  const names = namesIn(action.items);
  if (names.has("variables") || (isAll(command) && names.size > 0)) return true;
  return reads.some((read) => restarted.has(read) && names.has(run.stepAt(read).name));
}
