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
const SEATED_PIDS = sql`select pid from pg_locks where locktype = 'advisory' and classid = ${LOCK_CLASS} and granted`;

/** An embedded server, as other replicas reach it. */
export interface Peer {
  readonly publicKey: string;
  readonly host: string;
  readonly port: number;
}

/** @returns false when all are taken */
export async function seatTake(session: pg.Client, count: number): Promise<boolean> {
  const rows = await run(
    session,
    sql`
    select set_config('idle_session_timeout', ${String(SEAT_TIMEOUT_MS)}, false)
      from generate_series(1, ${count}::integer) as seat
     where pg_try_advisory_lock(${LOCK_CLASS}::integer, seat)
     limit 1`,
  );
  return rows.length > 0;
}

export async function seatRenew(session: pg.Client): Promise<void> {
  await run(session, sql`select`);
}

/** Lists the server that has this session's seat, and forgets replicas that are gone. */
export async function peerPut(session: pg.Client, { publicKey, host, port }: Peer): Promise<void> {
  await run(
    session,
    sql`
    with forgotten as (
      delete from baton.embedded_peer
       where public_key <> ${publicKey} and created_at < now() - interval '1 hour'
         and coalesce(backend_pid, 0) not in (${SEATED_PIDS})
    )
    insert into baton.embedded_peer (public_key, backend_pid, host, port)
    values (${publicKey}, pg_backend_pid(), ${host}, ${port})
    on conflict (public_key) do update set backend_pid = excluded.backend_pid, host = excluded.host, port = excluded.port`,
  );
}

/** The servers that have seats and are ready, in random order. None while the first one migrates. */
export function peerList(session: pg.Client): Promise<readonly Peer[]> {
  return run<Peer>(
    session,
    sql`
    select public_key as "publicKey", host, port
      from baton.embedded_peer
     where backend_pid in (${SEATED_PIDS})
     order by random()`,
  ).catch((error: unknown) => {
    if (errorCode(error) !== UNDEFINED_TABLE) throw error;
    return [];
  });
}

/** Proves to a server that the owner of this key can write to the database. */
export async function ticketPut(session: pg.Client, publicKey: string): Promise<void> {
  await run(
    session,
    sql`insert into baton.embedded_peer (public_key) values (${publicKey}) on conflict do nothing`,
  );
}

/** @returns whether there was one */
export async function ticketRedeem(session: pg.Client, publicKey: string): Promise<boolean> {
  const rows = await run(
    session,
    sql`delete from baton.embedded_peer where public_key = ${publicKey} and backend_pid is null returning 1`,
  );
  return rows.length > 0;
}

async function run<Row extends object>(
  session: pg.Client,
  statement: Statement,
): Promise<readonly Row[]> {
  const { text, values } = statement.compile();
  return (await answerWithin(session, CONNECT_MS_MAX, () => session.query<Row>(text, values))).rows;
}
