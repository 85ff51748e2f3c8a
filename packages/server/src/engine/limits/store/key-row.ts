/**
 * Finds and updates rows of `baton.limit_key`.
 *
 * Each start and each end of a job updates the row of its key. While a backup holds a snapshot, all those versions stay, and an ordinary
 * lookup reads every one of them. The index lists the versions of a key by their pages, and the newest is normally on the last page. So behind
 * a snapshot, these statements read the index backwards, and stop at the first version that they can see. ADR 10 has the measurements.
 */
import { isBehindSnapshot } from "../../../db/dead-entries.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import { newestKeyRow } from "../../ordering/store/newest-key-row.ts";

/** A subquery with the rows of the keys in an array of distinct keys. Name it `limit_key`. */
export function keyRows(keys: Statement): Statement {
  return isBehindSnapshot()
    ? sql`(select own.* from unnest(${keys}) as given(key) cross join lateral ${newestKeyRow(sql`given.key`)} as own)`
    : sql`(select * from baton.limit_key where key = any(${keys}))`;
}

export interface KeyUpdate {
  readonly assignments: Statement;
  /** The columns that the update returns. They must include `limit_key.key`, which shows the rows that were updated. */
  readonly returned?: Statement;
  readonly condition?: Statement;
}

/**
 * The common table expressions that update the rows of keys. They follow an expression named `change`, which has the column `key`. The last
 * of them is named `updated`.
 */
export function updateKeys({
  assignments,
  returned = sql`limit_key.key`,
  condition = sql`true`,
}: KeyUpdate): Statement {
  const update = (isFound: Statement): Statement => sql`
      update baton.limit_key set ${assignments} from change where ${isFound} and ${condition} returning ${returned}`;
  const byKey = (keys: Statement): Statement =>
    update(sql`limit_key.key = any(array(${keys})) and limit_key.key = change.key`);
  if (!isBehindSnapshot()) return sql`updated as (${byKey(sql`select key from change`)})`;
  // Some statements change a row without the lock of its key, such as the one that opens a key. The `ctid` is then out of date, so a second
  // update finds that row by its key. Without it, a permit would never be given back. The first update compares `key || ''`, because PostgreSQL could
  // otherwise look the row up by its key after all.
  return sql`
    newest as materialized (
      select limit_key.ctid as row_id, limit_key.key
        from change cross join lateral ${newestKeyRow(sql`change.key`)} as limit_key
       where ${condition}
    ),
    in_place as (${update(sql`limit_key.ctid = any(array(select row_id from newest)) and limit_key.key || '' = change.key`)}),
    by_key as (${byKey(sql`select key from newest except select key from in_place`)}),
    updated as (select * from in_place union all select * from by_key)`;
}
