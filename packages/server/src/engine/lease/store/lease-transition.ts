/**
 * The one update that leases a job, and its undo. The statements that lease differ only in how they select their jobs. A house rule forbids
 * copies: one that forgot `leased_start_by` would lose the queue timeout that the undo restores, and one that forgot the lease batch would
 * leave its jobs with a dead worker for ever.
 */
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import type { Membership } from "../../jobs/domain/batch-membership.ts";
import type { Permits } from "../../limits/domain/job-limit.ts";
import { insertBatchHistory } from "./batch-history.ts";
import { leasedBatchId, leasedIn, runningBatch } from "../../jobs/store/batch-membership.ts";
import { insertJobEvents } from "../../jobs/store/event.ts";
import { fenceRows, runsUnder, type AttemptKey } from "../../jobs/store/fence.ts";
import { insertBatches } from "../../jobs/store/lease-batch.ts";
import { ownerColumn } from "../../jobs/store/owner.ts";

export const jobColumns = sql`
    job.id, job.attempt, job.lane_id, job.input_content_type, job.priority, job.max_attempts,
    job.failure_count, job.lost_count, job.crash_count, date_part('epoch', job.created_at) * 1000 as created_ms, job.tags, job.options, job.permits, ${ownerColumn},
    date_part('epoch', job.finish_by - baton.clock()) * 1000 as deadline_in_ms`;

interface Selection {
  readonly workerId: Statement;
  /** The `from` and `where` of an update of rows called `job`. */
  readonly rows: Statement;
  /** The `membershipText` of each job, if the jobs are the items of a batch handler. */
  readonly batch?: Statement | undefined;
}

/** The CTEs that lease jobs, and write their lease batch and their event. `leased` has the columns of a `LeaseRow`. */
export function leaseTransition({ workerId, rows, batch }: Selection): Statement {
  return sql`
    leased as (
      update baton.job
         set state = 'running', attempt = job.attempt + 1, worker_id = ${workerId}, leased_at = baton.clock(),
             start_by = null, leased_start_by = job.start_by, run_at = null, waits_for = null,
             batch = ${batch === undefined ? sql`null` : leasedIn(batch)}
      ${rows}
      returning ${jobColumns}, job.input, job.queue_position, job.worker_id ${batch ? sql`, ${leasedBatchId} as batch_id` : sql``}
    ),
    ${batch ? sql`recorded as (${insertBatchHistory(sql`leased`)}),` : sql``}
    held as (${insertBatches(sql`leased`)}
    ),
    told as (${insertJobEvents(sql`leased`, "running")}
    )`;
}

/**
 * The queue timeout (`start_by`) that a row called `job` had before its lease, which saves it in `leased_start_by`.
 *
 * Some leases that earlier releases have stored did not write that column, so it can be left over from an earlier attempt. The tests below matter only for
 * such leases, because `leaseTransition` overwrites the column each time. The queue timeout ends when a job first runs. If the old value
 * were restored, a job that has run and waits for its retry would die with `queue_timed_out`. So after the first attempt, the value counts
 * only if it is later than the lease and all earlier attempts were snoozes, which is how a job that was given back unstarted is recorded.
 */
export const startByBeforeLease = sql`
  case when job.leased_start_by is null or job.attempt = 1 then job.leased_start_by
       when job.leased_start_by > job.leased_at
        and not exists (select from baton.attempt as earlier
                         where earlier.job_id = job.id and earlier.leased_at >= job.created_at and earlier.outcome <> 'snoozed' offset 0)
       then job.leased_start_by end`;

interface UnleasedJob {
  readonly id: string;
  readonly lane_id: number;
  readonly permits: Permits | null;
  readonly batch: Membership | null;
  /**
   * Its cancellation was requested, or a newer job with its debounce key has superseded it (`isSuperseded`): the transaction must end it.
   */
  readonly is_cancelled: boolean;
}

/**
 * Undoes the leases that a worker has under these fences, including their attempt numbers. See outcomes/transactions/undo-leases.ts.
 *
 * The worker is compared besides the fence, because the lease after an undo has the same fence. That is only a second guard: it would keep
 * a repeated undo from requeuing a job that another worker is running. The only caller, `undoLeases`, is never retried, and does nothing
 * once the worker has a newer connection.
 */
export function jobUnlease(
  tx: Db,
  workerId: number,
  fences: readonly AttemptKey[],
): Promise<readonly UnleasedJob[]> {
  return tx.query<UnleasedJob>(
    sql`
    with told as (${fenceRows(fences)}),
    held as materialized (
      select job.id, ${runningBatch} as batch
        from told
       cross join baton.job
       where ${runsUnder(sql`told`)} and job.worker_id = ${workerId}
       order by job.id
         for update of job
    ),
    moved as (
      update baton.job
         set state = 'queued', is_in_line = true, attempt = attempt - 1, worker_id = null, leased_at = null,
             -- The next lease has the same attempt number. It would otherwise seem to be in this batch.
             batch = null, start_by = ${startByBeforeLease}
       where id = any(array(select id from held))
      returning id, lane_id, attempt, permits,
                cancel_requested_at is not null or options->'isSuperseded' is not null as is_cancelled
    ),
    announced as (${insertJobEvents(sql`moved`, "queued")}
    )
    select id, lane_id, permits, batch, is_cancelled from moved join held using (id)`,
    "job_unlease",
  );
}
