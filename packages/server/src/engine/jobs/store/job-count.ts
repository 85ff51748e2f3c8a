/**
 * Statements that count jobs. `most` bounds the matches, not the rows that are read, so a filter that few jobs match can still read a whole
 * table. `latest` prevents that for the finished jobs, of which there can be millions. Without it, a quick count could take seconds.
 */
import { clockMs } from "../../../db/clock.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import { LIVE_STATES, type JobState } from "../domain/job.ts";
import type { JobFilter } from "../domain/job-filter.ts";
import { KIND_TASKS_MAX, type JobCounts, type JobKindCount } from "../domain/job-statistics.ts";
import { isIndexedFor } from "./namespace.ts";
import { filterConditions } from "./job-change.ts";
import { isRetrying } from "./job-filter.ts";
import { isJobCopied } from "./work-copy.ts";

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
  readonly includeKinds?: boolean | undefined;
}

/** Jobs that match a filter, by state. */
export async function jobCount(
  db: Db,
  namespaceId: number,
  filter: JobFilter,
  { most, latest, includeKinds = false }: JobCountOptions,
): Promise<JobCounts> {
  const states = filter.states?.length ? filter.states : undefined;
  const inState =
    states === undefined ? sql`` : sql`and job.state = any(${states}::baton.job_state[])`;
  const isSearched = latest !== undefined && filter.tag === undefined;
  const rowsOf = (table: Statement, isLive: boolean): Statement => sql`
    (select job.state ${includeKinds ? kindColumns(isLive) : sql``}
       from ${isSearched && !isLive ? latestOf(namespaceId, table, latest) : table} as job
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
  // The next whole millisecond, because a filter's bounds are exclusive.
  const countedAt = includeKinds && new Date((await clockMs(db)) + 1);
  const rows = await db.query<StateRow>(
    includeKinds
      ? byKind(all)
      : sql`select state, count(*) as count from (${all}) as job group by state`,
  );
  const counts = { ...NO_JOBS };
  for (const { state, count } of rows) if (state !== null) counts[state] = count;
  // If a table's count has reached `most`, the table may have more matches. The states of one table share that limit, so their sum is
  // compared. Compared state by state, a count that was cut off would be reported as exact.
  const tableCounts = [
    counts.waiting + counts.scheduled + counts.queued + counts.running,
    counts.succeeded + counts.cancelled,
    counts.dead,
  ];
  const isPartial = tableCounts.some((count) => count >= most);
  return { counts, isPartial, ...(countedAt && { kinds: rows.flatMap(toKind), countedAt }) };
}

/** A row counts the jobs of a state, or those of a kind and a task. */
interface StateRow {
  readonly state: JobState | null;
  readonly count: number;
  readonly kind?: JobKindCount["kind"] | null;
  readonly task?: string | null;
  readonly first_run_at?: Date | null;
  readonly last_run_at?: Date | null;
}

/** A retry that is running counts as running, because a cancel would abort it. */
function kindColumns(isLive: boolean): Statement {
  return isLive
    ? sql`, job.lane_id, job.run_at, case when job.state <> 'running' and ${isRetrying} then 'retrying' else job.state::text end as kind`
    : sql`, job.lane_id, null::timestamptz as run_at,
          case when job.state = 'dead' and ${isJobCopied} then 'repaired' else job.state::text end as kind`;
}

/** Tasks are ranked within each kind. Otherwise many retrying tasks could push a few delayed jobs off the list. */
function byKind(jobs: Statement): Statement {
  return sql`
    with counted as (
      select state, kind, task, sum(count) as count, min(first) as first, max(last) as last
        from (select state, kind, lane_id, count(*) as count, min(run_at) as first, max(run_at) as last
                from (${jobs}) as job
               group by state, kind, lane_id) as job
        join baton.lane on lane.id = job.lane_id
       group by state, kind, task
    ),
    ranked as (
      select kind, task, sum(count) as count, min(first) as first, max(last) as last,
             row_number() over (partition by kind order by sum(count) desc, task) as place
        from counted
       group by kind, task
    )
    select null as state, kind, case when place <= ${KIND_TASKS_MAX}::integer then task end as task, sum(count)::bigint as count,
           min(first) as first_run_at, max(last) as last_run_at, min(place) as place
      from ranked
     group by 2, 3
     union all
    select state, null, null, sum(count)::bigint, null, null, null from counted group by state
     order by kind, place`;
}

function toKind({ kind, task, count, first_run_at, last_run_at }: StateRow): JobKindCount[] {
  if (!kind) return [];
  return [
    {
      kind,
      task: task ?? undefined,
      count,
      firstRunAt: first_run_at ?? undefined,
      lastRunAt: last_run_at ?? undefined,
    },
  ];
}

/** The latest finished jobs of a table. A filter may look at any column, and PostgreSQL leaves out the columns that none uses. */
function latestOf(namespaceId: number, table: Statement, count: number): Statement {
  return sql`
    (select *
       from ${table} as job
      where ${isIndexedFor(namespaceId)}
      order by id desc
      limit ${count})`;
}
