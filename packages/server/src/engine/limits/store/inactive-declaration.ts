/** Statements about the tasks and limits that have left the code. The state of those limits is in `inactive-limit.ts`. */
import { queryViews, sql, type Db } from "../../../db/sql.ts";
import type { Inactive } from "../../deployments/domain/manifest.ts";
import { INACTIVE_DAYS } from "../../../base/limits.ts";

const LISTED_MAX = 1_000;

const isAbsent = sql`case kind
  when 'task' then not exists (select from baton.task where namespace_id = inactive.namespace_id and name = inactive.name)
  else not exists (select from baton.job_limit where namespace_id = inactive.namespace_id and name = inactive.name) end`;

export async function inactiveDeclarationPut(
  db: Db,
  namespaceId: number,
  { kind, name, target }: Omit<Inactive, "since">,
): Promise<void> {
  await db.query(sql`
    insert into baton.inactive_declaration (namespace_id, kind, name, task)
    values (${namespaceId}, ${kind}, ${name}, ${target})
        on conflict (namespace_id, kind, name) do update set task = excluded.task, left_at = excluded.left_at`);
}

/** Lists the tasks and limits that have left the code, except those that have returned since. */
export function inactiveDeclarationList(db: Db, namespaceId: number): Promise<readonly Inactive[]> {
  return queryViews(
    db,
    sql`
    select kind, name, task as target, left_at as since
      from baton.inactive_declaration as inactive
     where namespace_id = ${namespaceId} and ${isAbsent}
     order by task, kind desc, name
     limit ${LISTED_MAX}`,
  );
}

export async function inactiveLimitExists(
  db: Db,
  namespaceId: number,
  name: string,
): Promise<boolean> {
  const rows = await db.query(sql`
    select from baton.inactive_declaration as inactive
     where namespace_id = ${namespaceId} and kind = 'limit' and name = ${name} and ${isAbsent}`);
  return rows.length > 0;
}

/** @returns how many of at most `limit` rows */
export async function inactiveDeclarationPrune(db: Db, limit: number): Promise<number> {
  const rows = await db.query(sql`
    delete from baton.inactive_declaration
     where ctid = any(array(select ctid from baton.inactive_declaration
                             where left_at < baton.clock() - ${INACTIVE_DAYS}::integer * interval '1 day'
                             limit ${limit} for update skip locked))
    returning 1`);
  return rows.length;
}
