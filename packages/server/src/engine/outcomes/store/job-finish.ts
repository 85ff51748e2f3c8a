/**
 * Statements that end jobs and attempts. Only engine/outcomes/transactions/end-jobs.ts may use them, so that no job ends without its owner.
 * Those about running jobs are fenced by (job id, attempt): what matches no running row changes nothing.
 */
import { BatchColumns, nameFor } from "../../../db/batch-columns.ts";
import { LOST_ATTEMPTS_MAX } from "../../../base/limits.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import type { Membership } from "../../jobs/domain/batch-membership.ts";
import type { Permits } from "../../limits/domain/job-limit.ts";
import type { FinalState, JobError, Outcome } from "../../jobs/domain/job.ts";
import { isDoubt } from "../../jobs/domain/at-most-once.ts";
import { FATAL_TIMEOUT } from "../../jobs/domain/retry.ts";
import { ALONE_CRASHES, HARMLESS_LOSSES } from "../../lease/domain/poison-jobs.ts";
import { runningBatch } from "../../jobs/store/batch-membership.ts";
import { insertJobEvents } from "../../jobs/store/event.ts";
import { hasTicket } from "../../ordering/store/ticket.ts";
import { incidentInsert } from "../../risks/store/risk.ts";
import { fenceRows, runsUnder, type AttemptKey } from "../../jobs/store/fence.ts";
import { startByBeforeLease } from "../../lease/store/lease-transition.ts";
import type { PlacedJob } from "../../jobs/domain/position-ranges.ts";
import { hasNoOwner, isPlain, ownerColumns, type OwnerColumns } from "../../jobs/store/owner.ts";
import { hasCode } from "../../jobs/store/error-fingerprint.ts";

export interface SucceededAttempt {
  readonly jobId: string;
  readonly attempt: number;
  /** JSON text. */
  readonly result?: string | undefined;
  /** Absent when the handler never started. */
  readonly durationMs: number | undefined;
}

export interface FinishedAttempt extends SucceededAttempt {
  readonly state: FinalState;
  readonly outcome: Outcome;
  readonly failureCount: number;
  readonly lostCount: number;
  readonly error: JobError | undefined;
}

export interface RescheduledAttempt extends Omit<FinishedAttempt, "state" | "result"> {
  /** 0: queued at once. */
  readonly delayMs: number;
  /** Set when its batch has failed as a whole. */
  readonly batchSizeMax?: number;
  /** No handler has seen it, so its queue timeout goes on. */
  readonly isUnstarted?: true;
}

/**
 * Which jobs a statement may end. It skips the others, so that a caller cannot end a job without its owner's reaction or its permits.
 *
 * - `plain`: jobs without an owner and without permits. They need no transaction.
 * - `limited`: jobs without an owner. The transaction gives their permits back.
 * - `unlimited`: jobs without permits. Their owners react in the transaction.
 * - `owned`: all jobs. The transaction does both.
 */
export type Ownership = "plain" | "limited" | "owned" | "unlimited";

/** For each ownership: the condition that selects its jobs, and the extra columns to copy, which are null in plain jobs. */
const OWNERSHIP = {
  plain: { condition: sql`and ${isPlain}`, returned: sql``, kept: sql`` },
  limited: {
    condition: sql`and ${hasNoOwner}`,
    returned: sql`, job.permits`,
    kept: sql`, permits`,
  },
  unlimited: {
    condition: sql`and job.permits is null`,
    returned: sql`, ${ownerColumns}`,
    kept: sql`, run_id, step, branch, schedule_id`,
  },
  owned: {
    condition: sql``,
    returned: sql`, ${ownerColumns}, job.permits`,
    kept: sql`, run_id, step, branch, schedule_id, permits`,
  },
} as const satisfies Record<Ownership, unknown>;

/** Selects the fences that matched nothing. Comparing the counts first is an optimisation for the usual case that all have matched. */
const unmatched = sql`
    select ended.id, ended.attempt
      from ended
     where (select count(*) from gone) < (select count(*) from ended)
       and not exists (select from gone where gone.id = ended.id and gone.attempt = ended.attempt)`;

/**
 * Moves jobs whose attempt succeeded to the finished ones.
 *
 * @param attempts distinct fences
 * @returns the fences that matched nothing
 */
export function jobSucceed(
  db: Db,
  attempts: readonly SucceededAttempt[],
  ownership: Ownership = "plain",
): Promise<readonly AttemptKey[]> {
  const { condition, returned, kept } = OWNERSHIP[ownership];
  const column = new BatchColumns(attempts);
  return db.query<AttemptKey>(
    sql`
    with ended as ${column.isLone ? sql`not materialized` : sql``} (
      select ${column.uuid((attempt) => attempt.jobId)} as id,
             ${column.integer((attempt) => attempt.attempt)} as attempt,
             ${column.text((attempt) => attempt.result)} as result,
             ${column.integer((attempt) => attempt.durationMs ?? 0)} as duration_ms
    ),
    gone as (
      delete from baton.job
       using ended
       where ${runsUnder(sql`ended`)} ${condition}
      -- First what is read more than once: to get at a column costs a step for each before it.
      returning job.id, job.lane_id, job.attempt, job.created_at, job.leased_at, job.finish_by, job.cancel_requested_at,
                job.worker_id, job.max_attempts, job.failure_count, job.lost_count, job.priority, job.input,
                job.input_content_type, job.unique_key, job.cancel_reason, job.tags, job.options, job.progress, job.error,
                ended.result, ended.duration_ms ${returned}
    ),
    moved as (
      insert into baton.job_ended
        (id, created_at, leased_at, started_at, finish_by, cancel_requested_at, worker_id, lane_id,
         attempt, max_attempts, failure_count, lost_count, priority, input,
         input_content_type, unique_key, cancel_reason, tags, options, progress, error,
         state, outcome, result ${kept})
      select id, created_at, leased_at, greatest(leased_at, baton.clock() - duration_ms * interval '1 ms'),
             finish_by, cancel_requested_at, worker_id, lane_id,
             attempt, max_attempts, failure_count, lost_count, priority, input,
             input_content_type, unique_key, cancel_reason, tags, options, progress, error,
             'succeeded', 'succeeded', result ${kept}
        from gone
    ),
    told as (${insertJobEvents(sql`gone`, "succeeded")}
    )
    ${unmatched}`,
    nameFor(ownership === "plain" ? "job_succeed" : `job_succeed_${ownership}`, attempts),
  );
}

/**
 * Moves jobs that end otherwise (dead, cancelled) to the finished ones.
 *
 * @param attempts distinct fences
 * @returns the fences that matched nothing
 */
export function jobFinish(
  db: Db,
  attempts: readonly FinishedAttempt[],
  ownership: Ownership = "plain",
): Promise<readonly AttemptKey[]> {
  const { condition, returned, kept } = OWNERSHIP[ownership];
  return db.query<AttemptKey>(sql`
    with ended as (
      select * from unnest(
        ${attempts.map((attempt) => attempt.jobId)}::uuid[],
        ${attempts.map((attempt) => attempt.attempt)}::integer[],
        ${attempts.map((attempt) => attempt.state)}::baton.job_state[],
        ${attempts.map((attempt) => attempt.outcome)}::baton.outcome[],
        ${attempts.map((attempt) => attempt.failureCount)}::integer[],
        ${attempts.map((attempt) => attempt.lostCount)}::integer[],
        ${attempts.map((attempt) => attempt.durationMs ?? null)}::integer[],
        ${attempts.map((attempt) => errorJson(attempt.error))}::json[]
      ) as ended(id, attempt, state, outcome, failure_count, lost_count, duration_ms, error)
    ),
    gone as (
      delete from baton.job
       using ended
       where ${runsUnder(sql`ended`)} ${condition}
      returning job.id, job.created_at, job.leased_at, job.finish_by, job.cancel_requested_at, job.worker_id, job.lane_id,
                job.attempt, job.max_attempts, job.priority, job.input,
                job.input_content_type, job.unique_key, job.cancel_reason, job.tags, job.options, job.progress,
                ended.state, ended.outcome, ended.failure_count, ended.lost_count, ended.duration_ms,
                coalesce(ended.error, job.error) as error ${returned}
    ),
    moved as (
      insert into baton.job_finished
        (id, created_at, leased_at, started_at, finish_by, cancel_requested_at, worker_id, lane_id,
         attempt, max_attempts, priority, input,
         input_content_type, unique_key, cancel_reason, tags, options, progress,
         state, outcome, failure_count, lost_count, error ${kept})
      select id, created_at, leased_at, greatest(leased_at, baton.clock() - duration_ms * interval '1 ms'),
             finish_by, cancel_requested_at, worker_id, lane_id,
             attempt, max_attempts, priority, input,
             input_content_type, unique_key, cancel_reason, tags, options, progress,
             state, outcome, failure_count, lost_count, error ${kept}
        from gone
    ),
    told as (${insertJobEvents(sql`gone`)}
    ) ${withCancelledInDoubt(attempts)}
    ${unmatched}`);
}

/**
 * Records an incident for each job that was cancelled while its effect is in doubt: an operator would not look for a charge among the
 * cancelled jobs. The jobs of runs are left out, because a run accounts for its steps in doubt.
 */
function withCancelledInDoubt(attempts: readonly FinishedAttempt[]): Statement {
  const doubted = attempts.filter(({ state, error }) => state === "cancelled" && isDoubt(error));
  if (doubted.length === 0) return sql``;
  const rows = sql`
    select lane.namespace_id, gone.id::text
      from gone
      join baton.job using (id)
      join baton.lane on lane.id = gone.lane_id
     where job.run_id is null and gone.id = any(${doubted.map(({ jobId }) => jobId)}::uuid[])`;
  return sql`, noted as (${incidentInsert("cancelled_in_doubt", rows)})`;
}

/** A job that ended without an attempt. */
export interface EndedRow extends AttemptKey, OwnerColumns {
  readonly permits: Permits | null;
  readonly has_turn: boolean;
  readonly is_at_most_once: boolean | null;
  readonly lane_id: number;
  readonly error: JobError | null;
}

/**
 * Ends jobs that are not running: as cancelled, or as dead with the error of their deadline or queue timeout.
 *
 * @param jobIds locked by this transaction, and the owners of these jobs before them
 */
export function jobEnd(
  tx: Db,
  jobIds: readonly string[],
  state: "cancelled" | "dead",
  reason: string | undefined,
): Promise<readonly EndedRow[]> {
  return tx.query(sql`
    with gone as (
      delete from baton.job
       where id = any(${jobIds}::uuid[])
         and state in ('waiting', 'scheduled', 'queued')
      returning *
    ),
    moved as (
      insert into baton.job_finished
        (id, created_at, finish_by, cancel_requested_at, lane_id, attempt, max_attempts, failure_count, lost_count,
         state, priority, input, input_content_type, unique_key, cancel_reason, tags, options, progress, error,
         run_id, step, branch, schedule_id, permits)
      select id, created_at, finish_by,
             case when ${state} = 'cancelled' then baton.clock() end,
             lane_id, attempt, max_attempts, failure_count, lost_count,
             ${state}::baton.job_state, priority, input, input_content_type, unique_key,
             coalesce(${reason ?? null}::text, cancel_reason), tags, options, progress,
             case when ${state} = 'dead' and finish_by <= baton.clock()
                    then json_build_object('code', 'deadline_exceeded',
                           'message', 'The job''s total deadline passed before it ended.')
                  when ${state} = 'dead'
                    then json_build_object('code',
                           case when options->'retry'->>'isTimeoutFatal' = 'true' then ${FATAL_TIMEOUT}::text
                                else 'queue_timed_out' end,
                           'message', 'No worker started the job within its queue timeout.')
                  else error end,
             run_id, step, branch, schedule_id, permits
        from gone
      returning id, lane_id, attempt, error, run_id, step, branch, schedule_id, permits, options
    ),
    told as (${insertJobEvents(sql`moved`, state)}
    )
    select id, lane_id, attempt, error, run_id, step, branch, schedule_id, permits, ${hasTicket} as has_turn,
           options->'idempotent' = 'false' as is_at_most_once
      from moved as job`);
}

/**
 * Locks the jobs that run under these fences.
 *
 * @param fences of jobs whose owners are locked by this transaction
 * @returns the fences that match a running job, with its current permits
 */
export function jobLockRunning(
  tx: Db,
  fences: readonly AttemptKey[],
): Promise<
  readonly (AttemptKey & {
    readonly permits: Permits | null;
    readonly batch: Membership | null;
    readonly leased_ms: number;
  })[]
> {
  return tx.query(
    sql`
    with told as (${fenceRows(fences)})
    select job.id, job.attempt, job.permits, ${runningBatch} as batch, date_part('epoch', job.leased_at) * 1000 as leased_ms
      from told
     cross join baton.job
     where ${runsUnder(sql`told`)}
     order by job.id
       for update of job`,
    "job_lock_running",
  );
}

/** Those of these fences whose jobs run and have an owner or permits. Locks nothing. */
export function attemptOwned(
  db: Db,
  fences: readonly AttemptKey[],
): Promise<readonly (AttemptKey & OwnerColumns)[]> {
  return db.query(sql`
    with told as (${fenceRows(fences)})
    select job.id, job.attempt, ${ownerColumns}
      from told
     cross join baton.job
     where ${runsUnder(sql`told`)} and not (${isPlain})`);
}

export interface RescheduleResult extends AttemptKey {
  /** True when the fence matched nothing. */
  readonly is_stale: boolean;
  /** True when the job was left as it is because its cancellation was requested, or it is superseded. */
  readonly is_cancelled: boolean;
  readonly lane_id: number | null;
  /** Of a job that is retried at once. */
  readonly queued: PlacedJob | null;
}

/**
 * Ends attempts whose jobs will be tried again, and records them in `baton.attempt`. A job that was cancelled or superseded meanwhile is
 * left running, and the caller must end it.
 *
 * @param attempts distinct fences
 * @param takesPermits whether jobs with permits are included. The transaction must then give the permits back
 * @returns every attempt given, with its lane when the job was moved
 */
export function jobReschedule(
  db: Db,
  attempts: readonly RescheduledAttempt[],
  takesPermits = false,
): Promise<readonly RescheduleResult[]> {
  const condition = takesPermits ? sql`` : sql`and job.permits is null`;
  return db.query<RescheduleResult>(sql`
    with ended as (
      select * from unnest(
        ${attempts.map((attempt) => attempt.jobId)}::uuid[],
        ${attempts.map((attempt) => attempt.attempt)}::integer[],
        ${attempts.map((attempt) => attempt.outcome)}::baton.outcome[],
        ${attempts.map((attempt) => attempt.delayMs)}::bigint[],
        ${attempts.map((attempt) => attempt.failureCount)}::integer[],
        ${attempts.map((attempt) => attempt.lostCount)}::integer[],
        ${attempts.map((attempt) => attempt.durationMs ?? null)}::integer[],
        ${attempts.map((attempt) => errorJson(attempt.error))}::json[],
        ${attempts.map((attempt) => attempt.batchSizeMax ?? null)}::integer[],
        ${attempts.map((attempt) => attempt.isUnstarted === true)}::boolean[]
      ) as ended(id, attempt, outcome, delay_ms, failure_count, lost_count, duration_ms, error, batch_size_max, is_unstarted)
    ),
    -- The old row, read under its lock: RETURNING of an update shows only the new one before PostgreSQL 18. It carries the
    -- outcome of its own fence, as a later join by job id would also find outcomes of the job's earlier attempts.
    held as (
      select job.id, job.attempt, job.worker_id, job.leased_at, job.cancel_requested_at, ended.is_unstarted,
             ended.outcome, ended.delay_ms, ended.failure_count, ended.lost_count, ended.duration_ms, ended.error, ended.batch_size_max
        from baton.job
        cross join ended
       where ${runsUnder(sql`ended`)} ${condition}
       order by job.id
         for update of job
    ),
    moved as (${moveBack}),
    kept as (
      insert into baton.attempt (job_id, attempt, outcome, worker_id, leased_at, started_at, error)
      select held.id, held.attempt, held.outcome, held.worker_id, held.leased_at,
             greatest(held.leased_at, baton.clock() - held.duration_ms * interval '1 ms'), held.error
        from held
        join moved using (id)
    ),
    told as (${insertJobEvents(sql`moved`)}
    )
    select ended.id, ended.attempt, moved.lane_id,
           case when moved.state = 'queued'
                then json_build_object('lane_id', moved.lane_id, 'priority', moved.priority, 'queue_position', moved.queue_position) end as queued,
           held.id is null as is_stale, held.id is not null and moved.id is null as is_cancelled
      from ended
      left join held using (id, attempt)
      left join moved using (id, attempt)`);
}

/**
 * The update of {@link jobReschedule}. It leaves `queue_position` alone, so a job that is retried at once keeps its position.
 *
 * It skips a job whose row says that it is cancelled, or superseded by a newer job with its debounce key. `decideOutcome` does not check
 * for the latter, so the job would be retried with its outdated input. The server may have decided on the retry from memory, before it
 * heard of the cancel, and the job would then run again although the user has cancelled it.
 *
 * `crash_count` grows with each loss that the job may have caused, except while its batch is being halved. It returns to 0 when the job has
 * run without a crash, or a healthy job would stay a poison job through all its retries. A job keeps the count if it has at most
 * ALONE_CRASHES losses left. Starting again from 0, it could die with `lost_too_often` beside another culprit before it is run alone.
 */
const moveBack: Statement = sql`
      update baton.job
         set state = case when held.delay_ms > 0 then 'scheduled' else 'queued' end::baton.job_state,
             is_in_line = held.delay_ms = 0,
             run_at = case when held.delay_ms > 0 then baton.clock() + held.delay_ms * interval '1 ms' end,
             worker_id = null, leased_at = null, progress = null,
             start_by = case when held.is_unstarted then ${startByBeforeLease} else job.start_by end, leased_start_by = null,
             failure_count = held.failure_count, lost_count = held.lost_count,
             options = case when held.batch_size_max is null then job.options
                            else coalesce(job.options, '{}') || jsonb_build_object('batchSizeMax', held.batch_size_max) end,
             crash_count = case
               when held.batch_size_max is not null then job.crash_count
               when held.outcome = 'lost' then job.crash_count + (not ${hasCode(sql`held.error`, ...HARMLESS_LOSSES)})::integer
               -- Given back: it has not run.
               when held.outcome = 'snoozed' and held.delay_ms = 0 then job.crash_count
               -- It has run without a crash. It stays a suspect if it has too few losses left to meet another culprit.
               when held.lost_count < ${LOST_ATTEMPTS_MAX - ALONE_CRASHES} then 0
               else job.crash_count end,
             returned_at = case when held.is_unstarted then job.returned_at else coalesce(job.returned_at, baton.clock()) end,
             error = coalesce(held.error, job.error)
        from held
       where job.id = held.id
         and job.id = any(array(select id from held))
         and held.cancel_requested_at is null and job.options->'isSuperseded' is null
      returning job.id, job.state, job.lane_id, job.attempt, job.priority, job.queue_position`;

function errorJson(error: JobError | undefined): string | null {
  return error === undefined ? null : JSON.stringify(error);
}
