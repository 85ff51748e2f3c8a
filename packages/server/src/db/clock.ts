import type { Database, Db } from "./db.ts";
import { sql, type Statement } from "./sql.ts";

/** An instant as Unix milliseconds. Half a microsecond is added, or a floating-point error could round an exact millisecond down. */
export const ms = (instant: Statement): Statement =>
  sql`floor(date_part('epoch', ${instant}) * 1000 + 0.0005)::bigint`;

/** The database's clock, in milliseconds since 1970. */
export async function clockMs(db: Db): Promise<number> {
  const [row] = await db.query<{ readonly now_ms: number }>(
    sql`select ${ms(sql`baton.clock()`)} as now_ms`,
    "clock_ms",
  );
  return row?.now_ms ?? Date.now();
}

/** The real time by the clock of the database, Unix time. */
export async function clockNow(db: Db): Promise<number> {
  const [row] = await db.query<{ ms: number }>(
    sql`select (extract(epoch from clock_timestamp()) * 1000)::bigint as ms`,
  );
  if (row === undefined) throw new Error("a select without a table gave no row");
  return row.ms;
}

/** Moves the clock of a throw-away database forward: from now on `baton.clock()` is ahead of the real time. */
export async function clockSkip(db: Database, skippedMs: number): Promise<void> {
  await db.transaction(async (tx) => {
    await tx.query(sql`create table if not exists baton.clock_skip (ms bigint not null)`);
    await tx.query(sql`insert into baton.clock_skip values (${skippedMs})`);
    await tx.query(sql`
      create or replace function baton.clock() returns timestamptz
        language sql stable parallel safe
        as 'select now() + (select sum(ms) from baton.clock_skip) * interval ''1 ms'''`);
  });
}
