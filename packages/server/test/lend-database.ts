import assert from "node:assert/strict";

import type pg from "pg";

import type { Database } from "../src/db/db.ts";

/** A view of a pool. After its end it behaves as `closed`, so that what a test has left running cannot reach the next test. */
export function lend(
  pool: Database,
  closed: Database,
): { database: Database; end(): Promise<void> } {
  let target = pool;
  const pending = new Set<Promise<unknown>>();
  const clients: pg.Client[] = [];
  const track = <Result>(call: Promise<Result>): Promise<Result> => {
    const forget = (): void => void pending.delete(call);
    pending.add(call);
    call.then(forget, forget);
    return call;
  };
  const end = async (): Promise<void> => {
    if (target === closed) return;
    target = closed;
    for (const client of clients.splice(0)) client.connection.stream.destroy();
    await Promise.allSettled(pending);
    pool.checkConnections(async () => undefined);
  };
  const connect = async (name: string): Promise<pg.Client> => {
    assert(target === pool, "The test's database is closed.");
    const client = await pool.connect(name);
    clients.push(client);
    return client;
  };
  const database: Database = {
    ...pool,
    query: (statement, name) => track(target.query(statement, name)),
    transaction: (work) => track(target.transaction(work)),
    connect: (name) => track(connect(name)),
    checkConnections: (check) => target.checkConnections(check),
    abandon: () => target.abandon(),
    close: end,
  };
  return { database, end };
}
