/**
 * Retention of runs. Finished runs and histories are in daily partitions, which are dropped whole. Before that, the `…Renew` statements
 * move rows that are still needed into today's partition, by setting their timestamp. Otherwise a run with a failed refund would vanish
 * before an operator has seen it. The `…Prune` statements delete what dropped runs have left in other tables.
 */
import { jobIdBefore, LOWEST_ID } from "../../../base/job-id.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import { expiryOf } from "../../../engine/jobs/store/event.ts";
import { blockingRuns } from "../../../engine/ordering/store/dead-ticket.ts";

const awaitingRepair = sql`select run_id from baton.run_unresolved union all ${blockingRuns}`;

/** Moves finished runs that have unresolved steps, or block ordered keys, to today's partition before they are dropped. @returns how many of at most `limit` */
export function runUnresolvedRenew(db: Db, daysKept: number, limit: number): Promise<number> {
  return renew(db, daysKept, limit, sql`id = any(array(${awaitingRepair}))`);
}

/**
 * Moves finished children to today's partition if they would be dropped before their parent. A retry of the parent continues a child that
 * has not succeeded, and a compensation undoes an item of a saga, so both must still exist.
 *
 * @returns how many of at most `limit`
 */
export function runChildrenRenew(db: Db, daysKept: number, limit: number): Promise<number> {
  const isNeeded = sql`
    parent_id is not null
    and (outcome <> 'succeeded' or program_id in (select id from baton.program where program::text like '%"isInSaga":true%'))
    and (exists (select from baton.run where id = expiring.parent_id offset 0)
         or exists (select from baton.run_finished where id = expiring.parent_id and finished_at >= ${expiryOf(daysKept)} offset 0))`;
  return renew(db, daysKept, limit, isNeeded);
}

/**
 * Sets the end of expiring runs to the present. The mark `superseded` counts only if it is not older than the run's end (see `runIsSuperseded`),
 * so a mark that counts moves too. Otherwise a child whose step an operator has skipped could be retried, and would charge after all.
 *
 * @param isNeeded a condition on a row called `expiring`
 */
async function renew(
  db: Db,
  daysKept: number,
  limit: number,
  isNeeded: Statement,
): Promise<number> {
  const expiry = expiryOf(daysKept);
  const rows = await db.query(sql`
    with old as materialized (
      select id, finished_at from baton.run_finished as expiring where finished_at < ${expiry} and ${isNeeded} limit ${limit}
    ), marks as (
      update baton.run_command set at = baton.clock()
        from old
       where run_id = any(array(select id from old)) and run_id = old.id and kind = 'superseded' and at >= old.finished_at
    )
    update baton.run_finished set finished_at = baton.clock()
     where finished_at < ${expiry} and id = any(array(select id from old))
    returning id`);
  return rows.length;
}

/**
 * Moves the old history of live runs, and of runs that await a repair, to today's partition. `happened_at` keeps the original time for
 * display. One call handles `limit` runs after the one with the id `afterId`.
 *
 * @returns the last of these runs; undefined when there are no more
 */
export async function runHistoryRenew(
  db: Db,
  daysKept: number,
  { afterId, limit }: { readonly afterId: string | undefined; readonly limit: number },
): Promise<string | undefined> {
  const expiry = expiryOf(daysKept);
  const [last] = await db.query<{ id: string }>(sql`
    with old as (
      select id
        from (select id from baton.run where created_at < ${expiry} union all ${awaitingRepair}) as run
       where id > ${afterId ?? LOWEST_ID}::uuid
       order by id
       limit ${limit}
    ), moved as (
      update baton.run_step set happened_at = coalesce(happened_at, at), at = baton.clock()
       where at < ${expiry} and run_id = any(array(select id from old))
    )
    select id from old order by id desc limit 1`);
  return last?.id;
}

const TABLES_OF_RUNS = {
  run_value: sql`baton.run_value`,
  run_command: sql`baton.run_command`,
  run_entry: sql`baton.run_entry`,
  run_subscription: sql`baton.run_subscription`,
  run_key: sql`baton.run_key`,
  run_message: sql`baton.run_message`,
  run_published: sql`baton.run_published`,
  function_record: sql`baton.function_record`,
};

/** Deletes the rows of runs that are gone. @returns how many of at most `limit` */
export async function orphanPrune(
  db: Db,
  table: keyof typeof TABLES_OF_RUNS,
  limit: number,
  condition: Statement = sql`true`,
): Promise<number> {
  const rows = await db.query(sql`
    delete from ${TABLES_OF_RUNS[table]}
     where ctid = any(array(
             select own.ctid
               from ${TABLES_OF_RUNS[table]} as own
              where ${condition}
                and not exists (select from baton.run where run.id = own.run_id)
                and not exists (select from baton.run_finished where run_finished.id = own.run_id)
              limit ${limit}))
    returning run_id`);
  return rows.length;
}

/**
 * Deletes what runs that are gone have left in `table`: the histories of functions, or messages, published state or unique keys. Ids begin
 * with the time, so only the runs from before `beforeMs` are read.
 *
 * @returns how many rows, of at most `limit`
 */
export function recordPrune(
  db: Db,
  beforeMs: number,
  limit: number,
  table: keyof typeof TABLES_OF_RUNS = "function_record",
): Promise<number> {
  return orphanPrune(db, table, limit, sql`run_id < ${jobIdBefore(beforeMs)}::uuid`);
}
