/**
 * Statements about the ids, idempotency keys and unique keys of new jobs. A key's holder is the job that has taken it. An idempotency key
 * is a row of `baton.idempotency`, which lasts until a while after its job has ended. A unique key is a column of `baton.job`, so
 * it is free as soon as the job ends. transactions/job-keys.ts combines these statements.
 *
 * Starts of runs use the same table of idempotency keys (workflows/starts). Their keys begin with `run `, and `job_id` then has a run's id.
 */
import { textArray, uuidArray } from "../../../db/array-parameter.ts";
import type { Fingerprints } from "../../../base/json/fingerprints.ts";
import { BatchColumns, nameFor } from "../../../db/batch-columns.ts";
import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import type { JobState } from "../../jobs/domain/job.ts";
import type { GivenKey } from "../../jobs/domain/follow-up-key.ts";
import { isKeyExpired, keyWindow, keyWorkEndedAt } from "../../jobs/store/job-by-key.ts";
import { microsecondsOf } from "../../jobs/store/job-checkpoint.ts";

export interface PresentJob {
  readonly id: string;
  readonly state: JobState;
}

/** Of these ids, the jobs that exist, live or finished, or that were deleted during the last day. */
export function jobPresent(db: Db, ids: readonly string[]): Promise<readonly PresentJob[]> {
  return db.query<PresentJob>(sql`
    select id, state from baton.job where id = any(${ids}::uuid[])
    union all
    select id, state from baton.job_finished where id = any(${ids}::uuid[])
    union all
    select id, state from baton.job_deleted where id = any(${ids}::uuid[])`);
}

export interface KeyHolder extends PresentJob {
  readonly task: string;
  /** See `JobOptions`. */
  readonly callerTasks: readonly string[] | null;
}

/** The same jobs as {@link jobPresent}, with what decides which callers may learn of them. */
export function jobHolders(db: Db, ids: readonly string[]): Promise<readonly KeyHolder[]> {
  return db.query<KeyHolder>(sql`
    select job.id, job.state, lane.task, job.options->'callerTasks' as "callerTasks"
      from (select id, state, lane_id, options from baton.job where id = any(${ids}::uuid[])
            union all
            select id, state, lane_id, options from baton.job_finished where id = any(${ids}::uuid[])
            union all
            select id, state, lane_id, null from baton.job_deleted where id = any(${ids}::uuid[])) as job
      join baton.lane on lane.id = job.lane_id`);
}

export interface UniqueHolder extends PresentJob {
  readonly unique_key: string;
  readonly unique_task: string;
  readonly is_unique_in_namespace: boolean;
  readonly is_stopping: boolean;
}

/** The live jobs that have taken these unique keys. A key has at most one for each task, and at most one for the whole namespace. */
export function jobByUniqueKey(db: Db, keys: readonly string[]): Promise<readonly UniqueHolder[]> {
  return db.query(sql`
    select id, state, unique_key, unique_task, is_unique_in_namespace, cancel_requested_at is not null as is_stopping
      from baton.job
     where unique_key = any(${keys}::text[])`);
}

export interface IdempotencyClaim extends Fingerprints, GivenKey {
  readonly jobId: string;
}

export interface TakenKey {
  readonly key: string;
  readonly fingerprint: string;
  readonly unordered_fingerprint: string | null;
  readonly job_id: string;
  /** In microseconds since 1970. Null in the keys of earlier releases. */
  readonly claimed_at_us: string | null;
}

/**
 * Whether a key was taken by the same request, perhaps with its fields in another order. The unordered fingerprint ends with the job's
 * id, because releases before schema 0115 left that column unchanged when they reused an expired key. A stale value then does not match. Without the
 * id, a request that equals the expired one would be answered as a duplicate of the different job that has the key, and would never run.
 *
 * A follow-up key that was taken before the loaded checkpoint may belong to another call: see jobs/domain/follow-up-key.ts.
 */
export function isTakenFor(
  holder: TakenKey,
  { fingerprint, unordered, checkpointAtUs = 0 }: Fingerprints & Partial<GivenKey>,
): boolean {
  if (checkpointAtUs > 0 && !(Number(holder.claimed_at_us) > checkpointAtUs)) return false;
  return (
    holder.fingerprint === fingerprint || holder.unordered_fingerprint === unordered + holder.job_id
  );
}

/** The work of a key is looked at within a day. Every job leaves a trace for that long, so a long window still counts from the job's end. */
const RECHECK_MS_MAX = 86_400_000;

/**
 * Claims keys for new jobs; waits for transactions that claim the same. Keys that expired are claimed anew.
 *
 * @param claims distinct keys, sorted, so that two transactions never wait for each other
 * @returns the keys that are already taken
 */
export async function idempotencyClaim(
  tx: Db,
  namespaceId: number,
  claims: readonly IdempotencyClaim[],
  keepMs: number,
): Promise<readonly string[]> {
  const column = new BatchColumns(claims);
  const [row] = await tx.query<{ readonly won: readonly string[] | null }>(
    sql`
    with claimed as (
      insert into baton.idempotency (namespace_id, key, fingerprint, unordered_fingerprint, job_id, parent_id, claimed_at, keep_ms, expires_at)
      select ${namespaceId}::integer, key, fingerprint, unordered, job_id, parent_id::uuid, baton.clock(), ${keepMs}::bigint,
             (select baton.clock() + ${Math.min(keepMs, RECHECK_MS_MAX)}::bigint * interval '1 ms')
        from (select ${column.text(({ key }) => key)} as key,
                     ${column.text(({ fingerprint }) => fingerprint)} as fingerprint,
                     ${column.text(({ unordered, jobId }) => unordered + jobId)} as unordered,
                     ${column.uuid(({ jobId }) => jobId)} as job_id,
                     ${column.text(({ parentId }) => parentId)} as parent_id) as claim
      on conflict (namespace_id, key) do update
         set fingerprint = excluded.fingerprint, unordered_fingerprint = excluded.unordered_fingerprint, job_id = excluded.job_id,
             parent_id = excluded.parent_id, claimed_at = excluded.claimed_at, keep_ms = excluded.keep_ms, expires_at = excluded.expires_at
       where ${isKeyExpired}
      returning job_id
    )
    -- No row in the usual case, that all are won.
    select array_agg(job_id) as won from claimed having count(*) < ${claims.length}`,
    nameFor("job_idempotency_claim", claims),
  );
  if (row === undefined) return [];
  const won = new Set(row.won);
  return claims.flatMap(({ key, jobId }) => (won.has(jobId) ? [] : key));
}

/** The holders of these idempotency keys. */
export function idempotencyTaken(
  tx: Db,
  namespaceId: number,
  keys: readonly string[],
): Promise<readonly TakenKey[]> {
  return tx.query<TakenKey>(sql`
    select key, fingerprint, unordered_fingerprint, job_id, ${microsecondsOf(sql`claimed_at`)} as claimed_at_us
      from baton.idempotency
     where namespace_id = ${namespaceId} and key = any(${keys}::text[])`);
}

/** Gives up claims whose jobs were not accepted after all. */
export async function idempotencyRelease(
  tx: Db,
  namespaceId: number,
  claims: readonly Pick<IdempotencyClaim, "key" | "jobId">[],
): Promise<void> {
  await tx.query(sql`
    delete from baton.idempotency
     where namespace_id = ${namespaceId}
       and key = any(${claims.map((claim) => claim.key)}::text[])
       and job_id = any(${claims.map((claim) => claim.jobId)}::uuid[])`);
}

/**
 * Points idempotency keys that this transaction has claimed at the jobs that their calls have found. Otherwise a repeated call
 * would get the id of a job that was never inserted.
 */
export async function idempotencyRedirect(
  tx: Db,
  namespaceId: number,
  claims: readonly { readonly key: string; readonly unordered: string; readonly jobId: string }[],
): Promise<void> {
  await tx.query(sql`
    update baton.idempotency
       set job_id = claim.job_id, unordered_fingerprint = claim.unordered || claim.job_id
      from unnest(
             ${textArray(claims.map(({ key }) => key))}::text[],
             ${textArray(claims.map(({ unordered }) => unordered))}::text[],
             ${uuidArray(claims.map(({ jobId }) => jobId))}::uuid[]
           ) as claim(key, unordered, job_id)
     where namespace_id = ${namespaceId} and idempotency.key = claim.key`);
}

/**
 * Forgets keys that have expired, and notes when to look at the others again.
 *
 * The follow-up keys of a cancelled step pass to its run. Retention deletes the step's job while the run can still be retried, and the
 * keys would otherwise go with that job.
 *
 * @returns how many it has looked at, of at most `limit`
 */
export async function idempotencyPrune(db: Db, limit: number): Promise<number> {
  const rows = await db.query(sql`
    with due as materialized (
      select ctid as place, ${keyWorkEndedAt} as ended_at, ${keyWindow} as lasts
        from baton.idempotency
       where expires_at <= baton.clock()
       order by expires_at
       limit ${limit}
         for update skip locked
    ), deleted as (
      delete from baton.idempotency where ctid = any(array(select place from due where (ended_at + lasts > baton.clock()) is not true))
    ), postponed as (
      update baton.idempotency
         set expires_at = ended_at + case when ended_at < baton.clock() then lasts
                                          else least(lasts, ${RECHECK_MS_MAX}::integer * interval '1 ms') end,
             parent_id = case when parent_id is not null then coalesce(
                           (select run_id from baton.job_finished where id = idempotency.parent_id and state = 'cancelled' limit 1), parent_id) end
        from due
       where ctid = any(array(select place from due where ended_at + lasts > baton.clock())) and ctid = place
    )
    select from due`);
  return rows.length;
}
