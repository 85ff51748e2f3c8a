/** The stored values that have parts in the bucket. */
import { uuidArray } from "../../db/array-parameter.ts";
import type { Db } from "../../db/db.ts";
import { sql } from "../../db/sql.ts";

export interface BucketValue {
  readonly namespaceId: number;
  readonly id: string;
  /** Of its parts in the bucket. Each was written there before it was listed here. */
  readonly indexes: readonly number[];
}

/** The next values that are not being deleted, by id. */
export function bucketValueList(
  db: Db,
  afterId: string,
  limit: number,
): Promise<readonly BucketValue[]> {
  return db.query(sql`
    select namespace_id as "namespaceId", id,
           array(select index from baton.value_part where value_id = stored_value.id and data is null) as indexes
      from baton.stored_value
     where id > ${afterId}::uuid and object_count > 0 and not is_abandoned
     order by id limit ${limit}`);
}

export async function bucketValueIsKept(db: Db, id: string): Promise<boolean> {
  const rows = await db.query(
    sql`select from baton.stored_value where id = ${id} and not is_abandoned`,
  );
  return rows.length > 0;
}

/** Of the checked values, marks the lost ones and no others. It leaves locked ones to the next check, so it cannot deadlock. */
export async function bucketValueMark(
  db: Db,
  checkedIds: readonly string[],
  lostIds: readonly string[],
): Promise<void> {
  await db.query(sql`
    update baton.stored_value set is_lost = not is_lost
     where id in (select id from baton.stored_value
                   where id = any(${uuidArray(checkedIds)}::uuid[]) and is_lost <> (id = any(${uuidArray(lostIds)}::uuid[]))
                   order by id
                     for no key update skip locked)`);
}
