/**
 * Statements about debounce keys. A key's row names its holder, the last job or run that was created for it. The row's lock serializes
 * the calls of all servers, so two concurrent calls cannot both create a job. Whether the holder can still be replaced is decided on the
 * job's own row, under its lock, because a worker may be leasing it at the same moment.
 */
import { bigintArray, integerArray, textArray, uuidArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import type { JobOptions } from "../../jobs/domain/check-spec.ts";
import type { Permits } from "../../limits/domain/job-limit.ts";
import { insertJobEvents } from "../../jobs/store/event.ts";
import { hasTicket } from "../../ordering/store/ticket.ts";
import type { NewJob } from "./job-insert.ts";

export interface DebounceClaim {
  readonly key: string;
  /** The id of the new job. */
  readonly id: string;
  readonly delayMs: number;
}

/**
 * Locks keys, creates the missing ones, and keeps them at least for the delay. Keys are locked in sorted order, so that two transactions
 * cannot deadlock.
 *
 * @param claims with distinct keys
 * @returns the holder of each key; for a new key, the claim's own id
 */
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

/** The holders of a key, present and earlier, that are unfinished jobs or runs. */
const liveHolders = sql`array(
           select holder.id
             from unnest(debounce.earlier_ids || debounce.holder_id) as holder(id)
            where exists (select from baton.job where job.id = holder.id offset 0)
               or exists (select from baton.run where run.id = holder.id offset 0))`;

/** Gives locked keys to new jobs. @returns by the ids of those that have any, the unfinished earlier holders */
export async function debounceAssign(
  tx: Db,
  namespaceId: number,
  claims: readonly DebounceClaim[],
): Promise<ReadonlyMap<string, readonly string[]>> {
  const rows = await tx.query<{ readonly id: string; readonly earlier_ids: readonly string[] }>(sql`
    update baton.debounce
       set holder_id = claim.id, earlier_ids = ${liveHolders}
      from unnest(${textArray(claims.map(({ key }) => key))}::text[], ${uuidArray(claims.map(({ id }) => id))}::uuid[]) as claim(key, id)
     where namespace_id = ${namespaceId} and debounce.key = claim.key and holder_id <> claim.id
    returning claim.id, earlier_ids::text[]`);
  return new Map(
    rows.filter((row) => row.earlier_ids.length > 0).map((row) => [row.id, row.earlier_ids]),
  );
}

/** Adds options to locked jobs. */
export async function jobOptionsAdd(
  tx: Db,
  jobs: readonly { readonly id: string; readonly options: JobOptions }[],
): Promise<void> {
  const ids = uuidArray(jobs.map(({ id }) => id));
  await tx.query(sql`
    update baton.job
       set options = coalesce(job.options, '{}') || added.options::jsonb
      from unnest(${ids}::uuid[], ${textArray(jobs.map(({ options }) => JSON.stringify(options)))}::text[]) as added(id, options)
     where job.id = any(${ids}::uuid[]) and job.id = added.id`);
}

export interface Replacement {
  readonly holderId: string;
  readonly job: NewJob;
  readonly maxDelayMs: number | undefined;
}

/**
 * Gives existing holders the input, options and delay of new jobs. The start moves back by the delay, but not beyond `maxDelayMs` after
 * the holder's creation. A holder that has had an attempt gets a new effect key. Under the old one, the provider that its handler calls
 * would drop the new input as a duplicate.
 *
 * A holder that is already due and past `maxDelayMs` keeps its state and queue position (`is_staying`), if its lane, priority and permits
 * stay the same. Otherwise each call would send it to the end of a long queue, and under steady calls it would never start.
 *
 * A holder is not replaced if it is running, because its worker already has the old input. Nor is it if it has a ticket in an ordered key,
 * where the new input would overtake earlier jobs. That is rare: a submit refuses to debounce an ordered job, so the ordered limit must
 * have come after the holder. A new job with a `whenFull` limit (`caps`) replaces only a holder with the same permits: the limit has
 * counted the holder under its key, so a change of keys would bypass the limit.
 *
 * @returns the holders that were replaced, with the earlier permits of those that went back to `scheduled`
 */
export function jobReplace(
  tx: Db,
  replacements: readonly Replacement[],
): Promise<
  readonly { readonly id: string; readonly due_in_ms: number; readonly permits: Permits | null }[]
> {
  const jobs = replacements.map(({ job }) => job);
  const extras = replacements.map(({ job, maxDelayMs }) =>
    JSON.stringify({ ...job.extra, maxDelayMs, id: job.id }),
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
      select given.*, due.run_at, job.state as old_state, job.permits as old_permits,
             -- Past its longest delay it keeps its place in line, or steady calls would starve it.
             job.state <> 'scheduled' and due.run_at <= baton.clock()
               and (job.lane_id, job.priority, job.permits::jsonb)
                   is not distinct from (given.lane_id, given.priority, extra->'permits') as is_staying
        from baton.job
        join given on given.id = job.id
       cross join lateral (
               select least(baton.clock() + coalesce((extra->>'delayMs')::bigint, 0) * interval '1 ms',
                            job.created_at + (extra->>'maxDelayMs')::bigint * interval '1 ms') as run_at) as due
       where job.id = any(array(select id from given))
         and job.state <> 'running' and not ${hasTicket}
         and (not extra ? 'caps' or job.permits::jsonb = extra->'permits')
       order by job.id
         for no key update of job
    ),
    replaced as (
      update baton.job
         set lane_id = held.lane_id, priority = held.priority, max_attempts = held.max_attempts, input = held.input,
             state = case when is_staying then job.state else 'scheduled' end,
             is_in_line = is_staying and job.is_in_line,
             waits_for = case when is_staying then job.waits_for end,
             run_at = case when not is_staying then greatest(held.run_at, baton.clock()) end,
             failure_count = 0, lost_count = 0, error = null, returned_at = null,
             start_by = greatest(held.run_at, baton.clock()) + (extra->>'queueTimeoutMs')::bigint * interval '1 ms',
             finish_by = baton.clock() + (extra->>'deadlineMs')::bigint * interval '1 ms',
             input_content_type = extra->>'inputContentType',
             tags = case when extra ? 'tags' then array(select jsonb_array_elements_text(extra->'tags')) end,
             -- Under the key of an earlier attempt, the new input would be dropped as a duplicate.
             options = nullif(coalesce(extra->'options', '{}') || jsonb_strip_nulls(jsonb_build_object(
                         'hasStreams', job.options->'hasStreams',
                         'afterIds', job.options->'afterIds', 'effectKey', case when job.attempt > 0 then extra->'id' end)), '{}'),
             permits = extra->'permits'
        from held
       where job.id = any(array(select id from held)) and job.id = held.id
      returning job.id, job.lane_id, job.attempt, job.run_at, old_permits, job.state <> old_state as is_moved
    ),
    moved as (select id, lane_id, attempt from replaced where is_moved),
    told as (${insertJobEvents(sql`moved`, "scheduled")}
    )
    select id, case when is_moved then old_permits end as permits,
           greatest(0, ceil(extract(epoch from run_at - baton.clock()) * 1000))::bigint as due_in_ms
      from replaced`);
}

/** Forgets keys whose holders have finished, and keeps the others for another hour. @returns how many of at most `limit` */
export async function debouncePrune(db: Db, limit: number): Promise<number> {
  const rows = await db.query(sql`
    with expired as materialized (
      select ctid as place, cardinality(${liveHolders}) > 0 as is_held
        from baton.debounce
       where expires_at <= baton.clock()
       order by expires_at
       limit ${limit}
         for update skip locked
    ),
    kept as (
      update baton.debounce set expires_at = baton.clock() + interval '1 hour'
       where ctid = any(array(select place from expired where is_held))
    ),
    gone as (delete from baton.debounce where ctid = any(array(select place from expired where not is_held)))
    select from expired`);
  return rows.length;
}
