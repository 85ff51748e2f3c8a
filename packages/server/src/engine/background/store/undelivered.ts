/**
 * Statements about undelivered items: the notifications, events, broker messages and webhook signals that a loop gave up. The loop moves on, and the row
 * keeps what an operator's resend needs.
 *
 * `resend_at` is the item's state. Null: no resend is requested. In the past: any server may resend it. In the future: a server has leased
 * it.
 */
import { hash } from "node:crypto";

import { cutText, storableText } from "../../../base/cut-text.ts";
import { reasonOf } from "../../../base/error-reason.ts";
import type { Db } from "../../../db/db.ts";
import { queryViews, sql } from "../../../db/sql.ts";
import { FOUND_MAX, type RiskQuery } from "../../risks/domain/risk-list.ts";
import type { UndeliveredView } from "../domain/undelivered-view.ts";
import type { AnyEventRow } from "../../jobs/store/event-reader.ts";
import { incidentInsert, isAsked, namespaceName, type RiskRow } from "../../risks/store/risk.ts";
import { isUndismissed } from "../../risks/store/dismissal.ts";

/** The bounds for each loop in each namespace. Beyond them, the oldest items are deleted, and an incident reports that. */
const ITEMS_MAX = 10_000;
const BYTES_MAX = 64 * 1024 * 1024;
/** The longest text in a list, so that a page fits into one message. */
const TEXT_CHARACTERS_MAX = 500;

export interface Undelivered<Content = unknown> {
  readonly loop: string;
  /** As in its quarantine record, if it has one. */
  readonly item: string;
  /** Its namespace, or the lanes of its namespaces. Each that exists gets a copy. */
  readonly of: {
    readonly id?: number | null;
    readonly name?: string;
    readonly laneIds?: readonly number[] | null;
  };
  readonly error: unknown;
  /** What the loop needs for a resend. Stored as JSON, and never shown. */
  readonly content: Content;
  readonly preview?: string | undefined;
  /** Its resend is requested already. */
  readonly isResending?: true;
}

/**
 * Stores an item. Safe to repeat, because the hash of its content is its key.
 *
 * `older` does not see the row that the same statement inserts. So its bounds leave room for that row, and the new item is never the one
 * that is dropped, even if it exceeds `BYTES_MAX` by itself.
 */
export async function undeliveredKeep<Content>(db: Db, kept: Undelivered<Content>): Promise<void> {
  const { loop, item, of, error, preview } = kept;
  const content = JSON.stringify(kept.content);
  const bytes = Buffer.byteLength(content);
  await db.query(sql`
    with kept as (
      insert into baton.undelivered (namespace_id, loop, key, item, reason, preview, content, bytes, resend_at)
      select id, ${loop}, ${hash("sha256", content, "base64")}, ${shown(item)}, ${shown(reasonOf(error))},
             ${preview === undefined ? null : shown(preview)}, ${content}, ${bytes},
             case when ${kept.isResending ?? false}::boolean then baton.clock() end
        from baton.namespace
       where id = ${of.id ?? null} or name = ${shown(of.name ?? "")}
          or id = any(array(select namespace_id from baton.lane where lane.id = any(${of.laneIds ?? []}::integer[])))
      on conflict (namespace_id, loop, key) do nothing
      returning namespace_id
    ),
    older as (
      select id, count(*) over newer as count, sum(bytes) over newer as bytes
        from baton.undelivered
       where loop = ${loop} and namespace_id = any(array(select namespace_id from kept))
      window newer as (partition by namespace_id order by number desc)
    ),
    dropped as (
      delete from baton.undelivered
       where id = any(array(select id from older where count >= ${ITEMS_MAX} or bytes > ${BYTES_MAX - bytes}))
      returning namespace_id, loop
    )
    ${incidentInsert("undelivered_dropped", sql`select namespace_id, loop from dropped`)}`);
}

/** A row of events that a loop could not read. A resend must leave out the events of other namespaces. */
export interface UnreadEvent {
  readonly kind: "row";
  readonly row: Omit<AnyEventRow, "at"> & { readonly at: string };
}

/**
 * Describes an unreadable row of events as an item. It shows neither the row nor its error, because both can have data of several
 * namespaces.
 */
export function unreadEvent(
  row: AnyEventRow,
): Pick<Undelivered<UnreadEvent>, "of" | "error" | "content"> {
  return {
    of: { id: row.namespace_id, laneIds: row.lane_ids },
    error: "Cannot read the event. `baton doctor` shows why.",
    content: { kind: "row", row: { ...row, at: row.at.toISOString() } },
  };
}

/** Newest first. */
export function undeliveredList(
  db: Db,
  namespaceId: number,
  {
    loop,
    beforeNumber,
    limit,
  }: { readonly loop: string | undefined; readonly beforeNumber: number; readonly limit: number },
): Promise<readonly (UndeliveredView & { readonly number: number })[]> {
  const statement = sql`
    select number, id, loop, item, reason, preview, at, resend_at is not null as "isResending"
      from baton.undelivered
     where namespace_id = ${namespaceId} and number < ${beforeNumber}::bigint
       ${loop === undefined ? sql`` : sql`and loop = ${shown(loop)}`}
     order by number desc
     limit ${limit}`;
  return queryViews(db, statement);
}

/** Requests the resend of items. @returns the ids of those that exist and were not requested already */
export async function undeliveredRequest(
  db: Db,
  namespaceId: number,
  ids: readonly string[],
): Promise<string[]> {
  const rows = await db.query<{ id: string }>(sql`
    update baton.undelivered
       set resend_at = baton.clock()
     where namespace_id = ${namespaceId} and id = any(${ids}::uuid[]) and resend_at is null
    returning id`);
  return rows.map(({ id }) => id);
}

export interface Resend<Content> {
  readonly id: string;
  readonly namespaceId: number;
  readonly namespace: string;
  readonly content: Content;
}

type Leased<Content> =
  | (Resend<Content> & { readonly isTooLarge: false })
  | { readonly id: string; readonly isTooLarge: true };

/** Takes the oldest requested item of a loop. Another server takes it after `leaseMs`. Above `bytesMax`, its content is not read. */
export async function undeliveredLease<Content>(
  db: Db,
  loop: string,
  leaseMs: number,
  bytesMax: number,
): Promise<Leased<Content> | undefined> {
  const [row] = await db.query<Leased<Content>>(sql`
    update baton.undelivered
       set resend_at = baton.clock() + ${leaseMs}::bigint * interval '1 ms'
     where id = (select id from baton.undelivered
                  where loop = ${loop} and resend_at is not null and resend_at <= baton.clock()
                  order by number
                  limit 1
                    for update skip locked)
    returning id, namespace_id as "namespaceId", bytes > ${bytesMax}::bigint as "isTooLarge",
              case when bytes <= ${bytesMax}::bigint then content::json end as content,
              (select name from baton.namespace where namespace.id = namespace_id) as namespace`);
  return row;
}

/** Lets another server take an item at once, after a shutdown has interrupted its resend. */
export async function undeliveredRelease(db: Db, id: string): Promise<void> {
  await db.query(sql`update baton.undelivered set resend_at = baton.clock() where id = ${id}`);
}

/** Deletes an item that was resent, and its quarantine record. @returns whether it existed */
export async function undeliveredDelete(db: Db, id: string): Promise<boolean> {
  const rows = await db.query(sql`
    with sent as (delete from baton.undelivered where id = ${id} returning loop, item),
    cleared as (delete from baton.set_aside where (loop, item) in (select loop, item from sent))
    select from sent`);
  return rows.length > 0;
}

/**
 * Keeps an item whose resend has failed. It gets a new id, so that a repeat of the old request does not send it again. An item without a
 * preview keeps its reason, because the new error could show data of other namespaces: see {@link unreadEvent}.
 */
export async function undeliveredFail(db: Db, id: string, error: unknown): Promise<void> {
  await db.query(sql`
    update baton.undelivered
       set id = default, at = default, resend_at = null,
           reason = case when preview is null then reason else ${shown(reasonOf(error))} end
     where id = ${id}`);
}

const isOpen = isUndismissed(sql`undelivered`, sql`'undelivered'`, sql`undelivered.id::text`);

/** Deletes the old items that were dismissed. @param isLimited the user has set the retention, so it ends the other old items too */
export async function undeliveredPrune(
  db: Db,
  daysKept: number,
  isLimited: boolean,
): Promise<void> {
  await db.query(sql`
    delete from baton.undelivered
     where coalesce(resend_at, at) < baton.clock() - ${daysKept}::integer * interval '1 day'
       and (${isLimited}::boolean or not ${isOpen})`);
}

function shown(text: string): string {
  return storableText(cutText(text, TEXT_CHARACTERS_MAX));
}

/** Lists the items that were not dismissed, and those that are being resent. */
export function undeliveredRecent(
  db: Db,
  query: RiskQuery,
): Promise<
  readonly (RiskRow<"id" | "name" | "loop" | "detail"> & { readonly isResending: boolean })[]
> {
  return db.query(sql`
    select ${namespaceName}, id, item as name, loop, reason as detail, at as since, resend_at is not null as "isResending"
      from baton.undelivered
     where (resend_at is not null or ${isOpen}) and ${isAsked(query)}
     order by at desc
     limit ${FOUND_MAX}`);
}
