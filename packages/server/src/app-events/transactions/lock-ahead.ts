/** Deliveries have their effects one by one, and would take the locks of run limits in any order, and deadlock. */
import type { Transaction } from "../../db/transaction.ts";
import { limitOfRun } from "../../workflows/domain/run-limit.ts";
import type { LimitKey } from "../../workflows/store/run-limit.ts";
import { runLock } from "../../workflows/store/run.ts";
import { workflowFind } from "../../workflows/store/workflow.ts";
import { lockForEnds } from "../../workflows/transactions/run-limits.ts";
import type { RunParts } from "../../workflows/transactions/run-parts.ts";
import type { Start } from "../domain/delivery.ts";

/** Locks the runs that an event reaches, and then their limits together with those of the runs that it starts. */
export async function lockAhead(
  tx: Transaction,
  parts: RunParts,
  namespaceId: number,
  runIds: readonly string[],
  starts: readonly Start[],
): Promise<void> {
  if (runIds.length === 0) return;
  const keys: LimitKey[] = [];
  for (const { workflow, input } of starts) {
    if (workflow === undefined || input === undefined) continue;
    const latest = await workflowFind(tx, namespaceId, workflow);
    const own =
      latest && limitOfRun(await parts.programs.get(tx, latest.program_id), workflow, input);
    if (own !== undefined) keys.push({ namespaceId, key: own.limit.key });
  }
  if (keys.length > 0) await lockForEnds(tx, parts.owners, await runLock(tx, runIds), keys);
}
