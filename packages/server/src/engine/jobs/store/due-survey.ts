/** Finds where the live entries of the index of scheduled jobs begin. */
import assert from "node:assert/strict";

import type { Db } from "../../../db/db.ts";
import { entriesReadOf, WRITE_MS_MAX } from "../../../db/dead-entries.ts";
import { sql, type Statement } from "../../../db/sql.ts";

/** The condition that a row's `run_at` is not before a time. @param from absent: any time */
export function isDueFrom(from: Date | undefined): Statement {
  return sql`run_at >= coalesce(${from ?? null}::timestamptz, '-infinity')`;
}

/**
 * Returns a time before which no job is scheduled, apart from those before `from`. It is some seconds in the past, so that it also precedes
 * the jobs whose statements have not committed yet.
 */
export async function dueSurvey(
  db: Db,
  from: Date | undefined,
): Promise<{ readonly start: Date; readonly entryCount: number }> {
  const entriesRead = entriesReadOf("job_due");
  const [row] = await db.query<{ readonly start: Date; readonly entry_count: number }>(
    sql`
    with before as materialized (select ${entriesRead} as entry_count),
    found as materialized (
      select (select run_at from baton.job where ${isDueFrom(from)} order by run_at limit 1) as run_at from before
    )
    select date_trunc('milliseconds', least(found.run_at, baton.clock() - ${WRITE_MS_MAX}::integer * interval '1 ms')) as start,
           ${entriesRead} - before.entry_count as entry_count
      from found, before`,
    "due_survey",
  );
  assert(row !== undefined, "both parts have one row");
  return { start: row.start, entryCount: row.entry_count };
}
