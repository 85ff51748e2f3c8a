/**
 * The answer `again` starts an `each` or a loop from its beginning, under its old idempotency keys. The child runs of its finished items then
 * begin again too, although they have succeeded. That answer does not fit two kinds of such children:
 *
 * - A job with `idempotent: false` would fail on its spent key. The repair would be accepted and do nothing, and an optional step would hide that.
 * - A child that has refunded a charge in an optional step would send the charge under its refunded key, and then ship unpaid.
 */
import type { Transaction } from "../../../db/transaction.ts";
import { hasReactedToFailure } from "../../graphs/domain/graph-effects.ts";
import {
  planGraphRepair,
  spentItemsRefusal,
  type GraphPlan,
} from "../../graphs/domain/graph-questions.ts";
import type { GraphRun } from "../../graphs/domain/graph-run.ts";
import { mayReactToFailure } from "../../graphs/domain/reactions.ts";
import { retryBelow } from "../../repair-rules/domain/children.ts";
import { nameInChild } from "../../repair-rules/domain/decisions.ts";
import { RefusedChange } from "../../runs/domain/decision.ts";
import { runsBelowSucceeded } from "../../runs/store/run-tree.ts";
import type { RunRow } from "../../runs/store/run.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import { readChild } from "./child-fates.ts";
import { handDown, type ChildAnswers } from "./decided-graph.ts";
import { mapChildren } from "./map-children.ts";
import { readGraph } from "./stored-graph.ts";

/** The most children of one step that are searched for reactions. Each needs a read of its state. */
const CHILDREN_MAX = 1_000;

/**
 * Refuses the first kind of children, and asks about the steps of the second.
 *
 * @param run `top` itself, or a graph below it
 * @throws RefusedChange
 */
export async function planRepeatedItems(
  tx: Transaction,
  dependencies: RunDependencies,
  top: RunRow,
  { run, plan }: { readonly run: GraphRun; readonly plan: GraphPlan },
): Promise<readonly ChildAnswers[]> {
  const { id } = run.facts;
  // A loop and a step inside it can both be repeated, and then have the same children.
  const suspectIds = new Set<string>();
  for (const { step, name: own } of plan.repeatedItems) {
    const name = id === top.id ? own : nameInChild(own, id);
    const children = await runsBelowSucceeded(tx, id, step, run.endOf(step));
    if (children.some((child) => child.has_spent)) throw spentItemsRefusal(name);
    for (const child of children) {
      const program = await dependencies.programs.get(tx, child.program_id);
      if (mayReactToFailure(program, child.has_failed_step)) suspectIds.add(child.id);
    }
    if (suspectIds.size > CHILDREN_MAX)
      throw new RefusedChange(
        `More than ${CHILDREN_MAX} finished child runs of step ${name} may have reversed their own work, which is too many to check. Answer "not happened" to run all of the step under new keys, or start a run for the work that is left.`,
      );
  }
  const answers = await mapChildren([...suspectIds], async (childId) => {
    const row = await readChild(tx, top, { id: childId, isCalled: false });
    const child = row && (await readGraph(tx, dependencies, row));
    if (row === undefined || child === undefined || !hasReactedToFailure(child)) return [];
    const retry = retryBelow(plan.command, "reset", row.state);
    return handDown(tx, row, planGraphRepair(child, retry, childId));
  });
  return answers.flat();
}
