/** Statements about the records of requests that can be repeated. */
import {
  LARGE_RESPONSES_MAX,
  REQUEST_RECORD_KEPT_MS,
  REQUEST_RUNNING_MS_MAX,
  RESPONSE_KEPT_MS,
} from "../../base/limits.ts";
import { sql, type Db, type Statement } from "../../db/sql.ts";
import type { FirstRequest, StoredResponse } from "../domain/request-record.ts";

/** One arrival of a request at a server. */
export interface RequestAttempt {
  readonly id: string;
  readonly namespace: string;
  /** A hash of the caller's identity. */
  readonly caller: string;
  /** A hash of what the caller may do and see. */
  readonly rights: string;
  readonly fingerprint: string;
  readonly hasReceipt: boolean;
  /** A random UUID. */
  readonly attempt: string;
}

/** The condition of the index `request_record_large`. */
const IS_LARGE = sql`octet_length(body) > 4096`;
const WITHOUT_RESPONSE = sql`status = null, headers = null, body = null`;

function isOlderThan(ms: number): Statement {
  return sql`started_at <= baton.clock() - ${ms}::integer * interval '1 ms'`;
}

/** @returns false if the id has a record */
export async function requestRecordInsert(db: Db, own: RequestAttempt): Promise<boolean> {
  const rows = await db.query(sql`
    insert into baton.request_record (id, namespace, caller, rights, fingerprint, has_receipt, attempt, state)
    values (${own.id}, ${own.namespace}, ${own.caller}, ${own.rights}, ${own.fingerprint}, ${own.hasReceipt}, ${own.attempt}, 'running')
    on conflict (id) do nothing
    returning 1`);
  return rows.length > 0;
}

/** @returns "own" if this attempt has inserted the record */
export async function requestRecordFind(
  db: Db,
  { id, attempt, rights }: RequestAttempt,
): Promise<FirstRequest | "own" | undefined> {
  const [row] = await db.query<
    Omit<FirstRequest, "response"> & {
      isOwn: boolean;
      status: number | null;
      headers: StoredResponse["headers"] | null;
      body: string | null;
    }
  >(sql`
    select attempt = ${attempt} as "isOwn", fingerprint, has_receipt as "hasReceipt", headers, body,
           case when state = 'running' and ${isOlderThan(REQUEST_RUNNING_MS_MAX)} then 'unknown' else state end as state,
           case when rights = ${rights} and not (body is not null and ${isOlderThan(RESPONSE_KEPT_MS)}) then status end as status
      from baton.request_record
     where id = ${id}`);
  if (row === undefined) return undefined;
  const { isOwn, status, headers, body, ...first } = row;
  if (isOwn) return "own";
  const response =
    status === null ? undefined : { status, headers: headers ?? {}, body: body ?? undefined };
  return { ...first, response };
}

/**
 * Records that a request was carried out, unless an earlier attempt is recorded as done. The response is left out if it is large, and the
 * caller has its limit of large ones.
 */
export async function requestRecordFinish(
  db: Db,
  own: RequestAttempt,
  response: StoredResponse | undefined,
): Promise<void> {
  await db.query(sql`
    insert into baton.request_record (id, namespace, caller, rights, fingerprint, has_receipt, attempt, state, status, headers, body)
    select ${own.id}::uuid, ${own.namespace}::text, ${own.caller}::text, ${own.rights}::text, ${own.fingerprint}::text,
           ${own.hasReceipt}::boolean, ${own.attempt}::uuid, 'done', kept.status, kept.headers, kept.body
      from (select) as one
      left join (select ${response?.status ?? null}::smallint as status,
                        ${response === undefined ? null : JSON.stringify(response.headers)}::jsonb as headers,
                        ${response?.body ?? null}::text as body) as kept
        on (${IS_LARGE}) is not true
        or (select count(*) from baton.request_record where caller = ${own.caller} and ${IS_LARGE}) < ${LARGE_RESPONSES_MAX}
    on conflict (id) do update
       set state = 'done', rights = excluded.rights, fingerprint = excluded.fingerprint, attempt = excluded.attempt,
           started_at = excluded.started_at, status = excluded.status, headers = excluded.headers, body = excluded.body
     where request_record.state <> 'done'`);
}

/** Does nothing to the record of another attempt. */
export async function requestRecordAbandon(db: Db, { id, attempt }: RequestAttempt): Promise<void> {
  await db.query(sql`
    update baton.request_record set state = 'unknown' where id = ${id} and attempt = ${attempt} and state = 'running'`);
}

/** Does nothing to the record of another attempt. */
export async function requestRecordDelete(db: Db, { id, attempt }: RequestAttempt): Promise<void> {
  await db.query(sql`
    delete from baton.request_record where id = ${id} and attempt = ${attempt} and state = 'running'`);
}

/**
 * Deletes all stored responses of a namespace that have a body, except those about the erasure itself. A response can hold a person's data
 * without naming the tag or the work, as the reply to a message does.
 */
export async function responsesErase(
  tx: Db,
  namespaceId: number,
  erasureId: string,
): Promise<void> {
  await tx.query(sql`
    update baton.request_record set ${WITHOUT_RESPONSE}
     where body is not null and namespace = (select name from baton.namespace where id = ${namespaceId})
       and strpos(body, ${erasureId}::text) = 0`);
}

/** Deletes expired responses, and keeps their records. @returns how many of at most `limit` */
export async function responsePrune(db: Db, limit: number): Promise<number> {
  const rows = await db.query(sql`
    update baton.request_record set ${WITHOUT_RESPONSE}
     where id = any(array(
             select id from baton.request_record
              where body is not null and ${isOlderThan(RESPONSE_KEPT_MS)}
              limit ${limit}
                for update skip locked))
    returning 1`);
  return rows.length;
}

/** Deletes expired records. @returns how many of at most `limit` */
export async function requestRecordPrune(db: Db, limit: number): Promise<number> {
  const rows = await db.query(sql`
    delete from baton.request_record
     where id = any(array(
             select id from baton.request_record
              where ${isOlderThan(REQUEST_RECORD_KEPT_MS)}
              limit ${limit}
                for update skip locked))
    returning 1`);
  return rows.length;
}
