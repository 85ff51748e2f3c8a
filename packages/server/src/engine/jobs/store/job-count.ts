/**
 * Statements that count jobs. `most` bounds the matches, not the rows that are read, so a filter that few jobs match can still read a whole
 * table. `latest` prevents that for the finished jobs, of which there can be millions. Without it, a quick count could take seconds.
 */
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import { LIVE_STATES, type JobState } from "../domain/job.ts";
import type { JobFilter } from "../domain/job-filter.ts";
import type { JobCounts } from "../domain/job-statistics.ts";
import { isIndexedFor } from "./namespace.ts";
import { filterConditions } from "./job-change.ts";

const NO_JOBS: Readonly<Record<JobState, number>> = {
  waiting: 0,
  scheduled: 0,
  queued: 0,
  running: 0,
  succeeded: 0,
  dead: 0,
  cancelled: 0,
};

export interface JobCountOptions {
  /** The most jobs that are counted in each table: live, ended, dead. */
  readonly most: number;
  /**
   * Only this many of the latest jobs of each finished table are looked at. Absent: all. A filter by tag ignores it, because tags have an
   * index.
   */
  readonly latest?: number;
}

/** Jobs that match a filter, by state. */
export async function jobCount(
  db: Db,
  namespaceId: number,
  filter: JobFilter,
  { most, latest }: JobCountOptions,
): Promise<JobCounts> {
  const states = filter.states?.length ? filter.states : undefined;
  const inState =
    states === undefined ? sql`` : sql`and job.state = any(${states}::baton.job_state[])`;
  const isSearched = latest !== undefined && filter.tag === undefined;
  const rowsOf = (table: Statement, isLive: boolean): Statement => sql`
    (select job.state from ${isSearched && !isLive ? latestOf(namespaceId, table, latest) : table} as job
      where ${filterConditions(namespaceId, filter, isLive)} ${inState}
      limit ${most})`;
  const includesAny = (candidates: readonly JobState[]): boolean =>
    states === undefined || states.some((state) => candidates.includes(state));
  const tables = [
    ...(includesAny(LIVE_STATES) ? [rowsOf(sql`baton.job`, true)] : []),
    ...(includesAny(["succeeded", "cancelled"]) ? [rowsOf(sql`baton.job_ended`, false)] : []),
    ...(includesAny(["dead"]) ? [rowsOf(sql`baton.job_dead`, false)] : []),
  ];
  const all = tables.reduce((one, other) => sql`${one} union all ${other}`);
  const rows = await db.query<{ state: JobState; count: number }>(sql`
    select state, count(*) as count from (${all}) as job group by state`);
  const counts = { ...NO_JOBS };
  for (const { state, count } of rows) counts[state] = count;
  // If a table's count has reached `most`, the table may have more matches. The states of one table share that limit, so their sum is
  // compared. Compared state by state, a count that was cut off would be reported as exact.
  const tableCounts = [
    counts.waiting + counts.scheduled + counts.queued + counts.running,
    counts.succeeded + counts.cancelled,
    counts.dead,
  ];
  return { counts, isPartial: tableCounts.some((count) => count >= most) };
}

/** The latest finished jobs of a table, with the columns that filters look at. */
function latestOf(namespaceId: number, table: Statement, count: number): Statement {
  return sql`
    (select id, state, lane_id, created_at, finished_at, tags, error, run_id, step
       from ${table} as job
      where ${isIndexedFor(namespaceId)}
      order by id desc
      limit ${count})`;
}
