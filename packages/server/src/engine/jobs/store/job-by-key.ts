/** Statements that find the job which holds a key. Each looks only at the jobs of one task. */
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import type { JobState } from "../domain/job.ts";

export interface FoundJob {
  readonly jobId: string;
  readonly state: JobState;
}

/** @param key as stored */
export function jobOfUniqueKey(db: Db, task: string, key: string): Promise<readonly FoundJob[]> {
  return db.query(sql`
    select id as "jobId", state from baton.job where unique_key = ${key} and unique_task = ${task}`);
}

/** The latest job of a debounce key, if it is live. @param key as stored, which includes the task */
export function jobOfDebounceKey(
  db: Db,
  namespaceId: number,
  key: string,
): Promise<readonly FoundJob[]> {
  return db.query(sql`
    select id as "jobId", state
      from baton.job
     where id = (select holder_id from baton.debounce where namespace_id = ${namespaceId} and key = ${key})`);
}

/** A handler can outlive its job, so the parent of a follow-up may have ended shortly before the claim. */
const since = sql`coalesce(idempotency.claimed_at - interval '1 day', '-infinity')`;

/**
 * When the work of a row of `baton.idempotency` has ended: its job or run, and the parent of a follow-up. It is the present while either is
 * unfinished, dead or failed. A repeat could otherwise create new work, and a later repair of the old work would do the same again.
 *
 * A key with a newline is one that the server has made up for a single call. Each start of an endless run's unique key leaves one, so it
 * must not last as long as that run.
 */
export const keyWorkEndedAt = sql`case when strpos(idempotency.key, chr(10)) > 0 then idempotency.claimed_at
                                       else greatest(idempotency.claimed_at, baton.work_ended_at(idempotency.job_id, ${since}),
                                                     baton.parent_ended_at(idempotency.parent_id, ${since})) end`;
export const keyWindow = sql`idempotency.keep_ms * interval '1 ms'`;

/** The condition that a row of `baton.idempotency` has expired. Before its `expires_at`, this reads nothing else. */
export const isKeyExpired = sql`case when idempotency.expires_at > baton.clock() then false
                                     else (${keyWorkEndedAt} + ${keyWindow} > baton.clock()) is not true end`;

/** The job of an idempotency key that has not expired, live or finished. */
export function jobOfIdempotencyKey(
  db: Db,
  namespaceId: number,
  task: string,
  key: string,
): Promise<readonly FoundJob[]> {
  const isIt: Statement = sql`id = (select job_id from holder) and (select task from baton.lane where lane.id = lane_id) = ${task}`;
  return db.query(sql`
    with holder as (
      select job_id from baton.idempotency where namespace_id = ${namespaceId} and key = ${key} and not ${isKeyExpired}
    )
    select id as "jobId", state from baton.job where ${isIt}
    union all
    select id, state from baton.job_finished where ${isIt}`);
}
