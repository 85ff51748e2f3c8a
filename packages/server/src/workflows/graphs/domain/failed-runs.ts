/** Whether a graph that has nothing left to do counts as failed. Its `onFailure` workflow depends on that. */
import { hasLeftovers, stepWithLeftovers } from "./compensate.ts";
import type { GraphRun } from "./graph-run.ts";
import { willSucceed } from "./refusals.ts";
import type { RunDraft } from "./run-draft.ts";

/**
 * Records in a reopened run that it had failed. Call it before the events of a decision. A failed child can refuse its parent's retry, wait
 * in a pause, and be cancelled there, after which its steps and ending no longer show the failure. Without the record, its `onFailure` workflow
 * would refund a second time.
 */
export function rememberFailure(run: RunDraft): void {
  const { state, program } = run;
  // While an operator undoes a step of a cancelled run, that compensation is unfinished, although the run has not failed.
  const hasEnded = state.isClosed === true && state.resolving === undefined;
  if (program.onFailure !== undefined && hasEnded && endsAsFailed(run))
    state.executionsAtFailure = state.executions;
}

/**
 * Whether a run that has nothing left to do ends as `failed`. A cancelled run with unfinished compensations does, so that `onFailure` and
 * notifications report it, unless the cancel was forced.
 */
export function endsAsFailed(run: GraphRun): boolean {
  const { state } = run;
  const isUnfinished = hasLeftovers(state) || stepWithLeftovers(run) !== undefined;
  if (state.ending?.state === "cancelled") return isUnfinished && state.isForced !== true;
  return isUnfinished || !willSucceed(run);
}
