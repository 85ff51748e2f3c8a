/**
 * Detects that the database has lost commits, by a restore or a failover. After such a loss, servers have wrong caches, workers run
 * attempts whose numbers will be given out again, and watchers have cursors beyond the events that come next. There are three signs:
 *
 * - A restored dump has another origin id.
 * - A running server finds fewer renewals in its row than the database had confirmed.
 * - PostgreSQL's timeline has changed, by a promotion or a point-in-time restore. Only a server that ran through the change, with
 *   synchronous commits and all its renewals, knows that nothing is lost.
 *
 * Acting on a false sign loses nothing: the attempts that the database knows continue.
 */
import type { Database, Db } from "../../../db/db.ts";
import { standbyRefusal } from "../../../db/errors.ts";
import * as store from "../store/lineage.ts";
import { incidentNote } from "../../risks/store/risk.ts";

/** `rewind`: a point-in-time restore or a failover. */
export type Restore = "dump" | "rewind";

/** What the database has confirmed to a running server. */
export interface Confirmed extends store.Lineage {
  readonly serverId: number;
  readonly renewalCount: number;
  readonly isSynchronous: boolean;
}

/** Checks the lineage for a starting server. After a restore it begins a new epoch, records an incident, and returns `isNew`. */
export function adoptLineage(db: Database): Promise<store.Lineage & { readonly isNew: boolean }> {
  return db.transaction(async (tx) => {
    const recorded = await store.lineageLock(tx);
    const present = await store.lineagePresent(tx);
    // No running server has vouched for the new timeline, so commits may be lost.
    if (hasBranched(recorded, present)) await store.lineageMarkRestored(tx, recorded.epoch);
    await store.lineageKeepTimeline(tx, present.timeline);
    const originId = await store.originAdopt(tx);
    const isNew = originId !== recorded.originId;
    if (isNew) {
      await store.epochBegin(tx, originId);
      await incidentNote(tx, {
        kind: "database_restored",
        subjects: [`noticed at ${new Date().toISOString()}`],
      });
    }
    return { ...(await store.lineagePresent(tx)), isNew };
  });
}

/**
 * Checks the lineage for a running server, as on each new connection. The server must stop using the database if this returns a restore.
 *
 * @throws a connection error on a standby. Such a connection would outlast the standby's promotion, and never be checked again
 */
export async function followLineage(
  db: Db,
  confirmed: Confirmed,
): Promise<Restore | store.Lineage> {
  const present = await store.lineagePresent(db, confirmed.serverId);
  if (present.isStandby) throw standbyRefusal();
  // Nothing is written, because the restore of the dump may still be running.
  if (present.isDump) return "dump";
  const isBranch = hasBranched(confirmed, present);
  // Each test finds a loss that the others can miss. A server that missed it would go on with caches of rows that no longer exist.
  // - Another origin: another server or an operator has marked the database as restored, although this server's row may look intact.
  // - Fewer renewals: a disk snapshot was restored, which changes neither the origin nor the timeline.
  // - A new timeline without synchronous commits: the last renewal may have reached the standby, while later commits have not.
  if (
    present.originId !== confirmed.originId ||
    present.renewalCount < confirmed.renewalCount ||
    (isBranch && !confirmed.isSynchronous)
  ) {
    await store.lineageMarkRestored(db, confirmed.epoch);
    return "rewind";
  }
  // The failover counts as lossless, although Baton cannot see whether the promoted standby was the synchronous one. Recording the timeline
  // keeps the next starting server from taking it for a restore.
  if (isBranch) await store.lineageKeepTimeline(db, present.timeline);
  return present;
}

function hasBranched(before: store.Lineage, after: store.Lineage): boolean {
  return before.timeline !== null && after.timeline !== null && before.timeline !== after.timeline;
}
