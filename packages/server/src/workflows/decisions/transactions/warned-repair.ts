/** A repair that goes ahead in spite of a danger lists its run as a risk, because a script does not read warnings. */
import type { Transaction } from "../../../db/transaction.ts";
import { incidentNote } from "../../../engine/risks/store/risk.ts";
import type { RunNotices } from "../../runs/domain/unresolved.ts";
import type { RunRow } from "../../runs/store/run.ts";

/** @param countBefore the run's `repairWarningCount` before the repair */
export async function noteWarnedRepair(
  tx: Transaction,
  { id, namespace_id: namespaceId }: RunRow,
  countBefore: number | undefined,
  after: RunNotices,
): Promise<void> {
  if ((after.repairWarningCount ?? 0) > (countBefore ?? 0))
    await incidentNote(tx.unawaited(), { kind: "repair_warned", namespaceId, subjects: [id] });
}
