/** Keeps stored values for the jobs and runs whose payloads refer to them. */
import { hasOpaque, opaqueValuesIn } from "@baton/sdk/internal";

import { uuidArray } from "../../db/array-parameter.ts";
import type { Db } from "../../db/db.ts";
import { sql } from "../../db/sql.ts";

/** A payload of a job or run. */
export interface Owned {
  readonly id: string;
  readonly input?: string | undefined;
}

export function refersToValues(payloads: readonly Owned[]): boolean {
  return payloads.some(({ input }) => hasOpaque(input));
}

/** Call it before the payloads are committed, or in their transaction. @returns undefined when there is nothing to wait for */
export function valuesOwn(db: Db, payloads: readonly Owned[]): Promise<unknown> | undefined {
  if (!refersToValues(payloads)) return undefined;
  const rows = payloads.flatMap(({ id, input = "" }) =>
    opaqueValuesIn(input).flatMap(({ stored }) => (stored ? [{ id, valueId: stored.id }] : [])),
  );
  if (rows.length === 0) return undefined;
  return db.query(sql`
    insert into baton.value_owner (value_id, owner_id)
    select value_id, owner_id
      from unnest(${uuidArray(rows.map(({ valueId }) => valueId))}::uuid[],
                  ${uuidArray(rows.map(({ id }) => id))}::uuid[]) as given(value_id, owner_id)
      join baton.stored_value on stored_value.id = value_id and not is_abandoned
       for key share of stored_value
        on conflict do nothing`);
}
