/** Statements that wait for a lock, by which tests order concurrent transactions. */
import type pg from "pg";

import { sql, type Db } from "../src/db/sql.ts";
import { onServer } from "./run-postgres.ts";
import { until } from "./until.ts";

interface Waits {
  /** Only waits for this table as a whole. */
  readonly table?: string;
  /** Only statements that began at least this long ago. */
  readonly olderThanMs?: number;
}

/** Counts the waiting statements of one database. Do not ask in a transaction, which sees the same sessions until its end. */
export async function lockWaitCount(
  database: Db | pg.ClientConfig,
  { table, olderThanMs = 0 }: Waits = {},
): Promise<number> {
  const statement = sql`
    select from pg_locks join pg_stat_activity using (pid)
     where datname = current_database() and not granted
       and (${table ?? null}::regclass is null or relation = ${table ?? null}::regclass)
       and query_start <= clock_timestamp() - ${olderThanMs}::integer * interval '1 millisecond'`;
  if ("query" in database) return (await database.query(statement)).length;
  const { text, values } = statement.compile();
  return (await onServer(database, (client) => client.query(text, [...values]))).rows.length;
}

/** Waits until at least `count` statements wait for a lock. */
export function untilLockWaits(
  database: Db | pg.ClientConfig,
  { count = 1, ...waits }: Waits & { readonly count?: number } = {},
): Promise<void> {
  return until(async () => (await lockWaitCount(database, waits)) >= count);
}
