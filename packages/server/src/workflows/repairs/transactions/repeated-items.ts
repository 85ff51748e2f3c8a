/**
 * The answer `again` starts an `each` or a loop from its beginning, under its old idempotency keys. The child runs of its finished items then
 * begin again too, and a job with `idempotent: false` in one of them would fail on its spent key. The repair would be accepted and do nothing,
 * and an optional step would hide that.
 */
import type { Transaction } from "../../../db/transaction.ts";
import { spentItemsRefusal, type GraphPlan } from "../../graphs/domain/graph-questions.ts";
import type { GraphRun } from "../../graphs/domain/graph-run.ts";
import { nameInChild } from "../../repair-rules/domain/decisions.ts";
import { runHasSpentBelow } from "../../runs/store/run-tree.ts";

/** @param childId set if this run is below the repaired one @throws RefusedChange */
export async function requireRepeatableItems(
  tx: Transaction,
  run: GraphRun,
  { repeatedItems }: GraphPlan,
  childId?: string,
): Promise<void> {
  for (const { step, name } of repeatedItems)
    if (await runHasSpentBelow(tx, run.facts.id, step, run.endOf(step)))
      throw spentItemsRefusal(childId === undefined ? name : nameInChild(name, childId));
}
