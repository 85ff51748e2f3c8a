/**
 * Statements that feed the forecasts of domain/forecast.ts: how many jobs wait in a queue, and how fast they have started lately. The
 * pace comes from the event log, so it includes the starts of all servers. Every read is bounded.
 */
import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import type { Moment } from "../domain/forecast.ts";

/** Events that are looked at, the latest first; each is about the jobs of one transaction. */
const EVENTS_MAX = 2_000;
/** The most jobs of these events that are counted. More would take longer than a tenth of a second. */
const EVENT_JOBS_MAX = 400_000;
const PACE_MINUTES = 10;

/**
 * The moments of the last minutes in which jobs of a queue started, or came to wait in it. Of all servers.
 *
 * The bounds on events and jobs apply before the queue is selected, so that the cost does not depend on the load. Beside a very busy queue,
 * a quiet one can therefore have too few moments for a forecast. An event about jobs has `job_ids`, and `lane_ids` with the lane of each of
 * these jobs.
 */
export async function queueMoments(
  db: Db,
  namespaceId: number,
  queue: string,
): Promise<readonly Moment[]> {
  const rows = await db.query<{
    readonly ago_ms: number;
    readonly is_start: boolean;
    readonly count: number;
  }>(sql`
    with own as materialized (
      select array_agg(id) as ids from baton.lane where namespace_id = ${namespaceId} and queue = ${queue}
    ),
    latest as (
      select at, kind, lane_ids, sum(cardinality(lane_ids)) over (order by sequence desc rows unbounded preceding) as job_count
        from (select sequence, at, kind, lane_ids
                from baton.event
               where job_ids is not null
                 and at > baton.clock() - ${PACE_MINUTES}::integer * interval '1 minute'
                 and kind in ('queued', 'running')
               order by sequence desc
               limit ${EVENTS_MAX}) as event
    )
    select greatest(0, date_part('epoch', baton.clock() - at) * 1000) as ago_ms, kind = 'running' as is_start, own_jobs.count
      from latest
     cross join own
     cross join lateral (select count(*) as count from unnest(lane_ids) as lane_id where lane_id = any(own.ids)) as own_jobs
     where job_count <= ${EVENT_JOBS_MAX} and own_jobs.count > 0`);
  return rows.map(({ ago_ms: agoMs, is_start: isStart, count }) => ({
    agoMs,
    startedCount: isStart ? count : 0,
    arrivedCount: isStart ? 0 : count,
  }));
}

/** Jobs that wait in a queue, by lane; of each lane counted up to `most`. */
export function queueWaiting(
  db: Db,
  namespaceId: number,
  queue: string,
  most: number,
): Promise<
  readonly {
    readonly task: string;
    readonly wants: string;
    readonly count: number;
    readonly firstId: string;
  }[]
> {
  return db.query(sql`
    select lane.task, lane.wants, ready.count,
           (select job.id from baton.job
             where job.lane_id = lane.id and job.is_in_line and job.state = 'queued'
             order by - job.priority, job.queue_position limit 1) as "firstId"
      from baton.lane
     cross join lateral (
             select count(*) as count
               from (select from baton.job
                      where job.lane_id = lane.id and job.is_in_line and job.state = 'queued'
                      limit ${most}) as job
           ) as ready
     where lane.namespace_id = ${namespaceId} and lane.queue = ${queue} and ready.count > 0
     order by ready.count desc, lane.task`);
}

/** How many jobs of its queue start before a job that waits, counted up to `most` for each lane. */
export async function jobsAhead(db: Db, jobId: string, most: number): Promise<number> {
  const [row] = await db.query<{ readonly count: number }>(sql`
    select coalesce(sum(ready.count), 0)::bigint as count
      from baton.job as own
      join baton.lane as own_lane on own_lane.id = own.lane_id
      join baton.lane on lane.namespace_id = own_lane.namespace_id and lane.queue = own_lane.queue
     cross join lateral (
             select count(*) as count
               from (select from baton.job
                      where job.lane_id = lane.id and job.is_in_line and job.state = 'queued'
                        and (- job.priority, job.queue_position) < (- own.priority, own.queue_position)
                      limit ${most}) as job
           ) as ready
     where own.id = ${jobId}`);
  return row?.count ?? 0;
}
