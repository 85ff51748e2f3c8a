/**
 * The rule of repairs: whether a repair may go ahead without questions, and otherwise which answer each effect has. README.md of this
 * feature states it. Nothing here depends on the kind of run, or on what a step is for.
 */
import { ANSWERS, type Answer, type Danger } from "@baton/sdk/internal";

import { RefusedChange } from "../../runs/domain/decision.ts";
import type { RepairOptions, RetryDecision } from "../../runs/domain/retry-plan.ts";
import type { Repair } from "../../runs/domain/run-state.ts";
import { decisionFinder, nameInChild, withoutRunId } from "./decisions.ts";
import { isEffect, isGone, raisesQuestions, repeats } from "./survey.ts";
import { stepsAbove, treeSteps, type RunTree, type TreeStep } from "./tree-steps.ts";

export type AskedRepair = RepairOptions & { readonly kind: Repair["kind"] | "restarted" };

export interface Question {
  readonly step: TreeStep;
  readonly danger: Danger;
  /** False: the repair goes ahead without an answer, but an operator can give one by the step's full name. */
  readonly isRequired: boolean;
  readonly decision: RetryDecision | undefined;
}

export interface Questions {
  readonly steps: readonly TreeStep[];
  readonly questions: readonly Question[];
  /** What the id of the questions is made of. It depends neither on the ids of runs nor on the answers. */
  readonly shown: unknown;
  /** Something may have reversed an effect without Baton's knowledge. */
  readonly mayBeReversed: boolean;
  readonly isQuiet: boolean;
}

/** @throws RefusedChange if an answer fits no step, or cannot be carried out */
export function questionsOf(tree: RunTree, repair: AskedRepair): Questions {
  const steps = treeSteps(tree, repair.kind === "restarted");
  requireUndoneRepeated(steps, tree);
  const askable = steps.filter(isAskable);
  const known = new Map(askable.map((step) => [step, knownAnswer(step, repair)]));
  const raises = (step: TreeStep): boolean =>
    raisesQuestions(known.get(step) ? { ...step, isDismissed: false, isUnsafe: false } : step);
  const { find, requireAllUsed } = answersOf(repair);
  const isQuiet =
    !tree.isUnknown &&
    !askable.some((step) => raises(step) || changesPath(step, find(step) ?? known.get(step)));
  const mayBeReversed =
    tree.isUnknown || askable.some((step) => raises({ ...step, isUnsafe: false }));

  const ask = (step: TreeStep, isRequired: boolean): Question => {
    // A dismissal that says "it stands" is out of date once anything else may have reversed the effect.
    const stored = isQuiet || repeats(known.get(step)?.answer) ? known.get(step) : undefined;
    const decision = find(step, isRequired, stored === undefined) ?? stored;
    return { step, danger: dangerOf(step, mayBeReversed), isRequired, decision };
  };
  const ofSteps = askable
    .filter(({ state }) => state !== "value")
    .map((step) => ask(step, !isQuiet && isEffect(step)));
  const renewed = lastRenewed(ofSteps);
  const ofValues = askable
    .filter(({ state }) => state === "value")
    .map((step) => ask(step, (step.order ?? 0) <= (renewed.get(step.run.id) ?? -1)));
  const questions = [...ofSteps, ...ofValues];

  requireAllUsed(steps);
  for (const { step, decision } of questions) {
    const refusal = decision && refusalOf(step, decision.answer, repair, tree);
    if (refusal) throw new RefusedChange(refusal);
    if (decision?.answer === "happened" && step.result === "required" && !decision.result)
      throw new RefusedChange(
        `The compensation of ${step.fullName} needs its result. Give the result of ${step.fullName} with your answer, or null if the step returns nothing.`,
      );
  }
  const shown = askable
    .filter((step) => isEffect(step) || step.state === "value")
    .map((step) => [withoutRunId(step.fullName), step.state, step.isLate, step.isDiscarded]);
  return { steps, questions, shown: [tree.isUnknown, shown], mayBeReversed, isQuiet };
}

/** The answers that can be carried out for a step. */
export function possibleAnswers(step: TreeStep, repair: AskedRepair, tree: RunTree): Answer[] {
  return ANSWERS.filter((answer) => refusalOf(step, answer, repair, tree) === undefined);
}

/** A running step that the repair leaves alone is no question, unless it has started after the failure. */
function isAskable(step: TreeStep): boolean {
  if (step.state === "running") return raisesQuestions(step);
  return step.rest === undefined || step.rest === "unread";
}

/** A repair that leaves out a refunded charge would ship the order unpaid. @throws RefusedChange */
function requireUndoneRepeated(steps: readonly TreeStep[], tree: RunTree): void {
  for (const { state, isDiscarded, isOutside, isSkipped, isFixed, fullName } of steps) {
    if (state !== "undone" || !isDiscarded || !(isOutside || (isSkipped && isFixed))) continue;
    const way = isOutside ? `Retry the run ${tree.above.at(-1)?.id}` : "Rerun the skipped step";
    throw new RefusedChange(
      `Step ${fullName} was undone, and the repair of this run would not repeat it. ${way} instead.`,
    );
  }
}

/** The answer that an earlier command has stored, or that this command gives by naming the step. */
function knownAnswer(step: TreeStep, { kind }: AskedRepair): RetryDecision | undefined {
  if (kind === "rerun" && step.isNamed === true && step.state === "succeeded")
    return { step: step.name, answer: "again" };
  const stored = step.run.answers.find((one) => one.step === step.name);
  const stands = stored?.answer === "happened" && step.isDismissed && step.result !== "required";
  return isEffect(step) && (stands === true || isGone(stored?.answer)) ? stored : undefined;
}

/** Whether an answer resets a step that the repair alone would keep. The steps after it are then discarded too. */
function changesPath(step: TreeStep, decision: RetryDecision | undefined): boolean {
  if (decision === undefined) return false;
  const hasResult = step.state === "succeeded" || step.state === "value";
  return hasResult ? repeats(decision.answer) : !step.isDiscarded;
}

/** By run, the start of the last step that takes effect again. It may send any earlier random value as its key. */
function lastRenewed(questions: readonly Question[]): ReadonlyMap<string, number> {
  const last = new Map<string, number>();
  for (const { step, decision } of questions) {
    const isRenewed =
      step.state === "undone"
        ? step.isDiscarded
        : decision?.answer === "reversed" || (step.state !== "failed" && repeats(decision?.answer));
    if (isRenewed) last.set(step.run.id, Math.max(step.order ?? -1, last.get(step.run.id) ?? -1));
  }
  return last;
}

function dangerOf(step: TreeStep, mayBeReversed: boolean): Danger {
  if (step.state === "value") return "reused_value";
  if (step.state === "running") return "running";
  if (step.isLate === true) return "reaction";
  if (step.state !== "succeeded") return "in_doubt";
  return step.isDiscarded || (!mayBeReversed && step.isRerun) ? "outdated" : "maybe_reversed";
}

function refusalOf(
  step: TreeStep,
  answer: Answer,
  { kind }: AskedRepair,
  tree: RunTree,
): string | undefined {
  const name = `Step ${step.fullName}`;
  if (!repeats(answer)) {
    if (step.state === "undone") return `${name} was undone, so its effect cannot be kept.`;
    if (step.isOutside) return undefined;
    if (kind === "restarted")
      return `${name} cannot be kept, because a restart repeats every step. Answer "again" to repeat it on purpose, or retry the run instead.`;
    const isRepeated = step.isNamed === true || (step.state === "running" && step.isDiscarded);
    return kind === "rerun" && isRepeated
      ? `${name} cannot be kept, because the rerun repeats it. Answer "again" to repeat it on purpose, or retry the run instead.`
      : undefined;
  }
  if (step.isOutside)
    return `${name} is outside of this run, so this repair cannot repeat it. Retry the run ${tree.above.at(-1)?.id} instead.`;
  if (step.isFixed === true || (step.state === "running" && !step.isDiscarded))
    return `This repair cannot repeat ${step.fullName}. If its effect is missing, restore that by hand and answer "happened", or ${step.isSkipped || stepsAbove(step).some((one) => one.isSkipped) ? "rerun the skipped step" : "start a new run"}.`;
  if (answer !== "again") return undefined;
  if (kind === "skipped" && step.isNamed === true)
    return `${name} is skipped, so it cannot run again. Say whether it has happened.`;
  return step.isSpent === true && step.isRerun !== true
    ? `${name} has finished work that is not idempotent, and so cannot run again under its old keys. Reverse that work by hand and answer "reversed", or start a run for the work that is left.`
    : undefined;
}

/** Looks up the caller's decisions, and remembers which of them have fitted a step. */
function answersOf({ kind, decisions = [], isBulk = false, questionsId }: AskedRepair): {
  readonly find: (
    step: TreeStep,
    isAsked?: boolean,
    takesPattern?: boolean,
  ) => RetryDecision | undefined;
  readonly requireAllUsed: (steps: readonly TreeStep[]) => void;
} {
  const byName = new Map(decisions.map((one) => [one.step, one]));
  const byPattern = decisionFinder(decisions.filter(({ step }) => step.endsWith("*")));
  const used = new Set<RetryDecision>();
  const named = (step: TreeStep): RetryDecision | undefined => {
    const own = byName.get(step.fullName);
    if (own !== undefined || !isEffect(step)) return own;
    // The name of an `each` answers for its items, and the name of a child's step for the steps in that child.
    const whole = step.name.replace(/\[\d+\]$/, "");
    const ofEach = byName.get(
      step.name === step.fullName ? whole : nameInChild(whole, step.run.id),
    );
    const fits = (above: TreeStep): boolean =>
      byName.has(above.fullName) &&
      (byName.get(above.fullName)?.answer !== "again" || !above.isPartial);
    const found = ofEach ?? byName.get(stepsAbove(step).find(fits)?.fullName ?? "");
    if (found !== undefined) used.add(found);
    return found && { step: found.step, answer: found.answer };
  };
  return {
    find(step, isAsked = false, takesPattern = true) {
      if (isBulk && !isAsked) return undefined;
      const pattern = isAsked && takesPattern ? byPattern(step.fullName) : undefined;
      const found =
        named(step) ?? (pattern && fitsPattern(step, pattern, kind) ? pattern : undefined);
      if (found !== undefined) used.add(found);
      // Without a group, `not_happened` is meant for the charges that are in doubt, and must not repeat one that has succeeded.
      const isMisdirected = isBulk && questionsId === undefined && step.state === "succeeded";
      return isMisdirected && found?.answer === "not_happened" ? undefined : found;
    },
    requireAllUsed(steps) {
      const parents = new Map(steps.flatMap((one) => (one.children ? [[one.fullName, one]] : [])));
      const unused = isBulk
        ? []
        : decisions.filter((one) => !used.has(one) && !one.step.endsWith("*"));
      const whole = unused.find(
        ({ step, answer }) => answer === "again" && parents.get(step)?.isPartial,
      );
      if (whole !== undefined)
        throw new RefusedChange(
          `Step ${whole.step} is unfinished, so "again" would not say which of its work to repeat. Answer for the steps of its child runs, or answer "keep" to keep all that they have done.`,
        );
      const left = unused.find(({ step }) => !parents.has(step));
      if (left !== undefined)
        throw new RefusedChange(
          `This repair needs no decision about ${JSON.stringify(left.step)}. Check its spelling. An earlier repair may have carried it out already: read the run's history, and make a new dry run.`,
        );
    },
  };
}

function fitsPattern(
  step: TreeStep,
  { answer }: RetryDecision,
  kind: AskedRepair["kind"],
): boolean {
  // A `*` in a repeated command was meant for other steps, before this one started to run.
  if (step.state === "running") return kind === "restarted";
  // `--again '*'` is meant for the steps that the repair resets. It must not repeat a charge before them.
  const isKept = step.state === "succeeded" && !step.isDiscarded && step.isLate !== true;
  return !isKept || !repeats(answer) || answer === "reversed";
}
