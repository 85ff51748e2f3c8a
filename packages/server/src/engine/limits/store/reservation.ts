/**
 * The places that snoozed jobs keep in limits. Such a job holds no permit, but no other one starts in its place.
 *
 * A place counts only while its job is live and does not run, so nothing must be given back, and servers that know no places cannot
 * leak one. They are rows of `limit_member`, under keys of their own, and are pruned with those.
 */
import { textArray, uuidArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";

/** The jobs, called `job`, that keep a place in a key. Ends where more conditions can follow. */
export function keepersOf(key: Statement): Statement {
  return sql`baton.limit_member as kept
              join baton.job on job.id = kept.job_id
             where kept.key = 'kept ' || ${key} and job.state <> 'running'`;
}

/** Whether any place is kept. Evaluated once, it saves most statements a search for each of their keys. "!" follows the space. */
export const isAnyReserved = sql`exists (select from baton.limit_member where key >= 'kept ' and key < 'kept!')`;

/** Notes the places of jobs that this transaction has snoozed. @param jobs each with the name that a limit has in its task */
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
    on conflict do nothing`);
}

/** Frees the places of jobs that this transaction has locked. */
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
