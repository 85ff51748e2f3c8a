/**
 * Statements that find the running jobs of workers. `baton.job` has no index by worker or state, because that would make each lease
 * slower (ADR 8). Instead, each statement that leases writes a lease batch for each worker: a row of `baton.lease_batch` with the ids of
 * the jobs. It has nothing to do with the batches of batch handlers.
 *
 * A batch is not updated when a job ends, so a listed job may be over, or leased to another worker. Every reader therefore checks the
 * job's own row too. But each running job must be in a batch of its worker, or it would not be reclaimed when that worker is lost.
 */
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";

/** Writes one batch for each worker. @param jobs a relation with `id` and `worker_id`, which is null for a job that is not leased */
export function insertBatches(jobs: Statement): Statement {
  return sql`
      insert into baton.lease_batch (worker_id, job_ids)
      select worker_id, array_agg(id)
        from ${jobs} as held
       where worker_id is not null
       group by worker_id`;
}

/** The condition that a row called `job` is listed in a batch, which lets PostgreSQL find it by its id. @param where which batches */
const isListedInBatch = (where: Statement): Statement =>
  sql`job.id = any(array(select unnest(batch.job_ids) from baton.lease_batch as batch ${where}))`;

/** The condition that a row called `job` is running. It goes through the batches, to avoid a scan of all live jobs. */
export const runs: Statement = sql`${isListedInBatch(sql``)} and job.state = 'running'`;

/** The condition that a row called `job` runs with one of these workers. @param workerIds an array */
export function runsWith(workerIds: Statement): Statement {
  return sql`${isListedInBatch(sql`where batch.worker_id = any(${workerIds})`)} and job.worker_id = any(${workerIds})`;
}

/**
 * Like {@link runsWith}, for jobs that were leased more than `forMs` ago. It skips young batches, which can list many short jobs. A batch
 * of a later generation is never skipped: {@link leaseBatchTidy} has made it anew, so it can be young although its jobs are old.
 */
export function runsLongWith(workerIds: Statement, forMs: number): Statement {
  const inOldBatch = isListedInBatch(sql`
             where batch.worker_id = any(${workerIds})
               and (batch.generation > 0 or ${isFarFromNow(sql`batch.created_at`, sql`${forMs}::integer`)})`);
  return sql`${inOldBatch} and job.worker_id = any(${workerIds})
         and ${isFarFromNow(sql`job.leased_at`, sql`${forMs}::integer`)}`;
}

/**
 * The condition that an instant is more than `ms` from the present, in either direction. After the database's clock was set back,
 * instants lie in the future. Such rows would otherwise be ignored until the clock has caught up.
 */
function isFarFromNow(instant: Statement, ms: Statement): Statement {
  return sql`abs(date_part('epoch', baton.clock() - ${instant})) * 1000 > ${ms}`;
}

/**
 * The running jobs of one namespace or of all, as a relation `job` with `lane_id`, for counts with a limit. It reads only as many batches
 * as that limit needs. A job that was leased to the same worker twice is listed in two batches. The comparison of times counts it only
 * for the later one.
 */
export function running(namespaceId?: number): Statement {
  const ofNamespace =
    namespaceId === undefined
      ? sql``
      : sql`join baton.worker on worker.id = batch.worker_id and worker.namespace_id = ${namespaceId}`;
  return sql`baton.lease_batch as batch
             ${ofNamespace}
             cross join lateral (
               select job.lane_id from baton.job
                where job.id = any(batch.job_ids)
                  and job.worker_id = batch.worker_id
                  and job.leased_at <= batch.created_at) as job`;
}

/**
 * Deletes the batches of a worker, for the transaction that reclaims all its jobs. A batch that a concurrent lease is still writing is
 * not seen. The next sweep over gone workers finds it.
 *
 * @returns ids of jobs that may be leased to this worker
 */
export async function leaseBatchTake(tx: Db, workerId: number): Promise<readonly string[]> {
  const rows = await tx.query<{ readonly id: string }>(sql`
    with taken as (
      delete from baton.lease_batch where worker_id = ${workerId} returning job_ids
    )
    select distinct unnest(job_ids) as id from taken`);
  return rows.map((row) => row.id);
}

/** Undoes {@link leaseBatchTake} for one job that could not be reclaimed, so that a later sweep finds it again. */
export async function leaseBatchRestore(tx: Db, jobId: string): Promise<void> {
  await tx.query(insertBatches(sql`(select id, worker_id from baton.job where id = ${jobId})`));
}

/** The highest generation. It bounds the time between two looks at a batch. */
const GENERATION_MAX = 9;

/**
 * Compacts the batches of workers that are not gone. It deletes old batches, and lists their jobs that still run in new batches of the
 * next generation, one for each worker and generation. Each generation rests twice as long as the one before. So jobs that run for hours
 * are seldom looked at, and short ones are soon forgotten.
 *
 * A lease leaves a job in the ready index (`is_in_line`). This statement removes the jobs that still run, so that scans of that index
 * need not step over them.
 *
 * It skips a worker whose row is locked, because that transaction may be reclaiming the worker's jobs, and would miss a batch that is
 * replaced meanwhile. The jobs of that batch would stay `running` until a later sweep over gone workers finds them.
 *
 * @param restMs how old a batch of the first generation must be
 * @param batchesMax the most batches to look at
 * @param jobsMax it stops after the batch that reaches this number of jobs
 * @returns how many batches were compacted
 */
export async function leaseBatchTidy(
  db: Db,
  restMs: number,
  batchesMax: number,
  jobsMax: number,
): Promise<number> {
  const rows = await db.query<{ readonly count: number }>(
    sql`
    with due as materialized (
      select batch.ctid as place, batch.worker_id, batch.generation, batch.job_ids
        from baton.lease_batch as batch
        join baton.worker on worker.id = batch.worker_id
       where worker.gone_at is null
         and ${isFarFromNow(sql`batch.created_at`, sql`${restMs}::integer * power(2, batch.generation)`)}
       limit ${batchesMax}
         for update of batch skip locked
         for share of worker skip locked
    ),
    old as materialized (
      select *
        from (select due.*, sum(cardinality(job_ids)) over (rows unbounded preceding) - cardinality(job_ids) as jobs_before
                from due) as counted
       where jobs_before < ${jobsMax}
    ),
    member as (
      select worker_id, unnest(job_ids) as id, min(generation) as generation
        from old
       group by 1, 2
    ),
    running as materialized (
      select job.id, job.worker_id, member.generation, job.is_in_line, job.ctid as place
        from member
        join baton.job on job.id = member.id and job.worker_id = member.worker_id
       where job.id = any(array(select id from member))
    ),
    -- Without those that another transaction is changing: to wait for them could end in a deadlock, and they are about to end. By their
    -- places alone: PostgreSQL would rather read the index of ready jobs, with all that were leased while a snapshot is
    -- held, once it takes that for empty.
    lasting as materialized (
      select job.ctid as place
        from baton.job
       where job.ctid = any(array(select place from running where is_in_line))
         and job.state = 'running'
         for update skip locked
    ),
    lifted as (
      update baton.job set is_in_line = false where job.ctid = any(array(select place from lasting))
    ),
    merged as (
      insert into baton.lease_batch (worker_id, generation, job_ids)
      select worker_id, least(generation + 1, ${GENERATION_MAX}), array_agg(id)
        from running
       group by worker_id, generation
    ),
    gone as (
      delete from baton.lease_batch as batch where batch.ctid = any(array(select place from old))
    )
    select count(*) as count from old`,
    "lease_batch_tidy",
  );
  return rows[0]?.count ?? 0;
}
