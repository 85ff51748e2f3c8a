/** Statements about the dead rows of the table of live jobs, and of the batches of their leases. */
import type pg from "pg";

import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";

export interface JobWaste {
  /** Rows that jobs left behind when they changed or ended, by PostgreSQL's own estimate. */
  readonly dead_count: number;
  /** Since anybody's latest vacuum ended, in milliseconds; null when there was none. */
  readonly vacuumed_ago_ms: number | null;
  /** Of the table's file, without its indexes. */
  readonly table_bytes: number;
}

/** @returns one row */
export function jobWaste(db: Db): Promise<readonly JobWaste[]> {
  return db.query(
    sql`
    select stat.n_dead_tup as dead_count,
           date_part('epoch', baton.clock() - greatest(stat.last_vacuum, stat.last_autovacuum)) * 1000 as vacuumed_ago_ms,
           pg_relation_size(stat.relid) as table_bytes
      from pg_stat_user_tables as stat
     where stat.relid = 'baton.job'::regclass`,
    "job_waste",
  );
}

/**
 * Frees the space of dead rows. The table's file keeps its size unless `shrinks` is set. To truncate the file,
 * PostgreSQL locks the table repeatedly, for some milliseconds each, and no other vacuum can run meanwhile.
 * Waits for another vacuum for five seconds; an autovacuum gives way after one.
 *
 * @param client a connection of its own: its settings change, and a large table takes longer than any other statement may
 * @param shrinks whether the file is cut off behind its last row
 * @throws 55P03 when another vacuum did not end in time
 */
export async function jobVacuum(client: Pick<pg.Client, "query">, shrinks: boolean): Promise<void> {
  await client.query("set lock_timeout = '5s'; set statement_timeout = 0");
  // `parallel 0`: a parallel vacuum starts two more processes, which need a /dev/shm. Autovacuum is never parallel either.
  // `index_cleanup on`: with few dead rows PostgreSQL skips the indexes by default. Their pointers then stay, and the file cannot be
  // truncated before them.
  await client.query(
    shrinks
      ? "vacuum (parallel 0, index_cleanup on) baton.job, baton.lease_batch"
      : "vacuum (parallel 0, truncate off) baton.job, baton.lease_batch",
  );
}
