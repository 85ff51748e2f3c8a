/**
 * Statements for the charts of the dashboard. `baton.job_minute` has a row for each queue and minute, and `baton.task_minute` for each
 * task and minute. Every server adds its own counts of submitted and finished jobs, and the leader adds samples of the backlog. So a
 * chart never counts the jobs themselves.
 */
import { MINUTE_QUEUES_MAX } from "../../../base/limits.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import type { JobFlow } from "../../jobs/domain/job-statistics.ts";
import { countWriteInsert, type CountWrite } from "./count-writer.ts";

/** What was counted or sampled of one lane since the last time. Absent: 0. */
export interface LaneFlow {
  readonly laneId: number;
  readonly submitted?: number;
  readonly succeeded?: number;
  readonly dead?: number;
  readonly cancelled?: number;
  readonly attemptCount?: number;
  readonly durationMsSum?: number;
  readonly durationMsMax?: number;
  readonly backlog?: number;
  readonly waitMs?: number;
  /** How long ago a job last succeeded. Absent: none has. */
  readonly succeededAgoMs?: number | undefined;
}

/**
 * Adds to the metrics of the current minute, by queue and by task. If one write has more than `MINUTE_QUEUES_MAX` names in a namespace,
 * the rest share a row with an empty name, which bounds the table's growth. It also records each task's latest success.
 *
 * @param write with it, a repeated call adds nothing
 */
export async function jobMinuteAdd(
  db: Db,
  flows: readonly LaneFlow[],
  write?: CountWrite,
): Promise<void> {
  await db.query(sql`
    with new_write as (${write === undefined ? sql`select` : countWriteInsert(write)}),
    flow as materialized (
      select lane.namespace_id, lane.queue, lane.task, flow.*
        from json_to_recordset(${JSON.stringify(flows)}::json)
             as flow("laneId" integer, submitted bigint, succeeded bigint, dead bigint, cancelled bigint, "attemptCount" bigint,
                     "durationMsSum" numeric, "durationMsMax" numeric, backlog bigint, "waitMs" numeric, "succeededAgoMs" float8)
        join baton.lane on lane.id = flow."laneId"
       where exists (select from new_write)
    ),
    successes as (
      insert into baton.task_latest_success as known (namespace_id, task, at)
      select namespace_id, task, baton.clock() - min("succeededAgoMs") * interval '1 ms'
        from flow
       where "succeededAgoMs" is not null
       group by namespace_id, task
       order by namespace_id, task
      on conflict (namespace_id, task) do update set at = greatest(known.at, excluded.at)
    ),
    of_tasks as (${minuteAdd(sql`baton.task_minute`, sql`task`)})
    ${minuteAdd(sql`baton.job_minute`, sql`queue`)}`);
}

/** @param name the column that tells the rows of a minute apart */
function minuteAdd(table: Statement, name: Statement): Statement {
  return sql`
    insert into ${table} as known
           (namespace_id, minute, ${name}, submitted_count, succeeded_count, dead_count, cancelled_count,
            attempt_count, duration_ms_sum, duration_ms_max, backlog_max, wait_ms_max)
    select namespace_id, date_trunc('minute', baton.clock()),
           case when place <= ${MINUTE_QUEUES_MAX} then ${name} else '' end,
           coalesce(sum(submitted), 0), coalesce(sum(succeeded), 0), coalesce(sum(dead), 0), coalesce(sum(cancelled), 0),
           coalesce(sum("attemptCount"), 0), coalesce(sum("durationMsSum"), 0), coalesce(max("durationMsMax"), 0),
           coalesce(sum(backlog), 0), coalesce(max("waitMs"), 0)
      from (select flow.*, dense_rank() over (partition by namespace_id order by ${name}) as place from flow) as flow
     group by 1, 2, 3
     -- Servers that write at the same time lock the rows in the same order.
     order by 1, 2, 3
    on conflict (namespace_id, minute, ${name}) do update
       set submitted_count = known.submitted_count + excluded.submitted_count,
           succeeded_count = known.succeeded_count + excluded.succeeded_count,
           dead_count      = known.dead_count      + excluded.dead_count,
           cancelled_count = known.cancelled_count + excluded.cancelled_count,
           attempt_count   = known.attempt_count   + excluded.attempt_count,
           duration_ms_sum = known.duration_ms_sum + excluded.duration_ms_sum,
           duration_ms_max = greatest(known.duration_ms_max, excluded.duration_ms_max),
           backlog_max     = greatest(known.backlog_max, excluded.backlog_max),
           wait_ms_max     = greatest(known.wait_ms_max, excluded.wait_ms_max)`;
}

export interface LaneBacklog {
  readonly laneId: number;
  readonly backlog: number;
  /** The age of the oldest queued job that was counted; null without one. */
  readonly oldestAgeMs: number | null;
  readonly firstPosition: number | null;
}

/**
 * The lanes in which jobs wait for a worker or a limit.
 *
 * @param most the bound of each count: of the queued jobs of each lane, and of all jobs that wait for limits
 */
export function laneBacklogs(db: Db, most: number): Promise<readonly LaneBacklog[]> {
  return db.query(sql`
    select lane.id as "laneId", ready.count + coalesce(waiting.count, 0) as backlog, ready.position as "firstPosition",
           date_part('epoch', baton.clock() - ready.oldest) * 1000 as "oldestAgeMs"
      from baton.lane
     cross join lateral (
       select count(*) as count, min(created_at) as oldest, min(queue_position) as position
         from (select job.created_at, job.queue_position from baton.job
                where job.lane_id = lane.id and job.is_in_line and job.state = 'queued'
                order by - job.priority, job.queue_position
                limit ${most}) as job) as ready
      left join (select lane_id, count(*) as count
                   from (select lane_id from baton.job where waits_for is not null limit ${most}) as job
                  group by lane_id) as waiting on waiting.lane_id = lane.id
     where ready.count > 0 or waiting.count > 0`);
}

/** The latest queue position that was given out. */
export async function lastQueuePosition(db: Db): Promise<number> {
  const [row] = await db.query<{ last_value: number }>(
    sql`select last_value from baton.job_queue_position_seq`,
  );
  return row?.last_value ?? 0;
}

/** Jobs of one queue, or of one task. */
export type MinutesOf = { readonly queue: string } | { readonly task: string };

/**
 * Counts from a time on, in steps, without those in which nothing happened; oldest first.
 *
 * The backlog is summed over the queues of each minute, and a step shows its largest minute. A sum over the minutes would count a waiting
 * job again for each minute. The range begins at the start of the first step, or that step would look like a drop in the chart.
 */
export async function jobMinuteList(
  db: Db,
  namespaceId: number,
  range: { readonly after: Date; readonly stepMs: number; readonly of?: MinutesOf | undefined },
): Promise<readonly JobFlow[]> {
  const { after, stepMs, of } = range;
  const isOne =
    of === undefined
      ? sql``
      : "task" in of
        ? sql`and task = ${of.task}`
        : sql`and queue = ${of.queue}`;
  const rows = await db.query<JobFlow>(sql`
    select date_bin(${stepMs} * interval '1 ms', minute, timestamptz '1970-01-01Z') as at,
           sum(submitted)::float8 as submitted, sum(succeeded)::float8 as succeeded,
           sum(dead)::float8 as dead, sum(cancelled)::float8 as cancelled,
           max(backlog)::float8 as backlog, max(wait_ms) as "waitMs",
           sum(attempts)::float8 as attempts, sum(greatest(attempts - succeeded, 0))::float8 as unsuccessful,
           (sum(duration_ms) / greatest(sum(attempts), 1))::float8 as "durationMs",
           case when sum(attempts) > 0 then max(longest_ms) end as "longestMs"
      from (select minute, sum(submitted_count) as submitted, sum(succeeded_count) as succeeded, sum(dead_count) as dead,
                   sum(cancelled_count) as cancelled, sum(backlog_max) as backlog, max(wait_ms_max) as wait_ms,
                   sum(attempt_count) as attempts, sum(duration_ms_sum) as duration_ms, max(duration_ms_max) as longest_ms
              from ${of !== undefined && "task" in of ? sql`baton.task_minute` : sql`baton.job_minute`}
             where namespace_id = ${namespaceId}
               and minute >= date_bin(${stepMs} * interval '1 ms', ${after}::timestamptz, timestamptz '1970-01-01Z')
               ${isOne}
             group by minute) as minutes
     group by 1
     order by 1`);
  return rows.map(({ durationMs, longestMs, ...row }) =>
    typeof longestMs === "number" ? { ...row, durationMs, longestMs } : row,
  );
}

/** @returns how many of at most `limit` of each kind */
export async function jobMinutePrune(db: Db, keptDays: number, limit: number): Promise<number> {
  const counts = await Promise.all(
    [sql`baton.job_minute`, sql`baton.task_minute`].map(async (table) => {
      const rows = await db.query(sql`
        delete from ${table}
         where ctid in (select ctid
                          from ${table}
                         where minute < baton.clock() - ${keptDays} * interval '1 day'
                         order by minute
                         limit ${limit})
        returning minute`);
      return rows.length;
    }),
  );
  return Math.max(...counts);
}

/** Forgets the successes that are older than the statistics. The table has one row for each task. */
export async function taskSuccessPrune(db: Db, keptDays: number): Promise<void> {
  await db.query(sql`
    delete from baton.task_latest_success where at < baton.clock() - ${keptDays}::integer * interval '1 day'`);
}
