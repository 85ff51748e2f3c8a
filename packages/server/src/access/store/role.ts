/** Statements about custom roles. */
import type { Db } from "../../db/db.ts";
import { sql } from "../../db/sql.ts";

export interface StoredRole {
  readonly name: string;
  /** As they were written: a later version may not know them all. */
  readonly permissions: readonly string[];
  readonly description: string | null;
}

export function roleList(db: Db): Promise<readonly StoredRole[]> {
  return db.query(
    sql`select name, permissions, description from baton.role order by name`,
    "role_list",
  );
}

export async function rolePut(db: Db, role: StoredRole): Promise<void> {
  await db.query(sql`
    insert into baton.role (name, permissions, description)
    values (${role.name}, ${role.permissions}::text[], ${role.description})
    on conflict (name) do update
       set permissions = excluded.permissions, description = excluded.description, updated_at = baton.clock()`);
}

/** @returns whether it existed */
export async function roleDelete(db: Db, name: string): Promise<boolean> {
  const rows = await db.query(sql`delete from baton.role where name = ${name} returning name`);
  return rows.length > 0;
}
