/**
 * Applies the rule of repairs to a graph: finds the steps that need an operator's decision, and refuses answers that the graph cannot carry
 * out. Without the questions, a retry after a refund would keep the refunded charge and ship unpaid. repair-rules/README.md has the rule
 * and its terms.
 */
import type { Answer, Danger } from "@baton/sdk/internal";

import { RefusedChange } from "../../runs/domain/decision.ts";
import { stepsFrom } from "../../runs/domain/program-graph.ts";
import { dangerOf, needsNewKey, requireReversible } from "../../repair-rules/domain/dangers.ts";
import { decisionsOf, nameInChild, namesOwnStep } from "../../repair-rules/domain/decisions.ts";
import { NO_INTERRUPTION } from "../../repair-rules/domain/interruptions.ts";
import type { PlannedStep, RetryDecision } from "../../runs/domain/retry-plan.ts";
import type { Repair, StepAddress } from "../../runs/domain/run-state.ts";
import { stepsText } from "../../runs/domain/unresolved.ts";
import { isAll, scopeOf } from "./commands.ts";
import { hasLeftovers } from "./compensate.ts";
import {
  canBeReversed,
  decisionAbout,
  effectsOf,
  reactionOf,
  type GraphEffect,
} from "./graph-effects.ts";
import type { GraphRun } from "./graph-run.ts";
import { interruptionOf } from "./interrupted-steps.ts";
import { keyOf } from "./keys.ts";
import { mayListChange, restartedBy } from "./restarted-steps.ts";
import { spentAddresses } from "./spent-keys.ts";

/** An effect that needs a decision, with the decision if the caller has sent one. */
export interface Question extends GraphEffect {
  readonly name: string;
  readonly danger: Danger;
  readonly decision: RetryDecision | undefined;
  /**
   * The step is inside a loop that the repair starts from its beginning. An answer about another step can restart that loop, so the plan sets
   * this member only after it has looked up all decisions.
   */
  readonly isInRestartedLoop?: boolean;
}

export interface GraphPlan {
  /** The repair to carry out. An answer can widen a retry of `finally` to the whole run. */
  readonly command: Repair;
  /** The name of a step that may have reversed others. */
  readonly reaction: string | undefined;
  /** The effects that need decisions, answered or not. */
  readonly questions: readonly Question[];
  /** The questions without a decision, including those about running steps, as a dry run lists them. */
  readonly undecided: readonly PlannedStep[];
  readonly warnings: readonly string[];
  /** The steps that do not refuse the repair even if they are in doubt and not idempotent. */
  readonly permitted: ReadonlySet<number>;
  /** The steps whose finished work an answer repeats under its old keys: `each` steps, loops, and the steps in a loop that starts again. */
  readonly repeatedItems: readonly Question[];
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
  const reactionStep = reactionOf(effects);
  const reaction = reactionStep === undefined ? undefined : run.stepAt(reactionStep).name;
  const decisionFor = decisionsOf(command, childId);
  const all = effects.flatMap((effect): Question[] => {
    const isExposed = command.hasOuterReaction === true && canBeReversed(effect);
    const danger = dangerOf(effect, reaction !== undefined || isExposed);
    if (danger === undefined || effect.isSettled) return [];
    const { name } = run.stepAt(effect.step);
    const decision = decisionAbout(effect, name, reaction !== undefined, decisionFor);
    return [{ ...effect, name, danger, decision }];
  });
  const repeatsMainStep = all.some((one) => runsAgain(one) && !run.isFinally(one.step));
  // A repair of `finally` alone leaves the run at its end, so `finally` would run beside the repeated step, and not after it.
  if (repeatsMainStep && scopeOf(run, command).isFinally) {
    if (command.kind === "retried")
      return planGraphRepair(run, { ...command, repeatsMainStep }, childId);
    throw new RefusedChange(
      "This repair names a step in finally, so no step before finally can run again. Retry the run, or rerun that earlier step.",
    );
  }
  const restarted = restartedBy(run, command, restartedSteps(all));
  const questions = all.map((one) => ({
    ...one,
    isInRestartedLoop: run.loopsAround(one.step).some((loop) => restarted.has(loop)),
  }));
  const interruption = isExempt ? NO_INTERRUPTION : interruptionOf(run, command);
  if (childId === undefined)
    requireAsked(command, [...questions.map(({ name }) => name), ...interruption.askedNames]);
  // While an answer is missing, the repair is refused for that reason, and the other answers cannot be judged yet.
  const answered = questions.every(({ decision }) => decision !== undefined) ? questions : [];
  requireConsistent(run, answered, command, childId);
  return {
    command,
    reaction,
    questions,
    permitted: new Set(questions.filter((one) => isPermitted(run, one)).map(({ step }) => step)),
    repeatedItems: answered.filter(repeatsUnderOldKeys),
    undecided: [
      ...interruption.undecided,
      ...questions.flatMap((one) => (one.decision ? [] : plannedQuestion(run, one))),
    ],
    warnings: questions
      .filter((one) => repeatsUnderOldKeys(one) && !one.isSkipped)
      .filter(({ step }) => mayListChange(run, command, step, restarted))
      .map(({ name }) => changedListText(name)),
  };
}

export function answerOf({ decision }: Question): Answer | undefined {
  return decision?.answer;
}

/** A question without an answer counts as `happened`, so that a dry run repeats nothing that the operator has not asked for. */
export function runsAgain(question: Question): boolean {
  return (answerOf(question) ?? "happened") !== "happened";
}

export function isRenewed(question: Question): boolean {
  // `again` repeats the earlier iterations of a loop under their old keys. The current iteration cannot be kept either, so without this
  // exception each answer would repeat its effects.
  if (question.isInRestartedLoop === true && !question.isReaction && answerOf(question) === "again")
    return false;
  return needsNewKey(question, answerOf(question));
}

/** The steps that an answer makes start from their beginning. The repair alone would keep them, or continue them where they stopped. */
export function restartedSteps(questions: readonly Question[]): readonly number[] {
  return questions
    .filter((one) => runsAgain(one) && (one.hasSucceeded || one.isPartial))
    .map(({ step }) => step);
}

/** The succeeded steps that an operator keeps, although the repair resets them or a step before them. */
export function sparedSteps(run: GraphRun, questions: readonly Question[]): readonly number[] {
  const behind = stepsFrom(run.program, restartedSteps(questions));
  return questions
    .filter((one) => answerOf(one) === "happened" && one.hasSucceeded && !one.isSkipped)
    .filter(({ step, isDiscarded }) => isDiscarded || behind.has(step))
    .map(({ step }) => step);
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
function requireConsistent(
  run: GraphRun,
  questions: readonly Question[],
  command: Repair,
  childId: string | undefined,
): void {
  const restarted = new Set(restartedSteps(questions));
  const behind = stepsFrom(run.program, restarted);
  for (const question of questions) {
    const { step, isPartial, decision } = question;
    const name = childId === undefined ? question.name : nameInChild(question.name, childId);
    if (decision?.result !== undefined)
      throw new RefusedChange(`Step ${name} is in a graph, and takes no result. Leave it out.`);
    if (repeatsUnderOldKeys(question) && hasSpentItems(run, question, questions))
      throw spentItemsRefusal(name);
    if (runsAgain(question)) continue;
    // The reset of an earlier step also resets an unfinished `each`, loop or child run. Work that the operator wants to keep would then run
    // a second time.
    const isReset =
      isAll(command) || behind.has(step) || question.isReaction || question.repeatsItems === true;
    if (isPartial && isReset)
      throw new RefusedChange(
        `Step ${name} cannot be kept: it is unfinished, and must start from its beginning. ${restartAdvice(run, question)}`,
      );
    // A loop forgets its steps' results when it starts again. A step in doubt is kept by a skip, which fits only if the loop is still in its
    // first iteration, and so is no question itself.
    const isSkip = question.isSkipped || !question.hasSucceeded;
    const isLate = run.loopsAround(step).some((loop) => restarted.has(loop));
    if (question.isInRestartedLoop === true && (isLate || !isSkip))
      throw new RefusedChange(
        `Step ${name} cannot be kept: its loop must start from its beginning. ${restartAdvice(run, question)}`,
      );
  }
  requireReversible(
    questions.find((one) => one.danger === "maybe_reversed" && hasKeysInUse(one) && isRenewed(one))
      ?.name,
    questions
      .filter(({ danger }) => danger === "reaction")
      .map((one) => ({ name: one.name, isKept: !runsAgain(one) })),
  );
}

/** Which answer fits a step that cannot be kept. Under its old key, a service would ignore a charge that was refunded. */
function restartAdvice(run: GraphRun, { danger, forgottenReactions }: Question): string {
  const otherwise = "start a run for the work that is left.";
  if (danger !== "maybe_reversed")
    return `Answer "again" to repeat its finished work under ${danger === "reaction" ? "new" : "the old"} idempotency keys, or ${otherwise}`;
  const names = stepsText(forgottenReactions.map((step) => ({ step: run.stepAt(step).name })));
  const inner = names && `These steps in it may have reversed some of its work: ${names}. `;
  return `${inner}Answer "again" to repeat its finished work under the old idempotency keys, but only if each reversed step in it has a question of its own. If all its work was reversed, answer "not happened". Otherwise ${otherwise}`;
}

/**
 * Whether a step may stay in the repair although it is in doubt and not idempotent. An open question counts too, so that a dry run lists it.
 * The items of an `each` have spent keys of their own, so only new keys let them run.
 */
function isPermitted(run: GraphRun, question: Question): boolean {
  const isEach = run.state.forks[question.step] !== undefined;
  return !isEach || question.decision === undefined || isRenewed(question);
}

/** Whether a step has finished work, or items in doubt. Services know the idempotency keys of that work. */
function hasKeysInUse({ hasItemEffects, hasSucceeded }: Question): boolean {
  return hasItemEffects || hasSucceeded;
}

function repeatsUnderOldKeys(question: Question): boolean {
  return hasKeysInUse(question) && runsAgain(question) && !isRenewed(question);
}

/** Whether a step has a job that is not idempotent, and that would fail on its spent key instead of running again. */
function hasSpentItems(run: GraphRun, question: Question, questions: readonly Question[]): boolean {
  // The steps of a loop's current iteration have answers of their own, which free or renew their keys.
  const freed = questions.filter((one) => runsAgain(one) && !repeatsUnderOldKeys(one));
  return spentAddresses(run).some(
    (spent) =>
      isWithin(run, spent, question.address) &&
      !freed.some(({ address }) => isWithin(run, spent, address)),
  );
}

/** Whether an answer gives a step address a new idempotency key. */
export function isRenewedAt(
  run: GraphRun,
  { questions }: GraphPlan,
  address: StepAddress,
): boolean {
  return questions.some((one) => isRenewed(one) && isWithin(run, address, one.address));
}

function isWithin(run: GraphRun, inner: StepAddress, { step, path }: StepAddress): boolean {
  return run.contains(step, inner.step) && path.every((index, at) => inner.path[at] === index);
}

export function spentItemsRefusal(name: string): RefusedChange {
  return new RefusedChange(
    `Step ${name} has finished work that is not idempotent, and so cannot run again under its old keys. Answer "not happened" to run all of the step under new keys, or start a run for the work that is left.`,
  );
}

function changedListText(name: string): string {
  return `The list of step ${name} is computed again, but its items keep their idempotency keys by position. If the order changes, one item gets the key of another.`;
}

function plannedQuestion(run: GraphRun, question: Question): PlannedStep {
  const { step, name, danger, hasSucceeded } = question;
  const isJob = run.stepAt(step).action.kind === "job";
  const idempotencyKey = isJob ? keyOf(run, question.address) : undefined;
  return { step: name, action: "decide", isNewKey: false, danger, hasSucceeded, idempotencyKey };
}
