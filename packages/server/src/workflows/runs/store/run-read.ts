/**
 * Statements that read a run, live or finished, for display: its row, history, jobs, children and logs. They take no locks. The statements
 * that lock and change runs are in run.ts. But `runFull` is not only for display: repairs, approvals, webhooks and deciders use it to read
 * a run that may have ended. And `runStepWork` also finds the work to stop when deciding about a run has thrown.
 */
import { STEP_NUMBERS } from "../../../base/limits.ts";
import { uuidArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { readableJson, sql } from "../../../db/sql.ts";
import type { JobError } from "../../../engine/jobs/domain/job.ts";
import type { StepChange } from "../domain/decision.ts";
import type { JobDefaults, RunState } from "../domain/run-state.ts";
import type { RunOutcome, RunSummary } from "../domain/run-view.ts";
import type { StepJob } from "../../graphs/domain/view-steps.ts";
import { hasStreams } from "./run.ts";

export interface RunListRow {
  readonly id: string;
  readonly program_id: number;
  readonly workflow: string;
  readonly workflow_version: number | null;
  readonly outcome: RunOutcome;
  readonly activity: NonNullable<RunSummary["activity"]> | null;
  readonly created_at: Date;
  readonly finished_at: Date | null;
  readonly error: JobError | null;
  readonly parent_id: string | null;
  readonly correlation_id: string | null;
  readonly tags: readonly string[] | null;
  readonly paused_at: Date | null;
  readonly paused_by: string | null;
  readonly pause_reason: string | null;
  readonly is_waiting: boolean;
  readonly generation: number;
  readonly limit_key: string | null;
  readonly unresolved_count: number | null;
  /** Null for finished runs. */
  readonly pinned_version: string | null;
  /** Absent where payloads were not asked for. */
  readonly input?: string;
  readonly output?: string | null;
  readonly job_defaults?: JobDefaults | null;
}

export interface RunFullRow extends RunListRow {
  readonly namespace_id: number;
  readonly parent_step: number | null;
  readonly revision: number;
  /** The number of records in the history of a function. Null for other runs. */
  readonly record_count: number | null;
  readonly has_streams?: true | null;
  readonly state: Partial<RunState>;
  readonly input: string;
  readonly output: string | null;
  /** Set only if the row stands for an earlier generation: see `rowOfGeneration`. */
  readonly current_generation?: number;
  /** Set if the records of that generation must be read from the archive. */
  readonly archived_generation?: number | undefined;
}

const unresolvedCount = sql`(select step_count from baton.run_unresolved where run_id = id) as unresolved_count`;
const recordCount = sql`(select number from baton.function_record as record
             where run_id = id order by record.revision desc, number desc limit 1) as record_count`;

/**
 * The activity of the row `run` of `baton.run`. A run is `active` if it or a run below it has a job that is not scheduled for later. The
 * activity is derived at each read, so a decision writes nothing for it.
 */
export const activityOfRun = sql`case
  when run.is_ending then 'stopping'
  when run.paused_at is not null
    or (run.namespace_id, run.workflow) in (select namespace_id, name from baton.pause where kind = 'workflow') then 'paused'
  when exists (
    with recursive below(id) as (
      select run.id
      union all
      select child.id from below cross join lateral (select id from baton.run as child where parent_id = below.id offset 0) as child
    )
    select from below where exists (select from baton.job where run_id = below.id and state <> 'scheduled' offset 0)) then 'active'
  else 'waiting' end`;

export const liveColumns = sql`id, program_id, workflow, workflow_version, 'running'::baton.run_state as outcome, created_at,
         null::timestamptz as finished_at, null::json as error, parent_id, correlation_id, tags,
         paused_at, paused_by, pause_reason, is_waiting, generation, limit_key, ${unresolvedCount}, pinned_version`;
export const finishedColumns = sql`id, program_id, workflow, workflow_version, outcome, created_at, finished_at, error, parent_id, correlation_id,
         tags, null::timestamptz as paused_at, null::text as paused_by, null::text as pause_reason, false as is_waiting, generation, limit_key,
         ${unresolvedCount}, null::text as pinned_version, null::text as activity`;

/** Reads a live or finished run. @param hasActivity also derives its activity, which costs index lookups and is only needed for views */
export async function runFull(
  db: Db,
  namespaceId: number,
  id: string,
  hasActivity = false,
): Promise<RunFullRow | undefined> {
  const [row] = await db.query<RunFullRow>(
    sql`
    select ${liveColumns}, ${hasActivity ? activityOfRun : sql`null`} as activity,
           ${recordCount}, ${hasStreams}, namespace_id, parent_step, revision, state, input, null::text as output from baton.run
     where id = ${id} and namespace_id = ${namespaceId}
    union all
    select ${finishedColumns}, ${recordCount}, ${hasStreams}, namespace_id, parent_step, revision, state, input, output from baton.run_finished
     where id = ${id} and namespace_id = ${namespaceId}`,
    hasActivity ? "run_full_activity" : "run_full",
  );
  return row;
}

/** What happened to the steps of a run, in order. */
export function runHistory(
  db: Db,
  id: string,
  limit: number,
): Promise<readonly { readonly at: Date; readonly changes: readonly StepChange[] }[]> {
  return db.query(sql`
    select coalesce(happened_at, at) as at, changes from baton.run_step where run_id = ${id} order by revision limit ${limit}`);
}

/** The jobs of a run's steps, without those of branches, in the order in which they were made. */
export async function runStepJobs(db: Db, id: string, limit: number): Promise<readonly StepJob[]> {
  const rows = await db.query<Omit<StepJob, "startedAt"> & { started_at: Date | null }>(
    sql`
    select id, step, attempt, leased_at as started_at from baton.job where run_id = ${id} and branch is null
    union all
    select id, step, attempt, started_at from baton.job_finished where run_id = ${id} and branch is null
     order by id
     limit ${limit}`,
    "run_step_jobs",
  );
  return rows.map((row) => ({ ...row, startedAt: row.started_at ?? undefined }));
}

export interface StepBranchesRow {
  /** The number of the step. */
  readonly step: number;
  readonly started: number;
  readonly running: number;
  readonly failed: number;
  /** The first branches that failed, and their jobs or runs. */
  readonly failed_branches: readonly number[] | null;
  readonly failed_ids: readonly string[] | null;
  readonly are_runs: boolean;
}

/**
 * Counts the branches of `each` steps. Only the latest job or run of a branch counts, so a branch that was retried is counted once.
 *
 * Otherwise a step whose failed items have all succeeded in a retry would still show failures, and more started items than its list has.
 */
export function runBranches(
  db: Db,
  id: string,
  failuresMax: number,
): Promise<readonly StepBranchesRow[]> {
  const number = sql`(step % ${STEP_NUMBERS}::integer)`;
  return db.query<StepBranchesRow>(
    sql`
    select step, are_runs,
           count(*)::integer as started,
           (count(*) filter (where state not in ('succeeded', 'dead', 'failed', 'cancelled')))::integer as running,
           (count(*) filter (where state in ('dead', 'failed')))::integer as failed,
           (array_agg(branch order by branch) filter (where state in ('dead', 'failed')))[1:${failuresMax}::integer] as failed_branches,
           (array_agg(id::text order by branch) filter (where state in ('dead', 'failed')))[1:${failuresMax}::integer] as failed_ids
      from (select distinct on (step, branch) step, branch, id, state, are_runs
              from (select ${number} as step, branch, id, state::text, false as are_runs
                      from baton.job where run_id = ${id} and branch is not null
                    union all
                    select ${number}, branch, id, state::text, false
                      from baton.job_finished where run_id = ${id} and branch is not null
                    union all
                    select (parent_step % ${STEP_NUMBERS}::integer), parent_branch, id, 'running', true
                      from baton.run where parent_id = ${id} and parent_branch is not null
                    union all
                    select (parent_step % ${STEP_NUMBERS}::integer), parent_branch, id, outcome::text, true
                      from baton.run_finished where parent_id = ${id} and parent_branch is not null) as work
             order by step, branch, id desc) as latest
     group by step, are_runs`,
    "run_step_branches",
  );
}

/** When the waits of a run are over. */
export function runWaits(
  db: Db,
  id: string,
  limit: number,
): Promise<readonly { readonly step: number; readonly due_at: Date }[]> {
  return db.query(sql`
    select step, due_at from baton.timer where run_id = ${id} and what = 'wait' order by id limit ${limit}`);
}

export interface StepWorkRow {
  readonly id: string;
  readonly step: number;
  readonly branch: number | null;
}

/** The jobs of all steps of a run and the runs that they started, in the order in which they were made. */
export function runStepWork(db: Db, id: string, limit: number): Promise<readonly StepWorkRow[]> {
  return db.query<StepWorkRow>(sql`
    select id, step, branch from baton.job where run_id = ${id}
    union all
    select id, step, branch from baton.job_finished where run_id = ${id}
    union all
    select id, parent_step, parent_branch from baton.run where parent_id = ${id}
    union all
    select id, parent_step, parent_branch from baton.run_finished where parent_id = ${id}
     order by id
     limit ${limit}`);
}

export interface RunContextRow {
  readonly id: string;
  readonly program_id: number;
  readonly workflow: string;
  readonly workflow_version: number | null;
  readonly correlation_id: string | null;
  /** By the numbers of their steps. */
  readonly loops: Readonly<Record<number, { readonly iteration: number }>> | null;
}

/** The workflow, correlation id and loop iterations of live runs, which polling workers get with their jobs. */
export function runContexts(
  db: Db,
  namespaceId: number,
  ids: readonly string[],
): Promise<readonly RunContextRow[]> {
  return db.query<RunContextRow>(
    sql`
    select id, program_id, workflow, workflow_version, correlation_id, ${readableJson(sql`state`)} -> 'loops' as loops
      from baton.run
     where id = any(${uuidArray(ids)}::uuid[]) and namespace_id = ${namespaceId}`,
    "run_places",
  );
}

/** The runs that steps of a run started, without those of branches. */
export function runStepChildren(
  db: Db,
  id: string,
  limit: number,
): Promise<readonly { readonly id: string; readonly step: number }[]> {
  return db.query(
    sql`
    select id, parent_step as step from baton.run where parent_id = ${id} and parent_branch is null
    union all
    select id, parent_step as step from baton.run_finished where parent_id = ${id} and parent_branch is null
     order by id
     limit ${limit}`,
    "run_children",
  );
}

export function toSummary(row: RunListRow): RunSummary {
  return {
    id: row.id,
    workflow: row.workflow,
    workflowVersion: row.workflow_version ?? undefined,
    state: row.outcome,
    activity: row.activity ?? undefined,
    startedAt: row.created_at,
    finishedAt: row.finished_at ?? undefined,
    error: row.error ?? undefined,
    parentId: row.parent_id ?? undefined,
    correlationId: row.correlation_id ?? undefined,
    tags: row.tags ?? [],
    limitKey: row.limit_key ?? undefined,
    isWaiting: row.is_waiting,
    generation: row.generation,
    unresolvedCount: row.unresolved_count ?? 0,
    pinnedVersion: row.pinned_version ?? undefined,
    input: row.input,
    output: row.output ?? undefined,
    jobDefaults: row.job_defaults ?? undefined,
    pause:
      row.paused_at === null
        ? undefined
        : { at: row.paused_at, by: row.paused_by ?? "", reason: row.pause_reason ?? undefined },
  };
}

/**
 * A short text that changes with each decision, with the run's own pause, with its wait for a limit, and with the progress of its steps.
 * Watchers poll it, and read the whole run only after a change. Progress and the wait are listed beside the revision because they can
 * change without a decision; a watcher would otherwise show old progress until the next step ends. Other such changes, as the next attempt
 * of a job, show only with the next change of this text.
 *
 * @returns undefined if the run has ended, or does not exist
 */
export async function runGlance(
  db: Db,
  namespaceId: number,
  id: string,
): Promise<string | undefined> {
  const [row] = await db.query<{ readonly mark: string }>(sql`
    select concat_ws(' ', revision, paused_at, is_waiting,
                     (select sum(hashtext(progress)) from baton.stream_writer where owner_id = run.id and generation = run.generation)) as mark
      from baton.run
     where id = ${id} and namespace_id = ${namespaceId}`);
  return row?.mark;
}

/** The progress of steps as JSON text, by their names: of the latest 1,000 that have any. */
export async function runStepProgress(
  db: Db,
  { id, generation }: RunFullRow,
): Promise<ReadonlyMap<string, string>> {
  const rows = await db.query<{ readonly source: string; readonly progress: string }>(sql`
    select source, progress from baton.stream_writer
     where owner_id = ${id} and generation = ${generation} and progress is not null
     order by job_id desc, attempt desc, number desc
     limit 1000`);
  return new Map(rows.map(({ source, progress }) => [source, progress]));
}

export interface RunLogRow {
  readonly number: number;
  readonly job_id: string;
  readonly step: number;
  readonly branch: number | null;
  readonly attempt: number;
  readonly at: Date;
  readonly level: string;
  readonly message: string;
  readonly fields: string | null;
}

/** Log lines of all jobs of a run, in the order in which they arrived. */
export function runLogList(
  db: Db,
  id: string,
  page: { readonly afterNumber: number; readonly limit: number },
): Promise<readonly RunLogRow[]> {
  return db.query<RunLogRow>(sql`
    select line.number, line.job_id, job.step, job.branch, line.attempt, line.at, line.level, line.message,
           line.fields::text as fields
      from (select id, step, branch from baton.job where run_id = ${id}
            union all
            select id, step, branch from baton.job_finished where run_id = ${id}) as job
      join baton.log_line as line on line.job_id = job.id
     where line.number > ${page.afterNumber}::bigint
     order by line.number
     limit ${page.limit}`);
}
