/**
 * Statements about debounce keys. A key's row names the last job that was created for it, and its lock serializes the calls of all
 * servers. Whether that job can still be replaced is decided on the job's own row, under its lock.
 */
import { bigintArray, integerArray, textArray, uuidArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import type { NewJob } from "./job-enqueue.ts";

export interface DebounceClaim {
  readonly key: string;
  /** Of the new job. */
  readonly id: string;
  readonly delayMs: number;
}

/** Locks keys, and keeps them for the delay. @param claims distinct keys. @returns their holders; of a new key, the claim's id */
export async function debounceLock(
  tx: Db,
  namespaceId: number,
  claims: readonly DebounceClaim[],
): Promise<ReadonlyMap<string, string>> {
  const rows = await tx.query<{ readonly key: string; readonly holder_id: string }>(sql`
    insert into baton.debounce (namespace_id, key, holder_id, expires_at)
    select ${namespaceId}::integer, key, id, baton.clock() + delay_ms * interval '1 ms'
      from unnest(
             ${textArray(claims.map(({ key }) => key))}::text[],
             ${uuidArray(claims.map(({ id }) => id))}::uuid[],
             ${bigintArray(claims.map(({ delayMs }) => delayMs))}::bigint[]
           ) as claim(key, id, delay_ms)
     order by key collate "C"
    on conflict (namespace_id, key) do update set expires_at = greatest(debounce.expires_at, excluded.expires_at)
    returning key, holder_id`);
  return new Map(rows.map((row) => [row.key, row.holder_id]));
}

/** Gives locked keys to new jobs. */
export async function debounceHold(
  tx: Db,
  namespaceId: number,
  claims: readonly DebounceClaim[],
): Promise<void> {
  await tx.query(sql`
    update baton.debounce
       set holder_id = claim.id
      from unnest(${textArray(claims.map(({ key }) => key))}::text[], ${uuidArray(claims.map(({ id }) => id))}::uuid[]) as claim(key, id)
     where namespace_id = ${namespaceId} and debounce.key = claim.key and holder_id <> claim.id`);
}

export interface Replacement {
  readonly holderId: string;
  readonly job: NewJob;
  readonly maxDelayMs: number | undefined;
}

/**
 * Gives holders that still wait for their first start the input, options and delay of new jobs. A limit that does not let jobs wait
 * has admitted the holder under its key, so such a job replaces only a holder with the same permits.
 *
 * @returns the holders that were replaced
 */
export function jobReplace(
  tx: Db,
  replacements: readonly Replacement[],
): Promise<readonly { readonly id: string; readonly due_in_ms: number }[]> {
  const jobs = replacements.map(({ job }) => job);
  const extras = replacements.map(({ job, maxDelayMs }) =>
    JSON.stringify({ ...job.extra, maxDelayMs }),
  );
  return tx.query(sql`
    with given as materialized (
      select id, lane_id, priority, max_attempts, input, extra::jsonb
        from unnest(
               ${uuidArray(replacements.map(({ holderId }) => holderId))}::uuid[],
               ${integerArray(jobs.map((job) => job.laneId))}::integer[],
               ${integerArray(jobs.map((job) => job.priority))}::integer[],
               ${integerArray(jobs.map((job) => job.maxAttempts))}::integer[],
               ${textArray(jobs.map((job) => job.input))}::text[],
               ${textArray(extras)}::text[]
             ) as given(id, lane_id, priority, max_attempts, input, extra)
    ),
    held as materialized (
      select given.*,
             least(baton.clock() + coalesce((extra->>'delayMs')::bigint, 0) * interval '1 ms',
                   job.created_at + (extra->>'maxDelayMs')::bigint * interval '1 ms') as run_at
        from baton.job
        join given on given.id = job.id
       where job.id = any(array(select id from given))
         and job.state = 'scheduled' and job.attempt = 0 and job.run_at > baton.clock()
         and (not extra ? 'caps' or job.permits::jsonb = extra->'permits')
       order by job.id
         for no key update of job
    )
    update baton.job
       set lane_id = held.lane_id, priority = held.priority, max_attempts = held.max_attempts, input = held.input,
           run_at = held.run_at,
           start_by = greatest(held.run_at, baton.clock()) + (extra->>'queueTimeoutMs')::bigint * interval '1 ms',
           finish_by = baton.clock() + (extra->>'deadlineMs')::bigint * interval '1 ms',
           input_content_type = extra->>'inputContentType',
           tags = case when extra ? 'tags' then array(select jsonb_array_elements_text(extra->'tags')) end,
           options = extra->'options', permits = extra->'permits'
      from held
     where job.id = any(array(select id from held)) and job.id = held.id
    returning job.id, greatest(0, ceil(extract(epoch from job.run_at - baton.clock()) * 1000))::bigint as due_in_ms`);
}

/** Lets idempotency keys that this transaction has claimed lead to the jobs that their calls have replaced. */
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

/** Forgets keys whose holders are due. @returns how many of at most `limit` */
export async function debouncePrune(db: Db, limit: number): Promise<number> {
  const rows = await db.query(sql`
    delete from baton.debounce
     where ctid = any(array(
             select ctid from baton.debounce
              where expires_at <= baton.clock()
              order by expires_at
              limit ${limit}
                for update skip locked))
    returning key`);
  return rows.length;
}
