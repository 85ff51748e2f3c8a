/** Reads a row of `baton.limit_key` without its dead versions. limits/store/key-row.ts explains why. */
import { sql, type Statement } from "../../../db/sql.ts";

/**
 * A subquery with the newest version of a key's row.
 *
 * The condition is a range on purpose. With `key = …`, PostgreSQL would ignore `order by key desc` as needless, and read the oldest version first.
 */
export function newestKeyRow(key: Statement): Statement {
  return sql`(select own.ctid, own.* from baton.limit_key as own where own.key >= ${key} and own.key <= ${key} order by own.key desc limit 1)`;
}
