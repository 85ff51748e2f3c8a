/** Finds a connection pooler between Baton and PostgreSQL, and tests whether Baton can work through it. */
import type pg from "pg";

import type { Finding } from "../base/finding.ts";
import type { Database } from "./db.ts";
import { isConnectionError } from "./errors.ts";
import { sql } from "./sql.ts";

/** @param connectionCount what all servers together may open */
export async function checkPooler(
  db: Database,
  connectionCount: number,
): Promise<readonly Finding[]> {
  const clients: pg.Client[] = [];
  const connect = async (): Promise<pg.Client> => {
    const client = await db.connect("baton check");
    clients.push(client);
    return client;
  };
  try {
    const first = await connect();
    // A pooler makes up the process id that it tells its clients.
    if ((await pidOf(first)) === Reflect.get(first, "processID")) return [];
    if (await areSessionsShared(first, await connect())) return [TRANSACTION_POOLING];
    // Connections that the pooler has open already count, so this seldom opens many.
    while (clients.length < connectionCount && (await backendCount(db)) < connectionCount) {
      await connect();
    }
    return [];
  } catch (error) {
    if (!isConnectionError(error)) throw error;
    return [poolTooSmall(await backendCount(db), connectionCount)];
  } finally {
    await Promise.all(clients.map((client) => client.end()));
  }
}

const TRANSACTION_POOLING: Finding = {
  severity: "error",
  check: "pooler",
  message:
    "The connection pooler runs in transaction or statement mode. Baton needs a session for each connection, for its " +
    "settings, prepared statements and LISTEN.",
  remedy:
    "Set pool_mode = session for Baton's database or user, or connect to PostgreSQL directly.",
};

function poolTooSmall(openCount: number, connectionCount: number): Finding {
  return {
    severity: "warning",
    check: "pool_size",
    message: `Only ${openCount} connections could be opened, and the servers use up to ${connectionCount}. Under load they stall.`,
    remedy: `Raise the pooler's pool size to at least ${connectionCount}, or lower BATON_DATABASE_CONNECTIONS.`,
  };
}

/** A pooler that reuses the latest session gives both clients the same; one that takes turns gives one client several. */
async function areSessionsShared(first: pg.Client, second: pg.Client): Promise<boolean> {
  const firsts = new Set<number | undefined>();
  const seconds = new Set<number | undefined>();
  for (let round = 0; round < 3; round += 1) {
    firsts.add(await pidOf(first)).add(await pidOf(first));
    seconds.add(await pidOf(second));
  }
  return firsts.size > 1 || seconds.size > 1 || !firsts.isDisjointFrom(seconds);
}

async function pidOf(client: pg.Client): Promise<number | undefined> {
  return (await client.query<{ pid: number }>("select pg_backend_pid() as pid")).rows[0]?.pid;
}

async function backendCount(db: Database): Promise<number> {
  const rows = await db.query(sql`
    select from pg_stat_activity where datname = current_database() and usename = session_user`);
  return rows.length;
}
