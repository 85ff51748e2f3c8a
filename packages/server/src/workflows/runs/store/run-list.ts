/**
 * Statements that list and count the runs of a filter. Each reads the live and the finished runs in one snapshot, so a run that ends
 * meanwhile appears exactly once.
 */
import { readableJson, sql, type Statement, type Db } from "../../../db/sql.ts";
import { isUnrepaired } from "../../../engine/jobs/store/error-fingerprint.ts";
import { filterConditions } from "../../../engine/jobs/store/job-change.ts";
import { isRunCopied } from "../../../engine/jobs/store/work-copy.ts";
import { isRunSuperseded } from "./run-command.ts";
import type { RunSelection } from "../domain/run-filter.ts";
import type { RunOutcome } from "../domain/run-view.ts";
import { activityOfRun, finishedColumns, liveColumns, type RunListRow } from "./run-read.ts";
import { ALL_RUNS } from "./run-tree.ts";

/**
 * Forbids sequential scans for the rest of a transaction that looks up the jobs, children or records of each of many runs. If one run has
 * most rows of a table, PostgreSQL would otherwise scan that table once for every run.
 */
export async function lookUpByIndex(tx: Db): Promise<void> {
  await tx.query(sql`set local enable_seqscan = off`);
}

/** Newest first. */
export function runList(
  db: Db,
  namespaceId: number,
  filter: RunSelection,
  page: {
    readonly beforeId: string | undefined;
    readonly limit: number;
    readonly hasPayloads?: boolean | undefined;
  },
): Promise<readonly RunListRow[]> {
  const below = page.beforeId === undefined ? sql`` : sql`and id < ${page.beforeId}`;
  const payloads = (output: Statement): Statement =>
    page.hasPayloads === true
      ? sql`, input, ${output} as output, ${readableJson(sql`state`)} -> 'jobDefaults' as job_defaults`
      : sql``;
  const newest = sql`order by id desc limit ${page.limit}`;
  return db.query<RunListRow>(sql`
    select * from (
      (select ${liveColumns}, ${activityOfRun} as activity ${payloads(sql`null::text`)}
         from baton.run where ${liveConditions(namespaceId, filter)} ${below} ${newest})
      union all
      (select ${finishedColumns} ${payloads(sql`output`)}
         from baton.run_finished where ${finishedConditions(namespaceId, filter)} ${below} ${newest})
    ) as run ${newest}`);
}

export interface RunCountRow {
  readonly workflow: string;
  readonly state: RunOutcome;
  readonly activity: RunListRow["activity"];
  readonly count: number;
}

/** By workflow, state and activity. @param most the maximum number to count of live runs, and of finished ones, the newest first */
export function runCount(
  db: Db,
  namespaceId: number,
  filter: RunSelection,
  most: number,
): Promise<readonly RunCountRow[]> {
  const newest = sql`order by id desc limit ${most}`;
  return db.query(sql`
    select workflow, state, activity, count(*) as count
      from ((select workflow, 'running' as state, ${activityOfRun} as activity
               from baton.run where ${liveConditions(namespaceId, filter)} ${newest})
            union all
            (select workflow, outcome::text, null from baton.run_finished where ${finishedConditions(namespaceId, filter)} ${newest})) as run
     group by workflow, state, activity
     order by workflow, state`);
}

function liveConditions(namespaceId: number, filter: RunSelection): Statement {
  const { states = ["running"], activity, pinnedVersion, finishedAfter, finishedBefore } = filter;
  // The conditions below test neither the state nor the time of the end. Without this return, a search for failed runs, or for runs that
  // ended yesterday, would also list and count the live ones.
  const isWanted = states.includes("running") && (finishedAfter ?? finishedBefore) === undefined;
  if (!isWanted) return sql`false`;
  return sql`${conditions(namespaceId, filter)} ${given(activity, sql`${activityOfRun} = ${activity}`)}
    ${given(pinnedVersion, sql`pinned_version = ${pinnedVersion}`)}`;
}

/**
 * Only live runs have an activity and a pin, and the SQL here tests neither. So such a filter matches no finished run; otherwise a search
 * for paused runs would list all finished ones too. The test of `states` only saves the scan.
 */
function finishedConditions(namespaceId: number, filter: RunSelection): Statement {
  const { states, activity, pinnedVersion, finishedAfter, finishedBefore } = filter;
  if (
    (activity ?? pinnedVersion) !== undefined ||
    states?.every((state) => state === "running") === true
  )
    return sql`false`;
  return sql`${conditions(namespaceId, filter)}
    ${given(states, sql`outcome = any(${states}::baton.run_state[])`)}
    ${filter.hideRepaired === true ? sql`and not ${isRepaired}` : sql``}
    ${given(finishedAfter, sql`finished_at >= ${finishedAfter}`)}
    ${given(finishedBefore, sql`finished_at < ${finishedBefore}`)}`;
}

/** The `case` is only an optimisation: a top-level run is never superseded, and the test costs several lookups. */
const isRepaired = sql`(${isRunCopied(sql`run_finished.id`)}
  or case when parent_id is null then false else ${isRunSuperseded(sql`run_finished.id`)} end)`;

/** As an array, so that no plan reads all runs to find these few. */
const WITH_UNRESOLVED = sql`id = any(array(select run_id from baton.run_unresolved))`;
const WITHOUT_UNRESOLVED = sql`not exists (select from baton.run_unresolved where run_id = id)`;

function conditions(namespaceId: number, filter: RunSelection): Statement {
  const { workflow, correlationId, tag, parentId, runIds, createdAfter, createdBefore, errorCode } =
    filter;
  // The runs with an unrepaired dead job that has this error, and all runs above them.
  const withError = sql`id in (
    with recursive failing as (
      select job.run_id as id from baton.job_dead as job
       where job.run_id is not null and ${filterConditions(namespaceId, { errorCode }, false)} and ${isUnrepaired}
      union
      select run.parent_id from failing join ${ALL_RUNS} as run using (id) where run.parent_id is not null
    )
    select id from failing)`;
  return sql`namespace_id = ${namespaceId}
    ${given(workflow, sql`workflow = ${workflow}`)}
    ${given(correlationId, sql`correlation_id = ${correlationId}`)}
    ${given(tag, sql`${tag} = any(tags)`)}
    ${given(parentId, sql`parent_id = ${parentId}`)}
    ${given(runIds, sql`id = any(${runIds}::uuid[])`)}
    ${given(createdAfter, sql`created_at >= ${createdAfter}`)}
    ${given(createdBefore, sql`created_at < ${createdBefore}`)}
    ${given(errorCode, withError)}
    ${given(filter.hasUnresolved, filter.hasUnresolved === true ? WITH_UNRESOLVED : WITHOUT_UNRESOLVED)}
    ${filter.isRoot === true ? sql`and parent_id is null` : sql``}`;
}

function given(value: unknown, condition: Statement): Statement {
  return value === undefined ? sql`` : sql`and ${condition}`;
}
