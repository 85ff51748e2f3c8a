/**
 * Finds out that the database has lost commits. Servers then have wrong caches, workers hold attempts whose numbers come again, and
 * watchers hold positions that later events would not pass. There are three signs:
 *
 * - a restored dump has another origin;
 * - a running server finds fewer renewals of its lease than were confirmed to it;
 * - the timeline has changed, by a promotion or a point-in-time restore. Only a server that ran through it, with synchronous
 *   commits and all its renewals, knows that nothing is lost.
 *
 * Acting on a false sign loses nothing: attempts that the database knows go on.
 */
import type { Database, Db } from "../../../db/db.ts";
import { standbyRefusal } from "../../../db/errors.ts";
import * as store from "../store/lineage.ts";
import { incidentNote } from "../../risks/store/risk.ts";

/** `rewind`: a point-in-time restore or a failover. */
export type Restore = "dump" | "rewind";

/** What a running server was told by the database. */
export interface Confirmed extends store.Lineage {
  readonly serverId: number;
  readonly renewalCount: number;
  readonly isSynchronous: boolean;
}

/** For a server that starts. */
export function adoptLineage(db: Database): Promise<store.Lineage & { readonly isNew: boolean }> {
  return db.transaction(async (tx) => {
    const recorded = await store.lineageLock(tx);
    const present = await store.lineagePresent(tx);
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

/** For a server that runs. @throws a connection error on a standby, whose sessions would outlast its promotion unchecked */
export async function followLineage(
  db: Db,
  confirmed: Confirmed,
): Promise<Restore | store.Lineage> {
  const present = await store.lineagePresent(db, confirmed.serverId);
  if (present.isStandby) throw standbyRefusal();
  if (present.isDump) return "dump";
  const isBranch = hasBranched(confirmed, present);
  if (
    present.originId !== confirmed.originId ||
    present.renewalCount < confirmed.renewalCount ||
    (isBranch && !confirmed.isSynchronous)
  ) {
    await store.lineageMarkRestored(db, confirmed.epoch);
    return "rewind";
  }
  if (isBranch) await store.lineageKeepTimeline(db, present.timeline);
  return present;
}

function hasBranched(before: store.Lineage, after: store.Lineage): boolean {
  return before.timeline !== null && after.timeline !== null && before.timeline !== after.timeline;
}
