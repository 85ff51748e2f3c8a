/** Statements about the work of an application's versions. */
import { jobIdBefore } from "../../base/job-id.ts";
import { COUNT_MAX } from "../../base/limits.ts";
import { textArray } from "../../db/array-parameter.ts";
import { readableJson, sql, type Db, type Statement } from "../../db/sql.ts";
import { hasVersion, type ShareRow } from "../../engine/deployments/store/choice.ts";
import { FUNCTION_TASK_PREFIX } from "../../engine/jobs/domain/job.ts";
import { errorMember } from "../../engine/jobs/store/error-fingerprint.ts";
import { releaseOf } from "../../engine/jobs/store/worker-release.ts";
import { SCHEMA_MISMATCH, VALIDATOR_MISMATCH } from "../../engine/workers/domain/input-schemas.ts";
import type { ComparisonView } from "../domain/deployments/deployment-view.ts";

const RUNS_NAMED_MAX = 20;
/** A comparison sorts the durations of all attempts that it reads. With a share of 1 %, this leaves 500 jobs for the new version. */
export const COMPARED_JOBS_MAX = 50_000;

export interface KeptWork {
  readonly runCount: number;
  readonly runIds: readonly string[];
  readonly jobCount: number;
}

/**
 * The unfinished runs that a version keeps, and the unfinished runs and jobs whose workflow or task the current version lacks. It must
 * agree with `versionOfRun`, but leaves out the runs of other applications, which have no mark either.
 */
export async function keptWork(
  db: Db,
  namespaceId: number,
  { source, current, version: canary, aborted, rollbacks }: ShareRow,
  version: string,
): Promise<KeptWork> {
  const shared = textArray(canary === undefined ? aborted : [canary, ...aborted]);
  const left = textArray(rollbacks.map(({ from }) => from));
  const marks = textArray(rollbacks.map(({ mark }) => mark));
  const targetsOf = (named: string): Statement => sql`
    select json_array_elements_text(outline -> 'targets')
      from baton.manifest
     where namespace_id = ${namespaceId} and ${hasVersion(sql`${source}::text`, sql`${named}::text`)}`;
  const added = sql`${targetsOf(version)} except ${targetsOf(current)}`;
  const target = sql`${FUNCTION_TASK_PREFIX}::text || workflow`;
  const [row] = await db.query<KeptWork>(sql`
    with kept as materialized (
      select id from baton.run
       -- The search in the text only saves parsing the states of runs without a mark.
       cross join lateral (select case when strpos(state::text, '"shares"') > 0
                                       then ${readableJson(sql`state`)} -> 'shares' ->> ${source}::text end as mark offset 0) as drawn
       where namespace_id = ${namespaceId}
         and case when mark = any(${shared}::text[]) then mark = ${version}
                  else (${left}::text[])[coalesce(array_position(${marks}::text[], mark), 0) + 1] = ${version}
                       and ${target} in (${targetsOf(version)})
                       or ${target} in (${added}) end
       order by id
       limit ${COUNT_MAX}
    )
    select (select count(*) from kept) as "runCount",
           to_json(array(select id from kept order by id limit ${RUNS_NAMED_MAX})) as "runIds",
           (select count(*)
              from (select from baton.job
                     where lane_id in (select id from baton.lane where namespace_id = ${namespaceId} and task in (${added}))
                     limit ${COUNT_MAX}) as job) as "jobCount"`);
  return row ?? { runCount: 0, runIds: [], jobCount: 0 };
}

/**
 * Counts the ended attempts of the newest jobs of a namespace, by task and by the version of their workers. Unfinished jobs count too.
 * Otherwise a version that fails every attempt would look healthy for as long as its jobs are retried.
 *
 * An attempt whose input the version refuses is snoozed for another version, but counts as failed: after a promotion, that job would die.
 */
export async function versionFigures(
  db: Db,
  namespaceId: number,
  source: string,
  since: Date = new Date(0),
): Promise<{ readonly rows: ComparisonView["rows"]; readonly jobCount: number }> {
  const newest = sql`
       and id >= ${jobIdBefore(since.getTime())} and lane_id = any(array(select id from baton.lane where namespace_id = ${namespaceId}))
     order by id desc
     limit ${COMPARED_JOBS_MAX}`;
  const refusal = sql`case when outcome = 'snoozed' then ${errorMember(sql`error`, "code")} in (${SCHEMA_MISMATCH}, ${VALIDATOR_MISMATCH}) end`;
  const percentile = (fraction: number): Statement =>
    sql`round(percentile_cont(${fraction}::float8) within group (order by date_part('epoch', finished_at - started_at) * 1000))`;
  const [row] = await db.query<{
    readonly rows: ComparisonView["rows"];
    readonly jobCount: number;
  }>(sql`
    with job as materialized (
      (select id, lane_id, worker_id, leased_at, outcome, started_at, finished_at, ${refusal} as is_refused from baton.job_finished where attempt > 0 ${newest})
      union all
      (select id, lane_id, null, null, null, null, null, null from baton.job where attempt > 0 ${newest})
      order by id desc
      limit ${COMPARED_JOBS_MAX}
    ), ended as (
      select lane_id, worker_id, leased_at, outcome, started_at, finished_at, is_refused from job where outcome is not null
      union all
      select lane_id, earlier.worker_id, earlier.leased_at, earlier.outcome, earlier.started_at, earlier.finished_at, earlier.is_refused
        from job
        join (select job_id, worker_id, leased_at, outcome, started_at, finished_at, ${refusal} as is_refused from baton.attempt) as earlier
          on earlier.job_id = job.id
    ), figures as (
      select lane.task, release.version, count(*) as "attemptCount",
             count(*) filter (where outcome <> 'succeeded') as "failedCount",
             ${percentile(0.5)} as "medianMs", ${percentile(0.95)} as "p95Ms"
        from ended
        join baton.lane on lane.id = lane_id
       cross join lateral ${releaseOf(sql`ended`)} as release
       where (outcome not in ('snoozed', 'cancelled') or is_refused) and release.source = ${source} and release.version is not null
       group by 1, 2
    )
    select (select count(*) from job) as "jobCount",
           (select coalesce(json_strip_nulls(json_agg(figures order by task, version)), '[]') from figures) as rows`);
  return row ?? { rows: [], jobCount: 0 };
}
