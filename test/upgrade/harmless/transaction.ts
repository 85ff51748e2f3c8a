import type pg from "pg";

import type { Site } from "./site.ts";

/** Runs `work` in a transaction of the application, and commits unless it throws. */
export async function inTransaction<Result>(
  pool: pg.Pool,
  work: (tx: pg.PoolClient) => Promise<Result>,
): Promise<Result> {
  const tx = await pool.connect();
  try {
    await tx.query("begin");
    const result = await work(tx);
    await tx.query("commit");
    return result;
  } finally {
    // Closing the connection rolls back what was not committed.
    tx.release(true);
  }
}

/** A database of the application, with an outbox. */
export async function anOutbox(site: Site) {
  const database = await site.database();
  await site.sdk.createOutbox(database.pool).install();
  return database;
}

/** Relays an outbox until the program ends. @param connection options of a client */
export function relay(site: Site, pool: pg.Pool, connection: object = site.connection): void {
  const stop = new AbortController();
  const relaying = site.sdk.createOutbox(pool).relay({ ...connection, signal: stop.signal });
  site.stage.after(() => {
    stop.abort();
    return relaying;
  });
}
