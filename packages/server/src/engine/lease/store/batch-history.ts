/**
 * Records which jobs ran together in one call of a batch handler, so that the explanation of a job can show the other items.
 *
 * The lease of a batch writes one row, which an attempt finds by its `leased_at`. A batch id on each attempt would need an index on the
 * finished jobs, and the end of every plain job would pay for that index.
 */
import { sql, type Db, type Statement } from "../../../db/sql.ts";
import type { AttemptBatchView } from "../domain/batch-view.ts";
import { expiryOf } from "../../jobs/store/event.ts";

/** Enough to halve the largest batch down to one item. */
const ATTEMPTS_MAX = 20;
const OTHERS_MAX = 10;

/** @param leased a relation with `id`, `attempt` and `batch_id` */
export function insertBatchHistory(leased: Statement): Statement {
  return sql`
      insert into baton.batch_history (id, job_ids, attempts)
      select batch_id, array_agg(id), array_agg(attempt) from ${leased} group by batch_id`;
}

/**
 * The batches of a job's latest attempts, oldest first. A lease that was undone has no attempt, so its row is never found.
 *
 * One statement can lease several batches at the same instant, so the row must also list this job with this attempt number. Otherwise the
 * explanation could show the items of another batch.
 */
export function batchesOfJob(db: Db, jobId: string): Promise<readonly AttemptBatchView[]> {
  // Only attempts with the batch's `leased_at` count, or an item's failure in an earlier or later batch would be shown as a failure in this
  // one. The test of `finished_at` only lets PostgreSQL skip older partitions.
  const hasFailed = sql`leased_at = batch.leased_at and finished_at >= batch.leased_at and outcome in ('retry', 'failed', 'timed_out', 'lost')`;
  return db.query(sql`
    select own.attempt, cardinality(batch.job_ids) as size, cardinality(failed.ids) as "failedCount",
           (select coalesce(json_agg(json_build_object('jobId', other.id, 'state', job.state) order by rank, other.id), '[]')
              from (select id, min(rank) as rank
                      from (select id, 1 as rank from baton.job_dead where id = any(batch.job_ids)
                            union all select unnest(failed.ids), 2
                            union all select unnest(batch.job_ids), 3) as item
                     where id <> ${jobId}
                     group by id order by rank, id limit ${OTHERS_MAX}) as other
             cross join lateral (select state from baton.job where id = other.id
                                 union all select state from baton.job_finished where id = other.id limit 1) as job) as others
      from (select attempt, leased_at from baton.attempt where job_id = ${jobId}
            union all select attempt, leased_at from baton.job where id = ${jobId}
            union all select attempt, leased_at from baton.job_finished where id = ${jobId}
            order by attempt desc limit ${ATTEMPTS_MAX}) as own
     cross join lateral (select leased_at, job_ids from baton.batch_history
                          where leased_at = own.leased_at and attempts[array_position(job_ids, ${jobId}::uuid)] = own.attempt
                          limit 1) as batch
     cross join lateral (select array(select job_id from baton.attempt where job_id = any(batch.job_ids) and ${hasFailed}
                                      union select id from baton.job_finished where id = any(batch.job_ids) and ${hasFailed}) as ids
                         offset 0) as failed
     order by own.attempt`);
}

/**
 * Deletes old rows. They are kept a day longer than `expiryOf` says, because the partition of their attempts is dropped that much later.
 *
 * @returns how many rows were deleted, at most `limit`
 */
export async function batchHistoryPrune(db: Db, daysKept: number, limit: number): Promise<number> {
  const rows = await db.query(sql`
    delete from baton.batch_history
     where ctid = any(array(select ctid from baton.batch_history where leased_at < ${expiryOf(daysKept + 1)} order by leased_at limit ${limit}))
    returning id`);
  return rows.length;
}
