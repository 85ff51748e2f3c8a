/**
 * Receipts tell a client whose answer was lost whether its call was committed.
 *
 * A call with a request id inserts its receipt in the transaction of its jobs or runs. Recovery inserts a tombstone, a row with empty
 * `ids`, under the same primary key. Exactly one of the two inserts succeeds: either the client gets the receipt, or the call can never
 * commit, however late it arrives, and is safe to send again under a new id.
 *
 * The receipt of an id that starts with `ffffffff` is deferred: it does not expire until its caller releases it. An outbox's relay uses
 * such ids, because it may be down for any time before it sends a request again. If the outbox is in this database, a trigger deletes the
 * entry with the insert of its receipt (ADR 23).
 *
 * Signals, messages and emits of app events have receipts too, besides submits and starts of runs.
 */
import assert from "node:assert/strict";

import { uuidOf, type RequestId } from "../../../base/job-id.ts";
import { NAMED_RECEIPT_KEPT_MS, RECEIPT_KEPT_MS, TOMBSTONE_KEPT_MS } from "../../../base/limits.ts";
import { isPermitted, type Scope } from "../../../base/scope.ts";
import { uuidArray } from "../../../db/array-parameter.ts";
import { BatchColumns, nameFor } from "../../../db/batch-columns.ts";
import type { Db } from "../../../db/db.ts";
import { isDuplicateError } from "../../../db/errors.ts";
import { sql, type Statement } from "../../../db/sql.ts";

/** A job or run in the answer to a call. */
export interface ReceiptItem {
  readonly id: string;
  readonly isDuplicate?: boolean;
}

export interface Receipt {
  readonly namespaceId: number;
  readonly requestId: RequestId;
  readonly items: readonly ReceiptItem[];
}

/** The condition of {@link isDeferred} in SQL. */
const IS_DEFERRED = sql`request_id >= 'ffffffff-0000-0000-0000-000000000000'`;
/** Ten years: in effect, until it is released. */
const DEFERRED_MS_MAX = 3_650 * 86_400_000;

/** The insert of receipts as part of another statement, whose text differs for a lone one. A `where` may follow. */
export function insertReceipts(receipts: readonly Receipt[]): Statement {
  const column = new BatchColumns(receipts);
  const items = receipts.flatMap((receipt) => receipt.items);
  const isDuplicates = items.map(({ isDuplicate }) => isDuplicate === true);
  let count = 0;
  return sql`
    insert into baton.receipt (namespace_id, request_id, fingerprint, ids, is_duplicates, expires_at)
    select namespace_id, request_id, fingerprint, ids, is_duplicates,
           baton.clock() + interval '1 ms' * kept_ms
      from (select namespace_id, request_id, fingerprint, kept_ms,
                   (${uuidArray(items.map(({ id }) => id))}::uuid[])[last - count + 1:last] as ids,
                   (${isDuplicates.includes(true) ? isDuplicates : null}::boolean[])[last - count + 1:last] as is_duplicates
              from (select ${column.integer(({ namespaceId }) => namespaceId)} as namespace_id,
                           ${column.uuid(({ requestId }) => uuidOf(requestId))} as request_id,
                           ${column.bigint(fingerprintOf)} as fingerprint,
                           ${column.integer((receipt) => receipt.items.length)} as count,
                           ${column.integer((receipt) => (count += receipt.items.length))} as last,
                           ${column.bigint(keptMs)} as kept_ms) as call) as answer`;
}

function fingerprintOf({ requestId }: Receipt): number | undefined {
  return typeof requestId === "string" ? undefined : requestId.fingerprint;
}

/** Whether a request id is that of an outbox entry, whose receipt is kept until it is released. */
export function isDeferred(requestId: string): boolean {
  return /^f{8}/i.test(requestId);
}

/**
 * The id that the outbox entry of this request has chosen for its job or run. Undefined if the outbox is not in this database, or if the
 * id is taken or too old.
 */
export async function outboxFreeId(
  db: Db,
  namespace: string,
  requestId: string,
): Promise<string | undefined> {
  const [row] = await db.query<{ id: string | null }>(
    sql`select baton.outbox_free_id(${requestId}, ${namespace}) as id`,
    "outbox_free_id",
  );
  return row?.id ?? undefined;
}

/** Whether jobs can have the ids of outbox entries, which are up to a day older than they are. */
export async function outboxIsUsable(db: Db): Promise<boolean> {
  return (await db.query(sql`select where baton.outbox_is_usable()`)).length > 0;
}

function keptMs(receipt: Receipt): number {
  const requestId = uuidOf(receipt.requestId);
  if (isDeferred(requestId)) return DEFERRED_MS_MAX;
  // A UUID of version 8 is derived from a name, such as a webhook's delivery id. Its sender can repeat it weeks later.
  const version = requestId[14];
  return version === "8" ? NAMED_RECEIPT_KEPT_MS : RECEIPT_KEPT_MS;
}

/**
 * Inserts receipts in the transaction of their jobs or runs. Fails when a request id is taken.
 *
 * @param isRepeat whether an earlier try of this server may have committed the same receipts. A stored receipt with the same ids is then
 *   no conflict. Otherwise the repeat would fail on its own receipt, and an accepted call would get `request_id_used`. A tombstone, or the
 *   receipt of another call, has other ids and still conflicts
 */
export async function receiptInsert(
  tx: Db,
  receipts: readonly Receipt[],
  isRepeat: boolean,
): Promise<void> {
  if (receipts.length === 0) return;
  await (isRepeat
    ? tx.query(sql`${insertReceipts(receipts)}
        where ids is distinct from (select own.ids from baton.receipt as own
                                     where own.namespace_id = answer.namespace_id and own.request_id = answer.request_id)`)
    : tx.query(insertReceipts(receipts), nameFor("receipt_insert", receipts)));
}

/** Whether a write failed because its request id has a receipt or a tombstone. */
export function isReceiptConflict(error: unknown): boolean {
  return isDuplicateError(error) && Reflect.get(Object(error), "constraint") === "receipt_pkey";
}

/** The receipt or tombstone of a request id. */
export async function receiptFind(
  db: Db,
  namespaceId: number,
  requestId: string,
): Promise<{ readonly fingerprint: number | null } | undefined> {
  const [row] = await db.query<{ fingerprint: number | null }>(sql`
    select fingerprint from baton.receipt where namespace_id = ${namespaceId} and request_id = ${requestId}`);
  return row;
}

/**
 * Reads the receipt of a request, or leaves a tombstone. Waits for a transaction that is inserting the receipt.
 *
 * @returns no items for a tombstone
 */
export async function receiptSettle(
  db: Db,
  namespaceId: number,
  requestId: string,
): Promise<readonly Required<ReceiptItem>[]> {
  const [row] = await db.query<{
    ids: readonly string[];
    is_duplicates: readonly boolean[] | null;
  }>(sql`
    insert into baton.receipt (namespace_id, request_id, ids, expires_at)
    values (${namespaceId}, ${requestId}, '{}', baton.clock() + ${TOMBSTONE_KEPT_MS}::integer * interval '1 ms')
    -- An update, so that the commit waits until synchronous standbys have what the receipt confirms.
    on conflict (namespace_id, request_id) do update set expires_at = receipt.expires_at
    returning ids, is_duplicates`);
  assert(row !== undefined, "an upsert returns its row");
  return row.ids.map((id, index) => ({ id, isDuplicate: row.is_duplicates?.[index] === true }));
}

/**
 * Lets deferred receipts expire like others, except those of jobs or runs that the caller could not have asked for. They cannot belong to one
 * identity: relays with different keys finish each other's entries. Without the exception, a restricted caller could release the receipt
 * of another relay's entry. After it has expired, that relay could send the entry again, and create its job or run twice.
 */
export async function receiptRelease(
  db: Db,
  { namespaceId, caller }: Pick<Scope, "namespaceId" | "caller">,
  requestIds: readonly string[],
): Promise<void> {
  const tasks = caller.tasks && [...caller.tasks];
  const hasRuns =
    !tasks && (isPermitted(caller, "runs:start") || isPermitted(caller, "runs:signal"));
  await db.query(
    sql`
    update baton.receipt
       set expires_at = least(expires_at, baton.clock() + ${RECEIPT_KEPT_MS}::integer * interval '1 ms')
     where namespace_id = ${namespaceId} and request_id = any(${uuidArray(requestIds)}::uuid[]) and ${IS_DEFERRED} and ids <> '{}'
       and (${hasRuns}::boolean or not exists (
             select from baton.run where id = any(ids) union all select from baton.run_finished where id = any(ids)))
       and (${tasks === undefined}::boolean or not exists (
             select from baton.lane
              where task <> all(${tasks ?? []}::text[])
                and lane.id in (select lane_id from baton.job where id = any(ids)
                                union all select lane_id from baton.job_finished where id = any(ids))))`,
    "receipt_release",
  );
}

/** Deletes expired receipts and tombstones. @returns how many of at most `limit` */
export async function receiptPrune(db: Db, limit: number): Promise<number> {
  const rows = await db.query(sql`
    delete from baton.receipt
     where ctid = any(array(
             select ctid from baton.receipt
              where expires_at <= baton.clock()
              order by expires_at
              limit ${limit}
                for update skip locked))
    returning namespace_id`);
  return rows.length;
}
