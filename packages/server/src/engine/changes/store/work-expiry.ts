/** Statements about the runs and app events that have a retention of their own. job-expiry.ts has those of jobs. */
import { dueIn, isAmong, type Among, type DueItem } from "../../../db/among.ts";
import { integerArray, textArray, uuidArray } from "../../../db/array-parameter.ts";
import { isDue, isDueSoon } from "../../../db/due-index.ts";
import { sql, type Db } from "../../../db/sql.ts";

export interface ExpiringWork {
  readonly id: string;
  readonly namespaceId: number;
  /** From now to the deletion. Absent: it has no retention of its own any more. */
  readonly retentionMs?: number | undefined;
}

export async function workExpiryPut(
  tx: Db,
  kind: "run" | "event",
  works: readonly ExpiringWork[],
): Promise<void> {
  if (works.length === 0) return;
  await tx.query(sql`
    with given as (
      select id, namespace_id, ms::bigint
        from unnest(${uuidArray(works.map((work) => work.id))}::uuid[], ${integerArray(works.map((work) => work.namespaceId))}::integer[],
                    ${textArray(works.map((work) => work.retentionMs?.toString()))}::text[]) as work(id, namespace_id, ms)
    ), cleared as (
      delete from baton.work_expiry where id = any(array(select id from given where ms is null))
    )
    insert into baton.work_expiry (id, namespace_id, kind, delete_at)
    select id, namespace_id, ${kind}, baton.clock() + ms * interval '1 ms' from given where ms is not null
        on conflict (id) do update set delete_at = excluded.delete_at`);
}

/** The work whose retention ends soon, the earliest first. Locks nothing. */
export function workExpiryNext(
  db: Db,
  kind: "run" | "event",
  limit: number,
  among: Among,
): Promise<readonly DueItem[]> {
  return db.query(sql`
    select id::text, namespace_id, ${dueIn(sql`delete_at`)}
      from baton.work_expiry
     where kind = ${kind} and ${isDueSoon(sql`delete_at`, among)} and ${isAmong(sql`id`, among)}
     order by delete_at
     limit ${limit}`);
}

/** Locks the rows of work whose retention is over, except those that another server has locked. */
export function workExpiryLockDue(
  tx: Db,
  kind: "run" | "event",
  limit: number,
  among: Among,
): Promise<readonly ExpiringWork[]> {
  return tx.query(sql`
    select id, namespace_id as "namespaceId"
      from baton.work_expiry
     where kind = ${kind} and ${isDue(sql`delete_at`, among)} and ${isAmong(sql`id`, among)}
     order by delete_at
     limit ${limit}
       for update skip locked`);
}
