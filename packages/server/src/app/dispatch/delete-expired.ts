/** Deletes the runs and app events whose own retention is over, by the same rules as a deletion by a filter. */
import { deleteEvents } from "../../app-events/transactions/delete-events.ts";
import { BULK_DELETE_STEP_JOBS } from "../../base/limits.ts";
import type { Database, Db } from "../../db/db.ts";
import type { DueWork } from "../../engine/background/dispatch/due-batches.ts";
import { KEPT_RECHECK_MS } from "../../engine/changes/dispatch/delete-expired.ts";
import {
  workExpiryLockDue,
  workExpiryNext,
  workExpiryPut,
  type ExpiringWork,
} from "../../engine/changes/store/work-expiry.ts";
import { keptIsListed } from "../../engine/retention/store/kept.ts";
import { runTreeIds } from "../../workflows/runs/store/run-remove.ts";
import { DELETED_MAX, deleteRun } from "../../workflows/runs/transactions/delete-run.ts";

/** A run that is listed as a risk is kept. Such runs can pile up, so checking them often would delay the runs that are due. */
const LISTED_RECHECK_MS = 86_400_000;

export function expiredWork(db: Database, kind: "run" | "event"): DueWork {
  return {
    loop: "delete_expired_work",
    noun: kind,
    batchMax: BULK_DELETE_STEP_JOBS,
    index: "work_expiry_due",
    next: (most, among) => workExpiryNext(db, kind, most, among),
    take: (limit, among) =>
      db.transaction(async (tx) => {
        const due = await workExpiryLockDue(tx, kind, limit, among);
        const { handled, deletedIds } = await (kind === "run" ? ofRuns : ofEvents)(tx, due);
        await workExpiryPut(tx, kind, handled);
        return { count: due.length, effects: { changedJobIds: deletedIds } };
      }),
  };
}

interface Expired {
  /** An item that had to be kept has the time until its next check as `retentionMs`. Items that are not listed here stay due. */
  readonly handled: readonly ExpiringWork[];
  readonly deletedIds: readonly string[];
}

async function ofRuns(tx: Db, due: readonly ExpiringWork[]): Promise<Expired> {
  const handled: ExpiringWork[] = [];
  const deletedIds: string[] = [];
  for (const run of due) {
    if (await keptIsListed(tx, run.id, await runTreeIds(tx, run.id))) {
      handled.push({ ...run, retentionMs: LISTED_RECHECK_MS });
      continue;
    }
    // A run that was retried meanwhile is absent. Its next end inserts a new row.
    const { outcome, ids } = await deleteRun(tx, run.id, { ...run, deletesInDoubt: false });
    if (outcome !== "partly")
      handled.push({
        ...run,
        retentionMs: typeof outcome === "object" ? KEPT_RECHECK_MS : undefined,
      });
    if (deletedIds.push(...ids) >= DELETED_MAX) break;
  }
  return { handled, deletedIds };
}

async function ofEvents(tx: Db, due: readonly ExpiringWork[]): Promise<Expired> {
  const kept = new Set<string>();
  for (const [namespaceId, own] of Map.groupBy(due, (event) => event.namespaceId)) {
    const uuids = own.map(({ id }) => id);
    for (const uuid of (await deleteEvents(tx, uuids, { namespaceId })).kept) kept.add(uuid);
  }
  return {
    handled: due.map((event) => ({
      ...event,
      retentionMs: kept.has(event.id) ? KEPT_RECHECK_MS : undefined,
    })),
    deletedIds: [],
  };
}
