/**
 * Statements about the permits of limits. They count running jobs alone, and change in the transaction that starts a job or ends its
 * attempt, behind the lock of their key. So they are exact after every crash.
 *
 * A job that could start stands in line, state `queued`; for as many permits as a key has left, at least so many of its jobs do in each lane, so
 * that none is left while a slot is free. One that finds its key full when it is leased goes aside, state `waiting`, and returns when
 * permits are given back. More jobs in line than permits cost time, and never a permit.
 */
import { dueIn, isAmong, type Among, type DueItem } from "../../../db/among.ts";
import { bigintArray, integerArray, textArray, uuidArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import type { Permits } from "../../domain/job-limit.ts";
import { jobsForBatches } from "../batches/batch-permit.ts";
import { insertJobEvents } from "../event.ts";
import {
  isReadyIn,
  jobColumns,
  nameFor,
  openLane,
  type LaneShare,
  type LeaseRow,
} from "../jobs/job-lease.ts";
import { insertBatches } from "../jobs/lease-batch.ts";
import { isAnyPlaceKept, keepersOf } from "./kept-place.ts";
import { firstOf } from "./turn.ts";

/** A job in line that may need permits. */
export interface ReadyJob {
  readonly id: string;
  readonly lane_id: number;
  readonly queue_position: number;
  readonly input_bytes: number;
  readonly permits: Permits | null;
}

/** Locks the jobs that come first in these lanes. Passes over those that another server is leasing. */
export function readyLock(
  tx: Db,
  shares: readonly LaneShare[],
  limit: number,
): Promise<readonly ReadyJob[]> {
  return tx.query<ReadyJob>(
    sql`
    with ${openLane(shares)}
    select ready.id, ready.lane_id, ready.queue_position, ready.input_bytes, ready.permits
      from open_lane
     cross join lateral (
             select job.id, job.lane_id, job.priority, job.queue_position, job.permits, octet_length(job.input) as input_bytes
               from baton.job
              where ${isReadyIn(shares)}
              order by - job.priority, job.queue_position
              limit open_lane.most
                for update skip locked
           ) as ready
     order by - ready.priority, ready.queue_position
     limit ${limit}`,
    nameFor(shares, "ready_lock"),
  );
}

export interface KeyRow {
  readonly key: string;
  readonly limit_id: number;
  readonly in_use: number;
  readonly first_id: string | null;
  readonly kept_by: readonly string[] | null;
  /** Whether jobs may wait for it. */
  readonly has_waiting: boolean;
  readonly next_in_ms: number | null;
  readonly closed_for_ms: number | null;
  readonly is_held: boolean;
  readonly larger: number | null;
  readonly overtaken: number;
}

/** Numbers of this kind's locks, and the next two: any that no other lock with two numbers has. */
export const KEY_LOCK = 7_340_100;

/**
 * Makes transactions that change permits take turns, until they end.
 *
 * Not by locks of the keys' rows: who waited for one must have its query checked again for each row that changed meanwhile, and with a
 * thousand keys that took ten times as long as all the rest.
 *
 * @param locks ascending, so that two transactions never wait for each other
 */
export async function limitKeyLock(tx: Db, locks: readonly number[]): Promise<void> {
  await tx.query(
    sql`
    select pg_advisory_xact_lock(${KEY_LOCK}, lock) from unnest(${integerArray(locks)}::integer[]) as lock`,
    "limit_key_lock",
  );
}

/** Keys of which permits were used. */
export function limitKeyGet(tx: Db, keys: readonly string[]): Promise<readonly KeyRow[]> {
  return tx.query<KeyRow>(
    sql`
    select key, limit_id, in_use, has_waiting, is_held, larger, overtaken, ${firstOf(sql`limit_key.key`)} as first_id,
           case when ${isAnyPlaceKept} then array(select job.id::text from ${keepersOf(sql`limit_key.key`)}) end as kept_by,
           date_part('epoch', next_at - baton.clock()) * 1000 as next_in_ms,
           date_part('epoch', closed_until - baton.clock()) * 1000 as closed_for_ms
      from baton.limit_key
     where key = any(${textArray(keys)}::text[])`,
    "limit_key_get",
  );
}

/** Makes the rows of keys that are used for the first time, unless their limit was deleted. */
export async function limitKeyCreate(tx: Db, keys: readonly string[]): Promise<void> {
  await tx.query(
    sql`
    insert into baton.limit_key (key, limit_id)
    select given.key, job_limit.id
      from unnest(${textArray(keys)}::text[]) as given(key)
      join baton.job_limit on job_limit.id = split_part(given.key, ':', 1)::integer
     order by given.key
    on conflict do nothing`,
    "limit_key_create",
  );
}

/** How the permits of a key change. */
export interface KeyChange {
  readonly key: string;
  /** Permits that are given back; negative: taken. */
  readonly freed: number;
  /** Jobs of each lane that return to the line, at most. */
  readonly wake: number;
}

/**
 * Changes permits in use of keys that this transaction has locked.
 *
 * @param blockedKeys those that jobs wait for now
 * @returns those that jobs may wait for, or that have turns
 */
export function limitKeyCount(
  tx: Db,
  changes: readonly Pick<KeyChange, "key" | "freed">[],
  blockedKeys: ReadonlySet<string> = new Set(),
): Promise<readonly (Pick<KeyRow, "key" | "has_waiting"> & { readonly has_turns: boolean })[]> {
  return tx.query(
    sql`
    with change as materialized (
      select unnest(${textArray(changes.map(({ key }) => key))}::text[]) collate "C" as key,
             unnest(${integerArray(changes.map(({ freed }) => freed))}::integer[]) as freed,
             unnest(${integerArray(changes.map(({ key }) => Number(blockedKeys.has(key))))}::integer[]) = 1 as is_blocked
    ),
    counted as (
      update baton.limit_key
         set in_use = greatest(0, limit_key.in_use - change.freed),
             has_waiting = limit_key.has_waiting or change.is_blocked
        from change
       where limit_key.key = any(array(select key from change))
         and limit_key.key = change.key
      returning limit_key.key, limit_key.has_waiting, ${firstOf(sql`limit_key.key`)} is not null as has_turns
    )
    select * from counted where has_waiting or has_turns`,
    "limit_key_count",
  );
}

/** What changes of keys with rates, and of closed ones. */
export interface KeyTimes {
  readonly key: string;
  readonly nextInMs: number | undefined;
  readonly opensInMs: number | undefined;
  /** Jobs of each lane that return to the line then. */
  readonly opensFor: number;
}

/** Notes when jobs can start that wait for keys that this transaction has locked. */
export async function limitKeyTime(tx: Db, times: readonly KeyTimes[]): Promise<void> {
  await tx.query(
    sql`
    update baton.limit_key
       set next_at = coalesce(baton.clock() + given.next_in_ms * interval '1 ms', next_at),
           opens_at = coalesce(baton.clock() + given.opens_in_ms * interval '1 ms', opens_at),
           opens_for = given.opens_for
      from unnest(
             ${times.map(({ key }) => key)}::text[],
             ${times.map(({ nextInMs }) => nextInMs ?? null)}::float8[],
             ${times.map(({ opensInMs }) => opensInMs ?? null)}::float8[],
             ${times.map(({ opensFor }) => opensFor)}::integer[]
           ) as given(key, next_in_ms, opens_in_ms, opens_for)
     where limit_key.key = any(${times.map(({ key }) => key)}::text[])
       and limit_key.key = given.key`,
    "limit_key_time",
  );
}

/** Notes that larger jobs wait for keys that this transaction has locked, and how many permits others took meanwhile. */
export async function limitKeyOvertake(
  tx: Db,
  keys: ReadonlyMap<
    string,
    { readonly larger?: number | undefined; readonly overtaken?: number | undefined }
  >,
): Promise<void> {
  const rows = [...keys.values()];
  await tx.query(
    sql`
    update baton.limit_key
       set larger = given.larger, overtaken = given.overtaken
      from unnest(
             ${[...keys.keys()]}::text[],
             ${rows.map(({ larger }) => larger ?? null)}::integer[],
             ${rows.map(({ overtaken = 0 }) => overtaken)}::integer[]
           ) as given(key, larger, overtaken)
     where limit_key.key = given.key`,
    "limit_key_overtake",
  );
}

/** Notes whether pauses keep the jobs of these keys, which this transaction has locked, from starting. */
export async function limitKeyHold(
  tx: Db,
  keys: readonly string[],
  isHeld: boolean,
): Promise<void> {
  await tx.query(
    sql`
    update baton.limit_key set is_held = ${isHeld} where key = any(${textArray(keys)}::text[])`,
    "limit_key_hold",
  );
}

/** Lets no job start that needs one of these keys, which this transaction has locked. */
export async function limitKeyClose(
  tx: Db,
  keys: readonly string[],
  forMs: number,
  opensFor: number,
): Promise<void> {
  await tx.query(
    sql`
    update baton.limit_key
       set closed_until = greatest(closed_until, baton.clock() + ${forMs}::float8 * interval '1 ms'),
           opens_at = greatest(closed_until, baton.clock() + ${forMs}::float8 * interval '1 ms'),
           opens_for = ${opensFor}
     where key = any(${keys}::text[])`,
    "limit_key_close",
  );
}

/** Keys whose time has come. @returns how many jobs of each lane return */
export function limitKeyOpen(
  tx: Db,
  limit: number,
  among: Among,
): Promise<readonly { readonly key: string; readonly wake: number }[]> {
  return tx.query(
    sql`
    with due as (
      select key
        from baton.limit_key
       where opens_at <= baton.clock() and ${isAmong(sql`key`, among)}
       order by opens_at
       limit ${limit}
         for update skip locked
    )
    update baton.limit_key
       set opens_at = null
     where key = any(array(select key from due))
    returning key, opens_for as wake`,
    "limit_key_open",
  );
}

/** Closed keys, in the order in which they open. */
export function limitKeyNextOpening(
  db: Db,
  limit: number,
  among: Among,
): Promise<readonly DueItem[]> {
  return db.query(
    sql`
    select key as id, ${dueIn(sql`opens_at`)},
           (select namespace_id from baton.job_limit where job_limit.id = limit_id) as namespace_id
      from baton.limit_key
     where opens_at is not null and ${isAmong(sql`key`, among)}
     order by opens_at
     limit ${limit}`,
    "limit_key_next_opening",
  );
}

/** Notes of keys that this transaction has locked whether jobs wait for them. */
export async function limitKeyLook(tx: Db, keys: readonly string[]): Promise<void> {
  await tx.query(
    sql`
    update baton.limit_key
       set has_waiting = false
     where key = any(${textArray(keys)}::text[])
       -- The offset keeps this from becoming a join with all jobs that wait.
       and not exists (select from baton.job where job.waits_for = limit_key.key offset 0)`,
    "limit_key_look",
  );
}

/**
 * Lets jobs that wait for keys return to their lines, as far as the keys have permits left.
 *
 * @param changes distinct keys
 * @returns the lanes of the jobs that returned
 */
export async function waitingReturn(
  tx: Db,
  changes: readonly Pick<KeyChange, "key" | "wake">[],
): Promise<readonly number[]> {
  const rows = await tx.query<{ readonly lane_id: number }>(
    sql`
    with change as materialized (
      select unnest(${textArray(changes.map(({ key }) => key))}::text[]) as key,
             unnest(${integerArray(changes.map(({ wake }) => wake))}::integer[]) as wake
    ),
    free as materialized (
      select key, (select case when is_held then 0 else job_limit.count - in_use end
                     from baton.job_limit
                    where job_limit.id = limit_id) as permits,
             (select definition->>'counts' = 'batches' from baton.job_limit where job_limit.id = limit_id) as counts_batches
        from baton.limit_key
       where key = any(array(select key from change))
    ),
    -- A key without a limit, as that was deleted, lets all go on: least() ignores null.
    room as materialized (
      select change.key, least(change.wake, free.permits) as wake, free.counts_batches
        from change left join free on free.key = change.key
    ),
    returning_job as materialized (
      select next.id
        from room
       cross join lateral (
               -- Skips through the index: one probe for each lane that has such jobs.
               with recursive lane as (
                 (select job.lane_id from baton.job where job.waits_for = room.key order by job.lane_id limit 1)
                 union all
                 select (select job.lane_id
                           from baton.job
                          where job.waits_for = room.key and job.lane_id > lane.lane_id
                          order by job.lane_id
                          limit 1)
                   from lane
                  where lane.lane_id is not null
               )
               select lane_id from lane where lane_id is not null
             ) as lane
       cross join lateral (
               select job.id
                 from baton.job
                where job.waits_for = room.key and job.lane_id = lane.lane_id
                order by - job.priority, job.queue_position
                limit greatest(0, case when room.counts_batches then ${jobsForBatches(sql`room.wake`, sql`lane.lane_id`)} else room.wake end)
                  for update skip locked
             ) as next
       where room.wake > 0
    ),
    -- Jobs that keep a place skip the line: the jobs ahead of them cannot use that place, and would block them for ever.
    keeping_job as materialized (
      select keeper.id
        from room
       cross join lateral (select job.id from ${keepersOf(sql`room.key`)} and job.waits_for = room.key
                              for update of job skip locked) as keeper
       where room.wake > 0 and ${isAnyPlaceKept}
    ),
    moved as (
      update baton.job
         set state = 'queued', is_in_line = true, waits_for = null
       where job.id = any(array(select id from returning_job union select id from keeping_job))
      returning job.id, job.lane_id, job.attempt
    ),
    told as (${insertJobEvents(sql`moved`, "queued")}
    )
    select distinct lane_id from moved`,
    "waiting_return",
  );
  return rows.map((row) => row.lane_id);
}

/** Leases jobs that are ready and locked by this transaction. @returns them, in any order */
export function readyLease(
  tx: Db,
  jobs: readonly { readonly id: string; readonly workerId: number }[],
): Promise<readonly LeaseRow[]> {
  return tx.query<LeaseRow>(
    sql`
    with assigned as (
      select unnest(${uuidArray(jobs.map(({ id }) => id))}::uuid[]) as id,
             unnest(${bigintArray(jobs.map(({ workerId }) => workerId))}::bigint[]) as worker_id
    ),
    leased as (
      update baton.job
         set state = 'running', attempt = job.attempt + 1, worker_id = assigned.worker_id, leased_at = baton.clock(), start_by = null
        from assigned
       where job.id = any(array(select id from assigned))
         and job.id = assigned.id
      returning ${jobColumns}, job.input, job.queue_position, job.worker_id
    ),
    held as (${insertBatches(sql`leased`)}
    ),
    told as (${insertJobEvents(sql`leased`, "running")}
    )
    select leased.* from leased`,
    "ready_lease",
  );
}

/** Takes ready jobs that this transaction has locked out of their lines. @param jobs each with the key that is full */
export async function readyWait(
  tx: Db,
  jobs: readonly { readonly id: string; readonly key: string }[],
): Promise<void> {
  await tx.query(
    sql`
    with blocked as (
      select unnest(${uuidArray(jobs.map(({ id }) => id))}::uuid[]) as id,
             unnest(${textArray(jobs.map(({ key }) => key))}::text[]) as key
    ),
    moved as (
      update baton.job
         set state = 'waiting', is_in_line = false, waits_for = blocked.key
        from blocked
       where job.id = any(array(select id from blocked))
         and job.id = blocked.id
      returning job.id, job.lane_id, job.attempt
    )
    ${insertJobEvents(sql`moved`, "waiting")}`,
    "ready_wait",
  );
}

/** Keys that jobs wait for, in their order: all of them, or those of one limit. */
export function waitingKeys(
  db: Db,
  {
    after,
    limitId,
    prefix = "",
  }: { readonly after: string; readonly limitId?: number | undefined; readonly prefix?: string },
  most: number,
): Promise<readonly { readonly key: string; readonly opens_later: boolean }[]> {
  // A colon ends the id in each key, and a semicolon is the next character.
  const end = prefix + (limitId === undefined ? "~" : `${limitId};`);
  const begin = after || prefix + (limitId === undefined ? "" : `${limitId}:`);
  return db.query(
    sql`
    with recursive waiting as (
      (select waits_for as key, 1 as n
         from baton.job
        where waits_for >= ${begin} and waits_for <> ${after} and waits_for < ${end}
        order by waits_for
        limit 1)
      union all
      select (select job.waits_for
                from baton.job
               where job.waits_for > waiting.key and job.waits_for < ${end}
               order by job.waits_for
               limit 1),
             waiting.n + 1
        from waiting
       where waiting.key is not null and waiting.n < ${most}
    )
    select key,
           (select limit_key.opens_at > baton.clock()
                   and (limit_key.closed_until > baton.clock()
                        or (select rate is not null from baton.job_limit where id = limit_key.limit_id))
              from baton.limit_key
             where limit_key.key = waiting.key) is true as opens_later
      from waiting
     where key is not null`,
    "waiting_keys",
  );
}

/** A row called `limit_key` says nothing that a new one would not say: no job has the key, and its rate has rested. */
const isUnused = sql`limit_key.in_use = 0
       and not limit_key.is_held
       and limit_key.opens_at is null
       and coalesce(limit_key.closed_until <= baton.clock(), true)
       and not exists (select from baton.job where job.waits_for = limit_key.key)
       and exists (select from baton.job_limit as of
                    where of.id = limit_key.limit_id
                      -- Starts count until the end of their window.
                      and coalesce(limit_key.next_at <= baton.clock() - coalesce((of.rate->>'perMs')::float8, 0) * interval '1 ms', true))`;

/** Keys that no job uses, in their order. */
export async function unusedKeys(db: Db, after: string, limit: number): Promise<readonly string[]> {
  const rows = await db.query<{ readonly key: string }>(sql`
    select key from baton.limit_key where key > ${after} and ${isUnused} order by key limit ${limit}`);
  return rows.map(({ key }) => key);
}

/** Forgets those of these keys, which this transaction has locked, that are still unused. */
export async function unusedKeyDelete(tx: Db, keys: readonly string[]): Promise<void> {
  await tx.query(
    sql`delete from baton.limit_key where key = any(${textArray(keys)}::text[]) and ${isUnused}`,
  );
}

/** Makes transactions that place jobs of these keys take turns. @param locks ascending */
export async function shareLock(tx: Db, locks: readonly number[]): Promise<void> {
  await tx.query(
    sql`
    select pg_advisory_xact_lock(${KEY_LOCK + 1}, lock) from unnest(${integerArray(locks)}::integer[]) as lock`,
    "share_lock",
  );
}

/** Where the next job of a key stands in the line of a lane. */
export interface SharePlace {
  readonly laneId: number;
  readonly key: string;
  readonly position: number;
}

/** The next places of keys that have had one in these lanes. */
export function shareGet(
  tx: Db,
  laneIds: readonly number[],
  keys: readonly string[],
): Promise<readonly SharePlace[]> {
  return tx.query(
    sql`
    select lane_id as "laneId", key, next_position as position
      from baton.share_place
     where lane_id = any(${integerArray(laneIds)}::integer[]) and key = any(${textArray(keys)}::text[])`,
    "share_get",
  );
}

/** Notes the next places of keys that this transaction has locked. */
export async function sharePut(tx: Db, places: readonly SharePlace[]): Promise<void> {
  await tx.query(
    sql`
    insert into baton.share_place (lane_id, key, next_position)
    select unnest(${integerArray(places.map(({ laneId }) => laneId))}::integer[]),
           unnest(${textArray(places.map(({ key }) => key))}::text[]),
           unnest(${bigintArray(places.map(({ position }) => position))}::bigint[])
    on conflict (lane_id, key) do update set next_position = excluded.next_position`,
    "share_put",
  );
}

/** Forgets places that their line has passed, and those of empty lines. @returns how many of at most `limit` */
export async function sharePrune(db: Db, limit: number): Promise<number> {
  const rows = await db.query(sql`
    with line as materialized (
      select lane_id, position,
             not exists (select from baton.job
                          where job.lane_id = shared_lane.lane_id and job.is_in_line and job.state = 'queued')
             and lane_id not in (select distinct job.lane_id from baton.job where job.waits_for is not null) as is_empty
        from baton.shared_lane
    )
    delete from baton.share_place
     where ctid = any(array(
             select place.ctid
               from baton.share_place as place
               join line on line.lane_id = place.lane_id
              where place.next_position <= line.position or line.is_empty
              order by place.lane_id, place.key
              limit ${limit}
                for update of place skip locked))
    returning key`);
  return rows.length;
}

/** How far the lines of these lanes have gone. A line that is new begins where the others are. */
export async function sharedLaneGet(
  tx: Db,
  laneIds: readonly number[],
): Promise<ReadonlyMap<number, number>> {
  const rows = await tx.query<{ readonly lane_id: number; readonly position: number }>(
    sql`
    with made as (
      insert into baton.shared_lane (lane_id, position)
      select lane_id, nextval('baton.job_queue_position_seq')
        from unnest(${integerArray(laneIds)}::integer[]) as lane_id
       where not exists (select from baton.shared_lane where shared_lane.lane_id = lane_id.lane_id)
       order by lane_id
      on conflict do nothing
      returning lane_id, position
    )
    select lane_id, position from made
    union all
    select lane_id, position from baton.shared_lane where lane_id = any(${integerArray(laneIds)}::integer[])`,
    "shared_lane_get",
  );
  return new Map(rows.map((row) => [row.lane_id, row.position]));
}

/** Notes that jobs were leased from lines that keys share; other lanes are left alone. */
export async function sharedLaneMove(tx: Db, places: ReadonlyMap<number, number>): Promise<void> {
  await tx.query(
    sql`
    update baton.shared_lane
       set position = greatest(shared_lane.position, given.position)
      from unnest(${integerArray([...places.keys()])}::integer[], ${bigintArray([...places.values()])}::bigint[])
             as given(lane_id, position)
     where shared_lane.lane_id = any(${integerArray([...places.keys()])}::integer[])
       and shared_lane.lane_id = given.lane_id`,
    "shared_lane_move",
  );
}

/** Gives jobs that this transaction has queued their places. */
export async function jobPlace(tx: Db, places: ReadonlyMap<string, number>): Promise<void> {
  await tx.query(
    sql`
    update baton.job
       set queue_position = given.position
      from (select unnest(${uuidArray([...places.keys()])}::uuid[]) as id,
                   unnest(${bigintArray([...places.values()])}::bigint[]) as position) as given
     where job.id = any(${uuidArray([...places.keys()])}::uuid[])
       and job.id = given.id`,
    "job_place",
  );
}
