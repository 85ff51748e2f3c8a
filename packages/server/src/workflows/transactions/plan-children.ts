/**
 * A retry continues the functions below its run much later. Their questions are part of its plan: otherwise it would repeat its own
 * steps, only to fail at a child that refuses. A child that is not found here still refuses by itself.
 */
import type { Transaction } from "../../db/transaction.ts";
import { valuesOwn } from "../../engine/store/value-owner.ts";
import { resetsOf, stepsOf } from "../domain/functions/history.ts";
import { RepairPlan } from "../domain/functions/repair-plan.ts";
import { questionsOf } from "../domain/functions/reset-steps.ts";
import { stepKeyOf } from "../domain/functions/function-draft.ts";
import { decisionsOf, nameInChild } from "../domain/repairs/decisions.ts";
import type { PlannedStep, Retry } from "../domain/repairs/retry-plan.ts";
import { unpackStep } from "../domain/program.ts";
import { StepStates } from "../domain/run-state.ts";
import { recordListForDecider } from "../store/function-record.ts";
import { runIsSuperseded } from "../store/run-command.ts";
import { runFull } from "../store/run-read.ts";
import { runFinishedStateSet, runFunctionsBelow } from "../store/run-tree.ts";
import type { RunRow } from "../store/run.ts";

/** Each takes a read of its history. */
const CHILDREN_MAX = 1_000;

type Row = Pick<RunRow, "id" | "state" | "generation">;

interface Continued {
  readonly row: Row;
  /** The functions above it. */
  readonly callerIds: readonly string[];
  readonly hasReaction: boolean;
}

/**
 * Gives each function its decisions. Call it before the retry, which can revive them.
 *
 * @returns the steps that still need one, and the retry for the run itself @throws RefusedChange
 */
export async function planChildren(
  tx: Transaction,
  top: RunRow,
  retry: Retry,
): Promise<{ readonly questions: readonly PlannedStep[]; readonly retry: Retry }> {
  const planOf = async ({ id, state }: Row, hasOuterReaction = false): Promise<RepairPlan> => {
    const records = await recordListForDecider(tx, id);
    const history = { steps: stepsOf(records), resets: resetsOf(records) };
    const decisionFor = decisionsOf(retry, id === top.id ? undefined : id);
    return new RepairPlan(history, {
      isAll: state.function?.isOutdated,
      decisionFor,
      hasOuterReaction,
    });
  };
  const runs = await continuedFunctions(tx, top, planOf);
  const aboveReaction = new Set(
    runs.values().flatMap((one) => (one.hasReaction ? one.callerIds : [])),
  );
  const questions: (readonly PlannedStep[])[] = [];
  for (const [id, { row, callerIds }] of runs) {
    if (id === top.id) continue;
    const hasOuterReaction =
      aboveReaction.has(id) || callerIds.some((one) => runs.get(one)?.hasReaction);
    const plan = await planOf(row, hasOuterReaction);
    const asked = questionsOf(plan, (name, round) => stepKeyOf(id, row.generation, name, round));
    questions.push(asked.map((one) => ({ ...one, step: nameInChild(one.step, id) })));
    const decisions = [...new Set(plan.decisions.values())];
    if (decisions.length === 0) continue;
    await valuesOwn(
      tx,
      decisions.map(({ result: input }) => ({ id, input })),
    );
    const own = { ...row.state.function, fromParent: { decisions, hasOuterReaction } };
    await runFinishedStateSet(tx, id, JSON.stringify({ ...row.state, function: own }));
  }
  const isExposed = runs.has(top.id) && aboveReaction.has(top.id);
  return {
    questions: questions.flat(),
    retry: isExposed ? { ...retry, hasOuterReaction: true } : retry,
  };
}

/** By id, with the run itself if it is a function that has any. */
async function continuedFunctions(
  tx: Transaction,
  top: RunRow,
  planOf: (row: Row) => Promise<RepairPlan>,
): Promise<ReadonlyMap<string, Continued>> {
  const found = new Map<string, Continued>();
  const below = await runFunctionsBelow(tx, top.id, CHILDREN_MAX);
  const isGraph = top.state.function === undefined;
  if (below.length === 0 || (!isGraph && !(top.state.isClosed && top.state.ending))) return found;
  const called = new Set<string | undefined>();
  const add = async (row: Row, callerIds: readonly string[]): Promise<void> => {
    const plan = await planOf(row);
    found.set(row.id, { row, callerIds, hasReaction: plan.hasReaction });
    for (const [, childId] of row.state.function?.continued ?? []) called.add(childId);
    for (const step of plan.discarded)
      if (!plan.hasNewKey(step) && plan.decisions.get(step)?.answer !== "happened")
        called.add(step.workId);
  };
  if (!isGraph) await add(top, []);
  const states = new StepStates(top.state.steps ?? "");
  for (const { id, caller_id: callerId, call_id: callId, top_step: step } of below) {
    const isRetried =
      isGraph && ["failed", "cancelled"].includes(states.get(unpackStep(step).step));
    if (!called.has(callId) && !(isRetried && callerId === top.id)) continue;
    const row = await runFull(tx, top.namespace_id, id);
    if (row !== undefined && (called.has(id) || !(await runIsSuperseded(tx, id))))
      await add(row, [callerId, ...(found.get(callerId)?.callerIds ?? [])]);
  }
  return found;
}
