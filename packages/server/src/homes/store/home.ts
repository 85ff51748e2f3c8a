/** Statements about homes. Those about installations run in the first one's database. */
import assert from "node:assert/strict";

import { NAMESPACES_MAX } from "../../base/limits.ts";
import { sql, type Db } from "../../db/sql.ts";
import { INSTALLATIONS_MAX, type HomeView } from "../domain/home.ts";
import type { Membership } from "./membership.ts";

/** Changes whenever the database may have lost commits, also before one of its own servers has noticed. */
const LINEAGE = sql`concat_ws(' ', baton.origin_id(), baton.timeline(), (select epoch from baton.lineage))`;

/** The installations that may know homes which this database has lost. */
const AWAITED = sql`array(
  select name from baton.installation
   where id <> (select id from baton.membership) and reported_lineage is distinct from (select ${LINEAGE}) order by name)`;

export interface FoundHome {
  readonly home: string | null;
  readonly awaited: readonly string[];
}

export async function homeFind(db: Db, namespace: string): Promise<FoundHome> {
  const [row] = await db.query<FoundHome>(sql`
    select (select installation from baton.home where namespace = ${namespace}) as home, ${AWAITED} as awaited`);
  assert(row !== undefined, "a select without a table has a row");
  return row;
}

/** Does nothing if it has a home, reports are awaited, or the installation is full. One statement, so a frozen server holds no lock. */
export async function homeClaim(first: Db, { namespace, installation }: HomeView): Promise<void> {
  await first.query(sql`
    insert into baton.home (namespace, installation)
    select ${namespace}, ${installation}
     where ${AWAITED} = '{}' and (select count(*) from baton.home where installation = ${installation}) < ${NAMESPACES_MAX}
    on conflict do nothing`);
}

/** Adds those that are missing. */
export async function homeAdd(db: Db, homes: readonly HomeView[]): Promise<void> {
  await db.query(sql`
    insert into baton.home (namespace, installation)
    select * from json_to_recordset(${JSON.stringify(homes)}::json) as given(namespace text, installation text) order by 1
    on conflict do nothing`);
}

export function homeList(db: Db): Promise<readonly HomeView[]> {
  return db.query(sql`select namespace, installation from baton.home order by namespace`);
}

/** Equal for equal homes. */
export async function homeDigest(db: Db): Promise<string> {
  const [row] = await db.query<{ digest: string | null }>(sql`
    select encode(sha256(string_agg(namespace || ' ' || installation, ' ' order by namespace)::bytea), 'hex') as digest from baton.home`);
  return row?.digest ?? "";
}

export interface Installation {
  readonly name: string;
  readonly id: string | null;
  readonly publicUrl: string | null;
  readonly isAwaited: boolean;
}

export function installationList(first: Db): Promise<readonly Installation[]> {
  return first.query(sql`
    select name, id, public_url as "publicUrl", name = any(${AWAITED}) as "isAwaited" from baton.installation order by name`);
}

/** In the transaction that adds its homes. @returns false if another database has the name, or there are too many */
export async function installationReport(first: Db, { name, id }: Membership): Promise<boolean> {
  const rows = await first.query(sql`
    insert into baton.installation as stored (name, id, reported_lineage)
    select ${name}, ${id}::uuid, ${LINEAGE} where (select count(*) from baton.installation where name <> ${name}) < ${INSTALLATIONS_MAX}
    on conflict (name) do update set id = excluded.id, reported_lineage = excluded.reported_lineage
                           where coalesce(stored.id, excluded.id) = excluded.id
    returning name`);
  return rows.length > 0;
}

export async function installationPutUrl(first: Db, name: string, url: string): Promise<void> {
  await first.query(sql`update baton.installation set public_url = ${url} where name = ${name}`);
}
