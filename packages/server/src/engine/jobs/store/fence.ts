import { sql, type Statement } from "../../../db/sql.ts";

/** A fence as rows have it. */
export interface AttemptKey {
  readonly id: string;
  readonly attempt: number;
}

/**
 * The condition that a row called `job` runs under a fence of `fences`, the name of a CTE with `id` and `attempt`.
 *
 * The ids are compared twice so that PostgreSQL finds the rows by the primary key, whatever its statistics make it believe of
 * the table's size.
 */
export function runsUnder(fences: Statement): Statement {
  return sql`job.id = any(array(select id from ${fences}))
         and job.id = ${fences}.id and job.attempt = ${fences}.attempt and job.worker_id is not null`;
}

/** Fences as a query with `id` and `attempt`, for a CTE. */
export function fenceRows(fences: readonly AttemptKey[]): Statement {
  return sql`
      select * from unnest(
        ${fences.map((fence) => fence.id)}::uuid[],
        ${fences.map((fence) => fence.attempt)}::integer[]
      ) as fence(id, attempt)`;
}
