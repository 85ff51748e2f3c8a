/**
 * Statements about quarantine records (`baton.set_aside`), which show operators the items that background loops could not process. A record
 * does not keep an item out of batches: each server's loop does that in memory.
 */
import { FOUND_MAX, type RiskQuery } from "../../risks/domain/risk-list.ts";
import type { QuarantinedView } from "../../risks/domain/health-view.ts";
import { cutText, storableText } from "../../../base/cut-text.ts";
import { reasonOf } from "../../../base/error-reason.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import { isAsked, namespaceName, type RiskRow } from "../../risks/store/risk.ts";

/** The most records of one loop. Beyond that, the record that changed longest ago is deleted. */
const RECORDS_MAX = 1_000;
const ITEM_CHARACTERS_MAX = 500;
const REASON_CHARACTERS_MAX = 1_000;
const CONTENT_CHARACTERS_MAX = 65_536;
/** A list has at most this many records of each loop, and cuts their contents, so that it fits into one message. */
const LISTED_MAX = 100;
const LISTED_CHARACTERS_MAX = 1_000;
/** The wait before the next try doubles, from one second up to this. */
const RETRY_MS_MAX = 60_000;

export interface Quarantined {
  /** The name of the loop, as in its metrics. */
  readonly loop: string;
  /** What users know it by, such as `run 0194…`. */
  readonly item: string;
  /** Absent: it belongs to no namespace. */
  readonly namespaceId?: number | undefined;
  readonly error: unknown;
  /** The item itself, where nothing else keeps it. No secrets. */
  readonly content?: string | undefined;
  /** Whether the loop tries it again. */
  readonly isRetried: boolean;
}

/** Records an item, or counts it once more. Takes any text. @returns milliseconds that the loop waits before its next try */
export async function quarantineNote(db: Db, note: Quarantined): Promise<number> {
  const { loop, namespaceId, content, isRetried } = note;
  const item = storedItem(note.item);
  const waitMs = (triesBefore: Statement): Statement =>
    sql`case when ${isRetried}::boolean then least(${RETRY_MS_MAX}::integer, 1000 * 2 ^ least(${triesBefore}, 20)) end`;
  const [row] = await db.query<{ wait_ms: number | null }>(sql`
    with full_up as (
      delete from baton.set_aside
       where loop = ${loop}
         and item in (select item from baton.set_aside
                       where loop = ${loop} and item <> ${item}
                       order by last_at desc
                      offset ${RECORDS_MAX - 1})
    )
    insert into baton.set_aside (loop, item, namespace_id, reason, content, retry_at)
    values (${loop}, ${item}, ${namespaceId ?? null},
            ${storableText(cutText(reasonOf(note.error), REASON_CHARACTERS_MAX))},
            ${content === undefined ? null : storableText(cutText(content, CONTENT_CHARACTERS_MAX))},
            baton.clock() + ${waitMs(sql`0`)} * interval '1 ms')
    on conflict (loop, item) do update
       set reason = excluded.reason, content = excluded.content, count = set_aside.count + 1, last_at = baton.clock(),
           retry_at = baton.clock() + ${waitMs(sql`set_aside.count`)} * interval '1 ms'
    returning ${waitMs(sql`(count - 1)`)} as wait_ms`);
  return row?.wait_ms ?? 0;
}

/** Deletes the record of an item that succeeded on a retry. */
export async function quarantineClear(db: Db, loop: string, item: string): Promise<void> {
  await db.query(
    sql`delete from baton.set_aside where loop = ${loop} and item = ${storedItem(item)}`,
  );
}

/** Deletes records that have not changed for this many days. */
export async function quarantinePrune(db: Db, daysKept: number): Promise<void> {
  await db.query(sql`
    delete from baton.set_aside where last_at < baton.clock() - ${daysKept}::integer * interval '1 day'`);
}

/**
 * Whether a loop still retries an item. `retry_at` is the time of its next try, and is null for an item that was given up. If a retry is
 * overdue by 15 minutes, the item has succeeded on another server, or is gone. Its record would otherwise raise an alert until it is
 * pruned. The margin exceeds the 10 minutes between the passes of retention.
 */
const isOpen = sql`retry_at > baton.clock() - interval '15 minutes'`;

/** Whether a loop is failing on an item. @param item such as `job 0194…` */
export async function quarantineHas(db: Db, item: string): Promise<boolean> {
  const rows = await db.query(
    sql`select from baton.set_aside where item = ${item} and ${isOpen} limit 1`,
  );
  return rows.length > 0;
}

/** Items that are still retried, and those that were given up during the last day. */
export function quarantineCounts(
  db: Db,
  query: RiskQuery,
): Promise<readonly (RiskRow<"loop"> & { readonly isRetried: boolean; readonly count: number })[]> {
  return db.query(sql`
    select loop, retry_at is not null as "isRetried", ${namespaceName}, count(*) as count, min(first_at) as since
      from baton.set_aside
     where (${isOpen} or retry_at is null and last_at > baton.clock() - interval '1 day')
       and (${isAsked(query)} or namespace_id is null)
     group by 1, 2, namespace_id
     order by 2 desc, 1
     limit ${FOUND_MAX}`);
}

/** Items that are still retried or were given up, the latest first. */
export async function quarantineList(db: Db): Promise<readonly QuarantinedView[]> {
  const rows = await db.query<
    Omit<QuarantinedView, "namespace" | "content"> & Record<"namespace" | "content", string | null>
  >(sql`
    select loop, item, namespace.name as namespace, reason, left(content, ${LISTED_CHARACTERS_MAX}) as content, count,
           first_at as "firstAt", last_at as "lastAt", retry_at is not null as "isRetried"
      from (select loop, item, namespace_id, reason, content, count, first_at, last_at, retry_at,
                   row_number() over (partition by loop order by last_at desc) as place
              from baton.set_aside
             where ${isOpen} or retry_at is null) as record
      left join baton.namespace on namespace.id = namespace_id
     where place <= ${LISTED_MAX}
     order by last_at desc`);
  return rows.map((row) => ({
    ...row,
    namespace: row.namespace ?? undefined,
    content: row.content ?? undefined,
  }));
}

function storedItem(item: string): string {
  return storableText(cutText(item, ITEM_CHARACTERS_MAX));
}
