/**
 * Statements about `baton.batch_permit`: the permits that a whole batch has taken in a key whose limit counts batches.
 *
 * The items of a batch end separately, and possibly on different servers. The row counts the items that still run, so that the permits are
 * given back once, with the last item. With the first item, another batch could start while the rest still run, beyond the limit's count.
 * The transaction must have locked the keys.
 */
import { integerArray, textArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import type { Membership } from "../../jobs/domain/batch-membership.ts";
import { KEYED_TIMES } from "../domain/permits.ts";

/** One row for each batch and key, with the permits of its first item. */
function byBatchAndKey(items: readonly Membership[]): Statement {
  const rows = items.flatMap(({ id, permits = {} }) =>
    Object.entries(permits).map(([key, count]) => ({ id, key, count })),
  );
  return sql`
      select key collate "C" as key, batch_id, (array_agg(permits order by n))[1] as permits, count(*) as item_count
        from unnest(
               ${textArray(rows.map(({ key }) => key))}::text[],
               ${textArray(rows.map(({ id }) => id))}::text[],
               ${integerArray(rows.map(({ count }) => count))}::integer[]
             ) with ordinality as item(key, batch_id, permits, n)
       group by 1, 2`;
}

/** Records the permits and the number of items of batches that start. */
export async function batchPermitTake(tx: Db, items: readonly Membership[]): Promise<void> {
  await tx.query(
    sql`insert into baton.batch_permit (key, batch_id, permits, item_count) ${byBatchAndKey(items)}`,
    "batch_permit_take",
  );
}

/** Subtracts the items that have ended. @returns the permits of each batch and key whose last item has ended */
export function batchPermitLeave(
  tx: Db,
  items: readonly Membership[],
): Promise<readonly { readonly key: string; readonly permits: number }[]> {
  return tx.query(
    sql`
    with ended as (${byBatchAndKey(items)}
    ),
    counted as (
      update baton.batch_permit as held
         set item_count = held.item_count - ended.item_count
        from ended
       where (held.key, held.batch_id) = (ended.key, ended.batch_id) and held.item_count > ended.item_count
    )
    delete from baton.batch_permit as held
     using ended
     where (held.key, held.batch_id) = (ended.key, ended.batch_id) and held.item_count <= ended.item_count
    returning held.key, held.permits`,
    "batch_permit_leave",
  );
}

const RETURNING_MAX = 2_000;

/**
 * An expression for how many parked jobs of a lane to wake when a key has permits for `room` batches. With one job for each permit, each
 * batch would have a single item.
 */
export function jobsForBatches(room: Statement, laneId: Statement): Statement {
  return sql`greatest(${room}, (
    select least(${RETURNING_MAX}::integer,
                 ${room}::bigint * (batch->>'size')::integer * case when batch->>'key' is null then 1 else ${KEYED_TIMES}::integer end)
      from baton.lane as own
      join baton.task on (task.namespace_id, task.name) = (own.namespace_id, own.task)
     cross join lateral (select task.definition->'batch' as batch) as declared
     where own.id = ${laneId} and batch is not null))`;
}
