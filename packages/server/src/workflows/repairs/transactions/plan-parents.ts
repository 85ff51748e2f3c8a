/** The runs above a child that is repaired by itself. They have taken its failure, and may have reversed its effects. */
import type { Transaction } from "../../../db/transaction.ts";
import { hasLeftovers } from "../../graphs/domain/compensate.ts";
import { planGraphRepair } from "../../graphs/domain/decided-repair.ts";
import { PLAIN_RETRY } from "../../repair-rules/domain/children.ts";
import { RefusedChange } from "../../runs/domain/decision.ts";
import { warnOfRepair } from "../../repair-rules/domain/dangers.ts";
import { canAnswer } from "../../repair-rules/domain/decisions.ts";
import type { Repair } from "../../runs/domain/run-state.ts";
import { runFull } from "../../runs/store/run-read.ts";
import type { RunRow } from "../../runs/store/run.ts";
import { isItem } from "../../decisions/transactions/advance-runs.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import { effectsOf } from "../../graphs/domain/graph-effects.ts";
import { unpackStep } from "../../definitions/domain/program.ts";
import { readGraph, type GraphRow } from "./stored-graph.ts";
import { summaryOf } from "./function-summary.ts";

/**
 * A child is repaired by itself, although its parent, a graph, has reacted to its failure. The parent may have refunded its own steps or
 * the child's, and only a retry of the parent can ask about both.
 *
 * @throws RefusedChange
 */
export async function guardGraphAbove(
  tx: Transaction,
  dependencies: RunDependencies,
  top: RunRow,
  repair: Repair,
): Promise<void> {
  const { parent_id: parentId, is_parent_told: isTold } = top;
  if (parentId === null || !isTold || hasLeftovers(top.state)) return;
  const parent = await runFull(tx, top.namespace_id, parentId);
  if (parent === undefined || parent.outcome === "succeeded") return;
  const graph = await readGraph(tx, dependencies, parent);
  const reaction = graph && planGraphRepair(graph, PLAIN_RETRY).reaction;
  if (reaction === undefined) return;
  const text = `Its parent ${parentId} has reacted to the failure with the step ${reaction}, which may have reversed earlier effects.`;
  // The repair of an item continues its parent too.
  if (canAnswer(repair) && isItem(top))
    throw new RefusedChange(`${text} Retry the parent instead.`);
  warnOfRepair(top.state, text);
}

/**
 * The repair of an item also continues the runs that own it, and cannot ask about their steps. A refund in the item, or in an owner further
 * up, may have reversed a charge of an owner.
 *
 * @throws RefusedChange
 */
export async function guardOwners(
  tx: Transaction,
  dependencies: RunDependencies,
  top: RunRow,
  { repair, hasReactionBelow }: { readonly repair: Repair; readonly hasReactionBelow: boolean },
): Promise<void> {
  // The redrive that continues an owner has been checked with the repair of its item.
  if (!top.is_parent_told || (repair.kind === "redriven" && repair.childId !== undefined)) return;
  const item = await readGraph(tx, dependencies, top);
  if (item === undefined || item.facts.dialect.isRepairPlain) return;
  const hasReaction = hasReactionBelow || effectsOf(item, repair).some((one) => one.isReaction);
  for (let row: Owned = top; isItem(row) && row.parent_id !== null;) {
    const owner: Owned | undefined = await runFull(tx, top.namespace_id, row.parent_id);
    const graph = owner && (await readGraph(tx, dependencies, owner));
    // An owner whose step has not failed goes on, or has gone on, without this item.
    if (!owner || graph?.steps.get(unpackStep(row.parent_step ?? 0).step) !== "failed") return;
    const effects = effectsOf(graph, PLAIN_RETRY);
    // `guardGraphAbove` has dealt with a reaction of the first owner.
    const isOwnReaction = row !== top && effects.some((one) => one.isReaction);
    if (isOwnReaction || (hasReaction && effects.some((one) => !one.isPartial))) {
      const text = `This repair also continues the run ${owner.id}. A step has reacted to the failure, and may have reversed an effect of that run.`;
      if (repair.requiresDecisions === true)
        throw new RefusedChange(`${text} Retry that run instead.`);
      return warnOfRepair(top.state, text);
    }
    row = owner;
  }
}

type Owned = GraphRow & Pick<RunRow, "workflow" | "parent_id" | "parent_step">;

/** Whether a function above the child has reacted to its failure. It warns the child if it goes on alone. */
export async function hasReactionAbove(tx: Transaction, top: RunRow): Promise<boolean> {
  for (let id = top.is_parent_told && !isItem(top) ? top.parent_id : null; id !== null;) {
    const row = await runFull(tx, top.namespace_id, id);
    if (row === undefined) break;
    const isFunction = row.state.function !== undefined;
    if (isFunction || row.state.undo?.undone !== undefined)
      warnOfRepair(
        top.state,
        `The parent run ${top.parent_id} has already received this run's failure. This run goes on alone, even if the runs above it have undone their steps.`,
      );
    if (isFunction && (await summaryOf(tx, row, { kind: "retried" })).hasReaction) return true;
    id = row.parent_id;
  }
  return false;
}
