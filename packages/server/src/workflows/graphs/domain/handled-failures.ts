/**
 * A child can begin again as part of a whole `each` or loop, under its old idempotency keys. If the child has refunded a charge after a failure, its
 * failed step would then run, and the charge would not. The plan of the repair and the child itself both use the list of this file. If the two lists
 * differed, the child would refuse for a reason that the operator was never asked about.
 */
import type { Program } from "../../definitions/domain/program.ts";
import { FAILED_STEP_PATTERN } from "../../runs/domain/run-state.ts";
import { hasLeftovers, stepWithLeftovers } from "./compensate.ts";
import { effectsOf, reactionsOf } from "./graph-effects.ts";
import type { GraphRun } from "./graph-run.ts";
import { mayReactToFailure } from "./reactions.ts";
import { willSucceed } from "./refusals.ts";
import type { RunDraft } from "./run-draft.ts";

/** The workflow that a failure has started is no step, so questions use this name for it. */
export const FAILURE_WORKFLOW = "onFailure";

/** The failure workflows of Conductor's executions keep Conductor's rules, and raise no questions. */
export function hasFailureWorkflow({ onFailure, dialect }: Program): boolean {
  return onFailure !== undefined && dialect === undefined;
}

/** Whether the run's failure workflow may have reversed the effects that the run has at present. */
export function isFailureFollowed(run: GraphRun): boolean {
  return (
    hasFailureWorkflow(run.program) && (run.state.isFailureFollowed === true || hasFailed(run))
  );
}

/**
 * Records in a reopened run that it had failed. Call it before the events of a decision. A failed child can refuse its parent's retry, wait
 * in a pause, and be cancelled there, after which its steps and ending no longer show the failure. Without the record, its `onFailure` workflow
 * would refund a second time, or the next repair would overlook the refund.
 */
export function rememberFailure(run: RunDraft): void {
  if (run.program.onFailure === undefined || !hasFailed(run)) return;
  run.state.executionsAtFailure = run.state.executions;
  run.state.isFailureFollowed = true;
}

function hasFailed(run: GraphRun): boolean {
  const { isClosed, resolving } = run.state;
  // While an operator undoes a step of a cancelled run, that compensation is unfinished, although the run has not failed.
  return isClosed === true && resolving === undefined && endsAsFailed(run);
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

/**
 * The names of a run's reactions to a failure. The run may have succeeded anyway, if the failed step was optional. A `finally` after success does
 * not count, because the repetition then sends every request under its old key, and changes nothing.
 */
export function reactionsToFailure(run: GraphRun): readonly string[] {
  const names = [...reactedSteps(run)].map((step) => run.stepAt(step).name);
  return isFailureFollowed(run) ? [...names, FAILURE_WORKFLOW] : names;
}

function reactedSteps(run: GraphRun): ReadonlySet<number> {
  const hasFailedStep = new RegExp(FAILED_STEP_PATTERN).test(run.steps.toString());
  if (run.facts.dialect.isRepairPlain || !mayReactToFailure(run.program, hasFailedStep))
    return new Set();
  const effects = effectsOf(run, { kind: "retried", isAll: true });
  return new Set(
    hasFailedStep ? reactionsOf(effects) : effects.flatMap((one) => one.forgottenReactions),
  );
}
