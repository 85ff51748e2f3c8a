/** A run that 0.1.0 (schema 0075) has translated into steps passes its older rules on to the children that it waits for. */
import type { Transaction } from "../../../../db/transaction.ts";
import { runFull } from "../../../runs/store/run-read.ts";
import type { RunRow } from "../../../runs/store/run.ts";
import type { RunDependencies } from "../../../runs/transactions/run-dependencies.ts";

/** Whether the parent of a run is such a translated execution, which the decider of graphs runs. */
export async function hasTranslatedParent(
  tx: Transaction,
  { programs }: RunDependencies,
  { namespace_id: namespaceId, parent_id: parentId, state }: RunRow,
): Promise<boolean> {
  // Only an interpreter gives its children start options (`given`), so such a child needs no lookup.
  if (parentId === null || state.given !== undefined) return false;
  const parent = await runFull(tx, namespaceId, parentId);
  if (parent === undefined || parent.state.journal !== undefined) return false;
  return (await programs.get(tx, parent.program_id)).dialect !== undefined;
}
