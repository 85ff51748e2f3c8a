/** Statements about the audit log, which only grows; its old partitions are dropped. */
import type { Db } from "../../db/db.ts";
import { queryViews, sql } from "../../db/sql.ts";
import type { AuditLink, AuditRecord } from "../domain/audit.ts";

/** Does nothing for a link that is there already, because the answer of an earlier try was lost. */
export async function auditInsert(db: Db, link: AuditLink): Promise<void> {
  const { previousHash } = link;
  await db.query(
    sql`
    insert into baton.audit (chain, number, at, server, previous_hash, previous_at, hash, records)
    values (${link.chain}, ${link.number}, ${link.at}, ${link.server},
            ${previousHash === undefined ? null : Buffer.from(previousHash, "hex")}, ${link.previousAt ?? null},
            ${Buffer.from(link.hash, "hex")}, ${link.records})
    on conflict (chain, number, at) do nothing`,
    "audit_insert",
  );
}

export interface AuditFilter {
  readonly caller?: string | undefined;
  readonly operation?: string | undefined;
  readonly object?: string | undefined;
  readonly namespace?: string | undefined;
  readonly after?: Date | undefined;
  readonly before?: Date | undefined;
}

/** Where a record stands: its link, and its place in it. */
export interface AuditPosition {
  readonly at: string;
  readonly chain: string;
  readonly place: number;
}

export interface AuditRow extends AuditPosition {
  readonly record: AuditRecord;
}

/**
 * Records that match, newest first.
 *
 * @param namespaces whose records are shown; absent: all
 */
export function auditList(
  db: Db,
  filter: AuditFilter,
  {
    namespaces,
    below,
    limit,
  }: {
    readonly namespaces: readonly string[] | undefined;
    readonly below: AuditPosition | undefined;
    readonly limit: number;
  },
): Promise<readonly AuditRow[]> {
  const is = (name: string, value: string | undefined) =>
    value === undefined ? sql`` : sql`and entry.record ->> ${name}::text = ${value}`;
  // Details follow the name or id after a space, such as the step of a run.
  const ofObject =
    filter.object === undefined
      ? sql``
      : sql`and starts_with((entry.record ->> 'object') || ' ', ${filter.object}::text || ' ')`;
  const ofNamespaces =
    namespaces === undefined
      ? sql``
      : sql`and entry.record ->> 'namespace' = any(${namespaces}::text[])`;
  const from =
    below === undefined
      ? sql``
      : sql`
       and link.at <= ${below.at}::timestamptz
       and (link.at, link.chain, entry.place) < (${below.at}::timestamptz, ${below.chain}::uuid, ${below.place}::bigint)`;
  return db.query(sql`
    select to_char(link.at at time zone 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.MS"Z"') as at, link.chain, entry.place, entry.record
      from baton.audit as link
     cross join lateral json_array_elements(link.records) with ordinality as entry (record, place)
     where link.at > coalesce(${filter.after ?? null}::timestamptz, '-infinity')
       and link.at < coalesce(${filter.before ?? null}::timestamptz, 'infinity')
       ${from} ${ofNamespaces} ${is("caller", filter.caller)} ${is("operation", filter.operation)}
       ${ofObject} ${is("namespace", filter.namespace)}
     order by link.at desc, link.chain desc, entry.place desc
     limit ${limit}`);
}

/** Links by chain and number, after one of them. */
export function auditLinks(
  db: Db,
  after: { readonly chain: string; readonly number: number },
  limit: number,
): Promise<readonly AuditLink[]> {
  const statement = sql`
    select chain, number, at, server, encode(previous_hash, 'hex') as "previousHash", previous_at as "previousAt",
           encode(hash, 'hex') as hash, records::text as records
      from baton.audit
     where (chain, number) >= (${after.chain}::uuid, ${after.number}::integer)
     order by chain, number
     limit ${limit}`;
  return queryViews(db, statement);
}
