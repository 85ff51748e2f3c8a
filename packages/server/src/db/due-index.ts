/**
 * The indexes by time from which loops take their due items, and the conditions that keep those loops away from dead entries.
 *
 * While a long transaction holds a snapshot, such an index has dead entries on both sides of the present (see dead-entries.ts). Those in
 * the past belong to items that were processed. Those in the future belong to items that ended early, such as a finished run's timeout.
 */
import assert from "node:assert/strict";

import { SLOW_POLL_MS } from "../base/limits.ts";
import type { Among } from "./among.ts";
import type { Db } from "./db.ts";
import { entriesReadOf, WRITE_MS_MAX } from "./dead-entries.ts";
import { sql, type Statement } from "./sql.ts";

/** Selects the `time` of each entry. No statement may add an entry for a time in the past, or its item could wait for REST_MS_MAX. */
const DUE_INDEXES = {
  job_due: sql`select run_at as time from baton.job where run_at is not null`,
  job_expiring: sql`select least(start_by, finish_by) as time from baton.job where start_by is not null or finish_by is not null`,
  job_expiry_due: sql`select delete_at as time from baton.job_expiry`,
  limit_key_opens: sql`select opens_at as time from baton.limit_key where opens_at is not null`,
  notification_due: sql`select due_at as time from baton.notification`,
  notification_group_due: sql`select due_at as time from baton.notification_group`,
  run_outgoing_due: sql`select due_at as time from baton.run_outgoing`,
  schedule_due_next: sql`select due_at as time from baton.schedule_due where due_at is not null`,
  timer_due: sql`select due_at as time from baton.timer`,
  work_expiry_due: sql`select delete_at as time from baton.work_expiry`,
} as const;

export type DueIndex = keyof typeof DUE_INDEXES;

/** The condition that a time has come, and is not before `among.from`. */
export function isDue(time: Statement, among: Pick<Among, "from">): Statement {
  return isBetween(time, among, sql`baton.clock()`);
}

/** Like {@link isDue}, but also true for a time that comes before the loop's next poll. */
export function isDueSoon(time: Statement, among: Pick<Among, "from">): Statement {
  return isBetween(time, among, sql`baton.clock() + ${SLOW_POLL_MS}::integer * interval '1 ms'`);
}

function isBetween(time: Statement, { from }: Pick<Among, "from">, end: Statement): Statement {
  return sql`${time} between coalesce(${from ?? null}::timestamptz, '-infinity') and ${end}`;
}

/**
 * Returns a time before which no item is due, apart from those before `from`, and the number of entries that the search has read. The time
 * is some seconds in the past, so that it also precedes the items whose statements have not committed yet.
 */
export async function dueSurvey(
  db: Db,
  index: DueIndex,
  from: Date | undefined,
): Promise<{ readonly start: Date; readonly entryCount: number }> {
  const entriesRead = entriesReadOf(index);
  const [row] = await db.query<{ readonly start: Date; readonly entry_count: number }>(
    sql`
    with before as materialized (select ${entriesRead} as entry_count),
    found as materialized (
      select (select time from (${DUE_INDEXES[index]}) as entry where ${isDue(sql`time`, { from })} order by time limit 1) as time from before
    )
    select date_trunc('milliseconds', least(found.time, baton.clock() - ${WRITE_MS_MAX}::integer * interval '1 ms')) as start,
           ${entriesRead} - before.entry_count as entry_count
      from found, before`,
    `${index}_survey`,
  );
  assert(row !== undefined, "both parts have one row");
  return { start: row.start, entryCount: row.entry_count };
}
