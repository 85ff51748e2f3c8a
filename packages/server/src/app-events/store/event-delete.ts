/** Statements that delete app events before the server's retention is over. */
import { uuidArray } from "../../db/array-parameter.ts";
import { sql, type Db } from "../../db/sql.ts";
import type { DeletedEvents } from "../domain/app-event.ts";
import type { NamedEvent } from "../domain/delivery.ts";
import { hashOfEvent, isUnneeded, needed } from "./app-event.ts";

/** The events that match, oldest first. */
export function eventFindMany(
  db: Db,
  namespaceId: number,
  { name, tag, before }: DeletedEvents,
  { afterNumber, limit }: { readonly afterNumber: number; readonly limit: number },
): Promise<readonly { readonly number: number; readonly uuid: string }[]> {
  return db.query(sql`
    select number, uuid
      from baton.app_event
     where namespace_id = ${namespaceId} and number > ${afterNumber}
       ${name === undefined ? sql`` : sql`and name = ${name}`}
       ${tag === undefined ? sql`` : sql`and tags is not null and tags::jsonb ? ${tag}`}
       ${before === undefined ? sql`` : sql`and at < ${before}`}
     order by number
     limit ${limit}`);
}

export function eventNames(
  db: Db,
  namespaceId: number,
  uuids: readonly string[],
): Promise<readonly { readonly number: number; readonly name: string }[]> {
  return db.query(sql`
    select number, name from baton.app_event where uuid = any(${uuidArray(uuids)}::uuid[]) and namespace_id = ${namespaceId}`);
}

export function eventUses(
  tx: Db,
  numbers: readonly number[],
): Promise<readonly { readonly uuid: string; readonly is_needed: boolean }[]> {
  return tx.query(sql`
    with ${needed}
    select uuid, not (${isUnneeded}) as is_needed from baton.app_event as old where number = any(${numbers}::bigint[])`);
}

/** Deletes locked events, except for what `attachedDelete` deletes. */
export async function eventDelete(tx: Db, uuids: readonly string[]): Promise<void> {
  await tx.query(sql`
    with gone as (
      delete from baton.app_event where uuid = any(${uuidArray(uuids)}::uuid[]) returning number, at, namespace_id, name, id
    ), deliveries as (
      delete from baton.app_delivery where event_number = any(array(select number from gone))
    ), missed as (
      delete from baton.app_missed where event_number = any(array(select number from gone))
    )
    insert into baton.app_event_deleted (hash, emitted_at) select ${hashOfEvent}, at from gone on conflict do nothing`);
}

export async function eventWasDeleted(
  db: Db,
  { namespaceId, name, id }: Pick<NamedEvent, "namespaceId" | "name" | "id">,
): Promise<boolean> {
  const rows = await db.query(sql`
    select from baton.app_event_deleted, (select ${namespaceId}::integer, ${name}::text, ${id}::text) as event(namespace_id, name, id)
     where hash = ${hashOfEvent}`);
  return rows.length > 0;
}

/** Frees the ids of deleted events when the events would have expired. @returns how many of at most `limit` */
export async function eventDeletedPrune(db: Db, daysKept: number, limit: number): Promise<number> {
  const rows = await db.query(sql`
    delete from baton.app_event_deleted
     where hash = any(array(select hash from baton.app_event_deleted
                             where emitted_at < (select baton.clock() - ${daysKept}::integer * interval '24 hours')
                             order by emitted_at
                             limit ${limit}))
    returning 1`);
  return rows.length;
}
