/** Statements about what clients of compatibility doors keep. */
import type { Db } from "../../db/db.ts";
import { sql } from "../../db/sql.ts";
import type { DoorRecord, DoorRecordKey, DoorRecordName } from "../domain/door-record.ts";

const columns = sql`kind, name, version, value, created_at as "createdAt", updated_at as "updatedAt",
           created_by as "createdBy", updated_by as "updatedBy"`;

/** By name and version. */
export function doorRecordList(
  db: Db,
  namespaceId: number,
  kind: DoorRecord["kind"],
): Promise<readonly DoorRecord[]> {
  return db.query(sql`
    select ${columns}
      from baton.door_record
     where namespace_id = ${namespaceId} and kind = ${kind}
     order by name, version`);
}

/** Without a version, the highest one. */
export async function doorRecordFind(
  db: Db,
  namespaceId: number,
  { kind, name, version }: DoorRecordName,
): Promise<DoorRecord | undefined> {
  const rows = await db.query<DoorRecord>(sql`
    select ${columns}
      from baton.door_record
     where namespace_id = ${namespaceId} and kind = ${kind} and name = ${name}
       and (${version ?? null}::integer is null or version = ${version ?? null})
     order by version desc
     limit 1`);
  return rows[0];
}

/**
 * Creates or replaces a record.
 *
 * @param countMax records of its kind in a namespace
 * @returns undefined when there is no room for another one
 */
export async function doorRecordPut(
  db: Db,
  namespaceId: number,
  { kind, name, version, value }: DoorRecordKey & Pick<DoorRecord, "value">,
  by: string,
  countMax: number,
): Promise<DoorRecord | undefined> {
  const rows = await db.query<DoorRecord>(sql`
    insert into baton.door_record (namespace_id, kind, name, version, created_by, updated_by, value)
    select ${namespaceId}, ${kind}, ${name}, ${version}, ${by}, ${by}, ${JSON.stringify(value)}
     where (select count(*) from baton.door_record
             where namespace_id = ${namespaceId} and kind = ${kind} and (name, version) <> (${name}, ${version}::integer)) < ${countMax}
    on conflict (namespace_id, kind, name, version) do update
       set value = excluded.value, updated_by = excluded.updated_by, updated_at = baton.clock()
    returning ${columns}`);
  return rows[0];
}

/** @param version absent: all @returns whether there was one */
export async function doorRecordDelete(
  db: Db,
  namespaceId: number,
  { kind, name, version }: DoorRecordName,
): Promise<boolean> {
  const rows = await db.query(sql`
    delete from baton.door_record
     where namespace_id = ${namespaceId} and kind = ${kind} and name = ${name}
       and (${version ?? null}::integer is null or version = ${version ?? null})
    returning name`);
  return rows.length > 0;
}
