/** Plans the repair of one function from its stored history, and keeps only what the plans of its relatives need. */
import type { Transaction } from "../../../db/transaction.ts";
import { resetsOf, stepsOf } from "../../functions/domain/history.ts";
import { RepairPlan } from "../../functions/domain/repair-plan.ts";
import { requestOf } from "../../functions/domain/repairs.ts";
import { questionsOf } from "../../functions/domain/reset-steps.ts";
import { stepKeyOf, type FunctionFacts } from "../../functions/domain/function-draft.ts";
import type { Fate } from "../../repair-rules/domain/children.ts";
import { RefusedChange } from "../../runs/domain/decision.ts";
import { nameInChild } from "../../repair-rules/domain/decisions.ts";
import type { PlannedStep, RetryDecision } from "../../runs/domain/retry-plan.ts";
import type { Repair } from "../../runs/domain/run-state.ts";
import { recordListForDecider } from "../../functions/store/function-record.ts";
import type { RunRow } from "../../runs/store/run.ts";

export type Row = Pick<RunRow, "id" | "state" | "generation">;

export interface ChildAnswers {
  /** The questions without a decision, named as `STEP@RUN`. */
  readonly questions: readonly PlannedStep[];
  /** The decisions that the child has taken. */
  readonly decisions: readonly RetryDecision[];
}

/** What is needed of a plan. The histories of all children would not fit in memory. */
export interface Summary extends ChildAnswers {
  readonly hasReaction: boolean;
  /** The fates of the child runs of its discarded calls. */
  readonly calls: ReadonlyMap<string | undefined, Fate>;
  /** Why a child would refuse its decisions. */
  readonly refusal: RefusedChange | undefined;
}

/** The plan of a function below the repaired run. */
export function summaryBelow(
  tx: Transaction,
  row: Row,
  repair: Repair,
  fate: Fate,
): Promise<Summary> {
  if (fate === "replaced") return summaryOf(tx, row, { kind: "retried" });
  const { decisions, isBulk, hasOuterReaction } = repair;
  return summaryOf(tx, row, { kind: "retried", decisions, isBulk, hasOuterReaction }, row.id);
}

/** @param childId of a run below the repaired one that goes on */
export async function summaryOf(
  tx: Transaction,
  { id, state, generation }: Row,
  repair: Repair,
  childId?: string,
): Promise<Summary> {
  const history = await historyOf(tx, id);
  const named = "name" in repair ? history.steps.get(repair.name ?? "") : undefined;
  const plan = new RepairPlan(history, {
    ...requestOf(repair, named, childId),
    isAll: state.function?.isOutdated,
  });
  // A child goes on if an earlier repair has kept it for its call, or if this one discards the call and keeps its key. A call with a new
  // key starts another child, and one that is skipped or has happened starts none. Questions about those children would decide nothing.
  const calls = new Map<string | undefined, Fate>(
    state.function?.continued?.map(([, calledId]) => [calledId, "continued"]),
  );
  for (const step of plan.discarded) {
    const isSettled = step === named || plan.decisions.get(step)?.answer === "happened";
    if (step.kind === "workflow")
      calls.set(step.workId, isSettled || plan.hasNewKey(step) ? "replaced" : "continued");
  }
  const asked = questionsOf(plan, (name, round) =>
    stepKeyOf({ id, generation, steps: history.steps }, name, round),
  );
  return {
    hasReaction: plan.hasReaction,
    questions: asked.map((one) => ({ ...one, step: nameInChild(one.step, id) })),
    decisions: [...new Set(plan.decisions.values())],
    calls,
    refusal: childId === undefined ? undefined : refusalOf(plan),
  };
}

function refusalOf(plan: RepairPlan): RefusedChange | undefined {
  try {
    plan.requireConsistent();
    return undefined;
  } catch (error) {
    if (error instanceof RefusedChange) return error;
    throw error;
  }
}

export async function historyOf(
  tx: Transaction,
  id: string,
): Promise<Pick<FunctionFacts, "steps" | "resets">> {
  const records = await recordListForDecider(tx, id);
  return { steps: stepsOf(records), resets: resetsOf(records) };
}
