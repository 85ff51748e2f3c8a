/** Shows the plan of a repair to an operator: its questions, the steps that run after the answers, and one sentence about those. */
import type { PlannedStep } from "../../runs/domain/retry-plan.ts";
import type { RepairQuestionView } from "../../runs/domain/run-schemas.ts";
import { stepsText } from "../../runs/domain/unresolved.ts";
import type { RunOrders } from "./instructions.ts";
import { possibleAnswers, type AskedRepair, type Question, type Questions } from "./questions.ts";
import { isEffect, repeats } from "./survey.ts";
import { stepsAbove, type RunTree, type TreeRun } from "./tree-steps.ts";

export const PLANNED_STEPS_MAX = 1_000;

/** The required questions that have no answer. */
export function undecidedOf({ questions }: Questions): readonly PlannedStep[] {
  return questions
    .filter(({ isRequired, decision }) => isRequired && decision === undefined)
    .map(({ step, danger }, index) => ({
      ...{ step: step.fullName, action: "decide", isNewKey: false, danger },
      hasSucceeded: step.state === "succeeded" || step.state === "value",
      idempotencyKey: index < PLANNED_STEPS_MAX ? step.keyOf?.() : undefined,
    }));
}

/** The effects of the tree in an order that the answers do not change, so that a form does not jump. */
export function shownQuestions({ questions }: Questions): readonly Question[] {
  return questions.filter(({ step, isRequired }) => isRequired || isEffect(step));
}

export function questionView(
  { step, danger, isRequired, decision }: Question,
  repair: AskedRepair,
  tree: RunTree,
): RepairQuestionView {
  return {
    ...{ step: step.fullName, danger, isRequired, answer: decision?.answer },
    hasSucceeded: step.state === "succeeded" || step.state === "value",
    isDiscarded: step.isDiscarded,
    idempotencyKey: step.keyOf?.(),
    answers: possibleAnswers(step, repair, tree),
    result: step.result,
  };
}

/** @param own what the decider of the repaired run does with its steps. A child run decides later, so its steps come from its survey. */
export function plannedSteps(
  asked: Questions,
  orders: ReadonlyMap<TreeRun, RunOrders>,
  own: readonly PlannedStep[] | undefined,
): readonly PlannedStep[] {
  const undecided = undecidedOf(asked);
  const open = new Set(undecided.map(({ step }) => step));
  const renewed = new Set(
    [...orders].flatMap(([{ id }, { instructions }]) =>
      instructions.flatMap(({ step, isNewKey }) => (isNewKey === true ? `${step} ${id}` : [])),
    ),
  );
  const others = asked.questions.flatMap(({ step, decision }): PlannedStep | [] => {
    const planned = { step: step.fullName, isNewKey: false };
    if (decision !== undefined && !repeats(decision.answer)) return { ...planned, action: "keep" };
    if (step.isOutside || open.has(step.fullName) || (own && step.parent === undefined)) return [];
    const isReached = stepsAbove(step).every(
      (above) => above.isDiscarded || above.children?.isContinued || above.state === "succeeded",
    );
    const runs = decision !== undefined || (step.isDiscarded && step.state !== "value");
    const isNewKey = step.state === "undone" || renewed.has(`${step.name} ${step.run.id}`);
    return runs && isReached ? { ...planned, action: "run", isNewKey } : [];
  });
  const listed = open.union(new Set(others.map(({ step }) => step)));
  return [...undecided, ...others, ...(own ?? []).filter(({ step }) => !listed.has(step))];
}

/**
 * Example: "charge takes effect again under a new idempotency key; ship runs again under its old key; then the run goes on."
 *
 * @param late the steps that had started after the failure, to which the run may not come again
 */
export function summaryOf(steps: readonly PlannedStep[], late: ReadonlySet<string>): string {
  const those = (isWanted: (step: PlannedStep) => boolean, one: string, many: string): string[] => {
    const found = steps.filter(isWanted);
    return found.length === 0 ? [] : [`${stepsText(found)} ${found.length === 1 ? one : many}`];
  };
  const [open] = those(({ action }) => action === "decide", "needs an answer", "need answers");
  if (open !== undefined) return `Nothing runs yet, because ${open}.`;
  const [undone] = those(({ action }) => action === "compensate", "is undone", "are undone");
  if (undone !== undefined)
    return `Only compensations run: ${undone}, and the run ends again. To run its steps again, retry a second time.`;
  const runs = ({ action, step }: PlannedStep): boolean => action === "run" && !late.has(step);
  const parts = [
    ...those(
      (step) => runs(step) && step.isNewKey,
      "takes effect again under a new idempotency key",
      "take effect again under new idempotency keys",
    ),
    ...those(
      (step) => runs(step) && !step.isNewKey,
      "runs again under its old key",
      "run again under their old keys",
    ),
    ...those(
      ({ action, step }) => action === "run" && late.has(step),
      "runs again only if the run comes to it",
      "run again only if the run comes to them",
    ),
  ];
  return parts.length === 0
    ? "No step runs again, and the run goes on."
    : `${parts.join("; ")}; then the run goes on.`;
}
