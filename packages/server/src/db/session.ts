/**
 * What Baton relies on in every session, whatever the server, the database or the role have as defaults. Sent as statements,
 * since poolers refuse startup options that they do not know.
 */
import assert from "node:assert/strict";

import type pg from "pg";

import { answerWithin } from "./connection-watch.ts";
import { asConnectionError, isWithheld } from "./errors.ts";
import { sql, Statement, type Db } from "./sql.ts";

/** Timeout for a new connection, and for the wait for a free one. */
export const CONNECT_MS_MAX = 5_000;

export interface SessionOptions {
  /** To assume after the login. */
  readonly role?: string | undefined;
  /** A statement that takes longer is cancelled by PostgreSQL. Absent: none is. */
  readonly statementMsMax?: number | undefined;
  /** The same for its wait for a lock. */
  readonly lockMsMax?: number | undefined;
  /** steady: for batches by key, plans that do not depend on statistics; fresh: for filters and lists. Default steady. */
  readonly planning?: "steady" | "fresh" | undefined;
}

/** A session as PostgreSQL identifies it: pids are used again. */
export interface Session {
  readonly pid: number;
  /** Text, as a `Date` has no microseconds. */
  readonly startedAt: string;
  /** Its `application_name`, which a pooler resets before it hands the session to another client. */
  readonly name: string;
}

/**
 * What statements and their results mean. Limits take a lock and expect the next statement to see newer commits, which only
 * read committed does. A policy that would hide rows fails the statement. A warning tells of a commit that no standby has.
 *
 * `default_transaction_read_only` is left alone: operators and providers stop writes with it on purpose.
 */
const MEANINGS = `
  set default_transaction_isolation = 'read committed';
  set datestyle = 'ISO, MDY';
  set intervalstyle = postgres;
  set timezone = 'UTC';
  set extra_float_digits = 1;
  set bytea_output = hex;
  set standard_conforming_strings = on;
  set array_nulls = on;
  set transform_null_equals = off;
  set row_security = off;
  set client_min_messages = warning;`;

const DURABILITY = `
  select set_config('synchronous_commit', replace(current_setting('synchronous_commit'), 'off', 'on'), false);`;

/**
 * Baton bounds its own waits. PostgreSQL's side notices a server that froze or vanished, and frees its locks and connections.
 * Transactions wait for their client for milliseconds only. Unix sockets ignore what is about TCP.
 */
const TIMEOUTS = `
  set idle_session_timeout = 0;
  select set_config('transaction_timeout', '0', false) where current_setting('transaction_timeout', true) is not null;
  set idle_in_transaction_session_timeout = '10s';
  set tcp_keepalives_idle = 10;
  set tcp_keepalives_interval = 5;
  set tcp_keepalives_count = 3;
  set tcp_user_timeout = '20s';
  do $$
  begin
    set client_connection_check_interval = '2s';
  exception when invalid_parameter_value then
    null; -- PostgreSQL on Windows cannot check, and refuses.
  end $$;`;

/**
 * The tables of a queue change faster than statistics: `baton.job` was empty when they were taken, and has a million rows
 * now, or the other way round. So the engine leaves PostgreSQL no choice that depends on them. Its statements name rows by
 * key, find them by index, and join batches by hash; nested loops over two batches, and scans of a whole table or index,
 * remain for where nothing else is possible. With statistics of an empty table, ending 1,000 attempts took 250 ms instead
 * of 15. Plans are made once for each connection: making one takes up to 3 ms.
 */
const STEADY_PLANS = `
  set enable_seqscan = off;
  set enable_bitmapscan = off;
  set enable_nestloop = off;
  set plan_cache_mode = force_generic_plan;`;

/** Values above 2 KiB are compressed, and the default, pglz, takes longer than all else that a job costs. Each value names its method. */
const COMPRESSION = `
  do $$
  begin
    set default_toast_compression = lz4;
  exception when invalid_parameter_value then
    null; -- This PostgreSQL was built without it.
  end $$;`;

/** An assumed role may neither see nor end the sessions of its login. */
const AS_LOGIN = "set local role none";

/** Applies the settings to a new connection, in one round trip. @param name not a startup option, which PgBouncer leaves in shared sessions */
export async function prepareSession(
  client: pg.Client,
  name: string,
  { role, planning, statementMsMax = 0, lockMsMax = 0 }: SessionOptions,
): Promise<Session> {
  const results = await answerWithin(client, CONNECT_MS_MAX, () =>
    // Disabled nodes look expensive to PostgreSQL before 18, which must not start the JIT compiler.
    client.query<Session>(`
      set statement_timeout = ${statementMsMax};
      set lock_timeout = ${lockMsMax};
      set jit = off;
      ${TIMEOUTS} ${MEANINGS} ${DURABILITY} ${COMPRESSION} ${planning === "fresh" ? "" : STEADY_PLANS}
      ${role === undefined ? "" : `set role ${client.escapeIdentifier(role)};`}
      ${AS_LOGIN};
      select pid, backend_start::text as "startedAt", set_config('application_name', ${client.escapeLiteral(name)}, false) as name
        from pg_stat_activity where pid = pg_backend_pid()`),
  );
  // Several statements have several results, which the types do not know.
  const session = [results].flat().at(-1)?.rows[0];
  assert(session !== undefined, "every session can see itself");
  return session;
}

/** The same for one transaction that only reads, in one snapshot. Nothing stays in the session. */
export function settingsOfRead(
  client: pg.Client,
  { role, statementMsMax = 0, lockMsMax = 0 }: SessionOptions,
): string {
  return `
    set transaction isolation level repeatable read, read only;
    set local statement_timeout = ${statementMsMax};
    set local lock_timeout = ${lockMsMax};
    set local idle_in_transaction_session_timeout = '10s';
    set local jit = off;
    ${MEANINGS.replaceAll(" set ", " set local ")}
    ${role === undefined ? "" : `set local role ${client.escapeIdentifier(role)};`}`;
}

/**
 * Ends sessions whose connections broke. PostgreSQL may not have started their last statements yet, and must not do so after
 * these were repeated: a job that was inserted again, and has ended since, would be inserted once more.
 */
export async function endSessions(db: Db, broken: Set<Session>): Promise<void> {
  const sessions = [...broken];
  // Materialized: as a condition on all sessions, the function could end others too.
  const found = sql`
    with session as materialized (
      select pid
        from pg_stat_activity
        join unnest(
               ${sessions.map((session) => session.pid)}::integer[],
               ${sessions.map((session) => session.startedAt)}::timestamptz[],
               ${sessions.map((session) => session.name)}::text[]
             ) as broken(pid, backend_start, application_name) using (pid, backend_start, application_name)
       -- A pooler in between may have given the session to this connection.
       where pid <> pg_backend_pid()
    )`;
  const asLogin = async (statement: Statement): Promise<readonly object[]> => {
    await db.query(new Statement([`begin; ${AS_LOGIN}`], []));
    try {
      return await db.query(statement);
    } finally {
      await db.query(sql`rollback`);
    }
  };
  await asLogin(sql`${found} select pg_terminate_backend(pid) from session`).catch(
    async (error: unknown) => {
      if (!isWithheld(error)) throw error;
      // PostgreSQL ends them when it notices the break, see TIMEOUTS.
      if ((await asLogin(sql`${found} select from session`)).length > 0)
        throw asConnectionError(new Error("The session of a broken connection has not ended yet"));
    },
  );
  for (const session of sessions) broken.delete(session);
}
