/**
 * Carries out the repair of a graph, and then the operator's answers to the questions of graph-questions.ts. repair-rules/README.md has the
 * rule and its terms.
 */
import { RefusedChange, UnchangedRun } from "../../runs/domain/decision.ts";
import { stepsFrom } from "../../runs/domain/program-graph.ts";
import { warnOfRepair } from "../../repair-rules/domain/dangers.ts";
import { warnOfRefusal } from "../../repair-rules/domain/decided-child.ts";
import {
  UndecidedRepair,
  undecidedText,
  UnsafeRepair,
} from "../../repair-rules/domain/decisions.ts";
import type { PlannedStep, RetryDecision } from "../../runs/domain/retry-plan.ts";
import type { Repair } from "../../runs/domain/run-state.ts";
import { warn } from "../../runs/domain/unresolved.ts";
import { applyDeferred, repair, repeat, skipStep } from "./commands.ts";
import { hasLeftovers } from "./compensate.ts";
import { noteSkippedEffect } from "./graph-effects.ts";
import {
  answerOf,
  isRenewed,
  planGraphRepair,
  restartedSteps,
  runsAgain,
  sparedSteps,
  type GraphPlan,
  type Question,
} from "./graph-questions.ts";
import { reactionsToFailure } from "./handled-failures.ts";
import { renew } from "./keys.ts";
import { planRetry } from "./plan-retry.ts";
import { refusalOf, willSucceed } from "./refusals.ts";
import { releaseKept, resetSteps } from "./reset-steps.ts";
import type { RunDraft } from "./run-draft.ts";
import { freeKey } from "./spent-keys.ts";

export const STILL_STOPPING = "The run is still stopping. Wait for its end, and decide then.";

/**
 * Carries out a repair and its decisions. It can change the run before it throws, so the caller must then discard the run.
 *
 * @returns what the repair does with each step
 * @throws RefusedChange, UnchangedRun
 */
export function repairGraph(
  run: RunDraft,
  command: Repair,
  plan: GraphPlan = planGraphRepair(run, command),
): readonly PlannedStep[] {
  const { state } = run;
  const { questions, undecided, warnings } = plan;
  const continuesWork = !hasLeftovers(state);
  const renewed = questions.filter(isRenewed).map(({ step }) => step);
  const rerun = stepsFrom(run.program, command.kind === "rerun" ? [command.step] : []);
  const repeated = new Set([...questions.filter(runsAgain).map(({ step }) => step), ...rerun]);
  if (command.kind === "skipped") noteSkippedEffect(run, command.step);
  const deferredCount = state.deferred?.length ?? 0;
  const steps = planRetry(run, new Set([...renewed, ...rerun]), () => {
    const released = updateKept(run, questions, repeated);
    repair(run, plan.command, plan.permitted);
    // This comes after `repair`, so that the operator is not asked questions about a repair that would be refused anyway.
    if (undecided.length > 0 && command.isDryRun !== true) throw new UndecidedRepair(undecided);
    // A deferred repair is applied later without its answers, which would lose them.
    const isDeferred = (state.deferred?.length ?? 0) > deferredCount;
    if (isDeferred && questions.length > 0) throw new UnsafeRepair(STILL_STOPPING);
    carryOut(run, questions, released);
  });
  delete state.executionsAtFailure;
  if (continuesWork) delete state.isFailureFollowed;
  for (const text of warnings) warnOfRepair(state, text);
  const keeps = questions
    .filter((one) => answerOf(one) === "happened" && !one.isPartial)
    .map(({ name }): PlannedStep => ({ step: name, action: "keep", isNewKey: false }));
  const listed = new Set([...undecided, ...keeps].map(({ step }) => step));
  return [...undecided, ...keeps, ...steps.filter(({ step }) => !listed.has(step))];
}

/**
 * Applies the first deferred repair, unless it has questions that no operator was asked.
 *
 * In a state of schema 0199 or earlier, a deferred repair with `isPlain` was accepted without its questions, and so may a redrive have been.
 * If it ran after the refund that it has waited for, the order would ship unpaid.
 *
 * @returns whether there was a deferred repair
 */
export function continueDeferred(run: RunDraft): boolean {
  const [command] = run.state.deferred ?? [];
  if (command === undefined) return false;
  const mayBeUnasked =
    command.kind === "redriven" || ("isPlain" in command && command.isPlain === true);
  const questions = mayBeUnasked
    ? planGraphRepair(run, { ...command, decisions: undefined }).undecided
    : [];
  if (questions.length === 0) return applyDeferred(run);
  run.state.deferred?.shift();
  warn(
    run.state,
    `A repair that had waited for the run to stop was not applied. ${undecidedText(questions)}`,
  );
  return true;
}

/**
 * Retries a child run because its parent was repaired. No operator can be asked at this point, so it uses the decisions that the parent's
 * repair has stored in the child. If a question has no stored decision, the child is not retried and ends with its old failure.
 *
 * @param isRepeated the parent has reset the child's step, so the child begins again
 */
export function retryForParent(run: RunDraft, isRepeated: boolean): void {
  const { state } = run;
  const isAll = isRepeated || state.repeat !== undefined;
  const { hasOuterReaction } = state.fromParent ?? {};
  const decisions = takeParentDecisions(run);
  // A child that is live or has succeeded has no failure to end with. If it has decisions, it was retried directly, and they are out of date.
  const hasFailed = state.isClosed === true && !willSucceed(run);
  if (isRepeated && decisions === undefined && state.isRepeatPlanned === true)
    return repeatAsPart(run, hasFailed);
  // `repeat` runs every step again under its old key. With decisions, that would send a refunded charge under its old key, and ship unpaid.
  if (isAll && (decisions === undefined || !hasFailed)) {
    // The parent's plan does not list these questions if a function gives the child another input, or if the parent has more failed children
    // than one repair plans.
    const unforeseen = planGraphRepair(run, { kind: "retried", isAll }, run.facts.id).undecided;
    if (unforeseen.length === 0) return repeat(run);
    if (!hasFailed) return failInsteadOfRepeat(run, unforeseen);
  }
  const command = { kind: "retried", decisions, hasOuterReaction, isAll } as const;
  try {
    const plan = planGraphRepair(run, command, run.facts.id);
    if (plan.undecided.length > 0) throw new UndecidedRepair(plan.undecided);
    const refusal = refusalOf(run, command, plan.permitted);
    if (refusal !== undefined) throw new RefusedChange(refusal);
    delete state.repeat;
    return void repairGraph(run, command, plan);
  } catch (error) {
    if (error instanceof RefusedChange) warnOfRefusal(state, error);
    else if (!(error instanceof UnchangedRun)) throw error;
  }
  // The child's results are still from its earlier input, so the parent's next repair must begin it again.
  if (isAll) state.repeat = "cancelled";
}

/**
 * Repeats a child as part of an `each` or loop above it. The question about that whole step covers the child, except for the child's
 * reactions to a failure. The operator must have cleared those.
 */
function repeatAsPart(run: RunDraft, hasFailed: boolean): void {
  const { state } = run;
  const reactions = state.harmlessAt === state.executions ? [] : reactionsToFailure(run);
  if (reactions.length === 0) return repeat(run);
  const questions = reactions.map((step): PlannedStep => ({
    step,
    action: "decide",
    isNewKey: false,
    danger: "reaction",
  }));
  if (!hasFailed) return failInsteadOfRepeat(run, questions);
  warnOfRefusal(state, new UndecidedRepair(questions));
  state.repeat = "cancelled";
}

/** Fails a child that would have to begin again, so that the next repair of its parent finds the child and lists its questions. */
function failInsteadOfRepeat(run: RunDraft, questions: readonly PlannedStep[]): void {
  const advice = "Retry the parent run with a decision about each of these steps.";
  const message = `Its parent needs this run to begin again. ${undecidedText(questions, advice)}`;
  delete run.state.ending;
  run.stop({ state: "failed", error: { code: "change_refused", message } });
  run.state.repeat = "cancelled";
}

/** @returns undefined if the parent's repair has stored no decisions */
function takeParentDecisions({ state }: RunDraft): readonly RetryDecision[] | undefined {
  const { fromParent, executions } = state;
  if (fromParent === undefined) return undefined;
  delete state.fromParent;
  // An operator may have retried the child directly since the parent's repair, and the child may have failed in another way. With the old
  // answers, a charge that stands would run again under a new key. Without answers, the child refuses the retry if it has questions.
  return fromParent.executions === executions ? fromParent.decisions : [];
}

/**
 * Sets `RunState.kept` before the repair, because its reset leaves the steps in that list alone. A step that an earlier repair has kept
 * leaves the list if it runs again or was undone. Otherwise a refunded charge would still count as succeeded.
 *
 * @returns see {@link releaseKept}
 */
function updateKept(
  run: RunDraft,
  questions: readonly Question[],
  repeated: ReadonlySet<number>,
): readonly number[] {
  const { state } = run;
  const undone = (state.undo?.undone ?? []).flatMap((step) => [step, ...run.loopsAround(step)]);
  const lost = repeated.union(new Set(undone));
  const isLost = (step: number): boolean =>
    [step, ...run.blocksAround(step)].some((one) => lost.has(one));
  const kept = [...new Set([...(state.kept ?? []), ...sparedSteps(run, questions)])];
  const released = releaseKept(run, kept.filter(isLost));
  state.kept = kept.filter((step) => !isLost(step));
  return released;
}

/** Applies the answers, after the repair itself has reset its steps. @param released steps that must not be reset */
function carryOut(
  run: RunDraft,
  questions: readonly Question[],
  released: readonly number[],
): void {
  // A step in doubt that has happened must not run again. It has no result, so it is skipped.
  const happened = questions.filter((one) => answerOf(one) === "happened");
  const confirmed = happened.filter((one) => !one.hasSucceeded && !one.isPartial);
  const restarted = restartedSteps(questions).filter((step) => !released.includes(step));
  run.state.skips &&= run.state.skips.filter((step) => !restarted.includes(step));
  const reset = [...restarted, ...confirmed.map(({ step }) => step)];
  if (reset.length > 0) resetSteps(run, { reset });
  for (const { step } of confirmed) skipStep(run, step);
  // The reset of a loop or of `finally` removes the earlier skips inside it.
  for (const { step, isSkipped } of happened)
    if (isSkipped && !run.isSkippedByHand(step)) skipStep(run, step);
  for (const question of questions.filter(runsAgain)) {
    const { address } = question;
    // A step that keeps its key must have that key freed. A job with `idempotent: false` could not start under it otherwise.
    if (isRenewed(question)) renew(run, "rerun", address);
    else freeKey(run, address);
  }
}
