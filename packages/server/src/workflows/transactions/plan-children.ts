/**
 * A retry continues the functions below its run much later. Their questions are part of its plan: otherwise it would repeat its own
 * steps, only to fail at a child that refuses. A child that is not found here still refuses by itself.
 */
import type { Transaction } from "../../db/transaction.ts";
import { valuesOwn } from "../../engine/store/value-owner.ts";
import { RefusedChange } from "../domain/decision.ts";
import { resetsOf, stepsOf } from "../domain/functions/history.ts";
import { RepairPlan, type RepairRequest } from "../domain/functions/repair-plan.ts";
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

/**
 * Gives each function its decisions. Call it before the retry, which can revive them.
 *
 * @returns the steps that still need one @throws RefusedChange
 */
export async function planChildren(
  tx: Transaction,
  top: RunRow,
  retry: Retry,
): Promise<readonly PlannedStep[]> {
  const { id: runId, namespace_id: namespaceId } = top;
  const states = new StepStates(top.state.steps ?? "");
  const functions = await runFunctionsBelow(tx, runId, CHILDREN_MAX);
  const isGraph = top.state.function === undefined;
  if (functions.length === 0 || (!isGraph && !(top.state.isClosed && top.state.ending))) return [];
  const reached = new Set<string | undefined>();
  const planOf = async (
    { id, state: { function: own } }: Pick<RunRow, "id" | "state">,
    decisionFor: RepairRequest["decisionFor"],
  ): Promise<RepairPlan> => {
    const records = await recordListForDecider(tx, id);
    const history = { steps: stepsOf(records), resets: resetsOf(records) };
    const plan = new RepairPlan(history, { isAll: own?.isOutdated, decisionFor });
    for (const [, childId] of own?.continued ?? []) reached.add(childId);
    for (const step of plan.discarded)
      if (!plan.hasNewKey(step) && plan.decisions.get(step)?.answer !== "happened")
        reached.add(step.workId);
    return plan;
  };
  if (!isGraph) await planOf(top, decisionsOf(retry));
  const questions: (readonly PlannedStep[])[] = [];
  for (const { id, caller_id: callerId, call_id: callId, top_step: step } of functions) {
    const isRetried =
      isGraph && ["failed", "cancelled"].includes(states.get(unpackStep(step).step));
    if (!reached.has(callId) && !(isRetried && callerId === runId)) continue;
    const row = await runFull(tx, namespaceId, id);
    const own = row?.state.function;
    if (row === undefined || own === undefined) continue;
    if (!reached.has(id) && (await runIsSuperseded(tx, id))) continue;
    const plan = await planOf(row, decisionsOf(retry, id)).catch((error: unknown) => {
      throw error instanceof RefusedChange
        ? new RefusedChange(`In the child run ${id}: ${error.message}`)
        : error;
    });
    const asked = questionsOf(plan, (name, round) => stepKeyOf(id, row.generation, name, round));
    questions.push(asked.map((one) => ({ ...one, step: nameInChild(one.step, id) })));
    if (plan.decisions.size === 0) continue;
    own.fromParent = [...new Set(plan.decisions.values())];
    await valuesOwn(
      tx,
      own.fromParent.map(({ result: input }) => ({ id, input })),
    );
    await runFinishedStateSet(tx, id, JSON.stringify(row.state));
  }
  return questions.flat();
}
