/** Restricts a loop's statement for due items to some ids, or excludes some. So a loop can try a failing item alone, or skip it. */
import { textArray } from "./array-parameter.ts";
import { sql, type Statement } from "./sql.ts";

export interface Among {
  readonly ids: readonly string[];
  /** true: only these; false: all others. */
  readonly isOnly: boolean;
  /** No item is due before this time, so a statement need not read the dead index entries before it. See due-index.ts. */
  readonly from?: Date | undefined;
}

export const ALL: Among = { ids: [], isOnly: false };

export function only(ids: readonly string[]): Among {
  return { ids, isOnly: true };
}

/** The condition on a column. A `case`, so that the planner neither uses an index for it nor expects few rows. */
export function isAmong(id: Statement, { ids, isOnly }: Among): Statement {
  return sql`case when ${id}::text in (select unnest(${textArray(ids)}::text[]))
                  then ${isOnly}::boolean else not ${isOnly}::boolean end`;
}

/** An item that is due, or will be. */
export interface DueItem {
  readonly id: string;
  /** What users know it by, besides its id. */
  readonly name?: string | undefined;
  readonly namespace_id: number | null;
  /** Negative when it is late. */
  readonly due_in_ms: number;
}

/** The column `due_in_ms` of a {@link DueItem}. */
export function dueIn(instant: Statement): Statement {
  return sql`date_part('epoch', ${instant} - baton.clock()) * 1000 as due_in_ms`;
}
