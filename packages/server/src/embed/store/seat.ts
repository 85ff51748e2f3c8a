/** Statements about seats, which bound the embedded servers of a database. A seat is an advisory lock of a session. */
import type pg from "pg";

import { answerWithin } from "../../db/connection-watch.ts";
import { errorCode } from "../../db/error-code.ts";
import { CONNECT_MS_MAX } from "../../db/session.ts";
import { sql, type Statement } from "../../db/sql.ts";

/** PostgreSQL ends a session that is silent for this long, so a frozen or vanished server frees its seat. */
export const SEAT_TIMEOUT_MS = 20_000;
// "bato" in ASCII.
const LOCK_CLASS = 0x62_61_74_6f;
const UNDEFINED_TABLE = "42P01";
/** Only of this database: a copy in the same cluster has the rows of its original's servers, and must not connect to them. */
const pidsOf = (lockClass: number): Statement =>
  sql`select pid from pg_locks
       where locktype = 'advisory' and classid = ${lockClass} and granted
         and database = (select oid from pg_database where datname = current_database())`;

/** An embedded server, as other replicas reach it. */
export interface Peer {
  readonly publicKey: string;
  readonly host: string;
  readonly port: number;
}

/** The lowest of the limits of the cluster, the role and the database. */
export async function connectionLimit(session: pg.Client): Promise<number> {
  const [row] = await run<{ count: number }>(
    session,
    sql`
    select least(current_setting('max_connections')::integer - current_setting('superuser_reserved_connections')::integer
                   - coalesce(current_setting('reserved_connections', true)::integer, 0),
                 (select nullif(rolconnlimit, -1) from pg_roles where rolname = session_user),
                 (select nullif(datconnlimit, -1) from pg_database where datname = current_database())) as count`,
  );
  return row?.count ?? Infinity;
}

/** Whether a dump may be loading. The state of another role's session can be hidden. */
export async function isRestoring(session: pg.Client): Promise<boolean> {
  const rows = await run(
    session,
    sql`
    select from pg_stat_activity
     where datname = current_database()
       and (application_name = 'pg_restore'
            or application_name = 'psql' and coalesce(state <> 'idle' or state_change > now() - interval '1 second', true))`,
  );
  return rows.length > 0;
}

/**
 * Takes one of `count` advisory locks for this session, and sets its idle timeout.
 *
 * @param release 0 for the seats. Any other number selects separate locks, which count only the servers of that release
 * @returns false when all are taken
 */
export async function seatTake(session: pg.Client, count: number, release = 0): Promise<boolean> {
  const rows = await run(
    session,
    sql`
    select set_config('idle_session_timeout', ${String(SEAT_TIMEOUT_MS)}, false)
      from generate_series(1, ${count}::integer) as seat
     where pg_try_advisory_lock(${LOCK_CLASS + release}::integer, seat)
     limit 1`,
  );
  return rows.length > 0;
}

/** Like any statement, it also resets the session's idle timeout, and so renews the seat. */
export async function hasOutbox(session: pg.Client): Promise<boolean> {
  return (
    (await run(session, sql`select where to_regnamespace('baton_outbox') is not null`)).length > 0
  );
}

/** Lists the server that has this session's seat, and forgets replicas that are gone. */
export async function peerPut(session: pg.Client, { publicKey, host, port }: Peer): Promise<void> {
  await run(
    session,
    sql`
    with forgotten as (
      delete from baton.embedded_peer
       where public_key <> ${publicKey} and created_at < now() - interval '1 hour'
         and coalesce(backend_pid, 0) not in (${pidsOf(LOCK_CLASS)})
    )
    insert into baton.embedded_peer (public_key, backend_pid, host, port)
    values (${publicKey}, pg_backend_pid(), ${host}, ${port})
    on conflict (public_key) do update set backend_pid = excluded.backend_pid, host = excluded.host, port = excluded.port`,
  );
}

/** The servers that have seats and are ready, in random order, but first those with one of these secrets keys. None while the first one migrates. */
export function peerList(
  session: pg.Client,
  release: number,
  keyIds: readonly string[],
): Promise<readonly Peer[]> {
  return run<Peer>(
    session,
    sql`
    select public_key as "publicKey", host, port
      from baton.embedded_peer
     where backend_pid in (${pidsOf(LOCK_CLASS + release)})
     -- Through JSON, because this runs before the migrations, and schemas before 0180 lack the column.
     order by (to_jsonb(embedded_peer)->'key_ids' ?| ${keyIds}::text[]) is true desc, random()`,
  ).catch((error: unknown) => {
    if (errorCode(error) !== UNDEFINED_TABLE) throw error;
    return [];
  });
}

/** Writes a ticket: a row by which a replica proves to a server that it can write to the database, and so may forward to it. */
export async function ticketPut(session: pg.Client, publicKey: string): Promise<void> {
  await run(
    session,
    sql`insert into baton.embedded_peer (public_key) values (${publicKey}) on conflict do nothing`,
  );
}

/** Adds the fingerprints of a replica's secrets keys to its row. */
export async function peerKeysPut(
  session: pg.Client,
  publicKey: string,
  keyIds: readonly string[],
): Promise<void> {
  await run(
    session,
    sql`update baton.embedded_peer set key_ids = ${keyIds}::text[] where public_key = ${publicKey}`,
  );
}

/** @returns the fingerprints of the guest's secrets keys, or undefined if it has no ticket */
export async function ticketRedeem(
  session: pg.Client,
  publicKey: string,
): Promise<readonly string[] | undefined> {
  const [row] = await run<{ keyIds: string[] }>(
    session,
    sql`
    delete from baton.embedded_peer where public_key = ${publicKey} and backend_pid is null
    returning coalesce(key_ids, '{}') as "keyIds"`,
  );
  return row?.keyIds;
}

async function run<Row extends object>(
  session: pg.Client,
  statement: Statement,
): Promise<readonly Row[]> {
  const { text, values } = statement.compile();
  return (await answerWithin(session, CONNECT_MS_MAX, () => session.query<Row>(text, values))).rows;
}
