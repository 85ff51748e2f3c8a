/** The functions below a repaired run. The repair continues them later, when no operator can be asked, so their questions are part of its plan. */
import type { Transaction } from "../../../db/transaction.ts";
import { valuesOwn } from "../../../engine/jobs/store/value-owner.ts";
import type { PlannedStep } from "../../runs/domain/retry-plan.ts";
import { warnOfRepair } from "../../repair-rules/domain/dangers.ts";
import { warnOfNewerServer } from "../../repair-rules/domain/decided-child.ts";
import { unpackStep } from "../../definitions/domain/program.ts";
import { storedStepStates, type Repair } from "../../runs/domain/run-state.ts";
import { runIsSuperseded } from "../../runs/store/run-command.ts";
import { runFull } from "../../runs/store/run-read.ts";
import { runFinishedStateSet, runFunctionsBelow } from "../../runs/store/run-tree.ts";
import type { RunRow } from "../../runs/store/run.ts";
import { summaryOf, type Row, type Summary } from "./function-summary.ts";

/**
 * Bounds the child functions that one repair plans, because each needs a read of its whole history. One more is fetched to detect an
 * excess, and is planned too.
 */
const CHILDREN_MAX = 1_000;

interface Relative extends Summary {
  readonly row: Row;
  /** The functions above it, and the repaired run. */
  readonly callerIds: readonly string[];
  readonly isContinued: boolean;
}

/**
 * Gives each function that the repair continues its decisions.
 *
 * @param runs from {@link functionsBelow}
 * @param isExposed whether a run above the repaired one, or below this function, has reacted to the failure
 * @returns the steps that still need a decision
 */
export async function planChildFunctions(
  tx: Transaction,
  runs: ReadonlyMap<string, Relative>,
  repair: Repair,
  isExposed: (id: string) => boolean,
): Promise<readonly PlannedStep[]> {
  const questions: (readonly PlannedStep[])[] = [];
  for (const [id, one] of runs) {
    // The repaired run itself has no callers.
    if (one.callerIds.length === 0 || !one.isContinued) continue;
    // A refund in a caller or in a run below may have reversed this child's charge, which its own history does not show. So the child is
    // planned again, and asks about every effect. Otherwise it would keep the charge, and ship unpaid.
    const hasOuterReaction =
      isExposed(id) || one.callerIds.some((callerId) => runs.get(callerId)?.hasReaction);
    const plan = hasOuterReaction
      ? await summaryOf(tx, one.row, { ...forChildren(repair), hasOuterReaction }, id)
      : one;
    questions.push(plan.questions);
    await handDown(tx, one.row, plan, hasOuterReaction);
  }
  return questions.flat();
}

/** The functions whose failures the repair discards, by id. With the run itself, if it is a function that has any. */
export async function functionsBelow(
  tx: Transaction,
  top: RunRow,
  repair: Repair,
  isReplaced: (id: string) => boolean,
): Promise<ReadonlyMap<string, Relative>> {
  const found = new Map<string, Relative>();
  const below = await runFunctionsBelow(tx, top.id, CHILDREN_MAX + 1);
  if (below.length === 0) return found;
  if (below.length > CHILDREN_MAX)
    warnOfRepair(
      top.state,
      `Only ${CHILDREN_MAX} of its failed child runs were checked for effects that other runs have reversed.`,
    );
  if (top.state.function !== undefined)
    found.set(top.id, {
      ...(await summaryOf(tx, top, repair)),
      row: top,
      callerIds: [],
      isContinued: true,
    });
  const states = storedStepStates(top.state);
  for (const { id, caller_id: callerId, call_id: callId, top_step: step } of below) {
    const caller = found.get(callerId);
    // Below a function, a child counts if that function's plan discards its call. Below a repaired graph, it counts if its step has failed
    // or was cancelled. Otherwise the operator would be asked about children whose failures were handled, and which do not run again.
    const isDiscarded =
      caller?.calls.has(callId) ??
      (callerId === top.id && ["failed", "cancelled"].includes(states.get(unpackStep(step).step)));
    const row = isDiscarded ? await runFull(tx, top.namespace_id, id) : undefined;
    // The search also finds the children of a step's earlier executions. Those are superseded and do not go on, so they are left out. A
    // child in `caller.calls` is the current one of its call, and needs no such check.
    if (row === undefined || (!caller?.calls.has(id) && (await runIsSuperseded(tx, id)))) continue;
    // A child does not go on if its call, or a call above it, is settled or gets a new key. It then gets no questions and no decisions. It
    // is still summarised, because its reaction may have reversed the effects of its callers.
    const isContinued =
      !isReplaced(id) &&
      (caller === undefined || (caller.isContinued && caller.calls.get(callId) === true));
    const summary = await (isContinued
      ? summaryOf(tx, row, forChildren(repair), id)
      : summaryOf(tx, row, { kind: "retried" }));
    found.set(id, {
      ...summary,
      row,
      callerIds: [callerId, ...(caller?.callerIds ?? [])],
      isContinued,
    });
  }
  return found;
}

function forChildren(repair: Repair): Repair {
  return repair.kind === "retried"
    ? repair
    : { kind: "retried", requiresDecisions: repair.requiresDecisions };
}

/** Stores a child's decisions in its state, where its retry finds them when the parent continues it. */
async function handDown(
  tx: Transaction,
  { id, state }: Row,
  { decisions, decidesValues, isPlain, requiresDecisions }: Summary,
  hasOuterReaction: boolean,
): Promise<void> {
  if (decisions.length === 0 && !isPlain) return;
  await valuesOwn(
    tx,
    decisions.map(({ result: input }) => ({ id, input })),
  );
  const fromParent = { decisions, hasOuterReaction, isPlain, requiresDecisions };
  const own = {
    ...state.function,
    fromParent: { ...fromParent, ...(decidesValues && { needsNewerServer: true }) },
  };
  const stored = { ...state, function: own };
  if (decidesValues) warnOfNewerServer(stored);
  await runFinishedStateSet(tx, id, JSON.stringify(stored));
}
