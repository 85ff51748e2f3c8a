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

const isRunCopyValid = sql`(copy.is_done
  or exists (select from baton.run as own where own.id = copy.copy_id offset 0)
  or exists (select from baton.run_finished as own where own.id = copy.copy_id and own.outcome = 'failed' offset 0))`;

/** The condition that a copy has taken over from a row called `job`. */
export const isJobCopied = sql`exists (select from baton.work_copy as copy where copy.original_id = job.id and ${isJobCopyValid})`;

/** The condition that a copy has taken over from a run, or from a run above it. */
export function isRunCopied(runId: Statement): Statement {
  return sql`exists (select from baton.work_copy as copy where copy.original_id = ${runId} and ${isRunCopyValid})`;
}

/**
 * The latest copy of each of these jobs that has one. Lock the jobs in an earlier statement: the statement that waits for a lock does not
 * see the copy whose submit was holding it.
 */
export async function jobCopies(
  tx: Db,
  jobIds: readonly string[],
): Promise<ReadonlyMap<string, string>> {
  const rows = await tx.query<{ readonly original_id: string; readonly copy_id: string }>(sql`
    select original_id, copy_id
      from baton.work_copy as copy
     where original_id = any(${uuidArray(jobIds)}::uuid[]) and ${isJobCopyValid}
     order by copy_id`);
  return new Map(rows.map((row) => [row.original_id, row.copy_id]));
}

/** The latest copy of a run. As with {@link jobCopies}, lock the run first. */
export async function runCopy(tx: Db, runId: string): Promise<string | undefined> {
  const [row] = await tx.query<{ readonly copy_id: string }>(sql`
    select copy_id from baton.work_copy as copy where original_id = ${runId} and ${isRunCopyValid} order by copy_id desc limit 1`);
  return row?.copy_id;
}

/** For a run that is asked to do its work again. If it fails again, that failure must be listed, whatever its copies have done. */
export async function runCopiesForget(tx: Db, runId: string): Promise<void> {
  await tx.query(sql`
    delete from baton.work_copy
     where copy_id = any(array(select copy_id from baton.work_copy where original_id = ${runId})) and ${runId} in (original_id, top_id)`);
}

/** Deletes the rows of originals that are gone. */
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
              order by original_id, copy_id
              limit ${limit})
    returning copy_id`);
  return rows.length;
}
