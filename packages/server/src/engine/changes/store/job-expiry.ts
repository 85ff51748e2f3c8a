/** Statements about finished jobs with a retention of their own. The trigger `job_expiry_note` inserts their rows when the jobs end. */
import { dueIn, isAmong, type Among, type DueItem } from "../../../db/among.ts";
import { isDue, isDueSoon } from "../../../db/due-index.ts";
import { uuidArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";

const namespaceOfLane = sql`(select namespace_id from baton.lane where lane.id = job_expiry.lane_id)`;

/** The jobs whose retention ends soon, the earliest first. Locks nothing. */
export function expiryNext(db: Db, limit: number, among: Among): Promise<readonly DueItem[]> {
  return db.query(sql`
    select job_id::text as id, ${namespaceOfLane} as namespace_id, ${dueIn(sql`delete_at`)}
      from baton.job_expiry
     where ${isDueSoon(sql`delete_at`, among)} and ${isAmong(sql`job_id`, among)}
     order by delete_at
     limit ${limit}`);
}

/** Locks the rows of jobs whose retention is over, except those that another server has locked. */
export function expiryLockDue(
  tx: Db,
  limit: number,
  among: Among,
): Promise<readonly { readonly jobId: string; readonly namespaceId: number }[]> {
  return tx.query(sql`
    select job_id as "jobId", ${namespaceOfLane} as "namespaceId"
      from baton.job_expiry
     where ${isDue(sql`delete_at`, among)} and ${isAmong(sql`job_id`, among)}
     order by delete_at
     limit ${limit}
       for update skip locked`);
}

export async function expiryDelete(tx: Db, jobIds: readonly string[]): Promise<void> {
  await tx.query(
    sql`delete from baton.job_expiry where job_id = any(${uuidArray(jobIds)}::uuid[])`,
  );
}

export async function expiryPostpone(
  tx: Db,
  jobIds: readonly string[],
  delayMs: number,
): Promise<void> {
  await tx.query(sql`
    update baton.job_expiry
       set delete_at = baton.clock() + ${delayMs}::integer * interval '1 ms'
     where job_id = any(${uuidArray(jobIds)}::uuid[])`);
}
