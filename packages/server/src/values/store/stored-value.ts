/** Stored values and their parts. */
import type { Caller } from "../../base/scope.ts";
import { uuidArray } from "../../db/array-parameter.ts";
import type { Db } from "../../db/db.ts";
import { sql, type Statement } from "../../db/sql.ts";
import { isValueOf } from "../../engine/jobs/store/value-owner.ts";

export interface PartKey {
  readonly namespaceId: number;
  readonly id: string;
  readonly index: number;
}

export interface CallersPart extends PartKey {
  readonly caller: Caller;
}

/** A part is read in rows of this size. As one row of hex, the driver allocates about ten times its size. */
const SLICE_BYTES = 24 * 1024;

/** The time between an upload and the commit of its owner, with room for outages. */
const GRACE_END = sql`(select baton.clock() - interval '1 hour')`;

/**
 * An endless run lets go of the values of its expired generations, unless it still has their references. Archiving a generation sets
 * `since` of its values to that instant, which is also the start of the next generation. So they go when the archived rows do.
 */
const RUN_STILL_REFERS = sql`
  run.generation = 1 or since > run.created_at
  or since >= (select archived_at from baton.run_generation where run_id = run.id order by generation, number limit 1)
  or exists (
    select from (select run.input union all select run.state::text
                 union all select output from baton.function_record where run_id = run.id
                 union all select value from baton.run_published where run_id = run.id
                 union all select concat(payload, start, reply) from baton.run_message where run_id = run.id
                 union all select request from baton.run_outgoing where run_id = run.id
                 union all select input from baton.run_command where run_id = run.id
                 union all select value from baton.run_value where run_id = run.id
                 union all select changes::text from baton.run_step where run_id = run.id) as own(payload)
     where strpos(payload, value_id::text) > 0)`;

interface Upload {
  /** Of the job whose handler makes the value. */
  readonly jobId: string | undefined;
  /** Up to the end of this part. */
  readonly bytes: number;
  readonly isForBucket: boolean;
}

interface Begun {
  readonly isStored: boolean;
  readonly hasOwner: boolean;
  /** The value takes the part. */
  readonly isOpen: boolean;
}

/**
 * Announces a part. The live job with the id `jobId` and its run become owners. A value that has owners takes parts only from the job
 * that is making it, and one of another namespace takes none.
 */
export async function partBegin(
  db: Db,
  part: CallersPart,
  { jobId, bytes, isForBucket }: Upload,
): Promise<Begun | undefined> {
  const { namespaceId, id, index } = part;
  const [row] = await db.query<Begun>(sql`
    with owner as (
      select unnest(array_remove(array[job.id, job.run_id], null)) as id from ${liveJob(part, jobId)}
    ), value as (
      insert into baton.stored_value as old (id, namespace_id, object_count, bytes, is_input)
      values (${id}, ${namespaceId}, ${isForBucket ? index + 1 : 0}, ${bytes}, ${jobId === undefined})
          on conflict (id) do update
         set object_count = greatest(old.object_count, excluded.object_count), bytes = greatest(old.bytes, excluded.bytes),
             written_at = excluded.written_at
       where old.namespace_id = excluded.namespace_id and not old.is_abandoned
         and (not exists (select from baton.value_owner where value_id = old.id)
              or not old.is_input
                 and exists (select from baton.value_owner join owner on owner.id = owner_id
                              where value_id = old.id and owner_id = ${jobId ?? null}::uuid))
      returning id
    ), owned as (
      insert into baton.value_owner (value_id, owner_id) select value.id, owner.id from value, owner on conflict do nothing
    )
    select exists (select from baton.value_part join baton.stored_value on stored_value.id = value_id
                    where value_id = ${id} and index = ${index} and ${isValueOf(part)}) as "isStored",
           exists (select from owner) as "hasOwner",
           exists (select from value) as "isOpen"`);
  return row;
}

/** A relation `job` with the job of this id, if it is live and of the caller's tasks. */
function liveJob(
  { namespaceId, caller: { tasks } }: CallersPart,
  jobId: string | undefined,
): Statement {
  return sql`baton.job join baton.lane on lane.id = job.lane_id
       where job.id = ${jobId ?? null}::uuid and lane.namespace_id = ${namespaceId}
         and ${tasks === undefined ? sql`true` : sql`lane.task = any(${[...tasks]}::text[])`}`;
}

/** The quota of bytes that a value would exceed by growing to this size. What a live job makes exceeds none, and what was discarded stays refused. */
export async function valueQuotaExceeded(
  db: Db,
  part: CallersPart,
  { jobId, bytes }: Pick<Upload, "jobId" | "bytes">,
): Promise<number | undefined> {
  const [row] = await db.query<{ bytesMax: number }>(sql`
    select stored_bytes_max as "bytesMax"
      from baton.namespace
     where id = ${part.namespaceId}
       and case when stored_bytes_max is null or exists (select from ${liveJob(part, jobId)}) then false
                when exists (select from baton.stored_value
                              where id = ${part.id} and namespace_id = ${part.namespaceId} and is_abandoned) then true
                else stored_bytes_max < (select ${bytes}::integer + coalesce(sum(bytes), 0) from baton.stored_value
                                          where namespace_id = ${part.namespaceId} and id <> ${part.id}) end`);
  return row?.bytesMax;
}

/**
 * The pages that it evicts go to the disk at once. Otherwise the kernel collects hundreds of MiB, and every commit waits while it writes them.
 *
 * @param data null: it is in the bucket
 */
export async function partInsert(
  db: Db,
  { id, index }: PartKey,
  data: Uint8Array | null,
): Promise<void> {
  await db.query(sql`
    insert into baton.value_part (value_id, index, data)
    select ${id}::uuid, ${index}::integer, ${data}::bytea from set_config('backend_flush_after', '256kB', true)
     where not exists (select from baton.stored_value where id = ${id} and is_abandoned)
        on conflict do nothing`);
}

/** @returns null when it is in the bucket */
export async function partFind(db: Db, part: CallersPart): Promise<Buffer | null | undefined> {
  const { id, index, caller } = part;
  const slices = await db.query<{ bytes: number | null; start: number; text: string }>(
    sql`
    select octet_length(data) as bytes, start, encode(substr(data, start + 1, ${SLICE_BYTES}::integer), 'base64') as text
      from baton.value_part
     cross join generate_series(0, greatest(octet_length(data) - 1, 0), ${SLICE_BYTES}::integer) as start
     where value_id = ${id} and index = ${index}
       and exists (select from baton.stored_value where id = ${id} and ${isValueOf(part)})`,
    caller.tasks === undefined ? "value_part_find" : "value_part_find_of_tasks",
  );
  const bytes = slices[0]?.bytes;
  if (typeof bytes !== "number") return bytes;
  const data = Buffer.alloc(bytes);
  for (const { start, text } of slices) data.write(text, start, "base64");
  return data;
}

/** Empties an upload that nothing uses. Its row stays for the sweep, and refuses late parts. @returns its number of objects */
export async function valueDiscard(tx: Db, { namespaceId, id }: PartKey): Promise<number> {
  // Waits for a submit that is becoming its owner.
  await tx.query(
    sql`select from baton.stored_value where id = ${id} and namespace_id = ${namespaceId} for update`,
  );
  const [row] = await tx.query<{ objectCount: number }>(sql`
    with value as (
      update baton.stored_value set is_abandoned = true, bytes = 0
       where id = ${id} and namespace_id = ${namespaceId} and not exists (select from baton.value_owner where value_id = ${id})
      returning id, object_count
    ), parts as (
      delete from baton.value_part where value_id in (select id from value)
    )
    select object_count as "objectCount" from value`);
  return row?.objectCount ?? 0;
}

/** Locks the next values that are past their grace period, except those that are getting an owner. */
export async function valueLock(
  tx: Db,
  afterId: string,
  limit: number,
): Promise<readonly string[]> {
  const rows = await tx.query<{ id: string }>(sql`
    select id from baton.stored_value
     where id > ${afterId}::uuid and written_at < ${GRACE_END}
     order by id limit ${limit}
       for update skip locked`);
  return rows.map(({ id }) => id);
}

/**
 * Of locked values, marks those whose owners are all gone. One snapshot sees each owner, also while it moves between its tables. The trigger
 * `keep_for_failure_hooks` leaves out the values of a job whose failure hook is pending.
 */
export function valueAbandon(
  tx: Db,
  ids: readonly string[],
): Promise<readonly (Omit<PartKey, "index"> & { readonly objectCount: number })[]> {
  return tx.query(sql`
    update baton.stored_value set is_abandoned = true
     where id = any(${uuidArray(ids)}::uuid[])
       and not exists (
             select from baton.value_owner
              where value_id = stored_value.id
                and (since >= ${GRACE_END}
                     or exists (select from baton.job where id = owner_id offset 0)
                     or exists (select from baton.job_finished where id = owner_id offset 0)
                     or exists (select from baton.run_finished where id = owner_id offset 0)
                     or exists (select from baton.app_event where uuid = owner_id offset 0)
                     or exists (select from baton.run where id = owner_id and (${RUN_STILL_REFERS}) offset 0))
             offset 0)
    returning id, namespace_id as "namespaceId", object_count as "objectCount"`);
}

export async function valueDelete(db: Db, id: string): Promise<void> {
  await db.query(sql`delete from baton.stored_value where id = ${id} and is_abandoned`);
}
