/** Lists the effects of a durable function for the rule of repairs. */
import { HELD } from "@baton/sdk/internal";

import type { Survey, SurveyedStep } from "../../repair-rules/domain/survey.ts";
import type { RunState } from "../../runs/domain/run-state.ts";
import { stepKeyOf, type FunctionFacts } from "./function-draft.ts";
import {
  compensationOf,
  isAction,
  isDone,
  isFinal,
  isValue,
  jobKeyOf,
  unreachedEffects,
  type RecordedStep,
  type StepRecord,
} from "./history.ts";
import { RepairPlan, type RepairRequest } from "./repair-plan.ts";

type Facts = Pick<FunctionFacts, "id" | "generation" | "steps" | "resets">;

/** The effects that have no records: `continueAsNew` deletes them, and a running step writes its record only at its end. */
const [EARLIER, RUNNING] = ["(earlier generations)", "(running steps)"];

/** @param request without instructions */
export function surveyFunction(
  facts: Facts,
  { function: own, isClosed, ending }: Partial<RunState>,
  request: Pick<RepairRequest, "rerun" | "skipped">,
): Survey {
  const hasEnded = isClosed === true;
  const plan = new RepairPlan(facts, {
    ...request,
    ...{ isAll: own?.isOutdated, hasSucceeded: hasEnded && ending === undefined },
  });
  const recorded = plan.steps.flatMap((step) => {
    if (isValue(step)) return valueOf(plan, step);
    if (!isAction(step)) return [];
    const isNamed = step === request.rerun || step === request.skipped;
    const found = { ...actionOf(facts, plan, step), isNamed };
    const surveyed = { ...found, isUnsafe: found.isUnsafe === true || isNamed };
    if (hasEnded) return surveyed;
    // The code of a function that has not ended may have acted on every final record, so a repair can only skip an open step.
    const state = isFinal(step) ? surveyed.state : "running";
    const children = isNamed
      ? undefined
      : surveyed.children && { ...surveyed.children, isContinued: false };
    return {
      ...surveyed,
      state,
      children,
      isDiscarded: isNamed,
      isUnsafe: false,
      isLate: false,
      isFixed: !isNamed,
    } as const;
  });

  const open = new Map(unreachedEffects(facts.steps, facts.resets).map((one) => [one.name, one]));
  const calls = new Map(own?.continued?.filter(([name]) => !facts.steps.has(name)));
  const unreached = [...new Set([...open.keys(), ...calls.keys()])].flatMap(
    (name): SurveyedStep | [] => {
      const [reset, id] = [facts.resets.get(name), calls.get(name)];
      const undo = facts.steps.get(compensationOf(name));
      if (reset === undefined || (undo && isDone(undo) && undo.isDismissed !== true)) return [];
      const step = { name, isDismissed: undo?.isDismissed, isFixed: !hasEnded };
      return id === undefined
        ? {
            ...step,
            ...doubtOf(reset),
            state: "in_doubt",
            isDiscarded: hasEnded,
            keyOf: keyOf(facts, reset),
          }
        : {
            ...step,
            state: "succeeded",
            isDiscarded: false,
            isPartial: true,
            children: childOf(id, hasEnded),
          };
    },
  );

  const unlisted = { isDiscarded: false, isFixed: true };
  const hasGenerations = facts.generation > (own?.firstGeneration ?? 1);
  return {
    hasFailure: hasEnded,
    steps: [
      ...(hasGenerations ? [{ ...unlisted, name: EARLIER, state: "succeeded" } as const] : []),
      ...recorded,
      ...unreached,
      ...(own?.job ? [{ ...unlisted, name: RUNNING, state: "running" } as const] : []),
    ],
  };
}

function actionOf(facts: Facts, plan: RepairPlan, step: RecordedStep): SurveyedStep {
  const { name, kind, workId } = step;
  // A held step is waiting for the run already, so another repair discards nothing of it.
  const isNew = !facts.steps.has(HELD + name);
  const isAffected = plan.affected.has(step);
  const common = {
    ...{
      name,
      keyOf: keyOf(facts, step),
      order: plan.order.startOf(step),
      isRerun: plan.isRerun(step),
    },
    isDiscarded: isNew && isAffected,
    isLate: isNew && plan.isLate(step),
    isDismissed: facts.steps.get(compensationOf(name))?.isDismissed,
  };
  if (plan.undone.has(step)) return { ...common, state: "undone" };
  if (kind === "workflow" && workId !== undefined) {
    const isContinued = !isDone(step) && plan.discarded.has(step);
    return {
      ...common,
      ...{ state: "succeeded", isPartial: !isDone(step), isUnsafe: common.isRerun },
      isDiscarded: common.isDiscarded && (plan.isFollower(step) || common.isRerun),
      // A child that ends after a failure beside it may have started steps since that failure.
      isLate: common.isLate || (isNew && isDone(step) && plan.endsAfterFailure(step)),
      children: childOf(workId, isContinued),
    };
  }
  if (isDone(step)) return { ...common, state: "succeeded" };
  const doubt = doubtOf(step);
  return plan.isInDoubt(step)
    ? { ...common, ...doubt, state: "in_doubt", isUnsafe: doubt.isUnsafe || common.isRerun }
    : { ...common, state: "failed", result: doubt.result };
}

function doubtOf(step: StepRecord): {
  readonly isUnsafe: boolean;
  readonly result: "optional" | "required";
} {
  const needsResult = step.isUndoable === true && step.isUndoneByKey !== true;
  return { isUnsafe: step.isIdempotent === false, result: needsResult ? "required" : "optional" };
}

/** A value that the repair renews anyway needs no answer. */
function valueOf(plan: RepairPlan, value: RecordedStep): SurveyedStep {
  const isRenewed = plan.isRerun(value) || (plan.affected.has(value) && plan.isSpent(value));
  const order = isRenewed ? Infinity : plan.order.endOf(value);
  return { name: value.name, state: "value", isDiscarded: plan.affected.has(value), order };
}

function childOf(id: string, isContinued: boolean): SurveyedStep["children"] {
  return {
    where: { id },
    isCurrent: (child) => child.id === id,
    count: 1,
    isContinued,
    isFanOut: false,
  };
}

/** The idempotency key under which an operator can look a step up at its service. A child run has none. */
function keyOf(facts: Facts, step: StepRecord): SurveyedStep["keyOf"] {
  const key = jobKeyOf(step) ?? stepKeyOf(facts, step.name, step.round);
  return step.kind === "workflow" ? undefined : () => key;
}
