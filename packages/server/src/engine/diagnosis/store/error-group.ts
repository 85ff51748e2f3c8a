/**
 * Statements about error groups: dead jobs with the same fingerprint, which jobs/store/error-fingerprint.ts defines. Groups are computed
 * at each read, from a bounded number of the latest dead jobs. Only an operator's mark that a group is known is stored.
 */
import { sql, type Db } from "../../../db/sql.ts";
import { FUNCTION_TASK_PREFIX, type JobError } from "../../jobs/domain/job.ts";
import { GROUPS_MAX, type RiskQuery } from "../../risks/domain/risk-list.ts";
import type { JobFilter } from "../../jobs/domain/job-filter.ts";
import type { ErrorGroups, ErrorGroupView } from "../../jobs/domain/job-statistics.ts";
import { dismissedAt } from "../../risks/store/dismissal.ts";
import { isAsked, isAskedTask, namespaceName } from "../../risks/store/risk.ts";
import {
  dismissalNameOf,
  errorMember,
  errorMessageStart,
  fingerprintOf,
  isGrouped,
} from "../../jobs/store/error-fingerprint.ts";
import { filterConditions, isInDoubt } from "../../jobs/store/job-change.ts";

/** The most dead jobs that one read groups. */
export const GROUPED_JOBS_MAX = 100_000;
/** A group has a count for each of this many hours. */
const TREND_HOURS = 24;
/** The most known errors of a namespace. A further mark deletes the oldest. */
const KNOWN_ERRORS_MAX = 1_000;

/**
 * The condition that a dead job is in doubt and is no step: a run reports the doubts of its steps itself. It must keep matching the
 * partial index `job_dead_in_doubt`.
 */
const isOwnDoubt = sql`(job.run_id is null and ${isInDoubt})`;

/**
 * Groups the unrepaired dead jobs of a filter by their fingerprints, the largest group first. `isGrouped` also leaves out the job of a
 * function that has only passed on another failure.
 *
 * @param options `limit` bounds the groups, and `most` the jobs, of which the latest count. `isInDoubt` selects only the jobs in doubt
 *   (true), only the others (false), or both (absent)
 */
export async function errorGroups(
  db: Db,
  namespaceId: number,
  filter: JobFilter,
  options: { readonly limit: number; readonly most: number; readonly isInDoubt?: boolean },
): Promise<ErrorGroups> {
  // Jobs in doubt are a risk of their own, so the ordinary dead jobs leave them out, or they would be listed twice. The `like` is only an
  // optimisation: without it, each job of a flood would cost a regular expression. `is not true` keeps the jobs for which the `case` is
  // null, which are nearly all.
  const doubt = options.isInDoubt
    ? isOwnDoubt
    : sql`case when job.error::text like '%isInDoubt%' then ${isOwnDoubt} end is not true`;
  // In the list of risks, the dismissal of a whole task counts like a mark on each of its groups.
  const kind = sql`${options.isInDoubt ? "jobs_in_doubt" : "jobs_dead"}::text`;
  const dismissed =
    options.isInDoubt === undefined
      ? sql`null::timestamptz`
      : dismissedAt(sql`${namespaceId}`, kind, dismissalNameOf(sql`task`));
  const rows = await db.query<GroupRow>(sql`
    with latest as materialized (
      select job.id, job.lane_id, job.finished_at, job.run_id,
             ${errorMember(sql`job.error`, "code")} as code, ${errorMessageStart} as message
        from baton.job_dead as job
       where ${filterConditions(namespaceId, filter, false)} and ${isGrouped}
         and ${options.isInDoubt === undefined ? sql`true` : doubt}
       order by job.finished_at desc
       limit ${options.most}
    ),
    -- Most messages repeat, and a fingerprint costs more than finding that out.
    printed as materialized (
      select lane_id, task, code, message, ${fingerprintOf(sql`task`, sql`code`, sql`message`)} as fingerprint,
             ${dismissed} as dismissed_at
        from (select distinct lane_id, code, message from latest) as said
        join baton.lane on lane.id = said.lane_id
    ),
    grouped as (
      select task, fingerprint, count(*) as count, count(run_id) as step_count,
             min(finished_at) as first_at, max(finished_at) as last_at,
             (array_agg(id order by finished_at desc))[1] as job_id,
             array_agg(floor(date_part('epoch', baton.clock() - finished_at) / 3600)::integer)
               filter (where finished_at > baton.clock() - ${TREND_HOURS}::integer * interval '1 hour') as hours_ago,
             greatest(known.at, dismissed_at) as known_at, known.by as known_by, known.note as known_note,
             count(*) filter (where finished_at > greatest(known.at, dismissed_at)) as since_count,
             sum(count(*)) over ()::bigint as total
        from latest
        join printed using (lane_id, code, message)
        left join (select fingerprint, at, by, note from baton.known_error where namespace_id = ${namespaceId}) as known
             using (fingerprint)
       group by task, fingerprint, dismissed_at, known.at, known.by, known.note
       order by count desc, last_at desc
       limit ${options.limit}
    )
    select task, fingerprint, count, step_count, first_at, last_at, job_id, known_at, known_by, known_note, since_count, total,
           job.error, job.run_id,
           (select json_object_agg(hour, count)
              from (select greatest(hour, 0) as hour, count(*) from unnest(hours_ago) as hour group by 1) as hours) as trend
      from grouped
      left join baton.job_dead as job on job.id = grouped.job_id and job.finished_at = grouped.last_at
     order by count desc, last_at desc`);
  return { groups: rows.map(toGroup), isPartial: (rows[0]?.total ?? 0) >= options.most };
}

interface GroupRow {
  readonly task: string;
  readonly fingerprint: string;
  readonly count: number;
  readonly step_count: number;
  readonly first_at: Date;
  readonly last_at: Date;
  readonly job_id: string;
  readonly run_id: string | null;
  readonly error: JobError | null;
  /** Counts by hours ago. */
  readonly trend: Readonly<Record<number, number>> | null;
  readonly known_at: Date | null;
  readonly known_by: string | null;
  readonly known_note: string | null;
  readonly since_count: number;
  readonly total: number;
}

function toGroup(row: GroupRow): ErrorGroupView {
  const { task, fingerprint, count, error, known_at: at } = row;
  const note = row.known_note ?? undefined;
  return {
    ...{ task, fingerprint, count, code: error?.code ?? "", message: error?.message ?? "" },
    stepCount: row.step_count,
    firstAt: row.first_at,
    lastAt: row.last_at,
    jobId: row.job_id,
    runId: row.run_id ?? undefined,
    workflow:
      row.run_id !== null && task.startsWith(FUNCTION_TASK_PREFIX)
        ? task.slice(FUNCTION_TASK_PREFIX.length)
        : undefined,
    trend: Array.from(
      { length: TREND_HOURS },
      (_, hour) => row.trend?.[TREND_HOURS - 1 - hour] ?? 0,
    ),
    known:
      at === null ? undefined : { at, by: row.known_by ?? "", note, sinceCount: row.since_count },
  };
}

/** Marks a group as known from now on. */
export async function knownErrorPut(
  db: Db,
  namespaceId: number,
  {
    fingerprint,
    by,
    note,
    before,
  }: {
    readonly fingerprint: string;
    readonly by: string;
    readonly note: string | undefined;
    /** Only the jobs that had died by then count as known. Absent: now. */
    readonly before?: Date | undefined;
  },
): Promise<void> {
  await db.query(sql`
    with full_up as (
      delete from baton.known_error
       where namespace_id = ${namespaceId}
         and fingerprint in (select fingerprint from baton.known_error
                              where namespace_id = ${namespaceId} and fingerprint <> ${fingerprint}
                              order by at desc
                             offset ${KNOWN_ERRORS_MAX - 1})
    )
    insert into baton.known_error as known (namespace_id, fingerprint, at, by, note)
    values (${namespaceId}, ${fingerprint}, least(${before ?? null}::timestamptz, baton.clock()), ${by}, ${note ?? null})
    on conflict (namespace_id, fingerprint) do update set at = greatest(known.at, excluded.at), by = excluded.by, note = excluded.note`);
}

export async function knownErrorDelete(
  db: Db,
  namespaceId: number,
  fingerprint: string,
): Promise<void> {
  await db.query(sql`
    delete from baton.known_error where namespace_id = ${namespaceId} and fingerprint = ${fingerprint}`);
}

interface DeadScope {
  readonly namespaceId: number;
  readonly namespace: string;
  /** Only for a query with tasks. */
  readonly task: string | null;
}

/**
 * The namespaces that have dead jobs, or with `areInDoubt` dead jobs in doubt. For a restricted caller,
 * there is a row for each of its tasks that has such jobs.
 */
export function deadLanes(
  db: Db,
  query: RiskQuery,
  areInDoubt: boolean,
): Promise<readonly DeadScope[]> {
  const isListed = areInDoubt ? isOwnDoubt : sql`true`;
  return db.query(sql`
    select distinct namespace_id as "namespaceId", ${namespaceName},
           case when ${query.tasks !== undefined}::boolean then task end as task
      from baton.lane
     where ${isAsked(query)} and ${isAskedTask(query, sql`task`)}
       and id = any(array(select distinct lane_id from baton.job_dead as job where ${isListed}))
     order by 1
     limit ${GROUPS_MAX}`);
}
