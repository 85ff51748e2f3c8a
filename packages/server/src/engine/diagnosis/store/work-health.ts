/**
 * Statements that read the figures of all tasks, or of all queues, at once. Finished jobs are never counted: their figures come from
 * `baton.task_minute`. Every other part reads a bounded number of rows, because an incident is when most people have these pages open.
 */
import { sql, type Db, type Statement } from "../../../db/sql.ts";
import { isRetrying } from "../../jobs/store/job-filter.ts";
import { inNamespace } from "../../jobs/store/namespace.ts";
import { isOpen } from "../../workers/store/worker.ts";
import {
  BUCKETS,
  HEALTH_ITEMS_MAX,
  healthListOf,
  type HealthPeriod,
  type HealthQuery,
  type HealthRow,
  type QueueHealthList,
  type WorkHealthList,
} from "../domain/work-health.ts";
import { countsLostAt } from "./count-writer.ts";

/** The most rows that one statement reads of each table. */
export interface HealthBounds {
  /** Unfinished jobs, dead jobs or runs. */
  readonly rows: number;
  /** Rows of `baton.task_minute`. */
  readonly minutes: number;
}

/** 150,000 rows cover a day in which 100 tasks have had work in every minute. */
export const HEALTH_BOUNDS: HealthBounds = { rows: 50_000, minutes: 150_000 };

/** Of each queue. */
const UNSERVED_NAMES_MAX = 3;

/** The start of a period's first bucket. */
function periodStart(period: HealthPeriod): Statement {
  const { stepMs, count } = BUCKETS[period];
  return sql`(date_trunc('minute', baton.clock()) + interval '1 minute' - ${stepMs * count}::float8 * interval '1 ms')`;
}

/** The number of the bucket that an instant of the period is in. */
export function bucketOf(period: HealthPeriod, at: Statement): Statement {
  return sql`floor(date_part('epoch', ${at} - (select ${periodStart(period)})) * 1000 / ${BUCKETS[period].stepMs}::float8)::integer`;
}

/**
 * A relation of the unfinished jobs that have come back from an attempt, with the columns `queue`, `task`, `run_id`, `failures`,
 * `is_retrying` and `is_cut_off`. A job that has only snoozed is not retrying. The lanes with such jobs share the bound equally, or a flood
 * in one lane would hide the retries of all others. `is_cut_off` marks the last job that was read of a lane which has used up its share.
 *
 * @param task absent: all tasks
 */
export function returnedJobs(namespaceId: number, most: number, task?: string): Statement {
  const isReturned = sql`job.lane_id = lane.id and job.returned_at is not null`;
  return sql`(
    with troubled as materialized (
      select lane.id, lane.queue, lane.task
        from baton.lane
       cross join lateral (select from baton.job where ${isReturned} order by job.returned_at limit 1) as first
       where lane.namespace_id = ${namespaceId} ${task === undefined ? sql`` : sql`and lane.task = ${task}`}
    ),
    share as materialized (select greatest(1, ${most}::integer / greatest(count(*), 1)) as most from troubled)
    select lane.queue, lane.task, job.run_id, job.failures, job.is_retrying, job.place = (select most from share) as is_cut_off
      from troubled as lane
     cross join lateral (
             select job.run_id, job.failure_count + job.lost_count as failures, ${isRetrying} as is_retrying,
                    row_number() over (order by job.returned_at rows unbounded preceding) as place
               from baton.job
              where ${isReturned}
              order by job.returned_at
              limit (select most from share)) as job)`;
}

/** Aggregates rows of {@link returnedJobs}. */
export const RETRY_SUMS = sql`count(*) filter (where is_retrying) as retrying, sum(failures)::bigint as failed_attempts`;

/** The columns of a view that come from {@link RETRY_SUMS}. */
export const RETRY_COLUMNS = sql`coalesce(retrying, 0) as retrying, coalesce(failed_attempts, 0) as "failedAttempts"`;

/**
 * The figures of the tasks that have had jobs in a period, or have retrying jobs.
 *
 * The row with an empty name has the counts of tasks beyond `MINUTE_QUEUES_MAX`. It is no task, and makes the answer partial.
 */
export async function taskHealthList(
  db: Db,
  namespaceId: number,
  { period, name }: HealthQuery,
  bounds: HealthBounds,
): Promise<WorkHealthList> {
  const rows = await db.query<HealthRow & { readonly minuteCount: number | null }>(sql`
    with by_bucket as (
      select task, ${bucketOf(period, sql`minute`)} as bucket, count(*) as minute_count,
             sum(succeeded_count::integer) as succeeded, sum(dead_count::integer) as failed, sum(cancelled_count::integer) as cancelled,
             sum(attempt_count::integer) as attempts, sum(duration_ms_sum::float8) as duration_ms,
             max(duration_ms_max) as longest_ms, max(wait_ms_max) as wait_ms
        from (select task, minute, succeeded_count, dead_count, cancelled_count, attempt_count, duration_ms_sum, duration_ms_max, wait_ms_max
                from baton.task_minute
               where namespace_id = ${namespaceId} and minute >= (select ${periodStart(period)})
                 ${name === undefined ? sql`` : sql`and task in (${name}, '')`}
               order by minute desc
               limit ${bounds.minutes}) as minutes
       group by 1, 2
    ),
    flow as (
      select task, sum(minute_count) as minute_count,
             sum(succeeded)::bigint as succeeded, sum(failed)::bigint as failed, sum(cancelled)::bigint as cancelled,
             max(wait_ms) as wait_ms, sum(duration_ms) / nullif(sum(attempts), 0)::float8 as duration_ms,
             max(longest_ms) filter (where attempts > 0) as longest_ms,
             json_agg(array[bucket, succeeded + failed + cancelled, failed]) as buckets
        from by_bucket
       group by task
    ),
    retries as (
      select task, ${RETRY_SUMS}, bool_or(is_cut_off) as is_cut_off
        from ${returnedJobs(namespaceId, bounds.rows, name)} as job
       group by task
    )
    select task as name, coalesce(succeeded, 0) as succeeded, coalesce(failed, 0) as failed, coalesce(cancelled, 0) as cancelled,
           ${RETRY_COLUMNS}, is_cut_off is not true as "isRetryingExact",
           wait_ms as "waitMs", duration_ms as "durationMs", longest_ms as "longestMs", buckets,
           (sum(minute_count) over ())::bigint as "minuteCount"
      from flow
      full join retries using (task)
     where minute_count is not null or retrying > 0 or is_cut_off
     order by task <> '', coalesce(failed, 0) + coalesce(retrying, 0) desc, coalesce(succeeded, 0) desc, task
     limit ${HEALTH_ITEMS_MAX + 1}`);
  const tasks = rows.filter((row) => row.name !== "").map(({ minuteCount: _count, ...row }) => row);
  const isCutOff = tasks.length < rows.length || rows[0]?.minuteCount === bounds.minutes;
  return {
    ...healthListOf(period, tasks, isCutOff),
    countsLostAt: await countsLostAt(db, periodStart(period)),
  };
}

/** The queues that have retrying jobs, dead jobs, or queued jobs whose task no connected worker takes from them. */
export async function queueHealthList(
  db: Db,
  namespaceId: number,
  bounds: HealthBounds,
): Promise<QueueHealthList> {
  const items = await db.query<QueueHealthList["items"][number]>(sql`
    with retries as (
      select queue, ${RETRY_SUMS}, bool_or(is_cut_off) as is_cut_off
        from ${returnedJobs(namespaceId, bounds.rows)} as job
       group by queue
    ),
    dead as (
      select lane.queue, sum(counted.count)::bigint as count
        from (select lane_id, count(*) as count
                from (select job.lane_id from baton.job_dead as job where ${inNamespace(namespaceId)} limit ${bounds.rows}) as job
               group by lane_id) as counted
        join baton.lane on lane.id = counted.lane_id
       group by lane.queue
    ),
    waiting as materialized (
      select distinct lane.queue, lane.task
        from baton.lane
       cross join lateral (select from baton.job
                            where job.lane_id = lane.id and job.is_in_line and job.state = 'queued'
                            order by - job.priority, job.queue_position
                            limit 1) as head
       where lane.namespace_id = ${namespaceId}
    ),
    offers as materialized (
      select distinct worker.tasks, worker.queues from baton.worker where worker.namespace_id = ${namespaceId} and ${isOpen}
    ),
    unserved as (
      select queue, count(*) as count, (array_agg(task order by task))[:${UNSERVED_NAMES_MAX}::integer] as tasks
        from waiting
       where not exists (select from offers where waiting.queue = any(offers.queues) and waiting.task = any(offers.tasks))
       group by queue
    )
    select queue as name, ${RETRY_COLUMNS}, is_cut_off is not true as "isRetryingExact", coalesce(dead.count, 0) as dead,
           coalesce(unserved.count, 0) as "unservedCount", coalesce(unserved.tasks, '{}') as "unservedTasks"
      from retries
      full join dead using (queue)
      full join unserved using (queue)
     where retrying > 0 or is_cut_off or dead.count > 0 or unserved.count > 0
     order by queue`);
  return { items, isDeadExact: items.reduce((sum, { dead }) => sum + dead, 0) < bounds.rows };
}
