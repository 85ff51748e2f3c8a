/** The runs above a child that is repaired by itself. They have taken its failure, and may have reversed its effects. */
import type { Transaction } from "../../../db/transaction.ts";
import { hasLeftovers } from "../../graphs/domain/compensate.ts";
import { planGraphRepair } from "../../graphs/domain/graph-questions.ts";
import { warnOfRepair } from "../../repair-rules/domain/dangers.ts";
import { UnsafeRepair } from "../../repair-rules/domain/decisions.ts";
import type { Repair } from "../../runs/domain/run-state.ts";
import { runFull } from "../../runs/store/run-read.ts";
import type { RunRow } from "../../runs/store/run.ts";
import { isItem } from "../../decisions/transactions/advance-runs.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import { effectsOf, reactionOf } from "../../graphs/domain/graph-effects.ts";
import { hasReactions } from "../../graphs/domain/reactions.ts";
import { hasFailureWorkflow } from "../../graphs/domain/handled-failures.ts";
import { readGraph } from "./stored-graph.ts";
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
): Promise<void> {
  const { parent_id: parentId, is_parent_told: isTold } = top;
  if (parentId === null || !isTold || hasLeftovers(top.state)) return;
  const parent = await runFull(tx, top.namespace_id, parentId);
  if (parent === undefined || parent.outcome === "succeeded") return;
  const graph = await readGraph(tx, dependencies, parent);
  const reaction = graph && planGraphRepair(graph, { kind: "retried" }).reaction;
  const hadFailed = parent.outcome === "failed" || parent.state.isFailureFollowed === true;
  const hasFollower = graph && hadFailed && hasFailureWorkflow(graph.program);
  if (reaction === undefined && hasFollower !== true) return;
  const what = reaction === undefined ? `workflow ${graph?.program.onFailure}` : `step ${reaction}`;
  const text = `Its parent ${parentId} has reacted to the failure with the ${what}, which may have reversed earlier effects.`;
  // The repair of an item continues its parent too.
  if (isItem(top)) throw new UnsafeRepair(`${text} Retry the parent instead.`);
  warnOfRepair(top.state, text);
}

/**
 * Whether the repair of an item discards a reaction of that item. The repair also continues the item's owner, whose effects that reaction may
 * have reversed. Call it before the repair changes the item.
 */
export async function hasItemReacted(
  tx: Transaction,
  dependencies: RunDependencies,
  top: RunRow,
  repair: Repair,
): Promise<boolean> {
  const item = isItem(top) ? await readGraph(tx, dependencies, top) : undefined;
  return item !== undefined && reactionOf(effectsOf(item, repair)) !== undefined;
}

/** Whether a function above the child has reacted to its failure. The child gets a warning for each danger above it that raises no question. */
export async function hasReactionAbove(
  tx: Transaction,
  dependencies: RunDependencies,
  top: RunRow,
): Promise<boolean> {
  // An item does not go on alone, because its repair continues its owner.
  const isOwned = isItem(top);
  for (let id = top.is_parent_told ? top.parent_id : null; id !== null;) {
    const row = await runFull(tx, top.namespace_id, id);
    // Until the owner of an item has ended, no run above that owner knows of the item's failure.
    if (row === undefined || (isOwned && row.id === top.parent_id && !row.outcome)) break;
    const isFunction = row.state.function !== undefined;
    const program = await dependencies.programs.get(tx, row.program_id);
    // A parent under Conductor's rules goes on with its child.
    const mayHaveReacted =
      hasFailureWorkflow(program) || (program.dialect === undefined && hasReactions(program));
    const mayHaveReversed = isFunction || mayHaveReacted || row.state.undo?.undone !== undefined;
    if (!isOwned && mayHaveReversed)
      warnOfRepair(
        top.state,
        `The parent run ${top.parent_id} has already received this run's failure. This run goes on alone, even if the runs above it have undone their steps.`,
      );
    if (isFunction && (await summaryOf(tx, row, { kind: "retried" })).hasReaction) return true;
    id = row.parent_id;
  }
  return false;
}
