/** Whether a server can take what an application writes to its outbox. Only catalogs are read, so any role can ask about any other. */
import assert from "node:assert/strict";

import { Statement, type Db } from "../sql.ts";

/** More scans than this show that something reads the outbox: its installation scans it a few times, and a relay ten times a second. */
const INSTALL_SCANS_MAX = 20;

/**
 * A query for the statements that would let a role take entries. It has no row if the role can, or if there is no outbox. Nor has it one
 * while a role that can is connected, and the table is being read: that is a relay, or another server.
 *
 * @param role an SQL expression
 */
function remedyQuery(role: string): string {
  return `
    select case when is_old then 'baton outbox install'
                when not is_granted then 'grant usage on schema baton_outbox to ' || quote_ident(rolname)
                  || '; grant select, update, delete on baton_outbox.entry, baton_outbox.watch to ' || quote_ident(rolname) || ';'
                else 'alter table baton_outbox.entry disable row level security;' end as remedy
      from pg_class as entry, pg_roles as own,
           lateral (select (select oid from pg_class where relnamespace = entry.relnamespace and relname = 'entry_due') as due,
                           not exists (select from pg_class where relnamespace = entry.relnamespace and relname = 'entry_request') as is_old,
                           has_schema_privilege(own.oid, entry.relnamespace, 'usage') and has_table_privilege(own.oid, entry.oid, 'select')
                             and has_table_privilege(own.oid, entry.oid, 'update') and has_table_privilege(own.oid, entry.oid, 'delete') as is_granted,
                           entry.relrowsecurity and not (rolsuper or rolbypassrls)
                             and (entry.relforcerowsecurity or not pg_has_role(own.oid, entry.relowner, 'usage')) as is_hidden) as facts
     where entry.relnamespace = to_regnamespace('baton_outbox') and entry.relname = 'entry' and rolname = ${role}
       and (is_old or is_hidden or not is_granted)
       and not (pg_stat_get_numscans(entry.oid) + coalesce(pg_stat_get_numscans(due), 0) > ${INSTALL_SCANS_MAX}
                and exists (select from pg_stat_activity
                             where datname = current_database() and pid <> pg_backend_pid() and (is_old or usesysid <> own.oid)
                               and has_table_privilege(usesysid, entry.oid, 'delete')))`;
}

const CANNOT_TAKE = "Baton's role cannot take the entries of the outbox, so their jobs do not run.";
const AS_OWNER = "Run as the outbox's owner:";

/** Why this role cannot take entries, with the remedy. */
export async function outboxProblem(db: Db): Promise<string | undefined> {
  const [row] = await db.query<{ remedy: string }>(
    new Statement([remedyQuery("current_user")], []),
  );
  return row && `${CANNOT_TAKE} ${AS_OWNER} ${row.remedy}`;
}

/**
 * The statement with which the SDKs check an application's transaction against this connection: `outboxProof` in docs/protocol.md.
 *
 * @param ask runs a statement as the server
 */
export async function outboxProofOf(
  ask: (text: string) => Promise<{ readonly rows: readonly Record<string, string | null>[] }>,
): Promise<string> {
  const { rows } = await ask(`
    select current_user as role, quote_ident(current_user) as quoted, current_database() as database,
           has_function_privilege('public', to_regproc('pg_control_system'), 'execute')::text as has_id`);
  const { role, quoted, database, has_id: hasId } = rows[0] ?? {};
  assert(role && database, "a select without a table has a row");
  // Standbys share it, so it outlasts a failover. Some providers withhold it.
  const clusterId = "(select cast(system_identifier as text) from pg_control_system())";
  const own =
    hasId === "true" ? await ask(`select ${clusterId} as id`).catch(() => undefined) : undefined;
  const id = own?.rows[0]?.["id"];
  const isOwn = `current_database() = ${literal(database)}${id ? ` and ${clusterId} = ${literal(id)}` : ""}`;
  const elsewhere = literal(
    ` This transaction is not in the database of the embedded server, "${database}", which cannot see its jobs. Embed Baton with the ` +
      "URL of the application's database. If a relay delivers them, install the outbox there, and embed with the setting BATON_OUTBOX=off.",
  );
  const absent = literal(
    `error The outbox is not installed. Run as an administrator, and restart: create schema if not exists baton_outbox; grant all on schema baton_outbox to ${quoted};`,
  );
  return `
    select case when ${isOwn} then
                  case when has_outbox then (select ${literal(`error ${CANNOT_TAKE} ${AS_OWNER} `)} || remedy from (${remedyQuery(literal(role))}) as needed)
                       else ${absent} end
                -- No server has installed that outbox, so it may have a relay.
                when has_outbox and to_regnamespace('baton') is null then 'warning' || ${elsewhere}
                else 'error' || ${elsewhere} end as id
      from (select exists (select from pg_class where relnamespace = to_regnamespace('baton_outbox') and relname = 'entry') as has_outbox) as outbox`;
}

/** A text as an SQL expression, in hexadecimal. Applications' drivers take `?`, `%` or `:` for placeholders, even inside quotes. */
function literal(text: string): string {
  return `convert_from(decode('${Buffer.from(text).toString("hex")}', 'hex'), 'utf8')`;
}
