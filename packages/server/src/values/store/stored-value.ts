/** Stored values and their parts. */
import { uuidArray } from "../../db/array-parameter.ts";
import type { Db } from "../../db/db.ts";
import { sql } from "../../db/sql.ts";

export interface PartKey {
  readonly namespaceId: number;
  readonly id: string;
  readonly index: number;
}

/** A part is read in rows of this size. As one row of hex, the driver allocates about ten times its size. */
const SLICE_BYTES = 24 * 1024;

/** The time between an upload and the commit of its owner, with room for outages. */
const GRACE_END = sql`(select baton.clock() - interval '1 hour')`;

/** An endless run lets go of the values of its earlier generations, unless it still has their references. */
const RUN_STILL_REFERS = sql`
  run.generation = 1 or since >= run.created_at or exists (
    select from (select run.input union all select run.state::text
                 union all select output from baton.function_record where run_id = run.id
                 union all select value from baton.run_published where run_id = run.id
                 union all select concat(payload, start, reply) from baton.run_message where run_id = run.id
                 union all select request from baton.run_outgoing where run_id = run.id
                 union all select input from baton.run_command where run_id = run.id
                 union all select value from baton.run_value where run_id = run.id
                 union all select changes::text from baton.run_step where run_id = run.id) as own(payload)
     where strpos(payload, value_id::text) > 0)`;

/**
 * Announces a part. The live job with the id `jobId` and its run become owners.
 *
 * @returns undefined when the id is taken
 */
export async function partBegin(
  db: Db,
  { namespaceId, id, index }: PartKey,
  { jobId, isForBucket }: { readonly jobId: string | undefined; readonly isForBucket: boolean },
): Promise<{ readonly isStored: boolean; readonly hasOwner: boolean } | undefined> {
  const [row] = await db.query<{ isStored: boolean; hasOwner: boolean }>(sql`
    with value as (
      insert into baton.stored_value as old (id, namespace_id, object_count)
      values (${id}, ${namespaceId}, ${isForBucket ? index + 1 : 0})
          on conflict (id) do update
         set object_count = greatest(old.object_count, excluded.object_count), written_at = excluded.written_at
       where old.namespace_id = excluded.namespace_id and not old.is_abandoned
      returning id
    ), owner as (
      select unnest(array_remove(array[job.id, job.run_id], null)) as id
        from baton.job join baton.lane on lane.id = job.lane_id
       where job.id = ${jobId ?? null}::uuid and lane.namespace_id = ${namespaceId}
    ), owned as (
      insert into baton.value_owner (value_id, owner_id) select value.id, owner.id from value, owner on conflict do nothing
    )
    select exists (select from baton.value_part where value_id = value.id and index = ${index}) as "isStored",
           exists (select from owner) as "hasOwner"
      from value`);
  return row;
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
        on conflict do nothing`);
}

/** @returns null when it is in the bucket */
export async function partFind(
  db: Db,
  { namespaceId, id, index }: PartKey,
): Promise<Buffer | null | undefined> {
  const slices = await db.query<{ bytes: number | null; start: number; text: string }>(
    sql`
    select octet_length(data) as bytes, start, encode(substr(data, start + 1, ${SLICE_BYTES}::integer), 'base64') as text
      from baton.value_part
     cross join generate_series(0, greatest(octet_length(data) - 1, 0), ${SLICE_BYTES}::integer) as start
     where value_id = ${id} and index = ${index}
       and exists (select from baton.stored_value where id = ${id} and namespace_id = ${namespaceId} and not is_abandoned)`,
    "value_part_find",
  );
  const bytes = slices[0]?.bytes;
  if (typeof bytes !== "number") return bytes;
  const data = Buffer.alloc(bytes);
  for (const { start, text } of slices) data.write(text, start, "base64");
  return data;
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

/** Of locked values, marks those whose owners are all gone. One snapshot sees each owner, also while it moves between its tables. */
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
                     or exists (select from baton.run where id = owner_id and (${RUN_STILL_REFERS}) offset 0))
             offset 0)
    returning id, namespace_id as "namespaceId", object_count as "objectCount"`);
}

export async function valueDelete(db: Db, id: string): Promise<void> {
  await db.query(sql`delete from baton.stored_value where id = ${id} and is_abandoned`);
}
