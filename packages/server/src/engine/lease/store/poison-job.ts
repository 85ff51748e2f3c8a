/** Statements about poison jobs, which were lost with their workers repeatedly. See engine/lease/domain/poison-jobs.ts. */
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import type { AttemptRef, JobError } from "../../jobs/domain/job.ts";
import { hasCode } from "../../jobs/store/error-fingerprint.ts";

/** The condition that a row called `job` is a poison job. The 2 is a literal, so that prepared statements use the index `job_suspect`. */
export const isPoison: Statement = sql`job.crash_count >= 2`;

/** The poison jobs of one lane that have the same crash count and are not running. */
export interface PoisonJobRow {
  readonly lane_id: number;
  readonly crash_count: number;
  /** How many of them are ready. The others wait for a limit key. */
  readonly queued_count: number;
}

/**
 * The poison jobs that wait in lanes without a pause, those with the fewest crashes first.
 *
 * Paused lanes are left out because workers would be reserved for jobs that cannot start, and would get no jobs of other lanes meanwhile.
 */
export function poisonJobWaiting(db: Db): Promise<readonly PoisonJobRow[]> {
  return db.query(
    sql`
    select job.lane_id, job.crash_count, count(*) filter (where job.state = 'queued') as queued_count
      from baton.job
     where ${isPoison}
       and job.state in ('queued', 'waiting')
       and job.lane_id <> all(array(select id from baton.lane where is_held))
     group by job.lane_id, job.crash_count
     order by job.crash_count, min(job.queue_position)`,
    "suspect_waiting",
  );
}

/** The crash counts of the poison jobs among these jobs, by job id. */
export async function poisonJobCrashes(
  db: Db,
  jobIds: readonly string[],
): Promise<ReadonlyMap<string, number>> {
  const rows = await db.query<{ readonly id: string; readonly crash_count: number }>(sql`
    select job.id, job.crash_count from baton.job where job.id = any(${jobIds}::uuid[]) and ${isPoison}`);
  return new Map(rows.map((row) => [row.id, row.crash_count]));
}

/**
 * Replaces the error `worker_lost` of attempts by the cause that their worker reports afterwards. A worker with a blocked event loop can
 * report that only after its jobs were taken back, and the user would otherwise never see the cause. The jobs get the error too, unless
 * they have ended or have another error.
 *
 * The attempt must be this worker's: the caller has not checked that, because the attempt no longer runs. Otherwise one worker could write
 * `event_loop_blocked` onto the job of another, and that job would die at its next crash (see `decideOutcome`).
 */
export async function attemptExplainLoss(
  db: Db,
  workerId: number,
  losses: readonly (AttemptRef & { readonly error?: JobError | undefined })[],
): Promise<void> {
  await db.query(sql`
    with explained as (
      update baton.attempt
         set error = told.error
        from unnest(
               ${losses.map(({ jobId }) => jobId)}::uuid[],
               ${losses.map(({ attempt }) => attempt)}::integer[],
               ${losses.map(({ error }) => JSON.stringify(error))}::json[]
             ) as told(job_id, attempt, error)
       where attempt.job_id = told.job_id and attempt.attempt = told.attempt
         and attempt.worker_id = ${workerId} and attempt.outcome = 'lost' and ${hasCode(sql`attempt.error`, "worker_lost")}
      returning attempt.job_id, attempt.error
    ),
    locked as materialized (
      select job.id
        from baton.job
       where job.id = any(array(select job_id from explained)) and ${hasCode(sql`job.error`, "worker_lost")}
       order by job.id
         for no key update
    )
    update baton.job
       set error = explained.error
      from explained
     where job.id = any(array(select id from locked)) and job.id = explained.job_id`);
}
