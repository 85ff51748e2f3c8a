/** Checks what Baton needs of PostgreSQL and cannot set for itself. It changes nothing, and works before the first migration. */
import assert from "node:assert/strict";

import { AppError } from "../base/errors.ts";
import type { Finding } from "../base/finding.ts";
import { SERVER_LEASE_MS_DEFAULT } from "../base/limits.ts";
import { checkPublications } from "./application/publications.ts";
import { CONNECTIONS_MIN, connectionsTaken, connectionsWanted } from "./connection-budget.ts";
import type { Database, Db } from "./db.ts";
import { isWithheld } from "./errors.ts";
import { checkUrl } from "./login/check-url.ts";
import { SharedSessions } from "./pooler.ts";
import { providerRemedy } from "./providers.ts";
import { sql, type Statement } from "./sql.ts";

export interface CheckOptions {
  /** BATON_DATABASE_CONNECTIONS. @default 12 */
  readonly databaseConnections?: number | undefined;
  /** The server that is about to start, which needs connections too. */
  readonly startingServer?: string;
  /** The most that an embedded server may use: see `Seat` in server-pools.ts. */
  readonly connectionsMax?: number | undefined;
  /** What the server has, if that is known. Otherwise the check opens connections to find out how many are free. */
  readonly connectionCount?: number | undefined;
}

/** A transaction that is open for longer keeps too many dead rows of a busy queue. */
export const TRANSACTION_SECONDS_MAX = 600;
/** One that has written also delays all events and notifications. */
const WRITER_SECONDS_MAX = 30;
/** Write-ahead log that a replication slot may keep: the default of `max_wal_size`. */
const SLOT_BYTES_MAX = 1024 ** 3;
/** Transactions by which a slot or a standby may hold vacuum back. */
const XMIN_AGE_MAX = 1_000_000;

/** Everything that is wrong with a database; nothing for a healthy one. */
export async function checkDatabase(
  db: Database,
  options: CheckOptions = {},
): Promise<readonly Finding[]> {
  try {
    return (await examine(db, options)).findings;
  } catch (failure) {
    if (!(failure instanceof SharedSessions)) throw failure;
    return error(true, { check: "pooler", ...failure.finding });
  }
}

async function examine(
  db: Database,
  {
    databaseConnections = 12,
    startingServer,
    connectionsMax = Infinity,
    connectionCount: knownCount,
  }: CheckOptions,
): Promise<{ readonly findings: readonly Finding[]; readonly connectionCount: number }> {
  const facts = await factsOf(db);
  const names = facts.may_read_servers ? await runningServers(db) : [];
  const serverCount = new Set([...names, startingServer ?? names[0]]).size;
  const wantedCount = Math.min(connectionsMax, connectionsWanted(databaseConnections));
  // The 1 is the connection that runs this check.
  const allowedCount = Math.min(wantedCount, Math.max(0, facts.free_count) + 1);
  const freeCount = knownCount ?? (await db.poolerRoom(allowedCount - 1)) + 1;
  const connectionCount = knownCount ?? connectionsTaken(wantedCount, freeCount);
  const isLimitLow = facts.connections_max < serverCount * wantedCount;
  const use =
    freeCount < CONNECTIONS_MIN
      ? `A server that starts now needs ${CONNECTIONS_MIN}, and stalls with the ${freeCount} that are free.`
      : `A server needs ${CONNECTIONS_MIN}, and uses ${connectionCount} here.`;
  const findings = [
    ...warning(connectionCount < wantedCount && (!isLimitLow || freeCount < allowedCount), {
      check: "pool_size",
      message:
        knownCount === undefined
          ? `Only ${freeCount} connections could be opened. ${use}`
          : `Connections are scarce, so this server uses only ${connectionCount}.`,
      remedy: `For full throughput, raise the pool size or connection limit so that each server can have at least ${wantedCount}, or lower BATON_DATABASE_CONNECTIONS.`,
    }),
    ...(await checkUrl(db, facts.is_installed)),
    ...checkSettings(facts, db.url()),
    ...warning(isLimitLow, {
      check: "max_connections",
      message: `PostgreSQL allows this role ${facts.connections_max} connections, and the servers could use ${serverCount * wantedCount}. ${use}`,
      remedy:
        "For full throughput, raise max_connections or the connection limit of the role or database, or lower BATON_DATABASE_CONNECTIONS.",
    }),
    ...checkPrivileges(facts),
    ...(await checkPublications(db, facts.is_installed)),
    ...checkStandbys(facts),
    ...checkOldSnapshots(facts),
  ];
  return { findings, connectionCount };
}

/** Reports warnings. @returns how many connections the server may use @throws AppError invalid_config with all errors */
export async function requireUsableDatabase(
  db: Database,
  options: CheckOptions,
  warn: (text: string, check: string) => void,
): Promise<number> {
  const { findings, connectionCount } = await examine(db, options);
  const errors: string[] = [];
  for (const { severity, check, message, remedy } of findings) {
    if (severity === "error") errors.push(`${message} ${remedy}`);
    else warn(`${message} ${remedy}`, check);
  }
  if (errors.length === 0) return connectionCount;
  throw new AppError("invalid_config", `Cannot use the database. ${errors.join(" ")}`);
}

function checkSettings(facts: Facts, url: string | undefined): readonly Finding[] {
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
    // Only a warning: during a failover, this standby may be about to be promoted.
    ...warning(facts.is_standby, {
      check: "read_only",
      message: "The server is a standby, so Baton cannot write.",
      remedy: providerRemedy(url, "standby") ?? "Name the primary in DATABASE_URL, or all hosts.",
    }),
    ...(facts.is_neon
      ? []
      : [
          ...isOff("fsync", "a power failure can lose accepted jobs and corrupt the database"),
          ...isOff("full_page_writes", "a power failure can corrupt the database"),
        ]),
    ...isOff("autovacuum", "tables grow without bound and queries get slower"),
    ...isOff("track_counts", "dead rows are not counted, so no vacuum starts"),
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
    // Only a warning: servers that start now work as soon as the standby is back.
    ...warning(!isLocal && facts.standby_count < neededCount, {
      check: "synchronous_standby",
      message: `${facts.standby_count} of ${neededCount} synchronous standbys are connected, so all writes wait.`,
      remedy: "Start the standby, or remove it from synchronous_standby_names.",
    }),
  ];
}

function checkOldSnapshots(facts: Facts): readonly Finding[] {
  return [
    ...warning(facts.old_transactions.length > 0, {
      check: "old_snapshot",
      message: `Long transactions hold back vacuum, and events and notifications if they have written: ${facts.old_transactions.join("; ")}.`,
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
  /** Neon's storage makes commits durable, and not the disk of its PostgreSQL. */
  readonly is_neon: boolean;
  readonly connections_max: number;
  /** Connections that PostgreSQL would grant now. */
  readonly free_count: number;
  /** Quoted where SQL needs it. */
  readonly role: string;
  readonly is_installed: boolean;
  readonly may_install: boolean;
  readonly may_read_servers: boolean;
  readonly may_read_statistics: boolean;
  readonly foreign_table_count: number;
  readonly synchronous_commit: string;
  readonly standby_names: string;
  /** Those whose state the role may not see count as synchronous. Infinite when it may see none. */
  readonly standby_count: number;
  readonly old_transactions: readonly string[];
  readonly old_prepared: readonly string[];
  readonly stale_slots: readonly string[];
}

async function factsOf(db: Db): Promise<Facts> {
  const [facts] = await db.query<Omit<Facts, "standby_count" | "old_prepared" | "stale_slots">>(sql`
    with baton as (select oid from pg_namespace where nspname = 'baton'),
    own as (select oid, relname, relowner from pg_class where relnamespace = (select oid from baton) and relkind in ('r', 'p')),
    session as (select datname, usename from pg_stat_activity where datname is not null and usename is not null),
    bound (most, used) as (
      select current_setting('max_connections')::integer - current_setting('superuser_reserved_connections')::integer,
             (select count(*) from session)
      union all
      select rolconnlimit, (select count(*) from session where usename = rolname) from pg_roles where rolname = session_user
      union all
      select datconnlimit, (select count(*) from session where datname = current_database())
        from pg_database where datname = current_database()
    )
    select current_setting('server_encoding') as encoding,
           current_setting('default_transaction_read_only')::boolean as is_read_only,
           pg_is_in_recovery() as is_standby,
           array(select name from unnest('{fsync,full_page_writes,autovacuum,track_counts}'::text[]) as name
                  where not current_setting(name)::boolean) as off,
           coalesce(current_setting('neon.timeline_id', true), current_setting('neon.tenant_id', true)) is not null
             or to_regrole('neon_superuser') is not null as is_neon,
           (select min(most) from bound where most >= 0) as connections_max,
           (select min(most - used) from bound where most >= 0) as free_count,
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
           -- A transaction that has written holds back events from any database of the server.
           array(select format('process %s (user %s, application %L, database %s, %s s, %s, %s)', pid, usename, application_name, datname,
                               floor(extract(epoch from now() - xact_start)), state,
                               case when backend_xid is null then 'only a snapshot' else 'has written' end)
                   from pg_stat_activity
                  where backend_type = 'client backend'
                    and (backend_xid is not null or (backend_xmin is not null and datname = current_database()))
                    and xact_start < now() - interval '1 second'
                          * case when backend_xid is null then ${TRANSACTION_SECONDS_MAX}::integer else ${WRITER_SECONDS_MAX}::integer end
                  order by xact_start
                  limit 10) as old_transactions`);
  assert(facts !== undefined, "a select without a table has a row");
  const standbys = await namesIfAllowed(
    db,
    sql`
    select pid::text as name from pg_stat_replication where coalesce(sync_state, 'sync') in ('sync', 'quorum')`,
  );
  // A working transaction manager ends its prepared transactions at once, so one second already counts as old.
  const prepared = await namesIfAllowed(
    db,
    sql`
    select format('%s (user %s, database %s, %s s)', gid, owner, database, floor(extract(epoch from now() - prepared))) as name
      from pg_prepared_xacts where prepared < now() - interval '1 second' order by prepared limit 10`,
  );
  const slots = (isFarBehind: Statement): Statement => sql`
    select slot_name::text as name from pg_replication_slots
     where age(xmin) > ${XMIN_AGE_MAX} or age(catalog_xmin) > ${XMIN_AGE_MAX} or wal_status = 'lost' or ${isFarBehind}
     order by slot_name
     limit 10`;
  const stale =
    (await namesIfAllowed(
      db,
      slots(sql`pg_current_wal_lsn() - restart_lsn > ${SLOT_BYTES_MAX}`),
    )) ?? (await namesIfAllowed(db, slots(sql`false`)));
  return {
    ...facts,
    standby_count: standbys?.length ?? Infinity,
    old_prepared: prepared ?? [],
    stale_slots: stale ?? [],
  };
}

/** @returns undefined where a provider withholds what the statement reads */
async function namesIfAllowed(
  db: Db,
  statement: Statement,
): Promise<readonly string[] | undefined> {
  try {
    return (await db.query<{ name: string }>(statement)).map(({ name }) => name);
  } catch (failure) {
    if (!isWithheld(failure)) throw failure;
    return undefined;
  }
}

async function runningServers(db: Db): Promise<readonly string[]> {
  const rows = await db.query<{ name: string }>(sql`
    select name
      from baton.server
     where stopped_at is null
       and renewed_at > baton.clock() - ${SERVER_LEASE_MS_DEFAULT}::integer * interval '1 millisecond'`);
  return rows.map(({ name }) => name);
}
