/**
 * Statements about limits of runs. Such a limit has no row and no counter: each run has its `limit_key`, `limit_count` and `is_waiting`,
 * and the statements count the runs of a key. workflows/limits/transactions/run-limits.ts explains the protocol.
 */
import { integerArray, textArray, uuidArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import { KEY_LOCK } from "../../../engine/limits/store/permit.ts";
import type { WaitingRun } from "../domain/admit-runs.ts";
import type { RunLimit } from "../../runs/store/run.ts";
import { TICK_AWAITED } from "../../../engine/jobs/domain/job.ts";
import { awaitsTick } from "../../../engine/jobs/store/awaited-tick.ts";

/** A run that has a limit key and does not wait. */
export interface RunHolder {
  readonly key: string;
  /** The limits for which descendants of this run are waiting. */
  readonly awaited: readonly RunLimit[];
}

/** Locks keys until the transaction ends, so that two transactions cannot both find room for one more run. @param locks ascending */
export async function runLimitLock(tx: Db, locks: readonly number[]): Promise<void> {
  await tx.query(
    sql`
    select pg_advisory_xact_lock(${KEY_LOCK + 3}, lock) from unnest(${integerArray(locks)}::integer[]) as lock`,
    "run_limit_lock",
  );
}

/** The key of a limit of runs. Keys of different namespaces are independent. */
export interface LimitKey {
  readonly namespaceId: number;
  readonly key: string;
}

/** The condition that the row named `run` has the key of the row named `wanted`. */
const hasWantedKey = sql`run.namespace_id = wanted.namespace_id and run.limit_key = wanted.key`;

/** For each of these keys, the ids of its unfinished runs, the running ones first. @param most for each key; absent: all */
export async function runLimited(
  tx: Db,
  keys: readonly LimitKey[],
  most?: number,
): Promise<readonly (readonly string[])[]> {
  const rows = await tx.query<{ readonly ids: readonly string[] }>(
    sql`
    select array(select id from baton.run where ${hasWantedKey} order by is_waiting, limit_count, id limit ${most ?? null}) as ids
      from unnest(
             ${integerArray(keys.map(({ namespaceId }) => namespaceId))}::integer[],
             ${textArray(keys.map(({ key }) => key))}::text[]
           ) with ordinality as wanted(namespace_id, key, n)
     order by wanted.n`,
    "run_limited",
  );
  return rows.map(({ ids }) => ids);
}

export interface LimitUse extends LimitKey {
  readonly runningCount: number;
  /** The oldest waiting runs that may find room, the oldest first. */
  readonly next: readonly WaitingRun[];
}

/** How these keys are used. Reads no more waiting runs than there is room for, however many wait. */
export function runLimitUse(tx: Db, keys: readonly LimitKey[]): Promise<readonly LimitUse[]> {
  return tx.query(
    sql`
    select wanted.namespace_id as "namespaceId", wanted.key, running.count as "runningCount",
           -- Runs with one key can bring different counts. Skips through the index: one probe for each count that leaves room.
           (with recursive allowed as (
              select running.count
              union all
              select (select run.limit_count
                        from baton.run
                       where ${hasWantedKey} and run.is_waiting and run.limit_count > allowed.count
                       order by run.limit_count
                       limit 1)
                from allowed
               where allowed.count is not null
            )
            select coalesce(json_agg(next order by next.id), '[]')
              from allowed
             cross join lateral (
                     select run.id, run.limit_count as count
                       from baton.run
                      -- A range, so that no other index has this order.
                      where ${hasWantedKey} and run.is_waiting and run.limit_count between allowed.count and allowed.count
                      order by run.limit_count, run.id
                      limit allowed.count - running.count
                   ) as next) as next
      from unnest(
             ${integerArray(keys.map(({ namespaceId }) => namespaceId))}::integer[],
             ${textArray(keys.map(({ key }) => key))}::text[]
           ) as wanted(namespace_id, key)
     cross join lateral (select count(*)::integer from baton.run where ${hasWantedKey} and not run.is_waiting) as running`,
    "run_limit_use",
  );
}

/** Lets only one transaction of a namespace at a time end deadlocks between runs. */
export async function runDeadlockLock(tx: Db, namespaceId: number): Promise<void> {
  await tx.query(sql`
    select pg_advisory_xact_lock(hashtextextended('run deadlock', ${namespaceId}))`);
}

/**
 * Returns those of these runs that can be part of a deadlock: an ancestor has a limit key for which some child run is waiting. The search
 * stops at a run whose parent has already been notified of its end (`is_parent_told`), because that parent does not wait for it.
 */
export async function runsBlocking(tx: Db, ids: readonly string[]): Promise<readonly string[]> {
  const rows = await tx.query<{ readonly id: string }>(
    sql`
    with recursive above as (
      select id, namespace_id, parent_id, is_parent_told, null::text as limit_key
        from baton.run
       where id = any(${uuidArray(ids)}::uuid[])
      union all
      select above.id, run.namespace_id, run.parent_id, run.is_parent_told, run.limit_key
        from above
       -- The limit keeps this from becoming a join with the whole table: each parent is looked up.
       cross join lateral (select * from baton.run where run.id = above.parent_id limit 1) as run
       where not above.is_parent_told
    ),
    -- Once for each key, with which many runs can be waiting.
    awaited as materialized (
      select namespace_id, limit_key
        from (select distinct namespace_id, limit_key from above where limit_key is not null) as held
       cross join lateral (
               select
                 from baton.run as waiting
                where waiting.namespace_id = held.namespace_id and waiting.limit_key = held.limit_key
                  and waiting.is_waiting and waiting.parent_id is not null
                limit 1
             ) as waiting
    )
    select distinct above.id
      from above
      join awaited using (namespace_id, limit_key)
     order by id`,
    "runs_holding_up",
  );
  return rows.map(({ id }) => id);
}

/**
 * The running runs with these keys, each with the limits for which its descendants wait. These are the edges for the search of deadlocks.
 *
 * A child with `is_parent_told` is left out, because its parent does not wait for it. Otherwise a child that an operator has retried alone
 * could close a cycle that does not exist, and a run that only has to wait would be failed as deadlocked.
 */
export function runHolders(
  tx: Db,
  namespaceId: number,
  keys: readonly string[],
): Promise<readonly RunHolder[]> {
  return tx.query(
    sql`
    with recursive below as (
      select id as holder_id, limit_key as held_key, id, null::text as key, null::integer as count
        from baton.run
       where namespace_id = ${namespaceId} and limit_key = any(${textArray(keys)}::text[]) and not is_waiting
      union all
      select below.holder_id, below.held_key, run.id,
             case when run.is_waiting then run.limit_key end, case when run.is_waiting then run.limit_count end
        from below
       -- The offset keeps this from becoming a join with all runs that have parents: the children of each are looked up.
       cross join lateral (select * from baton.run where run.parent_id = below.id and not run.is_parent_told offset 0) as run
    )
    select held_key as key,
           coalesce(jsonb_agg(distinct jsonb_build_object('key', key, 'count', count)) filter (where key is not null), '[]') as awaited
      from below
     group by held_key, holder_id`,
    "run_holders",
  );
}

/** Notes that runs wait for their limit no longer. */
export async function runLimitPass(tx: Db, ids: readonly string[]): Promise<void> {
  await tx.query(
    sql`update baton.run set is_waiting = false where id = any(${uuidArray(ids)}::uuid[])`,
    "run_limit_pass",
  );
}

/**
 * Resumes a locked run that was paused until the running tick of its schedule ends, if that tick has ended.
 *
 * @returns whether the wait has ended or lasts; undefined if the run is not paused for this reason
 */
export async function runEndTickWait(tx: Db, id: string): Promise<"ended" | "lasts" | undefined> {
  const [row] = await tx.query<{ readonly lasts: boolean }>(sql`
    with waiting as (select id, ${awaitsTick(sql`run.id`)} as lasts from baton.run where id = ${id} and pause_reason = ${TICK_AWAITED.message}),
    resumed as (
      update baton.run set paused_at = null, paused_by = null, pause_reason = null where id = (select id from waiting where not lasts)
    )
    select lasts from waiting`);
  return row && (row.lasts ? "lasts" : "ended");
}
