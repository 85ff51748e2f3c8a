/**
 * Statements about the members of caps: the unfinished jobs of each key, in limits whose `whenFull` is not `wait`.
 *
 * The end of a job does not delete its rows in `baton.limit_member`. A row counts only while its job is in `baton.job`, and readers and
 * pruning delete the others.
 */
import { integerArray, textArray, uuidArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import type { CapMember } from "../domain/when-full.ts";
import { hasNoOwner } from "../../jobs/store/owner.ts";
import { KEY_LOCK } from "./permit.ts";

/** Locks keys until the transaction ends. Otherwise two submits could both find room for one more job. @param locks ascending */
export async function memberLock(tx: Db, locks: readonly number[]): Promise<void> {
  await tx.query(
    sql`
    select pg_advisory_xact_lock(${KEY_LOCK + 2}, lock) from unnest(${integerArray(locks)}::integer[]) as lock`,
    "member_lock",
  );
}

/** The unfinished jobs with these keys, the oldest first. */
export async function memberGet(
  tx: Db,
  keys: readonly string[],
): Promise<readonly (CapMember & { readonly key: string })[]> {
  const rows = await tx.query<{
    readonly key: string;
    readonly job_id: string;
    readonly permits: number;
    readonly task: string;
    readonly is_replaceable: boolean | null;
    readonly is_stopping: boolean | null;
  }>(
    sql`
    select member.key, member.job_id, member.permits, job.task, job.is_replaceable, job.is_stopping
      from baton.limit_member as member
      left join lateral (
             select ${hasNoOwner} as is_replaceable, cancel_requested_at is not null as is_stopping,
                    (select task from baton.lane where lane.id = job.lane_id) as task
               from baton.job
              where job.id = member.job_id
           ) as job on true
     where member.key = any(${textArray(keys)}::text[])
     order by member.key, member.job_id`,
    "member_get",
  );
  // A null means that the join has found no job, so the job has ended.
  const ended = rows.filter((row) => row.is_stopping === null);
  if (ended.length > 0) await memberDelete(tx, ended);
  return rows.flatMap((row) => {
    const { key, job_id: jobId, task, permits, is_stopping: isStopping } = row;
    if (isStopping === null) return [];
    return [{ key, jobId, task, permits, isStopping, isReplaceable: row.is_replaceable === true }];
  });
}

/**
 * Deletes the rows of ended jobs. It checks again that each job has ended, because a dead job may have been redriven since the caller's
 * read. Without its row, that job would not count, and the cap would accept one job too many.
 */
async function memberDelete(
  tx: Db,
  members: readonly { readonly key: string; readonly job_id: string }[],
): Promise<void> {
  await tx.query(
    sql`
    delete from baton.limit_member
     where (key, job_id) in (select *
                               from unnest(${textArray(members.map(({ key }) => key))}::text[],
                                           ${uuidArray(members.map((member) => member.job_id))}::uuid[]))
       -- One that was dead may live again.
       and not exists (select from baton.job where job.id = limit_member.job_id)`,
    "member_delete",
  );
}

/**
 * Makes these jobs members of their caps. Jobs without a cap, and jobs that are already members, are left alone. The stored definition
 * omits `whenFull: "wait"`, so only caps have that field.
 */
export async function memberAdd(tx: Db, jobIds: readonly string[]): Promise<void> {
  await tx.query(
    sql`
    insert into baton.limit_member (key, job_id, permits)
    select taken.key, job.id, taken.value::integer
      from baton.job
     cross join lateral json_each_text(job.permits) as taken
      join baton.job_limit on job_limit.id = split_part(taken.key, ':', 1)::integer
     where job.id = any(${uuidArray(jobIds)}::uuid[])
       and job.permits is not null
       and job_limit.definition->>'whenFull' is not null
       -- No new job may replace the job of a failure hook. It would not do the hook's work, which would be lost.
       and (job.options ? 'failure') is not true
     order by taken.key, job.id
    on conflict do nothing`,
    "member_add",
  );
}

/** Takes locked jobs out of the caps that their permits name. */
export async function memberRemove(tx: Db, jobIds: readonly string[]): Promise<void> {
  await tx.query(sql`
    delete from baton.limit_member
     where (key, job_id) in (select taken.key collate "C", job.id
                               from baton.job
                              cross join lateral json_object_keys(job.permits) as taken(key)
                              where job.id = any(${uuidArray(jobIds)}::uuid[]))`);
}

/** Forgets jobs that have ended. @returns how many of at most `limit` */
export async function memberPrune(db: Db, limit: number): Promise<number> {
  const rows = await db.query(sql`
    delete from baton.limit_member
     where (key, job_id) in (select key, job_id
                               from baton.limit_member as member
                              where not exists (select from baton.job where job.id = member.job_id)
                              limit ${limit})
       and not exists (select from baton.job where job.id = limit_member.job_id)
    returning key`);
  return rows.length;
}
