/** Statements that find the entries which need a person, also in an outbox that only relays serve. */
import { sql, type Db } from "../../db/sql.ts";
import { FOUND_MAX, type RiskQuery } from "../../engine/risks/domain/risk-list.ts";

export async function outboxIsReadable(db: Db): Promise<boolean> {
  return (await db.query(sql`select where baton.outbox_allows('entry', 'select')`)).length > 0;
}

interface StuckEntry {
  readonly id: string;
  readonly isAside: boolean;
  /** Null if the namespace that it names does not exist. */
  readonly namespace: string | null;
  readonly named: string;
  readonly code: string | null;
  readonly error: string | null;
  readonly since: Date;
}

export function entriesStuck(db: Db, { namespaceId }: RiskQuery): Promise<readonly StuckEntry[]> {
  return db.query(sql`
    select id, is_aside as "isAside", (select name from baton.namespace where name = entry.namespace) as namespace,
           left(namespace, 200) as named, error_code as code, left(error, 1000) as error, created_at as since
      from (values (true), (false)) as line(is_aside)
     cross join lateral (
             select id, error_code, error, namespace, created_at from baton_outbox.entry
              where (due_at is null) = is_aside and (is_aside or created_at < now() - interval '5 minutes')
                and namespace not in (select name from baton.namespace where id <> ${namespaceId ?? null}::integer)
              limit ${FOUND_MAX}) as entry`);
}

/**
 * Writes a refusal into the first entries that no relay has taken for a second, so that operators see why they wait. The entries stay due.
 */
export async function entriesNoteRefusal(
  db: Db,
  namespace: string,
  { code, message }: { readonly code: string; readonly message: string },
): Promise<void> {
  await db.query(sql`
    update baton_outbox.entry set error_code = ${code}, error = ${message}
     where id = any(array(
             select id from baton_outbox.entry
              where error_code is null and attempts = 0
                and id = any(array(select id from baton_outbox.entry
                                    where namespace = ${namespace} and (attempts > 0) = false and due_at < now() - interval '1 second'
                                    order by due_at limit ${FOUND_MAX}))
                for update skip locked))`);
}
