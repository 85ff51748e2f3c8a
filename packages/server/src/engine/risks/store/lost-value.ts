/** Stored values whose objects are missing from the bucket. */
import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import { GROUPS_MAX, type RiskQuery } from "../domain/risk-list.ts";
import { isAsked } from "./risk.ts";

const OWNERS_MAX = 5;

interface LostValue {
  readonly id: string;
  readonly namespaceId: number;
  readonly namespace: string;
  /** Some of the jobs and runs that refer to it. */
  readonly ownerIds: readonly string[];
  /** The number of all lost values that the query matches, also beyond the limit. */
  readonly lostCount: number;
}

export function lostValueList(db: Db, query: RiskQuery): Promise<readonly LostValue[]> {
  return db.query(sql`
    select stored_value.id, namespace_id as "namespaceId", namespace.name as namespace, count(*) over ()::integer as "lostCount",
           array(select owner_id::text from baton.value_owner
                  where value_id = stored_value.id order by since desc, owner_id limit ${OWNERS_MAX}) as "ownerIds"
      from baton.stored_value join baton.namespace on namespace.id = namespace_id
     where is_lost and not is_abandoned and ${isAsked(query)}
     order by stored_value.id limit ${GROUPS_MAX}`);
}
