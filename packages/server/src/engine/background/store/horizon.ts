/** Finds what keeps PostgreSQL from removing dead rows, such as the snapshot of a backup. */
import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";

export interface Horizon {
  /** The oldest transaction id that a snapshot, a standby or a replication slot holds. PostgreSQL keeps all rows that died after it. */
  readonly oldest: string | null;
  /** How many transactions have begun since. */
  readonly age: number;
}

/** Looks at snapshots, open transactions, the feedback of standbys, and replication slots. @returns one row */
export function horizonRead(db: Db): Promise<readonly Horizon[]> {
  return db.query(
    sql`
    select oldest.id::text as oldest, coalesce(age(oldest.id), 0) as age
      from (select) as one
      left join (select id
                   from (select unnest(array[backend_xmin, backend_xid]) as id from pg_stat_activity
                          -- A sender to a standby has no database. A vacuum keeps no rows, although it has a snapshot.
                          where coalesce(datname = current_database(), true) and backend_type is distinct from 'autovacuum worker'
                            and pid not in (select pid from pg_stat_progress_vacuum)
                          union all
                         select xmin from pg_replication_slots) as held
                  where id is not null
                  order by age(id) desc limit 1) as oldest on true`,
    "horizon_read",
  );
}
