/** Statements that find out what did not happen in time. */
import { PRIORITY_MAX, PRIORITY_MIN } from "../../base/limits.ts";
import { integerArray } from "../../db/array-parameter.ts";
import type { Db } from "../../db/db.ts";
import { sql, type Statement } from "../../db/sql.ts";

/** Durations in milliseconds; absent: not expected. */
export interface Expected {
  readonly startWithinMs?: number | undefined;
  readonly finishWithinMs?: number | undefined;
  readonly runEveryMs?: number | undefined;
}

/** A task or a schedule that is late. */
export interface LateRow {
  readonly name: string;
  readonly start_late: number;
  readonly finish_late: number;
  readonly is_silent: boolean;
}

/** Jobs that one look counts for each lane and priority. */
const COUNT_MAX = 100;
/** Unfinished jobs that one look counts as late, the oldest first. */
const OLDEST_MAX = 10_000;
/** The name of the reader that collects events for notifications, and notes the successes of tasks. */
export const COLLECTOR = "notifications";
/** Events that one look reads beyond that reader. */
const UNREAD_MAX = 20_000;
/** Stands for an expectation that a rule does not have: nothing is 100 years late. */
const NEVER_MS = 100 * 365 * 86_400_000;

const before = (ms: number | undefined): Statement =>
  sql`baton.clock() - ${ms ?? NEVER_MS}::bigint * interval '1 ms'`;

/**
 * An id above those of all jobs that are at least this old, so that a search for them need not read a young backlog. An id begins with the
 * time of the server that made it, whose clock may be a minute ahead.
 */
const idsUntil = (ms = 0): Statement =>
  sql`rpad(lpad(to_hex(greatest(0, date_part('epoch', ${before(ms)}) * 1000 + 60000)::bigint), 12, '0'), 32, '0')::uuid`;

/** Names as patterns of `like`: a star behind the beginning of names. */
function patterns(names: readonly string[]): readonly string[] {
  return names.map((name) => name.replace(/[\\%_]/g, "\\$&").replace(/\*$/, "%"));
}

/**
 * Records the latest queue position with the time, by which `taskLate` tells how long a job has been ready. Deletes the marks that no rule
 * needs.
 */
export async function queueMark(tx: Db, keptMs: number): Promise<void> {
  await tx.query(sql`
    with gone as (
      delete from baton.queue_mark
       where at < (select max(at) from baton.queue_mark where at < ${before(keptMs)})
    )
    insert into baton.queue_mark (at, position)
    select baton.clock(), last_value from baton.job_queue_position_seq
    on conflict do nothing`);
}

/**
 * Schedules that are late. Their ledger shows it, whether or not a server ran when a tick was due: a tick that was missed, or
 * decided about too late, counts until the next one is in time.
 */
export function scheduleLate(
  tx: Db,
  namespaceId: number,
  names: readonly string[],
  { startWithinMs, finishWithinMs, runEveryMs }: Expected,
): Promise<readonly LateRow[]> {
  return tx.query<LateRow>(sql`
    select late.name, late.start_late + late.missed as start_late, late.finish_late, late.is_silent
      from (select schedule.name,
                   coalesce(job.start_late, 0)  as start_late,
                   coalesce(job.finish_late, 0) as finish_late,
                   coalesce((select case when tick.reason = 'missed' then tick.tick_count
                                         when tick.at > tick.nominal_at + schedule.spread_ms * interval '1 ms'
                                                        + ${startWithinMs ?? NEVER_MS}::bigint * interval '1 ms' then 1
                                         else 0 end
                               from baton.tick
                              where tick.schedule_id = schedule.id and tick.cause = 'rule'
                              order by tick.number desc
                              limit 1), 0) * ${startWithinMs === undefined ? 0 : 1}::integer as missed,
                   schedule.paused_at is null
                     and greatest(due.succeeded_at, schedule.created_at) < ${before(runEveryMs)} as is_silent
              from baton.schedule
              join baton.schedule_due as due on due.schedule_id = schedule.id
              left join lateral (
                     select count(*) filter (where job.attempt = 0 and job.created_at < ${before(startWithinMs)}) as start_late,
                            count(*) filter (where coalesce(job.created_at, run.created_at) < ${before(finishWithinMs)}) as finish_late
                       from json_array_elements(due.activity->'running') as running
                       left join baton.job on job.id = (running->>'jobId')::uuid
                       left join baton.run on run.id = (running->>'jobId')::uuid
                   ) as job on due.activity is not null
             where schedule.namespace_id = ${namespaceId}
               and schedule.name like any(${patterns(names)}::text[])) as late
     where late.start_late + late.missed > 0 or late.finish_late > 0 or late.is_silent
     order by late.name`);
}

/**
 * Tasks whose jobs are late. A delay of a job does not count as waiting.
 *
 * @param since when the rule was made: no task is silent before it had its time
 */
export function taskLate(
  tx: Db,
  namespaceId: number,
  names: readonly string[],
  { startWithinMs, finishWithinMs, runEveryMs }: Expected,
  since: Date,
): Promise<readonly LateRow[]> {
  return tx.query<LateRow>(sql`
    with task as materialized (
      select name, array(select id from baton.lane where namespace_id = ${namespaceId} and task = name) as lane_ids
        from (select name from baton.task where namespace_id = ${namespaceId}
               union
              select task from baton.lane where namespace_id = ${namespaceId}) as known(name)
       where name like any(${patterns(names)}::text[])
    ),
    mark as materialized (
      select coalesce(max(position), -1) as position from baton.queue_mark where at < ${before(startWithinMs)}
    ),
    waiting as materialized (
      select lane.task as name, count(*) as count
        from (select distinct unnest(lane_ids) as id from task) as wanted
        join baton.lane on lane.id = wanted.id
       cross join generate_series(${PRIORITY_MIN}::integer, ${PRIORITY_MAX}::integer) as level(n)
       cross join lateral (
               select from baton.job
                where job.lane_id = lane.id and job.is_in_line and (- job.priority) = level.n
                  and job.queue_position <= (select position from mark)
                  and job.state = 'queued' and job.attempt = 0
                order by job.queue_position
                limit ${COUNT_MAX}
             ) as late
       where ${startWithinMs !== undefined}::boolean
       group by lane.task
    ),
    -- An open transaction, or a backlog of events, keeps successes from reaching task_success. They are committed all the same.
    unread as materialized (
      select at, lane_ids from baton.event
       where sequence > (select sequence from baton.event_reader where name = ${COLLECTOR}) and kind = 'succeeded'
       order by sequence desc
       limit ${UNREAD_MAX}
    ),
    unfinished as materialized (
      select lane.task as name, count(*) as count
        from (select lane_id
                from baton.job
               where not (state = 'scheduled' and attempt = 0) and lane_id = any(array(select unnest(lane_ids) from task))
                 and created_at < ${before(finishWithinMs)} and id < (select ${idsUntil(finishWithinMs)})
               order by id
               limit ${finishWithinMs === undefined ? 0 : OLDEST_MAX}) as job
        join baton.lane on lane.id = job.lane_id
       group by lane.task
    )
    select *
      from (select task.name, coalesce(waiting.count, 0) as start_late, coalesce(unfinished.count, 0) as finish_late,
                   case when greatest(success.at, ${since}::timestamptz) >= ${before(runEveryMs)} then false
                        when exists (select from unread where at >= ${before(runEveryMs)} and unread.lane_ids && task.lane_ids) then false
                        -- If the unread events are too many to reach back that far, a success may be among the others.
                        else (select count(*) < ${UNREAD_MAX} or min(at) < ${before(runEveryMs)} from unread) end as is_silent
              from task
              left join waiting    on waiting.name = task.name
              left join unfinished on unfinished.name = task.name
              left join baton.task_success as success on success.namespace_id = ${namespaceId} and success.task = task.name
           ) as late
     where start_late > 0 or finish_late > 0 or is_silent
     order by name`);
}

/** Notes when jobs of tasks succeeded. */
export async function taskSuccessPut(
  tx: Db,
  successes: readonly { readonly namespaceId: number; readonly task: string; readonly at: Date }[],
): Promise<void> {
  await tx.query(sql`
    insert into baton.task_success as known (namespace_id, task, at)
    select namespace_id, task, at
      from unnest(${integerArray(successes.map((one) => one.namespaceId))}::integer[],
                  ${successes.map((one) => one.task)}::text[],
                  ${successes.map((one) => one.at)}::timestamptz[]) as success(namespace_id, task, at)
     order by namespace_id, task
    on conflict (namespace_id, task) do update set at = greatest(known.at, excluded.at)`);
}
