/** A backup's snapshot, and the measure of the work that its dead rows cause. */
import type { Database } from "../src/db/db.ts";
import { sql } from "../src/db/sql.ts";

export async function holdSnapshot(db: Database): Promise<AsyncDisposable> {
  const backup = await db.connect("backup");
  await backup.query("set idle_in_transaction_session_timeout = 0");
  await backup.query("begin isolation level repeatable read");
  await backup.query("select 1");
  return { [Symbol.asyncDispose]: () => backup.end() };
}

/** The pages of a table and its indexes that have been read. The database must have one connection, whose counts this reports. */
export async function pagesRead(db: Database, table: string): Promise<number> {
  await db.query(sql`select pg_stat_force_next_flush()`);
  const [row] = await db.query<{ count: number }>(sql`
    select heap_blks_hit + heap_blks_read + idx_blks_hit + idx_blks_read as count
      from pg_statio_user_tables where relid = ${`baton.${table}`}::regclass`);
  return row?.count ?? NaN;
}
