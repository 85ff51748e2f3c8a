/** Executions that schema 0075 has translated pass their rules on to the children that they wait for. */
import type { Transaction } from "../../../../db/transaction.ts";
import { runFull } from "../../../runs/store/run-read.ts";
import type { RunRow } from "../../../runs/store/run.ts";
import type { RunDependencies } from "../../../runs/transactions/run-dependencies.ts";

/** Whether the decider runs the parent of a run, from a translation. */
export async function hasTranslatedParent(
  tx: Transaction,
  { programs }: RunDependencies,
  { namespace_id: namespaceId, parent_id: parentId, state }: RunRow,
): Promise<boolean> {
  // Only an interpreter gives its children more than their input.
  if (parentId === null || state.given !== undefined) return false;
  const parent = await runFull(tx, namespaceId, parentId);
  if (parent === undefined || parent.state.journal !== undefined) return false;
  return (await programs.get(tx, parent.program_id)).dialect !== undefined;
}
