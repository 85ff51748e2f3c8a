/** Statements about who holds the names that tokens give. */
import type { Db } from "../../db/db.ts";
import { sql } from "../../db/sql.ts";

/** Longer than a leave of absence. */
const UNUSED_DAYS_MAX = 730;

/** Whether the holder has the name, and has used it within a day. Saves most new tokens a write. */
export async function tokenNameIsFresh(db: Db, name: string, holder: string): Promise<boolean> {
  const rows = await db.query(sql`
    select name from baton.token_name
     where name = ${name} and holder = ${holder} and used_at > baton.clock() - interval '1 day'`);
  return rows.length > 0;
}

/** @returns false when another holder has the name */
export async function tokenNameClaim(db: Db, name: string, holder: string): Promise<boolean> {
  const rows = await db.query(sql`
    insert into baton.token_name (name, holder)
    values (${name}, ${holder})
    on conflict (name) do update
       set used_at = baton.clock()
     where token_name.holder = excluded.holder
    returning name`);
  return rows.length > 0;
}

/** Frees names that have not been used for two years. @returns how many */
export async function tokenNamePrune(db: Db, limit: number): Promise<number> {
  const rows = await db.query(sql`
    delete from baton.token_name
     where name in (
             select name from baton.token_name
              where used_at < baton.clock() - ${UNUSED_DAYS_MAX}::integer * interval '1 day'
              order by name
              limit ${limit}
                for update skip locked)
    returning name`);
  return rows.length;
}
