/** Checks what Baton needs of PostgreSQL and cannot set for itself. It changes nothing, and works before the first migration. */
import assert from "node:assert/strict";

import { AppError } from "../base/errors.ts";
import type { Finding } from "../base/finding.ts";
import { READ_CONNECTIONS_MAX, SERVER_DEAD_MS } from "../base/limits.ts";
import { checkPooler } from "./check-pooler.ts";
import type { Database, Db } from "./db.ts";
import { sql } from "./sql.ts";

export interface CheckOptions {
  /** BATON_DATABASE_CONNECTIONS. @default 12 */
  readonly databaseConnections?: number | undefined;
  /** The server that is about to start, which needs connections too. */
  readonly startingServer?: string;
}

/** Beside the engine's pool: lists, and one each for leases, notifications and vacuum. */
const OTHER_CONNECTIONS = READ_CONNECTIONS_MAX + 3;
/** A transaction that is open for longer keeps too many dead rows of a busy queue. */
const TRANSACTION_SECONDS_MAX = 600;
/** Write-ahead log that a replication slot may keep: the default of `max_wal_size`. */
const SLOT_BYTES_MAX = 1024 ** 3;
/** Transactions by which a slot or a standby may hold vacuum back. */
const XMIN_AGE_MAX = 1_000_000;

/** Everything that is wrong with a database; nothing for a healthy one. */
export async function checkDatabase(
  db: Database,
  { databaseConnections = 12, startingServer }: CheckOptions = {},
): Promise<readonly Finding[]> {
  const facts = await factsOf(db);
  const names = facts.may_read_servers ? await runningServers(db) : [];
  const serverCount = new Set([...names, startingServer ?? names[0]]).size;
  const connectionCount = serverCount * (databaseConnections + OTHER_CONNECTIONS);
  return [
    ...(await checkPooler(db, connectionCount)),
    ...checkSettings(facts, connectionCount),
    ...checkPrivileges(facts),
    ...checkStandbys(facts),
    ...checkOldSnapshots(facts),
    ...warning(db.unverifiedSslMode !== undefined, {
      check: "sslmode",
      message: `sslmode=${db.unverifiedSslMode} does not verify that the server is the one in DATABASE_URL.`,
      remedy: "Use sslmode=verify-full, with sslrootcert if its CA is private.",
    }),
  ];
}

/** Reports warnings. @throws AppError invalid_config with all errors */
export async function requireUsableDatabase(
  db: Database,
  options: CheckOptions,
  warn: (text: string, check: string) => void,
): Promise<void> {
  const errors: string[] = [];
  for (const { severity, check, message, remedy } of await checkDatabase(db, options)) {
    if (severity === "error") errors.push(`${message} ${remedy}`);
    else warn(`${message} ${remedy}`, check);
  }
  if (errors.length === 0) return;
  throw new AppError("invalid_config", `Cannot use the database. ${errors.join(" ")}`);
}

function checkSettings(facts: Facts, connectionCount: number): readonly Finding[] {
  const isOff = (check: string, consequence: string): readonly Finding[] =>
    warning(facts.off.includes(check), {
      check,
      message: `${check} is off: ${consequence}.`,
      remedy: `Set ${check} = on.`,
    });
  const encoding = {
    check: "encoding",
    message: `The database has the encoding ${facts.encoding}, which cannot store or search all Unicode text.`,
    remedy: facts.is_installed
      ? "Dump it, and restore it into a database with the encoding UTF8."
      : "Create the database with: create database baton encoding 'UTF8' template template0.",
  };
  return [
    // SQL_ASCII stores any text, and only searches it badly.
    ...(facts.is_installed || facts.encoding === "SQL_ASCII" ? warning : error)(
      facts.encoding !== "UTF8",
      encoding,
    ),
    ...error(facts.is_read_only && !facts.is_standby, {
      check: "read_only",
      message: "default_transaction_read_only is on, so Baton cannot write.",
      remedy: "Turn it off for Baton's role. Some providers turn it on when the disk is full.",
    }),
    // No error: during a failover it is about to be promoted.
    ...warning(facts.is_standby, {
      check: "read_only",
      message: "The server is a standby, so Baton cannot write.",
      remedy: "Name the primary in DATABASE_URL, or all hosts.",
    }),
    ...isOff("fsync", "a power failure can lose accepted jobs and corrupt the database"),
    ...isOff("full_page_writes", "a power failure can corrupt the database"),
    ...isOff("autovacuum", "tables grow without bound and queries get slower"),
    ...isOff("track_counts", "dead rows are not counted, so no vacuum starts"),
    ...warning(facts.connections_max < connectionCount, {
      check: "max_connections",
      message: `PostgreSQL allows this role ${facts.connections_max} connections, and the servers use up to ${connectionCount}.`,
      remedy:
        "Raise max_connections or the connection limit of the role or database, or lower BATON_DATABASE_CONNECTIONS.",
    }),
  ];
}

function checkPrivileges(facts: Facts): readonly Finding[] {
  return [
    ...error(!facts.is_installed && !facts.may_install, {
      check: "privileges",
      message: `The role ${facts.role} may not create Baton's schema or tables.`,
      remedy: `Run as an administrator: create schema baton authorization ${facts.role}; if it exists, make that role its owner.`,
    }),
    // No error: a role with grants runs jobs, and another one may do the maintenance.
    ...warning(facts.foreign_table_count > 0, {
      check: "privileges",
      message: `The role ${facts.role} does not own ${facts.foreign_table_count} of Baton's tables, so it cannot migrate, vacuum or prune them.`,
      remedy: "Connect as their owner, or grant the owner's role to this one.",
    }),
    ...warning(!facts.may_read_statistics, {
      check: "pg_read_all_stats",
      message: `The role ${facts.role} cannot see how old the transactions of other roles are, so no alert tells of them.`,
      remedy: `Run as an administrator: grant pg_read_all_stats to ${facts.role}.`,
    }),
  ];
}

function checkStandbys(facts: Facts): readonly Finding[] {
  if (facts.standby_names === "" || facts.is_standby) return [];
  const neededCount = Number(
    /^\s*(?:any|first)?\s*(\d+)\s*\(/i.exec(facts.standby_names)?.[1] ?? 1,
  );
  const isLocal = facts.synchronous_commit === "local";
  return [
    ...warning(isLocal, {
      check: "synchronous_commit",
      message:
        "synchronous_commit is local: commits do not wait for the standby, and a failover can lose accepted jobs.",
      remedy: "Set synchronous_commit = on for Baton's role.",
    }),
    // No error: servers that start now work as soon as it is back.
    ...warning(!isLocal && facts.standby_count < neededCount, {
      check: "synchronous_standby",
      message: `${facts.standby_count} of ${neededCount} synchronous standbys are connected, so all writes wait.`,
      remedy: "Start the standby, or remove it from synchronous_standby_names.",
    }),
  ];
}

function checkOldSnapshots(facts: Facts): readonly Finding[] {
  const minutes = TRANSACTION_SECONDS_MAX / 60;
  return [
    ...warning(facts.old_pids.length > 0, {
      check: "old_snapshot",
      message: `Transactions older than ${minutes} minutes hold back vacuum, and events if they have written: process ${facts.old_pids.join(", ")}.`,
      remedy: "End them, for example with pg_terminate_backend.",
    }),
    ...warning(facts.old_prepared.length > 0, {
      check: "prepared_transaction",
      message: `Prepared transactions hold back events, notifications and vacuum: ${facts.old_prepared.join(", ")}.`,
      remedy: "End them with commit prepared or rollback prepared.",
    }),
    ...warning(facts.stale_slots.length > 0, {
      check: "replication_slot",
      message: `Replication slots are far behind, and fill the disk or hold back vacuum: ${facts.stale_slots.join(", ")}.`,
      remedy: "Start their consumers, or drop them with pg_drop_replication_slot.",
    }),
  ];
}

function warning(isSo: boolean, finding: Omit<Finding, "severity">): readonly Finding[] {
  return isSo ? [{ severity: "warning", ...finding }] : [];
}

function error(isSo: boolean, finding: Omit<Finding, "severity">): readonly Finding[] {
  return isSo ? [{ severity: "error", ...finding }] : [];
}

interface Facts {
  readonly encoding: string;
  readonly is_read_only: boolean;
  readonly is_standby: boolean;
  readonly off: readonly string[];
  readonly connections_max: number;
  /** Quoted where SQL needs it. */
  readonly role: string;
  readonly is_installed: boolean;
  readonly may_install: boolean;
  readonly may_read_servers: boolean;
  readonly may_read_statistics: boolean;
  readonly foreign_table_count: number;
  readonly synchronous_commit: string;
  readonly standby_names: string;
  /** Those whose state the role may not see count as synchronous. */
  readonly standby_count: number;
  readonly old_pids: readonly number[];
  readonly old_prepared: readonly string[];
  readonly stale_slots: readonly string[];
}

async function factsOf(db: Db): Promise<Facts> {
  const [facts] = await db.query<Facts>(sql`
    with baton as (select oid from pg_namespace where nspname = 'baton'),
    own as (select oid, relname, relowner from pg_class where relnamespace = (select oid from baton) and relkind in ('r', 'p'))
    select current_setting('server_encoding') as encoding,
           current_setting('default_transaction_read_only')::boolean as is_read_only,
           pg_is_in_recovery() as is_standby,
           array(select name from unnest('{fsync,full_page_writes,autovacuum,track_counts}'::text[]) as name
                  where not current_setting(name)::boolean) as off,
           least(current_setting('max_connections')::integer - current_setting('superuser_reserved_connections')::integer,
                 (select nullif(rolconnlimit, -1) from pg_roles where rolname = session_user),
                 (select nullif(datconnlimit, -1) from pg_database where datname = current_database())) as connections_max,
           quote_ident(current_user) as role,
           exists (select from own where relname = 'job') as is_installed,
           coalesce((select has_schema_privilege(oid, 'create') from baton),
                    has_database_privilege(current_database(), 'create')) as may_install,
           coalesce((select has_table_privilege(oid, 'select') and has_schema_privilege((select oid from baton), 'usage')
                       from own where relname = 'server'), false) as may_read_servers,
           pg_has_role('pg_read_all_stats', 'usage') as may_read_statistics,
           (select count(*) from own where not pg_has_role(relowner, 'usage')) as foreign_table_count,
           current_setting('synchronous_commit') as synchronous_commit,
           current_setting('synchronous_standby_names') as standby_names,
           (select count(*) from pg_stat_replication where coalesce(sync_state, 'sync') in ('sync', 'quorum')) as standby_count,
           -- A transaction that has written holds back events from any database of the server.
           array(select pid from pg_stat_activity
                  where backend_type = 'client backend'
                    and (backend_xid is not null or (backend_xmin is not null and datname = current_database()))
                    and xact_start < now() - ${TRANSACTION_SECONDS_MAX}::integer * interval '1 second'
                  order by xact_start
                  limit 10) as old_pids,
           -- A transaction manager that works ends them at once.
           array(select gid from pg_prepared_xacts
                  where prepared < now() - interval '1 second'
                  order by prepared
                  limit 10) as old_prepared,
           array(select slot_name::text from pg_replication_slots
                  where age(xmin) > ${XMIN_AGE_MAX}
                     or age(catalog_xmin) > ${XMIN_AGE_MAX}
                     or wal_status = 'lost'
                     or case when not pg_is_in_recovery() then pg_current_wal_lsn() - restart_lsn > ${SLOT_BYTES_MAX} end
                  order by slot_name
                  limit 10) as stale_slots`);
  assert(facts !== undefined, "a select without a table has a row");
  return facts;
}

async function runningServers(db: Db): Promise<readonly string[]> {
  const rows = await db.query<{ name: string }>(sql`
    select name
      from baton.server
     where stopped_at is null
       and renewed_at > baton.clock() - ${SERVER_DEAD_MS}::integer * interval '1 millisecond'`);
  return rows.map(({ name }) => name);
}
