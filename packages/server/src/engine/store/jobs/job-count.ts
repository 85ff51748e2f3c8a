/** Statements that count jobs. Each looks at a bounded number of rows. */
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import { LIVE_STATES, type JobError, type JobState } from "../../domain/job.ts";
import type { JobFilter } from "../../domain/views/job-filter.ts";
import type { ErrorGroups, ErrorGroupView, JobCounts } from "../../domain/views/job-statistics.ts";
import { isIndexedFor } from "../namespace.ts";
import { filterConditions } from "./job-change.ts";
import { errorCodeText } from "./job-filter.ts";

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
  /** Jobs counted in each table: live, ended, dead. */
  readonly most: number;
  /** Only so many of the finished jobs are looked at, the latest. Absent: all. Jobs with a tag have an index. */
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
  const wants = (candidates: readonly JobState[]): boolean =>
    states === undefined || states.some((state) => candidates.includes(state));
  const tables = [
    ...(wants(LIVE_STATES) ? [rowsOf(sql`baton.job`, true)] : []),
    ...(wants(["succeeded", "cancelled"]) ? [rowsOf(sql`baton.job_ended`, false)] : []),
    ...(wants(["dead"]) ? [rowsOf(sql`baton.job_dead`, false)] : []),
  ];
  const all = tables.reduce((one, other) => sql`${one} union all ${other}`);
  const rows = await db.query<{ state: JobState; count: number }>(sql`
    select state, count(*) as count from (${all}) as job group by state`);
  const counts = { ...NO_JOBS };
  for (const { state, count } of rows) counts[state] = count;
  // A table that was not counted to its end has as many rows as were looked at.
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
    (select id, state, lane_id, created_at, finished_at, tags, error
       from ${table} as job
      where ${isIndexedFor(namespaceId)}
      order by id desc
      limit ${count})`;
}

/** Dead jobs that match a filter, by task and error code. @param most the latest so many are grouped */
export async function errorGroups(
  db: Db,
  namespaceId: number,
  filter: JobFilter,
  options: { readonly limit: number; readonly most: number },
): Promise<ErrorGroups> {
  const rows = await db.query<{
    task: string;
    count: number;
    first_at: Date;
    last_at: Date;
    error: JobError | null;
    job_id: string;
    total: number;
  }>(sql`
    with latest as (
      select job.id, job.lane_id, job.finished_at, ${errorCodeText} as code
        from baton.job_dead as job
       where ${filterConditions(namespaceId, filter, false)}
       order by job.finished_at desc
       limit ${options.most}
    ),
    grouped as (
      select lane.task, latest.code, count(*) as count, min(latest.finished_at) as first_at,
             max(latest.finished_at) as last_at,
             (array_agg(latest.id order by latest.finished_at desc))[1] as job_id,
             sum(count(*)) over () as total
        from latest
        join baton.lane on lane.id = latest.lane_id
       group by lane.task, latest.code
       order by count desc, last_at desc
       limit ${options.limit}
    )
    select grouped.task, grouped.count, grouped.first_at, grouped.last_at, grouped.job_id,
           grouped.total::bigint as total, job.error
      from grouped
      left join baton.job_dead as job on job.id = grouped.job_id and job.finished_at = grouped.last_at
     order by grouped.count desc, grouped.last_at desc`);
  return {
    groups: rows.map((row): ErrorGroupView => ({
      task: row.task,
      code: row.error?.code ?? "",
      count: row.count,
      firstAt: row.first_at,
      lastAt: row.last_at,
      message: row.error?.message ?? "",
      jobId: row.job_id,
    })),
    isPartial: (rows[0]?.total ?? 0) >= options.most,
  };
}
