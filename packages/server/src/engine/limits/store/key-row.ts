/**
 * Finds and updates rows of `baton.limit_key`.
 *
 * Each start and each end of a job updates the row of its key. While a backup holds a snapshot, all those versions stay, and an ordinary
 * lookup reads every one of them. The index lists the versions of a key by their pages, and the newest is normally on the last page. So
 * these statements read the index backwards, and stop at the first version that they can see. ADR 10 has the measurements.
 */
import { sql, type Statement } from "../../../db/sql.ts";
import { newestKeyRow } from "../../ordering/store/newest-key-row.ts";

/** A subquery with the rows of the keys in an array of distinct keys. Name it `limit_key`. */
export function keyRows(keys: Statement): Statement {
  return sql`(select own.* from unnest(${keys}) as given(key) cross join lateral ${newestKeyRow(sql`given.key`)} as own)`;
}

export interface KeyUpdate {
  /** A query with one row for each key. It has the column `key`. */
  readonly changes: Statement;
  /** They read the row of `changes` as `change`. */
  readonly assignments: Statement;
  /** Further columns of `change`, each with a comma after it. They and `condition` read the key's row as `limit_key`, before the update. */
  readonly found?: Statement;
  readonly condition?: Statement;
}

/** The common table expressions that update the rows of keys. The last is named `updated`, and has `has_waiting` and the columns of `change`. */
export function updateKeys({
  changes,
  assignments,
  found = sql``,
  condition = sql`true`,
}: KeyUpdate): Statement {
  const update = (isFound: Statement): Statement => sql`
      update baton.limit_key set ${assignments} from change where ${isFound} returning change.*, limit_key.has_waiting`;
  // The comparison of the counts only saves time.
  const missed = sql`select key from (select key from change except select key from in_place) as missed
                      where (select count(*) from in_place) < (select count(*) from change)`;
  // Some statements change a row without the lock of its key, such as the one that opens a key. The `ctid` is then out of date, so a second
  // update finds that row by its key. Without it, a permit would never be given back. The first update compares `key || ''`, because PostgreSQL could
  // otherwise look the row up by its key after all.
  return sql`
    change as materialized (
      select change.*, ${found} limit_key.ctid as row_id
        from (${changes}) as change cross join lateral ${newestKeyRow(sql`change.key`)} as limit_key
       where ${condition}
    ),
    in_place as (${update(sql`limit_key.ctid = any(array(select row_id from change)) and limit_key.key || '' = change.key`)}),
    by_key as (${update(sql`limit_key.key = any(array(${missed})) and limit_key.key = change.key`)}),
    updated as (select * from in_place union all select * from by_key)`;
}
