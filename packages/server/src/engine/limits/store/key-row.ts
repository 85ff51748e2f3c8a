/**
 * Finds and updates rows of `baton.limit_key` without reading their dead versions.
 *
 * Each start and each end of a job updates the row of its key. While a backup holds a snapshot, all those versions stay, and an ordinary
 * lookup reads every one of them. The index lists the versions of a key by their pages, and the newest is normally on the last page. So these
 * statements read the index backwards, and stop at the first version that they can see. ADR 10 has the measurements.
 */
import { sql, type Statement } from "../../../db/sql.ts";

/**
 * A subquery with the row of one key, and with its `ctid`. Name it `limit_key`.
 *
 * With `key = …`, the planner would drop the order as needless, and read the oldest version first.
 */
export function keyRow(key: Statement): Statement {
  return sql`(select own.ctid, own.* from baton.limit_key as own where own.key >= ${key} and own.key <= ${key} order by own.key desc limit 1)`;
}

/**
 * The common table expressions that update the rows of keys. They follow an expression named `change`, which has the columns `key` and
 * `ctid` from {@link keyRow}. `updated` then has the returned columns, of which `key` must be one.
 *
 * Some statements change a row without the lock of its key, such as the one that opens a key. The `ctid` is then out of date, so a second
 * update finds that row by its key. Without it, a permit would never be given back.
 */
export function updateKeys(assignments: Statement, returned: Statement): Statement {
  const update = (condition: Statement): Statement => sql`
      update baton.limit_key set ${assignments}
        from change
       where ${condition} and limit_key.key || '' = change.key
      returning ${returned}`;
  return sql`
    in_place as (${update(sql`limit_key.ctid = any(array(select ctid from change))`)}),
    by_key as (${update(sql`limit_key.key = any(array(select key from change except select key from in_place))`)}),
    updated as (select * from in_place union all select * from by_key)`;
}
