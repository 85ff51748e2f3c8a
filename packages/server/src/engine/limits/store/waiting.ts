/**
 * Statements that park jobs with limits, and wake them.
 *
 * A new job with limits is usually `queued`, and so in the ready index. If a lease finds one of its keys full, the job is parked: it
 * becomes `waiting`, leaves the index, and names that key in `waits_for`. When permits are given back, parked jobs of the key are woken:
 * they are `queued` again, at their former positions.
 *
 * In each lane, at least as many jobs of a key must be ready as the key has free permits. Otherwise a job would stay parked until the
 * periodic sweep, although a slot and a permit are free. Waking too many only costs time, because waking grants no permit: the lease checks
 * the keys again.
 */
import { integerArray, textArray, uuidArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import type { Permits } from "../domain/job-limit.ts";
import { breakerOf } from "./breaker.ts";
import { jobsForBatches } from "./batch-permit.ts";
import { insertJobEvents } from "../../jobs/store/event.ts";
import { rangesOf, type LaneRange, type PlacedJob } from "../../jobs/domain/position-ranges.ts";
import { firstReady, nameFor, type LaneQuota } from "../../lease/store/job-lease.ts";
import { fitsInto, type TimeFit } from "../../lease/store/time-fit.ts";
import { isAnyReserved, keepersOf } from "./reservation.ts";
import { keyRows } from "./key-row.ts";
import { parkedFloor } from "./parked-floor.ts";
import type { KeyChange } from "./permit.ts";

/** A job in the ready index that may need permits. */
export interface ReadyJob {
  readonly id: string;
  readonly lane_id: number;
  readonly queue_position: number;
  readonly input_bytes: number;
  readonly permits: Permits | null;
}

/** Locks the first ready jobs of these lanes. Skips those that another server is leasing. */
export function readyLock(
  tx: Db,
  quotas: readonly LaneQuota[],
  limit: number,
): Promise<readonly ReadyJob[]> {
  const columns = sql`job.id, job.lane_id, job.permits, octet_length(job.input) as input_bytes`;
  return tx.query<ReadyJob>(
    firstReady(quotas, limit, { columns, lock: sql`for update skip locked` }),
    nameFor(quotas, "ready_lock"),
  );
}

/**
 * Wakes the first parked jobs of each key. In each lane it wakes at most `wake`, and at most as many as the key has free permits or its
 * breaker lets run. There are two exceptions. In a key that counts batches, that number is multiplied, so that the woken jobs can fill their batches. And jobs with a
 * reservation are woken in addition, because no job ahead of them can use their reserved permits.
 *
 * The bound is for each lane, because workers serve different lanes. If all woken jobs were in a lane without a free worker, the permits
 * would stay unused. It skips locked jobs, so it is safe to call under the locks of keys.
 *
 * @param changes distinct keys
 * @param fit for a worker with a deadline: wakes only jobs that fit into its remaining time
 * @returns where the woken jobs are
 */
export async function waitingWake(
  tx: Db,
  changes: readonly Pick<KeyChange, "key" | "wake">[],
  fit?: TimeFit,
): Promise<readonly LaneRange[]> {
  const isParked = sql`job.waits_for = room.key and job.queue_position >= room.floor`;
  const rows = await tx.query<PlacedJob>(
    sql`
    with change as materialized (
      select unnest(${textArray(changes.map(({ key }) => key))}::text[]) as key,
             unnest(${integerArray(changes.map(({ wake }) => wake))}::integer[]) as wake
    ),
    -- A key without a row, as its limit was deleted, lets all go on: least() ignores null.
    room as materialized (
      select change.key, ${parkedFloor} as floor,
             least(change.wake, (select case when is_held then 0 else job_limit.count - in_use end
                                   from baton.job_limit where job_limit.id = limit_id),
                   (${breakerOf(sql`change.key`)}->>'concurrency')::integer) as wake,
             (select definition->>'counts' = 'batches' from baton.job_limit where job_limit.id = limit_id) as counts_batches
        from change left join ${keyRows(sql`array(select key from change)`)} as limit_key on limit_key.key = change.key
    ),
    returning_job as materialized (
      select next.id
        from room
       cross join lateral (
               -- Skips through the index: one probe for each lane that has such jobs.
               with recursive lane as (
                 (select job.lane_id from baton.job where ${isParked} order by job.lane_id limit 1)
                 union all
                 select (select job.lane_id
                           from baton.job
                          where ${isParked} and job.lane_id > lane.lane_id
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
                where ${isParked} and job.lane_id = lane.lane_id ${fit ? sql`and ${fitsInto(fit)}` : sql``}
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
       where room.wake > 0 and ${isAnyReserved}
    ),
    moved as (
      update baton.job
         set state = 'queued', is_in_line = true, waits_for = null
       where job.id = any(array(select id from returning_job union select id from keeping_job))
      returning job.id, job.lane_id, job.attempt, job.priority, job.queue_position
    ),
    told as (${insertJobEvents(sql`moved`, "queued")}
    )
    select lane_id, priority, queue_position from moved`,
    fit ? "waiting_return_fit" : "waiting_return",
  );
  return rangesOf(rows);
}

/** Parks ready jobs that this transaction has locked. @param jobs each with the key that blocks it */
export async function readyPark(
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

/**
 * One page of the keys for which jobs are parked, in their order: of all limits, or of one. `opens_later` says that the key has a rate or
 * is closed, and that a time is set for waking its jobs. With the `prefix` of tickets, it lists the ordered keys whose jobs are parked
 * behind a ticket.
 */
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
