/**
 * Reservations of snoozed jobs. A job with a reservation has no permit, but no other job may start instead of it.
 *
 * Conductor needs this: a task that reports `IN_PROGRESS` is snoozed, and must still count towards its concurrency limit.
 *
 * A reservation counts only while its job is unfinished and does not run. So nothing must be given back, and a server that does not know
 * reservations cannot leak one. They are rows of `limit_member` whose keys begin with "kept ", and are pruned with the other rows.
 */
import { textArray, uuidArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";

/** A `from` clause for the jobs, named `job`, that have a reservation in a key. It ends in a `where`, so `and …` can follow. */
export function keepersOf(key: Statement): Statement {
  return sql`baton.limit_member as kept
              join baton.job on job.id = kept.job_id
             where kept.key = 'kept ' || ${key} and job.state <> 'running'`;
}

/**
 * Whether any reservation exists. Only an optimisation: it is evaluated once, and saves a search for each key. "!" is the character after
 * the space, so the range covers all keys with the prefix.
 */
export const isAnyReserved = sql`exists (select from baton.limit_member where key >= 'kept ' and key < 'kept!')`;

/** Records the reservations of jobs that this transaction has snoozed. @param jobs each with the name that the limit has in its task */
export async function reservationAdd(
  tx: Db,
  jobs: readonly { readonly jobId: string; readonly keptLimit?: string | undefined }[],
): Promise<void> {
  await tx.query(sql`
    insert into baton.limit_member (key, job_id, permits)
    select 'kept ' || taken.key, job.id, taken.value::integer
      from unnest(${uuidArray(jobs.map(({ jobId }) => jobId))}::uuid[],
                  ${textArray(jobs.map(({ keptLimit }) => keptLimit))}::text[]) as given(id, name)
      join baton.job on job.id = given.id
     cross join lateral json_each_text(job.permits) as taken
      join baton.job_limit on job_limit.id = split_part(taken.key, ':', 1)::integer
     where job_limit.name = job_limit.of_task || '/' || given.name and job_limit.count is not null
       and (job.options ? 'failure') is not true
    on conflict do nothing`);
}

/** Deletes the reservations of jobs that this transaction has locked. */
export async function reservationDelete(tx: Db, jobIds: readonly string[]): Promise<void> {
  await tx.query(
    sql`
    delete from baton.limit_member
     where (key, job_id) in (select 'kept ' || taken.key, job.id
                               from baton.job
                              cross join lateral json_object_keys(job.permits) as taken(key)
                              where job.id = any(${uuidArray(jobIds)}::uuid[]))`,
    "kept_place_delete",
  );
}
