/** Statements that find the lanes whose queued jobs may need a person. Their cost does not grow with the backlog. */
import { sql, type Db, type Statement } from "../../../db/sql.ts";
import { FOUND_MAX, type RiskQuery } from "../../risks/domain/risk-list.ts";
import { BEHIND_MS_MIN } from "../../risks/domain/risks.ts";
import { CODE_LABEL_PREFIX } from "../../jobs/domain/code-versions.ts";
import { isAsked, isAskedTask, namespaceName, stalledBefore } from "../../risks/store/risk.ts";
import { isOpen } from "../../workers/store/worker.ts";
import { running } from "../../jobs/store/lease-batch.ts";

/** How many of the last five minutes must have a sample before a lane counts as standing still. The current minute may have none yet. */
const STILL_MINUTES_MIN = 4;

const isQueued = sql`job.lane_id = lane.id and job.is_in_line and job.state = 'queued'`;

const firstQueued = (condition: Statement): Statement => sql`
  select - job.priority as rank, greatest(job.due_at, job.created_at) as since, job.attempt, job.id as job_id
    from baton.job
   where ${isQueued} and ${condition}
   order by - job.priority, job.queue_position
   limit 1`;

/** A lane and its head: the queued job that has been due for longest. */
export interface LaneHead {
  readonly id: number;
  readonly namespaceId: number;
  readonly namespace: string;
  readonly queue: string;
  readonly task: string;
  /** The lane's worker selector as JSON: the labels and slots that its jobs need. Empty: it has none. */
  readonly wants: string;
  readonly jobId: string;
  /**
   * If workers with a deadline serve the lane: how long its jobs may have to wait for the next one. That is twice the longest gap between
   * the latest of those workers, and at least an hour.
   */
  readonly workerGapMs: number | null;
  /** The latest such worker has left less than that time ago. */
  readonly isWorkerDue: boolean;
  readonly since: Date;
  readonly waitedMs: number;
  /** Whether the head may have spent part of `waitedMs` at a limit or in an earlier attempt, and so has not been ready for that long. */
  readonly mayBeReleased: boolean;
  /** Whether any worker has the code version that the lane requires. */
  readonly hasVersion: boolean;
  /** Whether a connected worker has the lane's task and queue. It may be paused, or lack the labels. */
  readonly isServed: boolean;
}

/**
 * The lanes with queued jobs that may be in trouble: they have no worker, a worker selector, or an old head. Lanes without workers come
 * first, then the oldest. Paused lanes are left out, because their wait is intended. A lane with a selector is returned however young its
 * head is. Otherwise a job whose labels no worker has would be reported only once it is late.
 *
 * The ready index is sorted by priority first, so the head is the oldest of the first jobs of all priorities. Reading only the very first
 * job would miss low-priority jobs that starve. The search skips through the index, so it costs one probe for each priority in use.
 */
export function laneHeads(db: Db, query: RiskQuery): Promise<readonly LaneHead[]> {
  return db.query(sql`
    with lane as materialized (
      select id, namespace_id, queue, task, wants, is_limited
        from baton.lane
       where not is_held and ${isAsked(query)} and ${isAskedTask(query, sql`task`)}
         -- The order keeps this on the index: a scan would read all jobs of the other lanes.
         and (select true from baton.job where ${isQueued} order by - job.priority, job.queue_position limit 1)
    ),
    gap as materialized (
      select namespace_id, task, queue, greatest(2 * max(gap), interval '1 hour') as gap, max(ended_at) as ended_at
        from (select namespace_id, task, queue, coalesce(gone_at, ends_at) as ended_at,
                     connected_at - lag(connected_at) over (partition by namespace_id, task, queue order by connected_at) as gap
                from (select * from baton.worker where ends_at is not null and ${isAsked(query)} order by id desc limit ${FOUND_MAX}) as worker,
                     unnest(tasks) as task, unnest(queues) as queue) as visit
       group by namespace_id, task, queue
    )
    select id, namespace_id as "namespaceId", ${namespaceName}, queue, task, wants, since, is_served as "isServed",
           job_id as "jobId", date_part('epoch', gap) * 1000 as "workerGapMs", coalesce(ended_at + gap > baton.clock(), false) as "isWorkerDue",
           date_part('epoch', baton.clock() - since) * 1000 as "waitedMs", is_limited or attempt > 0 as "mayBeReleased",
           exists (select from json_each_text(nullif(wants, '')::json -> 'requires') as label, baton.worker
                    where starts_with(label.key, ${CODE_LABEL_PREFIX}::text) and worker.labels ->> label.key = label.value
                      and worker.namespace_id = lane.namespace_id and ${isOpen}) as "hasVersion"
      from lane
     cross join lateral (
             with recursive first as (
               (${firstQueued(sql`true`)})
               union all
               select next.* from first cross join lateral (${firstQueued(sql`- job.priority > first.rank`)}) as next
             )
             select since, attempt, job_id from first order by since limit 1) as head
      left join gap using (namespace_id, task, queue)
     cross join lateral (
             select exists (select from baton.worker
                             where worker.namespace_id = lane.namespace_id and ${isOpen}
                               and lane.task = any(worker.tasks) and lane.queue = any(worker.queues)) as is_served
             offset 0) as served
     where not is_served or wants <> '' or since < baton.clock() - ${BEHIND_MS_MIN}::integer * interval '1 ms'
     order by is_served, since
     limit ${FOUND_MAX}`);
}

/** Counts the queued jobs of each of these lanes, up to 1,000. */
export async function laneQueuedCounts(
  db: Db,
  ids: readonly number[],
): Promise<ReadonlyMap<number, number>> {
  const rows = await db.query<{ readonly id: number; readonly count: number }>(sql`
    select id, (select count(*) from (select from baton.job where ${isQueued}
                                       order by - job.priority, job.queue_position limit ${FOUND_MAX}) as job) as count
      from unnest(${ids}::integer[]) as lane(id)`);
  return new Map(rows.map(({ id, count }) => [id, count]));
}

/**
 * Whether a lane's task has had queued jobs in every sample of the last minutes, and no attempt has ended meanwhile. A job that a limit has
 * just released is old too, but a free worker takes it at once.
 */
export async function isLaneStill(db: Db, { id, namespaceId, task }: LaneHead): Promise<boolean> {
  const [row] = await db.query<{ readonly is_still: boolean }>(sql`
    select not exists (select from ${running(namespaceId)} where job.lane_id = ${id})
       and (select count(*) filter (where wait_ms_max > 0) >= ${STILL_MINUTES_MIN} and sum(attempt_count) = 0
              from baton.task_minute
             where namespace_id = ${namespaceId} and minute > ${stalledBefore} and task = ${task}) as is_still`);
  return row?.is_still === true;
}
