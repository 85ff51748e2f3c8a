/** What the scenario `features` adds to a plain job. */
import { randomUUID } from "node:crypto";

import type pg from "pg";

export const FEATURES = [
  "plain",
  "idempotency key",
  "8 KiB",
  "transaction",
  "limit",
  "ordered",
  "event",
] as const;
export type Feature = (typeof FEATURES)[number];

export const KEY_COUNT = 1_000;
export const CONNECTIONS = 10;
/** The database of Baton's outbox. */
export const DATABASE_VARIABLE = "BENCH_DATABASE_URL";

/** The lines of an order, which compress as real ones do. */
export const LINES: readonly object[] = Array.from({ length: 75 }, (_, n) => ({
  id: randomUUID(),
  title: `Article number ${n} of the order`,
  count: n,
  cents: 1_999 + n,
}));

export async function inTransaction(
  pool: pg.Pool,
  work: (tx: pg.PoolClient) => Promise<unknown>,
): Promise<void> {
  const tx = await pool.connect();
  try {
    await tx.query("begin");
    await work(tx);
    await tx.query("commit");
  } finally {
    tx.release();
  }
}
