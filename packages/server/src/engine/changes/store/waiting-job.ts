/** Statements that give waiting jobs another start time or priority. */
import { uuidArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import type { JobState } from "../../jobs/domain/job.ts";
import { insertJobEvents } from "../../jobs/store/event.ts";
import type { Permits } from "../../limits/domain/job-limit.ts";
import type { JobChange, Placement } from "../domain/job-change.ts";

export interface WaitingJob extends Placement {
  readonly id: string;
  readonly state: JobState;
  readonly laneId: number;
  readonly task: string;
  readonly runId: string | null;
  readonly permits: Permits | null;
  readonly finishBy: Date | null;
  /** The start time that the change asks for, if that lies ahead. */
  readonly newRunAt: Date | null;
  /** By the database's clock. */
  readonly now: Date;
}

/**
 * Locks those of these jobs that are live, in the order of their ids. It waits for a lease in progress, so a job that is returned in
 * another state than `running` cannot start before the commit.
 */
export async function waitingLock(
  tx: Db,
  namespaceId: number,
  jobIds: readonly string[],
): Promise<readonly string[]> {
  // The lane is tested in a subquery of its own, which PostgreSQL does not repeat after a wait for the lock. A job can move to a new lane
  // meanwhile, which this statement's snapshot lacks. A repeated test would then drop the job.
  const rows = await tx.query<{ readonly id: string }>(sql`
    select id
      from baton.job
     where id = any(array(
             select id from baton.job as job
              where id = any(${uuidArray(jobIds)}::uuid[])
                and (select namespace_id from baton.lane where lane.id = job.lane_id) = ${namespaceId}))
     order by id
       for update`);
  return rows.map(({ id }) => id);
}

/** Reads jobs that {@link waitingLock} has locked. */
export function waitingGet(
  tx: Db,
  jobIds: readonly string[],
  { delayMs, runAt }: JobChange,
): Promise<readonly WaitingJob[]> {
  return tx.query(sql`
    select job.id, job.state, job.lane_id as "laneId", lane.task, lane.queue, job.priority, job.permits, job.run_id as "runId",
           job.run_at as "runAt", job.finish_by as "finishBy",
           case when wanted.at > baton.clock() then wanted.at end as "newRunAt", baton.clock() as now
      from baton.job
     cross join lateral (select task, queue from baton.lane where lane.id = job.lane_id offset 0) as lane
     cross join (select coalesce(${runAt ?? null}::timestamptz, baton.clock() + ${delayMs ?? null}::bigint * interval '1 ms') as at) as wanted
     where job.id = any(${uuidArray(jobIds)}::uuid[])
     order by job.id`);
}

/**
 * Sets the start time of locked jobs. A job that is already due keeps its position, unless the new time lies ahead.
 *
 * A job that shall run now stays `scheduled`, with a time that is due. `jobPromote` then queues it, which keeps a debounced job behind its
 * predecessor and a redriven tick behind the running one.
 *
 * The queue timeout (`start_by`) counts from when a job is due, so it moves with the start time. One that has expired stays expired.
 *
 * @param runAt null or in the past: now, because the promotion may not read earlier times (see due-start.ts)
 */
export async function waitingTimeSet(
  tx: Db,
  jobIds: readonly string[],
  runAt: Date | null,
): Promise<void> {
  const newRunAt = sql`greatest(${runAt}::timestamptz, baton.clock())`;
  await tx.query(sql`
    with chosen as (
      select id, state
        from baton.job
       where id = any(${uuidArray(jobIds)}::uuid[]) and (${runAt !== null} or run_at > baton.clock())
    ),
    changed as (
      update baton.job
         set state = 'scheduled', is_in_line = false, waits_for = null, run_at = ${newRunAt},
             start_by = case when start_by > baton.clock() then start_by + (${newRunAt} - greatest(run_at, baton.clock())) else start_by end
       where id = any(array(select id from chosen))
      returning id, lane_id, attempt
    ),
    moved as (select changed.* from changed join chosen using (id) where chosen.state <> 'scheduled')
    ${insertJobEvents(sql`moved`, "scheduled")}`);
}

/**
 * Sets the priority of locked jobs, and queues those that are parked for a limit. A wake-up skips locked jobs, so a parked one could
 * otherwise miss its turn. Queueing grants nothing: the lease checks the limits again.
 *
 * @param priority undefined: each job keeps its own
 */
export async function waitingPrioritySet(
  tx: Db,
  jobIds: readonly string[],
  priority: number | undefined,
): Promise<void> {
  await tx.query(sql`
    with chosen as (
      select id, state
        from baton.job
       where id = any(${uuidArray(jobIds)}::uuid[]) and (waits_for is not null or priority <> ${priority ?? null}::integer)
    ),
    changed as (
      update baton.job
         set priority = coalesce(${priority ?? null}::integer, priority), waits_for = null,
             state = case when waits_for is null then state else 'queued' end, is_in_line = is_in_line or waits_for is not null
       where id = any(array(select id from chosen))
      returning id, lane_id, attempt, state
    ),
    moved as (select changed.* from changed join chosen using (id) where chosen.state <> changed.state)
    ${insertJobEvents(sql`moved`, "queued")}`);
}
