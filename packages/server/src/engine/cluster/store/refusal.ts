/** Statements about servers and workers that were not let into the cluster. */
import { REFUSALS_MAX } from "../../../base/limits.ts";
import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import { FOUND_MAX, type RiskQuery } from "../../risks/domain/risk-list.ts";
import { dayAgo, isAsked, namespaceName, type RiskRow } from "../../risks/store/risk.ts";
import type { NewRefusal, RefusalView } from "../domain/server-view.ts";

/** The code for a worker that cannot start because of a declaration. The refusal's name is the declaration's, such as `schedule nightly`. */
export const DECLARATION_REFUSED = "declaration_refused";

/**
 * Records a refusal, or counts a repeat. When the list is full, its oldest entry is deleted. @param namespaceId a worker's; absent for a
 * server
 */
export async function refusalNote(
  db: Db,
  namespaceId: number | undefined,
  { name, code, message }: NewRefusal,
): Promise<void> {
  await db.query(sql`
    with full_up as (
      delete from baton.refusal
       where ctid in (select ctid from baton.refusal
                       where namespace_id is not distinct from ${namespaceId ?? null}
                       order by last_at desc
                      offset ${REFUSALS_MAX - 1})
    )
    insert into baton.refusal (namespace_id, name, code, message)
    values (${namespaceId ?? null}, left(${name}, 255), ${code}, left(${message}, 1000))
    on conflict on constraint one_row_for_each_reason do update
       set message = excluded.message, count = refusal.count + 1, last_at = baton.clock()`);
}

/** Deletes the refusals of declarations that have been accepted since. */
export async function refusalClear(
  db: Db,
  namespaceId: number,
  names: readonly string[],
): Promise<void> {
  await db.query(sql`
    delete from baton.refusal
     where namespace_id = ${namespaceId} and code = ${DECLARATION_REFUSED} and name = any(${names}::text[])`);
}

/** Lists the declarations that have kept a worker from starting during the last day. */
export function refusalRisks(
  db: Db,
  query: RiskQuery,
): Promise<readonly RiskRow<"name" | "message">[]> {
  return db.query(sql`
    select ${namespaceName}, name, message, last_at as since
      from baton.refusal
     where code = ${DECLARATION_REFUSED} and last_at > ${dayAgo} and ${isAsked(query)}
     order by last_at desc
     limit ${FOUND_MAX}`);
}

/** Lists the refusals of the last day, the latest first. Those of servers are shown in all namespaces. */
export async function refusalList(db: Db, namespaceId: number): Promise<readonly RefusalView[]> {
  const rows = await db.query<{
    is_server: boolean;
    name: string;
    code: string;
    message: string;
    count: number;
    last_at: Date;
  }>(sql`
    select namespace_id is null as is_server, name, code, message, count, last_at
      from baton.refusal
     where (namespace_id is null or namespace_id = ${namespaceId})
       and last_at > baton.clock() - interval '1 day'
     order by last_at desc
     limit ${2 * REFUSALS_MAX}`);
  return rows.map((row) => ({
    kind: row.is_server ? "server" : "worker",
    name: row.name,
    code: row.code,
    message: row.message,
    count: row.count,
    lastAt: row.last_at,
  }));
}
