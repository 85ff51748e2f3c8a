/** Statements that detect a restore of the database, and fence the work from before it. ../transactions/lineage.ts has the rules. */
import assert from "node:assert/strict";

import { STEP_NUMBERS } from "../../../base/limits.ts";
import { sql, type Db } from "../../../db/sql.ts";
import { GROUPS_MAX, type RiskQuery } from "../../risks/domain/risk-list.ts";
import { FUNCTION_LANES } from "../../jobs/store/error-fingerprint.ts";
import { runsWith } from "../../jobs/store/lease-batch.ts";
import { isAsked, namespaceName, type RiskRow } from "../../risks/store/risk.ts";

export interface Lineage {
  /** Changes with each restore. Null until a server has adopted the restored database. */
  readonly originId: string | null;
  /** PostgreSQL's timeline, which a promotion or a point-in-time restore changes. Null: the provider does not show it. */
  readonly timeline: string | null;
  /** When a server first started after the latest restore, in milliseconds since 1970. 0: there was none. */
  readonly epoch: number;
}

export interface PresentLineage extends Lineage {
  readonly isStandby: boolean;
  /** It is a restored dump that no server has adopted: the restore may still be running. */
  readonly isDump: boolean;
  /** How many renewals the asking server's row has recorded; -1 when the row is missing. */
  readonly renewalCount: number;
}

/** Reads the recorded lineage, and locks it, so that servers that start together begin only one epoch. */
export async function lineageLock(tx: Db): Promise<Lineage> {
  const [row] = await tx.query<Lineage>(sql`
    select origin_id as "originId", timeline, epoch from baton.lineage for update`);
  assert(row !== undefined, "the migration has inserted it");
  return row;
}

export async function lineagePresent(db: Db, serverId = 0): Promise<PresentLineage> {
  const [row] = await db.query<PresentLineage>(sql`
    select baton.origin_id() as "originId", baton.timeline() as timeline, coalesce((select epoch from baton.lineage), 0) as epoch,
           pg_is_in_recovery() as "isStandby",
           baton.origin_id() is null and not exists (select from baton.origin where table_oid = 0) as "isDump",
           coalesce((select renewal_count from baton.server where id = ${serverId}), -1) as "renewalCount"`);
  assert(row !== undefined, "a select without a table has a row");
  return row;
}

/**
 * Marks the database as restored, so that the next server to start begins an epoch. Does nothing if an epoch after `epoch` has begun,
 * because another server has then handled this restore. A second mark would stop the servers that have restarted since, for the same restore.
 */
export async function lineageMarkRestored(db: Db, epoch: number): Promise<void> {
  await db.query(sql`
    with marked as materialized (select from baton.lineage where epoch <= ${epoch} for update)
    select baton.mark_restored() from marked`);
}

export async function lineageKeepTimeline(db: Db, timeline: string | null): Promise<void> {
  await db.query(
    sql`update baton.lineage set timeline = ${timeline} where timeline is distinct from ${timeline}`,
  );
}

/** Prepares a restored database for servers; changes nothing in any other. @returns its origin's id */
export async function originAdopt(db: Db): Promise<string> {
  const [row] = await db.query<{ id: string }>(sql`select baton.origin_adopt() as id`);
  assert(row !== undefined, "a select without a table has a row");
  return row.id;
}

/**
 * Begins an epoch, and fences the workers that know more about a run than the restored database does. The epoch is a time, and not a
 * counter, because a restore also takes a counter back.
 *
 * A Conductor task that seems never to have been polled (its job has `attempt = 0`) may have been polled after the restore point. It gets a
 * new id, by the `epoch` in its entry's JSON `head`, so that the report of that lost attempt is not taken for the result of the next one.
 * `isPolled` there marks a task that workers poll for, as opposed to a system task. A task whose input contains a task's id (`<run id>_w…`)
 * keeps its id, because its stored input could otherwise name an id that no longer exists.
 */
export async function epochBegin(tx: Db, originId: string): Promise<void> {
  await tx.query(sql`
    with begun as (
      update baton.lineage
         set origin_id = ${originId}, epoch = greatest(epoch + 1, (extract(epoch from baton.clock()) * 1000)::bigint)
      returning epoch
    ),
    -- The worker of a function may be ahead of its history. It gets the job again, and replays.
    replayed as (
      update baton.job
         set attempt = attempt + 1
       where state = 'running' and run_id is not null
         and lane_id in ${FUNCTION_LANES}
    )
    -- Tasks of Conductor that no worker has polled yet get new ids, unless their input passes a task's id on.
    update baton.run_entry as entry
       set head = left(head, -1) || ',"epoch":' || (select epoch from begun) || '}'
      from baton.job
     where job.attempt = 0 and entry.run_id = job.run_id and entry.number = job.step / ${STEP_NUMBERS}::integer
       and strpos(entry.head, '"isPolled":true') > 0 and strpos(job.input, job.run_id || '_w') = 0`);
}

/** Running jobs that were polled before the latest restore, which may have lost their reports. */
export function jobsPolledBeforeRestore(
  db: Db,
  query: RiskQuery,
): Promise<readonly RiskRow<"jobId" | "task">[]> {
  const pollers = sql`array(select id from baton.worker where is_polling and gone_at is null and ${isAsked(query)})`;
  return db.query(sql`
    select ${namespaceName}, job.id as "jobId", task, (select to_timestamp(epoch / 1000.0) from baton.lineage) as since
      from baton.job
      join baton.lane on lane.id = job.lane_id
     where (select epoch > 0 from baton.lineage) and ${runsWith(pollers)}
       and job.leased_at < (select to_timestamp(epoch / 1000.0) from baton.lineage)
     order by job.id
     limit ${GROUPS_MAX}`);
}
