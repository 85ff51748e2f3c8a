import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";

/** The key that signs links, the same for all servers of a database. */
export async function linkKey(db: Db): Promise<string> {
  const [row] = await db.query<{ readonly key: string }>(sql`select key from baton.link_key`);
  if (row === undefined) throw new Error("baton.link_key is empty");
  return row.key;
}
