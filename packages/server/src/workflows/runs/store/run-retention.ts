/** Statements that delete what expired runs have left in other tables. engine/retention decides when a run expires. */
import { jobIdBefore } from "../../../base/job-id.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";

const TABLES_OF_RUNS = {
  run_value: sql`baton.run_value`,
  run_command: sql`baton.run_command`,
  run_entry: sql`baton.run_entry`,
  run_subscription: sql`baton.run_subscription`,
  run_key: sql`baton.run_key`,
  run_message: sql`baton.run_message`,
  run_published: sql`baton.run_published`,
  function_record: sql`baton.function_record`,
};

/** Deletes the rows of runs that are gone. @returns how many of at most `limit` */
export async function orphanPrune(
  db: Db,
  table: keyof typeof TABLES_OF_RUNS,
  limit: number,
  condition: Statement = sql`true`,
): Promise<number> {
  const rows = await db.query(sql`
    delete from ${TABLES_OF_RUNS[table]}
     where ctid = any(array(
             select own.ctid
               from ${TABLES_OF_RUNS[table]} as own
              where ${condition}
                and not exists (select from baton.run where run.id = own.run_id)
                and not exists (select from baton.run_finished where run_finished.id = own.run_id)
              limit ${limit}))
    returning run_id`);
  return rows.length;
}

/**
 * Deletes what runs that are gone have left in `table`: the histories of functions, or messages, published state or unique keys. Ids begin
 * with the time, so only the runs from before `beforeMs` are read.
 *
 * @returns how many rows, of at most `limit`
 */
export function recordPrune(
  db: Db,
  beforeMs: number,
  limit: number,
  table: keyof typeof TABLES_OF_RUNS = "function_record",
): Promise<number> {
  return orphanPrune(db, table, limit, sql`run_id < ${jobIdBefore(beforeMs)}::uuid`);
}
