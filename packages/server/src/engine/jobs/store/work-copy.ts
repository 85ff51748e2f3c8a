/**
 * A copy is a job or run with the tag `copy-of:<id>`. It takes over the work of its original, which then counts as repaired: it is in no
 * error group, and cannot be redriven or retried. If the copy fails too, the copy is the failure that needs a person. If it is cancelled
 * or deleted before it has done the work, the original needs one again.
 *
 * Triggers write `baton.work_copy`, and refuse a copy whose work is under way or done. So every way to submit is covered, and jobs without
 * the tag cost no statement.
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

const isOriginalRunWorking = sql`(baton.run_tree_unfinished(copy.original_id) is not null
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

/** Defines `line`, which is a run and the runs above it, and `top`, the highest of these. */
function withLine(runId: string): Statement {
  const runs = sql`(select id, parent_id from baton.run union all select id, parent_id from baton.run_finished)`;
  return sql`
    with recursive line as (
      select id, parent_id from ${runs} as run where id = ${runId}
      union all
      select above.id, above.parent_id
        from line cross join lateral (select id, parent_id from ${runs} as run where id = line.parent_id offset 0) as above
    ),
    top as (select id from line where parent_id is null)`;
}

/**
 * The latest rival of a run. A child run has the rivals of its top-level run, except the ended copies from before a restart of the child or of
 * a run above it. Call {@link runCopiesLock} first.
 */
export async function runRival(tx: Db, runId: string): Promise<Rival | undefined> {
  const [row] = await tx.query<Rival>(sql`
    ${withLine(runId)}
    select copy_id as id, 'copy' as role
      from baton.work_copy as copy
     where original_id = (select id from top)
       and (baton.run_tree_unfinished(copy_id) is not null
            or ${isRunCopyValid} and not exists (select from baton.work_copy as own
                                                  where own.copy_id = copy.copy_id and own.is_void and own.original_id in (select id from line)))
    union all
    select original_id, 'original'
      from baton.work_copy as copy
     where copy_id = (select id from top) and case when original_id = top_id then ${isOriginalRunWorking} end
     order by id desc
     limit 1`);
  return row;
}

/**
 * Waits for the new copies of a run's tree, and keeps further ones out until the commit. It then locks the tree's links, or simultaneous
 * retries of a run and of its cancelled copy would each find that the other has ended.
 */
export async function runCopiesLock(tx: Db, runId: string): Promise<void> {
  const [top] = await tx.query<{ readonly id: string }>(sql`
    ${withLine(runId)}
    select id, pg_advisory_xact_lock_shared(baton.run_copy_key(id))::text from top`);
  if (top === undefined) return;
  await tx.query(sql`
    select from baton.work_copy where original_id = ${top.id} or copy_id = ${top.id} order by original_id, copy_id for update`);
}

/** For a run that is restarted. If it fails again, that failure must be listed, whatever its copies have done. */
export async function runCopiesForget(tx: Db, runId: string): Promise<void> {
  await runCopiesLock(tx, runId);
  await tx.query(sql`
    update baton.work_copy set is_void = true
     where copy_id = any(array(select copy_id from baton.work_copy where original_id = ${runId})) and ${runId} in (original_id, top_id)`);
}

/** Deletes the rows of originals that are gone. */
export async function workCopyPrune(db: Db, limit: number): Promise<number> {
  const rows = await db.query(sql`
    delete from baton.work_copy
     where (original_id, copy_id) in (
             select original_id, copy_id
               from baton.work_copy
              where not exists (select from baton.job_finished where id = original_id offset 0)
                and not exists (select from baton.job where id = original_id offset 0)
                and not exists (select from baton.run where id = original_id offset 0)
                and not exists (select from baton.run_finished where id = original_id offset 0)
              order by original_id, copy_id
              limit ${limit})
    returning copy_id`);
  return rows.length;
}
