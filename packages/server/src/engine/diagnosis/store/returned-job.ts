/** Reads the jobs whose attempts keep coming back: they fail and are retried, or they snooze. */
import { sql, type Db } from "../../../db/sql.ts";
import { errorText } from "../../jobs/store/error-fingerprint.ts";
import { FOUND_MAX, type RiskQuery } from "../../risks/domain/risk-list.ts";
import { isAsked, isAskedTask, namespaceName } from "../../risks/store/risk.ts";
import { RETURNS, type ReturnedJobs } from "../domain/returned-jobs.ts";

/** Keeps a read of 2,000 troubled lanes below a second. The lanes that are listed are counted further. */
const JUDGED_PER_LANE_MAX = 50;

export interface ReturnedLane extends ReturnedJobs {
  readonly laneId: number;
  readonly namespace: string;
  readonly task: string;
  /** The job with the most failed attempts, preferably of the streak, and the one with the most snoozes. */
  readonly failingId: string;
  readonly snoozingId: string;
  readonly failingSince: Date | null;
  readonly snoozingSince: Date | null;
}

const failures = sql`(job.failure_count + job.lost_count)`;
/** A redriven job goes on counting its attempts, so the difference says nothing about a job that is failing. */
const snoozes = sql`case when ${failures} < ${RETURNS.failuresMin} then job.attempt - ${failures} else 0 end`;

/**
 * Whether a job's latest attempt has failed. A job that is running again may be about to succeed, and a snooze is a good attempt. A redriven
 * job goes on counting its attempts, so if a job has more attempts than failures, only the row of its latest attempt can tell.
 */
const hasJustFailed = sql`job.failure_count > 0 and job.state <> 'running'
  and (job.attempt <= ${failures}
       or not exists (select from baton.attempt as latest
                       where latest.job_id = job.id and latest.attempt = job.attempt and latest.finished_at >= job.returned_at
                         and latest.outcome = 'snoozed'
                      offset 0))`;

/**
 * Sums up the oldest such jobs of each lane, and the oldest of those that first came back after their task's latest success. Paused lanes
 * are left out: their jobs get no further attempt that could succeed.
 */
export function returnedLanes(db: Db, query: RiskQuery): Promise<readonly ReturnedLane[]> {
  const ageMs = (since: ReturnType<typeof sql>) =>
    sql`coalesce(date_part('epoch', baton.clock() - ${since}) * 1000, 0)`;
  return db.query(sql`
    with summed as materialized (
      select lane.id, namespace_id, task, success.at as succeeded_at, own.*, streak.*
        from baton.lane
        left join baton.task_latest_success as success using (namespace_id, task)
       cross join lateral (
               select coalesce(sum(failures), 0)::integer as failure_count,
                      min(returned_at) filter (where failures >= ${RETURNS.failuresMin}) as failing_since,
                      min(returned_at) filter (where snoozes >= ${RETURNS.snoozesMin}) as snoozing_since,
                      (array_agg(id order by failures desc))[1] as failing_id, (array_agg(id order by snoozes desc))[1] as snoozing_id
                 from (select job.id, job.returned_at, ${failures} as failures, ${snoozes} as snoozes
                         from baton.job
                        where job.lane_id = lane.id and job.returned_at is not null
                        order by job.returned_at
                        limit ${JUDGED_PER_LANE_MAX}) as job) as own
       cross join lateral (
               select coalesce(sum(job.failure_count), 0) as streak_count, min(job.returned_at) as streak_since,
                      (array_agg(job.id order by job.failure_count desc))[1] as streak_id
                 from (select job.id, job.returned_at, job.state, job.attempt, job.failure_count, job.lost_count
                         from baton.job
                        where job.lane_id = lane.id and job.returned_at > coalesce(success.at, '-infinity')
                        order by job.returned_at
                        limit ${JUDGED_PER_LANE_MAX}) as job
                where ${hasJustFailed}) as streak
       where not lane.is_held and ${isAsked(query)} and ${isAskedTask(query, sql`task`)}
         and coalesce(failing_since, streak_since, snoozing_since) is not null
    )
    select id as "laneId", ${namespaceName}, task, failure_count as "failureCount",
           coalesce(streak_id, failing_id) as "failingId", least(failing_since, streak_since) as "failingSince",
           ${ageMs(sql`failing_since`)} as "failingMs",
           snoozing_id as "snoozingId", snoozing_since as "snoozingSince", ${ageMs(sql`snoozing_since`)} as "snoozingMs",
           (sum(streak_count) over (partition by namespace_id, task))::integer as "streakCount", ${ageMs(sql`streak_since`)} as "streakMs",
           succeeded_at is not null as "hasEverSucceeded",
           coalesce(succeeded_at >= greatest(failing_since, baton.clock() - ${RETURNS.successMs}::integer * interval '1 ms'), false) as "hasSuccess"
      from summed
     order by least(failing_since, streak_since, snoozing_since)`);
}

export interface ReturnedCounts {
  readonly laneId: number;
  readonly failingCount: number;
  readonly snoozingCount: number;
  readonly isCountExact: boolean;
  /** The latest error of the job that was named for the lane. */
  readonly error: string | null;
}

/** Counts the jobs of these lanes that have failed or keep snoozing, up to 1,000 in each. */
export function returnedCounts(
  db: Db,
  lanes: readonly Pick<ReturnedLane, "laneId" | "failingId">[],
): Promise<readonly ReturnedCounts[]> {
  return db.query(sql`
    select given.lane_id as "laneId", counted.*, (select ${errorText(sql`error`)} from baton.job where id = given.job_id) as error
      from unnest(${lanes.map((one) => one.laneId)}::integer[], ${lanes.map((one) => one.failingId)}::text[]::uuid[]) as given(lane_id, job_id)
     cross join lateral (
             select count(*) filter (where failures > 0) as "failingCount",
                    count(*) filter (where snoozes >= ${RETURNS.snoozesMin}) as "snoozingCount",
                    count(*) < ${FOUND_MAX} as "isCountExact"
               from (select ${failures} as failures, ${snoozes} as snoozes
                       from baton.job
                      where job.lane_id = given.lane_id and job.returned_at is not null
                      order by job.returned_at
                      limit ${FOUND_MAX}) as job) as counted`);
}
