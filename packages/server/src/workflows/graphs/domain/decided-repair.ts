/**
 * Applies the rule of repairs to a graph. `planGraphRepair` finds the steps that need an operator's decision, and `repairGraph` carries out
 * the repair and then the answers. Without them, a retry after a refund would keep the refunded charge and ship unpaid.
 * repair-rules/README.md has the rule and its terms.
 */
import type { Answer, Danger } from "@baton/sdk/internal";

import { RefusedChange, UnchangedRun } from "../../runs/domain/decision.ts";
import { stepsFrom } from "../../runs/domain/program-graph.ts";
import {
  dangerOf,
  needsNewKey,
  repetitionText,
  requireReversible,
  reversalText,
  warnOfRepair,
} from "../../repair-rules/domain/dangers.ts";
import {
  warnOfRefusal,
  withdrawNewerServerWarning,
} from "../../repair-rules/domain/decided-child.ts";
import {
  canAnswer,
  decisionsOf,
  namesOwnStep,
  UndecidedRepair,
  undecidedText,
} from "../../repair-rules/domain/decisions.ts";
import type { PlannedStep, RetryDecision } from "../../runs/domain/retry-plan.ts";
import type { Repair } from "../../runs/domain/run-state.ts";
import { repair, repeat, skipStep } from "./commands.ts";
import { hasLeftovers } from "./compensate.ts";
import { effectsOf, type GraphEffect } from "./graph-effects.ts";
import { NO_INTERRUPTION } from "../../repair-rules/domain/interruptions.ts";
import { interruptionOf } from "./interrupted-steps.ts";
import { keyOf, stepAddressOf, renew } from "./keys.ts";
import { planRetry } from "./plan-retry.ts";
import { refusalOf, willSucceed } from "./refusals.ts";
import { resetSteps } from "./reset-steps.ts";
import type { GraphRun } from "./graph-run.ts";
import type { RunDraft } from "./run-draft.ts";
import { freeKey } from "./spent-keys.ts";

export const STILL_STOPPING = "The run is still stopping. Wait for its end, and decide then.";

/** An effect that needs a decision, with the decision if the caller has sent one. */
interface Question extends GraphEffect {
  readonly name: string;
  readonly danger: Danger;
  readonly decision: RetryDecision | undefined;
}

export interface GraphPlan {
  /** The name of a step that may have reversed others. */
  readonly reaction: string | undefined;
  /** The effects that need decisions, answered or not. Empty for a plain repair, which gets warnings instead. */
  readonly questions: readonly Question[];
  /** The questions without a decision, including those about running steps, as a dry run lists them. */
  readonly undecided: readonly PlannedStep[];
  readonly warnings: readonly string[];
}

/**
 * Finds the questions and warnings of a repair. It changes nothing.
 *
 * @param childId set if this run is below the repaired one, whose decisions name its steps as `STEP@RUN`
 * @throws RefusedChange if the decisions contradict each other or cannot be carried out
 */
export function planGraphRepair(run: GraphRun, command: Repair, childId?: string): GraphPlan {
  // Executions of Conductor keep Conductor's rules, and a run with unfinished compensations only finishes those.
  const isExempt = run.facts.dialect.isRepairPlain || hasLeftovers(run.state);
  const effects = isExempt ? [] : effectsOf(run, command);
  const nameOf = ({ step }: GraphEffect): string => run.stepAt(step).name;
  const reaction = effects.find(({ isReaction }) => isReaction);
  const decisionFor = decisionsOf(command, childId);
  const all = effects.flatMap((effect): Question[] => {
    // A reaction in a parent or child run may have reversed this effect. An unfinished step without finished items is exempt, because the
    // plan asks about the steps of its failed child runs.
    const isExposed =
      command.hasOuterReaction === true && (!effect.isPartial || effect.hasItemsDone);
    const danger = dangerOf(effect, reaction !== undefined || isExposed);
    // The operator has asked for the repetition of the steps after a rerun step, so those are no questions.
    if (danger === undefined || effect.isRerun) return [];
    const [name, { hasSucceeded }] = [nameOf(effect), effect];
    const found = decisionFor({ name, isAsked: true, hasSucceeded });
    // `fatesOf` cannot know of a reaction in another run, so it does not apply a pattern to an unfinished step that only such a reaction puts
    // in question. If the pattern restarted the step here, the answers about its failed items would be ignored.
    const isUnforeseen = effect.isPartial && dangerOf(effect, reaction !== undefined) === undefined;
    const isIgnored = isUnforeseen && found?.step !== name && found?.answer !== "happened";
    const decision = isIgnored ? undefined : found;
    return [{ ...effect, name, danger, decision }];
  });
  const isPlain = !canAnswer(command);
  const questions = isPlain ? [] : all;
  const interruption = isExempt ? NO_INTERRUPTION : interruptionOf(run, command);
  if (childId === undefined)
    requireAsked(command, [...questions.map(({ name }) => name), ...interruption.askedNames]);
  requireConsistent(run, questions, command.kind === "retried" && command.isAll === true);
  return {
    reaction: reaction && nameOf(reaction),
    questions,
    undecided: [
      ...interruption.undecided,
      ...questions.flatMap((one) => (one.decision ? [] : plannedQuestion(run, one))),
    ],
    warnings: [
      ...interruption.warnings,
      ...(isPlain ? warningsOf(all, reaction && nameOf(reaction)) : []),
    ],
  };
}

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
  withdrawNewerServerWarning(state);
  const renewed = questions.filter(isRenewed).map(({ step }) => step);
  const rerun = stepsFrom(run.program, command.kind === "rerun" ? [command.step] : []);
  const repeated = new Set([...questions.filter(runsAgain).map(({ step }) => step), ...rerun]);
  // Set `kept` before the repair, because its reset leaves the steps in that list alone. A step that an earlier repair has kept leaves the
  // list if it runs again or was undone. Otherwise a refunded charge would still count as succeeded.
  const kept = new Set([...(state.kept ?? []), ...sparedSteps(run, questions)]);
  state.kept = [...kept.difference(repeated).difference(new Set(state.undo?.undone))];
  const deferredCount = state.deferred?.length ?? 0;
  const steps = planRetry(run, new Set([...renewed, ...rerun]), () => {
    // A retry is normally refused for a step that is in doubt and not idempotent. A decision lifts that refusal, and so does a dry run,
    // which must list the step as a question.
    const asked = questions.filter((one) => one.decision ?? command.isDryRun);
    repair(run, command, new Set(asked.map(({ step }) => step)));
    // This comes after `repair`, so that the operator is not asked questions about a repair that would be refused anyway.
    if (undecided.length > 0 && command.isDryRun !== true) throw new UndecidedRepair(undecided);
    // A deferred repair is applied later without its answers, which would lose them.
    const isDeferred = (state.deferred?.length ?? 0) > deferredCount;
    if (isDeferred && questions.length > 0) throw new RefusedChange(STILL_STOPPING);
    carryOut(run, questions);
  });
  for (const text of warnings) warnOfRepair(state, text);
  const keeps = questions
    .filter((one) => answerOf(one) === "happened" && !one.isPartial)
    .map(({ name }): PlannedStep => ({ step: name, action: "keep", isNewKey: false }));
  const listed = new Set([...undecided, ...keeps].map(({ step }) => step));
  return [...undecided, ...keeps, ...steps.filter(({ step }) => !listed.has(step))];
}

/**
 * Retries a child run because its parent was repaired. No operator can be asked at this point, so it uses the decisions that the parent's
 * repair has stored in the child. If a question has no stored decision, the child is not retried and ends with its old failure. A child
 * without any stored decisions is retried plainly, unless the parent's repair has `requiresDecisions`.
 *
 * @param isRepeated the parent has reset the child's step, so the child begins again
 */
export function retryForParent(run: RunDraft, isRepeated: boolean): void {
  const { state } = run;
  const isAll = isRepeated || state.repeat !== undefined;
  const { hasOuterReaction } = state.fromParent ?? {};
  const stored = takeParentDecisions(run);
  // A child that is live or has succeeded has no failure to end with. If it has decisions, it was retried directly, and they are out of date.
  const hasFailed = state.isClosed === true && !willSucceed(run);
  const unforeseen = unforeseenQuestions(run, isAll);
  if (isAll && !hasFailed && unforeseen.length > 0) return failInsteadOfRepeat(run, unforeseen);
  const decisions = stored ?? (hasFailed && unforeseen.length > 0 ? [] : undefined);
  // `repeat` runs every step again under its old key. With decisions, that would send a refunded charge under its old key, and ship unpaid.
  if (isAll && (decisions === undefined || !hasFailed)) return repeat(run);
  const isPlain = decisions === undefined;
  const command = { kind: "retried", decisions, hasOuterReaction, isPlain, isAll } as const;
  try {
    const plan = planGraphRepair(run, command, run.facts.id);
    if (plan.undecided.length > 0) throw new UndecidedRepair(plan.undecided);
    const asked = new Set(plan.questions.map(({ step }) => step));
    if (refusalOf(run, command, asked) === undefined) {
      delete state.repeat;
      return void repairGraph(run, command, plan);
    }
  } catch (error) {
    if (error instanceof RefusedChange) warnOfRefusal(state, error);
    else if (!(error instanceof UnchangedRun)) throw error;
  }
  // The child's results are still from its earlier input, so the parent's next repair must begin it again.
  if (isAll) state.repeat = "cancelled";
}

/**
 * The questions that a child has if no decisions were stored for it, and the parent's caller wants every question. The parent's plan does not
 * list them if a function gives the child another input, or if the parent has more failed children than one repair plans.
 */
function unforeseenQuestions(run: RunDraft, isAll: boolean): readonly PlannedStep[] {
  if (run.state.requiresDecisions !== true) return [];
  return planGraphRepair(run, { kind: "retried", isAll }, run.facts.id).undecided;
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
  withdrawNewerServerWarning(state);
  // An operator may have retried the child directly since the parent's repair, and the child may have failed in another way. With the old
  // answers, a charge that stands would run again under a new key. Without answers, the child refuses the retry if it has questions.
  return fromParent.executions === executions ? fromParent.decisions : [];
}

function answerOf({ decision }: Question): Answer | undefined {
  return decision?.answer;
}

/** A question without an answer counts as `happened`, so that a dry run repeats nothing that the operator has not asked for. */
function runsAgain(question: Question): boolean {
  return (answerOf(question) ?? "happened") !== "happened";
}

function isRenewed(question: Question): boolean {
  return needsNewKey(question, answerOf(question));
}

/** The steps that an answer makes start from their beginning. The repair alone would keep them, or continue them where they stopped. */
function restartedSteps(questions: readonly Question[]): readonly number[] {
  return questions
    .filter((one) => runsAgain(one) && (one.hasSucceeded || one.isPartial))
    .map(({ step }) => step);
}

/** The succeeded steps that an operator keeps, although the repair resets them or a step before them. */
function sparedSteps(run: GraphRun, questions: readonly Question[]): readonly number[] {
  const behind = stepsFrom(run.program, restartedSteps(questions));
  return questions
    .filter((one) => answerOf(one) === "happened" && one.hasSucceeded)
    .filter(({ step, isDiscarded }) => isDiscarded || behind.has(step))
    .map(({ step }) => step);
}

/** Applies the answers, after the repair itself has reset its steps. */
function carryOut(run: RunDraft, questions: readonly Question[]): void {
  // A step in doubt that has happened must not run again. It has no result, so it is skipped.
  const confirmed = questions.filter(
    (one) => answerOf(one) === "happened" && !one.hasSucceeded && !one.isPartial,
  );
  const reset = [...restartedSteps(questions), ...confirmed.map(({ step }) => step)];
  if (reset.length > 0) resetSteps(run, { reset });
  for (const { step } of confirmed) skipStep(run, step);
  for (const question of questions.filter(runsAgain)) {
    const address = stepAddressOf(run, question.step);
    // A step that keeps its key must have that key freed. A job with `idempotent: false` could not start under it otherwise.
    if (isRenewed(question)) renew(run, "rerun", address);
    else freeKey(run, address);
  }
}

/**
 * Refuses a decision about a step that this repair does not ask about. Its name is misspelt, or the command is a repetition whose
 * decisions were carried out already. A bulk retry is exempt, because it gives the same decisions to many different runs.
 *
 * @throws RefusedChange
 */
function requireAsked({ decisions = [], isBulk }: Repair, askedNames: readonly string[]): void {
  const unasked = decisions.find(({ step }) => namesOwnStep(step) && !askedNames.includes(step));
  if (unasked !== undefined && isBulk !== true)
    throw new RefusedChange(
      `This repair needs no decision about ${JSON.stringify(unasked.step)}. An earlier repair may have carried it out already. Read the run's history, and make a new dry run.`,
    );
}

/** Refuses answers that a graph cannot carry out, or that contradict each other. @throws RefusedChange */
function requireConsistent(run: GraphRun, questions: readonly Question[], isAll: boolean): void {
  // While an answer is missing, the repair is refused for that reason, and the other answers cannot be judged yet.
  if (questions.some(({ decision }) => decision === undefined)) return;
  const spared = sparedSteps(run, questions);
  const behind = stepsFrom(run.program, restartedSteps(questions));
  for (const question of questions) {
    const { step, name, isPartial, decision } = question;
    if (decision?.result !== undefined)
      throw new RefusedChange(`Step ${name} is in a graph, and takes no result. Leave it out.`);
    // The key of each item that has run is spent, so those items would fail without running.
    if (
      question.hasItemsDone &&
      question.isIdempotent === false &&
      decision?.answer === "again" &&
      !isRenewed(question)
    )
      throw new RefusedChange(
        `The items of step ${name} are not idempotent, so they cannot run again under their old keys. Answer "not happened" to run all of them under new keys, or start a run for the work that is left.`,
      );
    // The reset of an earlier step also resets an unfinished `each`, loop or child run, or a whole block. Work that the operator wants to
    // keep would then run a second time.
    const losesProgress =
      isPartial &&
      !runsAgain(question) &&
      (isAll || behind.has(step) || question.isReaction || question.repeatsItems === true);
    if (losesProgress || (spared.includes(step) && run.blocksAround(step).length > 0))
      throw new RefusedChange(
        `Step ${name} cannot be kept: it is unfinished or inside a block, and a step before it runs again. Run it again too, or start a run for the work that is left.`,
      );
  }
  requireReversible(
    questions.find((one) => one.danger === "maybe_reversed" && one.hasSucceeded && isRenewed(one))
      ?.name,
    questions
      .filter(({ danger }) => danger === "reaction")
      .map((one) => ({ name: one.name, isKept: !runsAgain(one) })),
  );
}

function plannedQuestion(run: GraphRun, question: Question): PlannedStep {
  const { step, name, danger, hasSucceeded } = question;
  const isJob = run.stepAt(step).action.kind === "job";
  const idempotencyKey = isJob ? keyOf(run, stepAddressOf(run, step)) : undefined;
  return { step: name, action: "decide", isNewKey: false, danger, hasSucceeded, idempotencyKey };
}

/**
 * The warnings of a plain repair. It is not refused, because released programs rely on such repairs, and an alert under `when: failed`
 * looks exactly like a refund.
 */
function warningsOf(dangers: readonly Question[], reaction: string | undefined): readonly string[] {
  const exposed = dangers.filter(({ danger }) => danger === "maybe_reversed");
  const kept = exposed.findLast(({ isDiscarded }) => !isDiscarded) ?? exposed.at(-1);
  const repeated = dangers.filter(
    (one) =>
      (one.hasSucceeded || one.repeatsItems === true) &&
      one.isDiscarded &&
      !one.isReaction &&
      one.isIdempotent !== true,
  );
  return [
    ...(kept === undefined ? [] : [reversalText(reaction, kept.name)]),
    ...(repeated.length > 0 ? [repetitionText(repeated.map(({ name }) => name))] : []),
  ];
}
