/**
 * A copy is a job or run with the tag `copy-of:<id>`. It takes over the work of its original, which then counts as repaired: it is in no
 * error group, and cannot be redriven or retried. If the copy fails too, the copy is the failure that needs a person. If it is cancelled
 * or deleted before it has done the work, the original needs one again.
 *
 * Triggers write `baton.work_copy`, so every way to submit is covered, and jobs without the tag cost no statement.
 */
import { uuidArray } from "../../../db/array-parameter.ts";
import { sql, type Db, type Statement } from "../../../db/sql.ts";

const isJobCopyValid = sql`(copy.is_done
  or exists (select from baton.job as own where own.id = copy.copy_id offset 0)
  or exists (select from baton.job_dead as own where own.id = copy.copy_id offset 0))`;

const isRunCopyValid = sql`(not copy.is_void and (copy.is_done
  or exists (select from baton.run as own where own.id = copy.copy_id offset 0)
  or exists (select from baton.run_finished as own where own.id = copy.copy_id and own.outcome = 'failed' offset 0)))`;

/** An original that is unfinished or has succeeded does the work itself. Its failed copy stays listed, but must not be repeated. */
const isOriginalJobWorking = sql`(exists (select from baton.job as own where own.id = copy.original_id offset 0)
  or exists (select from baton.job_ended as own where own.id = copy.original_id and own.state = 'succeeded' offset 0))`;

const isOriginalRunWorking = sql`(exists (select from baton.run as own where own.id = copy.original_id offset 0)
  or exists (select from baton.run_finished as own where own.id = copy.original_id and own.outcome = 'succeeded' offset 0))`;

/** The condition that a copy has taken over from a row called `job`. */
export const isJobCopied = sql`exists (select from baton.work_copy as copy where copy.original_id = job.id and ${isJobCopyValid})`;

/** The condition that a copy or an original has the work of a row called `job`, which must then not be redriven. */
export const hasJobRival = sql`(${isJobCopied}
  or exists (select from baton.work_copy as copy where copy.copy_id = job.id and ${isOriginalJobWorking}))`;

/** The condition that a copy has taken over from a run, or from a run above it. */
export function isRunCopied(runId: Statement): Statement {
  return sql`exists (select from baton.work_copy as copy where copy.original_id = ${runId} and ${isRunCopyValid})`;
}

/** The job or run that has the work of another one. */
interface Rival {
  readonly id: string;
  readonly role: "copy" | "original";
}

/**
 * The rival of each of these jobs that has one; of several, the latest. Lock the jobs in an earlier statement: the statement that waits
 * for a lock does not see the copy whose submit was holding it.
 */
export async function jobRivals(
  tx: Db,
  jobIds: readonly string[],
): Promise<ReadonlyMap<string, Rival>> {
  const rows = await tx.query<Rival & { readonly job_id: string }>(sql`
    select original_id as job_id, copy_id as id, 'copy' as role
      from baton.work_copy as copy
     where original_id = any(${uuidArray(jobIds)}::uuid[]) and ${isJobCopyValid}
    union all
    select copy_id, original_id, 'original'
      from baton.work_copy as copy
     where copy_id = any(${uuidArray(jobIds)}::uuid[]) and ${isOriginalJobWorking}
     order by id`);
  return new Map(rows.map(({ job_id: jobId, id, role }) => [jobId, { id, role }]));
}

/** The latest rival of a run. As with {@link jobRivals}, lock the run first. */
export async function runRival(tx: Db, runId: string): Promise<Rival | undefined> {
  const [row] = await tx.query<Rival>(sql`
    select copy_id as id, 'copy' as role from baton.work_copy as copy where original_id = ${runId} and ${isRunCopyValid}
    union all
    select original_id, 'original' from baton.work_copy as copy where copy_id = ${runId} and original_id = top_id and ${isOriginalRunWorking}
     order by id desc
     limit 1`);
  return row;
}

/** Without this lock, simultaneous retries of a run and of its cancelled copy would each find that the other has ended. */
export async function runCopiesLock(tx: Db, runId: string): Promise<void> {
  await tx.query(sql`
    select from baton.work_copy where original_id = ${runId} or copy_id = ${runId} order by original_id, copy_id for update`);
}

/** For a run that is asked to do its work again. If it fails again, that failure must be listed, whatever its copies have done. */
export async function runCopiesForget(tx: Db, runId: string): Promise<void> {
  await tx.query(sql`
    update baton.work_copy set is_void = true
     where copy_id = any(array(select copy_id from baton.work_copy where original_id = ${runId})) and ${runId} in (original_id, top_id)`);
}

/** Deletes the rows of originals that are gone. An original that has succeeded matters only to a copy that may still be redriven. */
export async function workCopyPrune(db: Db, limit: number): Promise<number> {
  const rows = await db.query(sql`
    delete from baton.work_copy
     where (original_id, copy_id) in (
             select original_id, copy_id
               from baton.work_copy
              where not exists (select from baton.job_dead where id = original_id offset 0)
                and not exists (select from baton.job where id = original_id offset 0)
                and not exists (select from baton.run where id = original_id offset 0)
                and not exists (select from baton.run_finished where id = original_id offset 0)
                and (not exists (select from baton.job where id = copy_id offset 0) and not exists (select from baton.job_dead where id = copy_id offset 0)
                     or not exists (select from baton.job_ended where id = original_id and state = 'succeeded' offset 0))
              order by original_id, copy_id
              limit ${limit})
    returning copy_id`);
  return rows.length;
}
