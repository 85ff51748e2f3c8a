/** The functions below a repaired run. The repair continues them later, when no operator can be asked, so their questions are part of its plan. */
import type { Transaction } from "../../../db/transaction.ts";
import { valuesOwn } from "../../../engine/jobs/store/value-owner.ts";
import { warnOfRepair } from "../../repair-rules/domain/dangers.ts";
import type { Repair } from "../../runs/domain/run-state.ts";
import { runFinishedStateSet } from "../../runs/store/run-tree.ts";
import type { RunRow } from "../../runs/store/run.ts";
import { readChild, type FailedChild } from "./child-fates.ts";
import { summaryBelow, summaryOf, type Row, type Summary } from "./function-summary.ts";
import { mapChildren } from "./map-children.ts";

/** Bounds the child functions that one repair plans, because each needs a read of its whole history. */
const CHILDREN_MAX = 1_000;

export interface Relative extends Summary, Pick<FailedChild, "callerIds" | "fate"> {
  readonly row: Row;
}

/**
 * Gives each function that the repair continues its decisions.
 *
 * @param runs from {@link functionsBelow}
 * @param isExposed whether a run above the repaired one, or below this function, has reacted to the failure
 * @returns the plans of those functions
 * @throws RefusedChange
 */
export function planChildFunctions(
  tx: Transaction,
  runs: ReadonlyMap<string, Relative>,
  repair: Repair,
  isExposed: (id: string) => boolean,
): Promise<readonly Summary[]> {
  // The repaired run itself has no callers.
  const continued = [...runs].filter(
    ([, one]) => one.callerIds.length > 0 && one.fate !== "replaced",
  );
  return mapChildren(continued, async ([id, one]) => {
    // A refund in a caller or in a run below may have reversed this child's charge, which its own history does not show. So the child is
    // planned again, and asks about every effect. Otherwise it would keep the charge, and ship unpaid.
    const hasOuterReaction =
      isExposed(id) || one.callerIds.some((callerId) => runs.get(callerId)?.hasReaction);
    const plan = hasOuterReaction
      ? await summaryBelow(tx, one.row, { ...repair, hasOuterReaction }, one.fate)
      : one;
    // Contradictory decisions about a child must refuse the parent's repair here. The child itself would refuse them only later, when the
    // parent has already repeated its own steps.
    if (plan.refusal !== undefined) throw plan.refusal;
    await handDown(tx, one.row, plan, hasOuterReaction);
    return plan;
  });
}

/**
 * Summarises the functions among the failed children, and the repaired run if it is a function. A replaced child gets no
 * questions, but is summarised too, because its reaction may have reversed the effects of its callers.
 *
 * @returns the functions by their ids
 */
export async function functionsBelow(
  tx: Transaction,
  top: RunRow,
  repair: Repair,
  children: readonly FailedChild[],
): Promise<ReadonlyMap<string, Relative>> {
  const found = new Map<string, Relative>();
  if (children.length > CHILDREN_MAX)
    warnOfRepair(
      top.state,
      `Only ${CHILDREN_MAX} of its failed child runs were checked for effects that other runs have reversed.`,
    );
  if (top.state.function !== undefined) {
    const summary = await summaryOf(tx, top, repair);
    found.set(top.id, { ...summary, row: top, callerIds: [], fate: "continued" });
  }
  const relatives = await mapChildren(children.slice(0, CHILDREN_MAX), async (child) => {
    const { callerIds, fate } = child;
    const row = await readChild(tx, top, child);
    return row ? { ...(await summaryBelow(tx, row, repair, fate)), row, callerIds, fate } : [];
  });
  for (const one of relatives.flat()) found.set(one.row.id, one);
  return found;
}

/** Stores a child's decisions in its state, where its retry finds them when the parent continues it. */
async function handDown(
  tx: Transaction,
  { id, state }: Row,
  { decisions }: Summary,
  hasOuterReaction: boolean,
): Promise<void> {
  if (decisions.length === 0) return;
  await valuesOwn(
    tx,
    decisions.map(({ result: input }) => ({ id, input })),
  );
  const fromParent = { decisions, hasOuterReaction };
  const stored = { ...state, function: { ...state.function, fromParent } };
  await runFinishedStateSet(tx.unawaited(), id, JSON.stringify(stored));
}
