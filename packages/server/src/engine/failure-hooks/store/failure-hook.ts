/** Statements about pending hooks. The trigger `note_failure_hooks` inserts them, in the statement that ends their jobs. */
import { dueIn, isAmong, type Among, type DueItem } from "../../../db/among.ts";
import { textArray, uuidArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import { hookTagOf } from "../../jobs/domain/job.ts";
import type { DeadJob } from "../domain/hook-job.ts";

/** Pending hooks, oldest first. Locks nothing. */
export function failureHookNext(db: Db, limit: number, among: Among): Promise<readonly DueItem[]> {
  return db.query(
    sql`
    select hook.id::text as id, hook.job_id::text as name,
           (select namespace_id from baton.lane where lane.id = hook.lane_id) as namespace_id,
           ${dueIn(sql`least(hook.created_at, baton.clock())`)}
      from baton.failure_hook as hook
     where ${isAmong(sql`hook.id`, among)}
     order by hook.id
     limit ${limit}`,
    "failure_hook_next",
  );
}

/**
 * Deletes the oldest pending hooks that no other server has locked. The transaction must insert their jobs.
 *
 * @param inputBytesMax the hook with which the inputs together reach this size is the last one
 */
export function failureHookTake(
  tx: Db,
  { limit, inputBytesMax }: { readonly limit: number; readonly inputBytesMax: number },
  among: Among,
): Promise<readonly (DeadJob & { readonly namespaceId: number })[]> {
  return tx.query(sql`
    with locked as materialized (
      select id, octet_length(input) as bytes
        from baton.failure_hook
       where ${isAmong(sql`id`, among)}
       order by id
       limit ${limit}
         for update skip locked
    ),
    taken as (
      delete from baton.failure_hook
       where id = any(array(
               select id
                 from (select id, sum(bytes) over (order by id) - bytes as bytes_before from locked) as numbered
                where bytes_before < ${inputBytesMax}))
      returning *
    )
    select job_id as "jobId", lane.namespace_id as "namespaceId", lane.task, lane.queue, lane.wants, attempt, priority,
           run_id as "runId", input, input_content_type as "inputContentType", tags, trace_parent as "traceParent", error,
           retention_ms::float8 as "retentionMs", dead_retention_ms::float8 as "deadRetentionMs"
      from taken
      join baton.lane on lane.id = taken.lane_id
     order by taken.id`);
}

/** Those of these dead jobs whose hooks have no job yet. In the transaction that has ended the jobs, that is all that have a hook. */
export async function failureHooksPending(
  db: Db,
  jobIds: readonly string[],
): Promise<readonly string[]> {
  const rows = await db.query<{ readonly job_id: string }>(
    sql`select job_id from baton.failure_hook where job_id = any(${uuidArray(jobIds)}::uuid[])`,
    "failure_hooks_pending",
  );
  return rows.map((row) => row.job_id);
}

/** A hook of one of these dead jobs that has not ended. `id` is that of its job, or null if it has none yet. */
export async function failureHookUnfinished(
  db: Db,
  jobIds: readonly string[],
): Promise<{ readonly id: string | null } | undefined> {
  const [row] = await db.query<{ readonly id: string | null }>(sql`
    select id from baton.job where tags && ${textArray(jobIds.map(hookTagOf))}::text[]
    union all
    select null from baton.failure_hook where job_id = any(${uuidArray(jobIds)}::uuid[])
     limit 1`);
  return row;
}
