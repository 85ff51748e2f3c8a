/**
 * Statements that delete finished jobs with all that is stored about them. A table that keeps data of a job beyond its end belongs in
 * {@link jobDelete}.
 *
 * A deleted job leaves a row in `baton.job_deleted` for a day, with its id, lane and state. A repeated write of its submit looks there, or
 * it would find no job, and insert and run it again (submit/transactions/repeats.ts).
 */
import { FAILURE_HOOK_PREFIX } from "@baton/sdk/internal";

import { textArray, uuidArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import type { JobFilter } from "../../jobs/domain/job-filter.ts";
import { hookTagOf, type JobState } from "../../jobs/domain/job.ts";
import { filterConditions, isInDoubt } from "../../jobs/store/job-change.ts";
import { isOfNamespace } from "../../jobs/store/namespace.ts";
import type { WorkKind } from "../domain/bulk-change.ts";

/** Finished jobs in these states that match, oldest first. Locks nothing. */
export function finishedFind(
  tx: Db,
  {
    namespaceId,
    filter,
    after,
  }: { readonly namespaceId: number; readonly filter: JobFilter; readonly after: string },
  states: readonly JobState[],
  limit: number,
): Promise<readonly { readonly id: string }[]> {
  return tx.query(sql`
    select job.id
      from baton.job_finished as job
     where job.state = any(${states}::baton.job_state[]) and ${filterConditions(namespaceId, filter, false)} and job.id > ${after}
     order by job.id
     limit ${limit}`);
}

/** Locks those of these jobs that are finished, in the order of their ids. It waits for a redrive in progress. */
export async function finishedLockMany(
  tx: Db,
  namespaceId: number,
  jobIds: readonly string[],
): Promise<readonly string[]> {
  const rows = await tx.query<{ readonly id: string }>(sql`
    select id
      from baton.job_finished as job
     where id = any(${uuidArray(jobIds)}::uuid[]) and ${isOfNamespace(namespaceId)}
     order by id
       for update`);
  return rows.map(({ id }) => id);
}

/** What still needs a finished job. */
export interface FinishedUse {
  readonly id: string;
  /** Its run, if that is still kept. */
  readonly run_id: string | null;
  /** It blocks an ordered key, or will again if its limit returns. */
  readonly is_blocking: boolean;
  readonly is_in_doubt: boolean;
  /**
   * Whether the job has died, and the job of its failure hook has not been created yet. Until then, the dead job is the only owner of a
   * large input. Deleting the dead job would delete the input that the hook needs.
   */
  readonly has_pending_hook: boolean;
}

export function finishedUses(tx: Db, jobIds: readonly string[]): Promise<readonly FinishedUse[]> {
  return tx.query(sql`
    select id,
           case when job.run_id is null then null
                when exists (select from baton.run where id = job.run_id)
                  or exists (select from baton.run_finished where id = job.run_id) then job.run_id end as run_id,
           case when job.state <> 'dead' then false
                else exists (select from baton.job_turn where job_id = job.id)
                  or exists (select from baton.inactive_limit_state where job_id = job.id) end as is_blocking,
           (job.state <> 'succeeded' and ${isInDoubt}) is true as is_in_doubt,
           exists (select from baton.failure_hook where job_id = job.id) as has_pending_hook
      from baton.job_finished as job
     where id = any(${uuidArray(jobIds)}::uuid[])`);
}

/** A copy of a job's input that its failure hook has got. */
export interface HookCopy {
  /** The job that has died. */
  readonly jobId: string;
  /** The hook's job. Null while the hook is pending, or its job is unfinished. */
  readonly finishedId: string | null;
}

/**
 * The pending hooks and the hook jobs of these finished jobs. One statement reads all three tables, so a hook that moves from one to the
 * next cannot be missed. Any caller can use the tag, so a hook job must also belong to the hook task in the same namespace.
 */
export function hookCopies(tx: Db, jobIds: readonly string[]): Promise<readonly HookCopy[]> {
  const ids = sql`${uuidArray(jobIds)}::uuid[]`;
  const tags = sql`${textArray(jobIds.map(hookTagOf))}::text[]`;
  return tx.query(sql`
    with tagged as materialized (
      select null::uuid as id, lane_id, tags from baton.job where tags && ${tags}
      union all
      select id, lane_id, tags from baton.job_finished where tags && ${tags}
    )
    select job_id as "jobId", null::uuid as "finishedId" from baton.failure_hook where job_id = any(${ids})
    union all
    select given.id, tagged.id
      from tagged
      join unnest(${ids}, ${tags}) as given (id, tag) on given.tag = any(tagged.tags)
      join baton.lane as hook_lane on hook_lane.id = tagged.lane_id
      join baton.job_finished as job on job.id = given.id and job.id = any(${ids})
      join baton.lane on lane.id = job.lane_id
     where hook_lane.namespace_id = lane.namespace_id and hook_lane.task = ${FAILURE_HOOK_PREFIX}::text || lane.task`);
}

/**
 * Deletes the segments of the search index that cover the rows of `works`, because their filters have hashes of the rows' words. The
 * indexer builds them again, and until then a search scans their rows.
 */
function deleteSegments(kind: WorkKind, works: Statement): Statement {
  return sql`
      delete from baton.search_segment
       where kind = ${kind} and exists (select from ${works} as work where work.id >= low and work.id < high)`;
}

/** Deletes locked jobs, except for what {@link attachedDelete} deletes. */
export async function jobDelete(tx: Db, jobIds: readonly string[]): Promise<void> {
  const ids = sql`${uuidArray(jobIds)}::uuid[]`;
  await tx.query(sql`
    with gone as (delete from baton.job_finished where id = any(${ids}) returning id, lane_id, state),
    attempts as (delete from baton.attempt where job_id = any(${ids})),
    checkpoints as (delete from baton.job_checkpoint where job_id = any(${ids})),
    lines as (delete from baton.log_line where job_id = any(${ids}))
    insert into baton.job_deleted (id, lane_id, state) select id, lane_id, state from gone on conflict do nothing`);
}

/** Deletes from the tables that jobs, runs and app events have in common. @returns the stored values of which they were owners */
export async function attachedDelete(
  tx: Db,
  kind: WorkKind,
  workIds: readonly string[],
): Promise<readonly string[]> {
  const ids = sql`${uuidArray(workIds)}::uuid[]`;
  const rows = await tx.query<{ readonly value_id: string }>(sql`
    with gone as (select unnest(${ids}) as id),
    chunks as (delete from baton.stream_entry where owner_id = any(${ids})),
    streams as (delete from baton.stream where owner_id = any(${ids})),
    writers as (delete from baton.stream_writer where owner_id = any(${ids})),
    links as (delete from baton.work_link where id = any(${ids})),
    quarantined as (delete from baton.set_aside where item in (select ${kind}::text || ' ' || id from gone)),
    segments as (${deleteSegments(kind, sql`gone`)}),
    owned as (delete from baton.value_owner where owner_id = any(${ids}) returning value_id)
    select distinct value_id from owned`);
  return rows.map((row) => row.value_id);
}

/** Waits for the submits that are becoming owners of these values. */
export async function valueLockMany(tx: Db, valueIds: readonly string[]): Promise<void> {
  await tx.query(
    sql`select from baton.stored_value where id = any(${uuidArray(valueIds)}::uuid[]) order by id for update`,
  );
}

/** Makes those of these locked values unreadable that have no owner left. The sweep of values then deletes their bytes, also in a bucket. */
export async function valueAbandonUnowned(tx: Db, valueIds: readonly string[]): Promise<void> {
  await tx.query(sql`
    update baton.stored_value
       set is_abandoned = true
     where id = any(${uuidArray(valueIds)}::uuid[]) and not exists (select from baton.value_owner where value_id = stored_value.id)`);
}

/** Whether a job of this namespace was deleted during the last day. */
export async function jobWasDeleted(db: Db, namespaceId: number, jobId: string): Promise<boolean> {
  const rows = await db.query(
    sql`select from baton.job_deleted as job where id = ${jobId} and ${isOfNamespace(namespaceId)}`,
  );
  return rows.length > 0;
}

/**
 * Deletes what has arrived after the deletion of a job. Log lines are written in batches, which can follow the end of the job, and the
 * indexer may have been building a segment from an older snapshot. Neither takes five minutes.
 *
 * @returns how many jobs of at most `limit`
 */
export async function deletedSweep(db: Db, limit: number): Promise<number> {
  const rows = await db.query(sql`
    with swept as (
      update baton.job_deleted
         set is_swept = true
       where id = any(array(select id from baton.job_deleted
                             where not is_swept and deleted_at < baton.clock() - interval '5 minutes'
                             order by deleted_at
                             limit ${limit}
                               for update skip locked))
      returning id
    ),
    lines as (delete from baton.log_line where job_id = any(array(select id from swept))),
    segments as (${deleteSegments("job", sql`swept`)})
    select from swept`);
  return rows.length;
}

/** Forgets jobs that were deleted more than a day ago. @returns how many of at most `limit` */
export async function deletedPrune(db: Db, limit: number): Promise<number> {
  const rows = await db.query(sql`
    delete from baton.job_deleted
     where id = any(array(select id from baton.job_deleted
                           where is_swept and deleted_at < baton.clock() - interval '24 hours'
                           order by deleted_at
                           limit ${limit}))
    returning 1`);
  return rows.length;
}
