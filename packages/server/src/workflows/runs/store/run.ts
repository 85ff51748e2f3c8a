/**
 * Statements that lock, insert, advance, finish and reopen runs. A live run is a row of `baton.run`, which moves to `baton.run_finished`
 * when the run ends.
 *
 * A transaction that changes a run or its steps locks the run's row first. Otherwise two servers that end the last two branches of a fork
 * would each see the other branch as running, and the run would never go on. Several runs are locked in the order of their ids.
 */
import assert from "node:assert/strict";

import { integerArray, textArray, uuidArray } from "../../../db/array-parameter.ts";
import { BatchColumns, nameFor } from "../../../db/batch-columns.ts";
import { ms } from "../../../db/clock.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import type { JobError } from "../../../engine/jobs/domain/job.ts";
import { valuesOwn } from "../../../engine/jobs/store/value-owner.ts";
import type { StepChange } from "../domain/decision.ts";
import type { RunState } from "../domain/run-state.ts";
import type { RunNotices } from "../domain/unresolved.ts";
import { workLinkAdd } from "../../../engine/jobs/store/work-link.ts";

/** What a decision about a run needs. Instants are milliseconds since 1970. */
export interface RunRow {
  readonly id: string;
  readonly namespace_id: number;
  readonly program_id: number;
  readonly revision: number;
  readonly generation: number;
  readonly state: Partial<RunState>;
  readonly has_streams?: true | null;
  readonly pinned_version?: string | null;
  /** Null if the input is large. {@link runInput} reads it then. */
  readonly input: string | null;
  readonly workflow: string;
  readonly workflow_version: number | null;
  readonly parent_id: string | null;
  readonly parent_step: number | null;
  readonly parent_branch: number | null;
  readonly depth: number;
  readonly is_paused: boolean;
  /** The run waits for a permit of its limit. */
  readonly is_waiting: boolean;
  /** The run was reopened after its parent had processed an earlier end, so the parent does not wait for it. */
  readonly is_parent_told: boolean;
  readonly limit_key: string | null;
  readonly limit_count: number | null;
  readonly schedule_id: string | null;
  readonly correlation_id: string | null;
  readonly is_tagged?: boolean;
  readonly started_ms: number;
  readonly now_ms: number;
}

/**
 * Whether a run or its workflow is paused.
 *
 * It locks the row of a workflow's pause, so that a resume waits for this transaction. Otherwise the resume could miss a run that this
 * transaction is just stopping for the pause, and nothing would ever wake that run.
 */
export const isRunPaused = sql`(paused_at is not null or exists (
           select from baton.pause
            where pause.namespace_id = run.namespace_id and pause.kind = 'workflow' and pause.name = run.workflow
              for key share))`;

/** True if a step of the run has written chunks or progress, otherwise null. */
export const hasStreams = sql`(select true from baton.stream_writer where owner_id = id order by generation limit 1) as has_streams`;

/** A larger input is not read with the run's row. That is an optimisation: a run decides at each end of a job, mostly without its input. */
const INPUT_BYTES_MAX = sql`4096`;

const columns = sql`id, namespace_id, program_id, revision, generation, state, ${hasStreams}, pinned_version,
         case when octet_length(input) <= ${INPUT_BYTES_MAX} then input end as input, workflow, workflow_version, parent_id, parent_step, parent_branch, depth,
         ${isRunPaused} as is_paused, is_waiting, is_parent_told, limit_key, limit_count, schedule_id, correlation_id, tags is not null as is_tagged, ${ms(sql`created_at`)} as started_ms, ${ms(sql`baton.clock()`)} as now_ms`;

/** Locks live runs in the order of their ids, without reading them. */
export async function runLockUnread(tx: Db, ids: readonly string[]): Promise<void> {
  await tx.query(
    sql`
    select from baton.run
     where id = any(${uuidArray(ids)}::uuid[])
     order by id
       for no key update`,
    "run_hold",
  );
}

/** Locks live runs in the order of their ids, and reads them as they are then. */
export function runLock(tx: Db, ids: readonly string[]): Promise<readonly RunRow[]> {
  return tx.query<RunRow>(
    sql`
    select ${columns}
      from baton.run
     where id = any(${uuidArray(ids)}::uuid[])
     order by id
       for no key update`,
    "run_lock",
  );
}

/** Like {@link runLock}, for one run. @param id an SQL expression. Its text must never vary, because the statement is prepared by name. */
export async function runLockOne(
  tx: Db,
  namespaceId: number,
  id: Statement,
): Promise<RunRow | undefined> {
  const [row] = await tx.query<RunRow>(
    sql`select ${columns} from baton.run where id = ${id} and namespace_id = ${namespaceId} for no key update`,
    "run_lock_one",
  );
  return row;
}

/** A live run as it is, without locking it. */
export async function runRead(db: Db, id: string): Promise<RunRow | undefined> {
  const [row] = await db.query<RunRow>(sql`select ${columns} from baton.run where id = ${id}`);
  return row;
}

/** The input of a live run, as JSON text. */
export async function runInput(
  db: Db,
  { id, input }: Pick<RunRow, "id" | "input">,
): Promise<string> {
  if (input !== null) return input;
  const [row] = await db.query<{ readonly input: string }>(
    sql`select input from baton.run where id = ${id}`,
  );
  if (row === undefined) throw new Error(`run ${id} is not live`);
  return row.input;
}

/** Like {@link runLock}, passing over those that another transaction has locked. */
export function runLockFree(tx: Db, ids: readonly string[]): Promise<readonly RunRow[]> {
  return tx.query<RunRow>(
    sql`
    select ${columns}
      from baton.run
     where id = any(${uuidArray(ids)}::uuid[])
     order by id
       for no key update skip locked`,
    "run_lock_free",
  );
}

export interface NewRun extends Pick<Partial<RunState>, "startedBy" | "uniqueKey" | "isDebounced"> {
  readonly id: string;
  readonly namespaceId: number;
  readonly programId: number;
  readonly workflow: string;
  readonly workflowVersion: number | undefined;
  /** JSON text. */
  readonly state: string;
  readonly input: string;
  readonly parent:
    | { readonly id: string; readonly step: number; readonly branch: number | undefined }
    | undefined;
  readonly depth: number;
  readonly correlationId: string | undefined;
  readonly limit?: RunLimit | undefined;
  readonly isWaiting?: boolean | undefined;
  readonly scheduleId?: string | undefined;
  readonly tags: readonly string[] | undefined;
}

/** At most `count` runs with this key run at the same time. */
export interface RunLimit {
  readonly key: string;
  readonly count: number;
}

export async function runInsert(tx: Db, runs: readonly NewRun[]): Promise<void> {
  const owned = valuesOwn(tx, runs);
  const column = new BatchColumns(runs);
  const optional = (valueOf: (run: NewRun) => number | undefined): Statement =>
    column.text((run) => valueOf(run)?.toString());
  const inserted = tx.query(
    sql`
    insert into baton.run
      (id, namespace_id, program_id, workflow, workflow_version, state, input, parent_id, parent_step, parent_branch, depth,
       schedule_id, correlation_id, limit_key, limit_count, is_waiting, tags)
    select id, namespace_id, program_id, workflow, version::integer, state::json, input, parent_id::uuid,
           parent_step::integer, parent_branch::integer, depth, schedule_id::uuid, correlation_id, limit_key, limit_count::integer, is_waiting = 1,
           case when tags is not null then array(select json_array_elements_text(tags::json)) end
      from (select
             ${column.uuid((run) => run.id)},
             ${column.integer((run) => run.namespaceId)},
             ${column.integer((run) => run.programId)},
             ${column.text((run) => run.workflow)},
             ${optional((run) => run.workflowVersion)},
             ${column.text((run) => run.state)},
             ${column.text((run) => run.input)},
             ${column.text((run) => run.parent?.id)},
             ${optional((run) => run.parent?.step)},
             ${optional((run) => run.parent?.branch)},
             ${column.integer((run) => run.depth)},
             ${column.text((run) => run.scheduleId)},
             ${column.text((run) => run.correlationId)},
             ${column.text((run) => run.limit?.key)},
             ${optional((run) => run.limit?.count)},
             ${column.integer((run) => (run.isWaiting === true ? 1 : 0))},
             ${column.text((run) => run.tags && JSON.stringify(run.tags))}
           ) as new(id, namespace_id, program_id, workflow, version, state, input, parent_id, parent_step, parent_branch, depth,
                    schedule_id, correlation_id, limit_key, limit_count, is_waiting, tags)`,
    nameFor("run_insert", runs),
  );
  const linked = workLinkAdd(
    tx,
    runs
      .filter(({ startedBy }) => startedBy !== undefined)
      .map((run) => ({ ...run, isShared: (run.uniqueKey ?? run.isDebounced) !== undefined })),
  );
  await ((owned ?? linked) ? Promise.all([owned, inserted, linked]) : inserted);
}

/** Gives a locked run that has not started the input of a later call, as debouncing does. */
export async function runReplace(
  tx: Db,
  run: Pick<NewRun, "id" | "state" | "input"> & Partial<Pick<NewRun, "correlationId" | "tags">>,
): Promise<void> {
  await valuesOwn(tx, [run]);
  await tx.query(sql`
    update baton.run
       set state = ${run.state}::json, input = ${run.input}, correlation_id = ${run.correlationId ?? null},
           tags = ${run.tags ?? null}::text[], revision = revision + 1
     where id = ${run.id}`);
}

export interface AdvancedRun {
  readonly id: string;
  /** JSON text. */
  readonly state: string;
  /** The run is stopping: `state.ending` is set, and the run has not ended yet. */
  readonly isEnding?: boolean;
}

/** What changed in a run by one decision. */
export interface HistoryEntry {
  readonly runId: string;
  readonly revision: number;
  readonly changes: readonly StepChange[];
}

/** Writes the new states of locked runs, and appends to the history of these and others. */
export async function runAdvance(
  tx: Db,
  runs: readonly AdvancedRun[],
  history: readonly HistoryEntry[],
): Promise<void> {
  await tx.query(
    sql`${withAdvanced(runs)} ${insertHistory(history)}`,
    nameFor("run_advance", runs, history),
  );
}

/** A `with` clause that writes the new states of locked runs. */
export function withAdvanced(runs: readonly AdvancedRun[]): Statement {
  const column = new BatchColumns(runs);
  return sql`
    with advanced as (
      update baton.run
         set revision = run.revision + 1, state = new.state::json, is_ending = new.is_ending = 1
        from (select ${column.uuid((run) => run.id)} as id,
                     ${column.text((run) => run.state)} as state,
                     ${column.integer((run) => (run.isEnding === true ? 1 : 0))} as is_ending) as new
       where run.id = new.id
         and run.id = any(${uuidArray(runs.map((run) => run.id))}::uuid[])
    )`;
}

export interface EndedRun extends AdvancedRun {
  readonly outcome: "succeeded" | "failed" | "cancelled";
  readonly output: string | undefined;
  readonly error: JobError | undefined;
}

/** Moves locked runs to the finished ones. */
export async function runFinish(tx: Db, runs: readonly EndedRun[]): Promise<void> {
  const ids = uuidArray(runs.map((run) => run.id));
  await tx.query(
    sql`
    with gone as (
      delete from baton.run where id = any(${ids}::uuid[]) returning *
    )
    insert into baton.run_finished
      (id, created_at, namespace_id, program_id, revision, generation, outcome, workflow, workflow_version, state, input,
       output, error, parent_id, parent_step, parent_branch, schedule_id, depth, correlation_id, limit_key, limit_count, tags)
    select gone.id, gone.created_at, gone.namespace_id, gone.program_id, gone.revision + 1, gone.generation,
           ended.outcome::baton.run_state, gone.workflow, gone.workflow_version, ended.state::json, gone.input,
           ended.output, ended.error::json, gone.parent_id, gone.parent_step, gone.parent_branch, gone.schedule_id, gone.depth,
           gone.correlation_id, gone.limit_key, gone.limit_count, gone.tags
      from gone
      join unnest(
             ${ids}::uuid[],
             ${textArray(runs.map((run) => run.state))}::text[],
             ${textArray(runs.map((run) => run.outcome))}::text[],
             ${textArray(runs.map((run) => run.output))}::text[],
             ${textArray(runs.map((run) => run.error && JSON.stringify(run.error)))}::text[]
           ) as ended(id, state, outcome, output, error) on ended.id = gone.id`,
    "run_finish",
  );
}

/** Appends to the history of runs. */
export async function runStepInsert(tx: Db, history: readonly HistoryEntry[]): Promise<void> {
  await tx.query(insertHistory(history), nameFor("run_step_insert", history));
}

function insertHistory(entries: readonly HistoryEntry[]): Statement {
  const column = new BatchColumns(entries);
  return sql`
    insert into baton.run_step (run_id, revision, changes)
    select ${column.uuid((entry) => entry.runId)},
           ${column.integer((entry) => entry.revision)},
           ${column.text((entry) => JSON.stringify(entry.changes))}::json`;
}

/** Live jobs of one step of each run. */
export function runJobs(
  tx: Db,
  runIds: readonly string[],
  steps: readonly number[],
): Promise<readonly { readonly id: string }[]> {
  const ids = uuidArray(runIds);
  return tx.query(sql`
    select job.id
      from baton.job
      join unnest(${ids}::uuid[], ${integerArray(steps)}::integer[]) as stopped(run_id, step)
        on job.run_id = stopped.run_id and job.step = stopped.step
     where job.run_id = any(${ids}::uuid[])
     order by job.id`);
}

/** The ids of the jobs of these steps that no worker has got yet. */
export async function runJobsUnbegun(
  tx: Db,
  runId: string,
  steps: readonly number[],
): Promise<readonly string[]> {
  const rows = await tx.query<{ readonly id: string }>(sql`
    select id from baton.job
     where run_id = ${runId} and step = any(${integerArray(steps)}::integer[]) and attempt = 0
     order by id`);
  return rows.map(({ id }) => id);
}

export interface RunEndRow {
  readonly id: string;
  readonly outcome: EndedRun["outcome"];
  readonly output: string | null;
  readonly error: JobError | null;
  /** Null unless it has unresolved steps. */
  readonly notices: RunNotices | null;
}

/** How those of these runs ended that are finished. */
export function runEndRead(db: Db, ids: readonly string[]): Promise<readonly RunEndRow[]> {
  return db.query(
    sql`
    select id, outcome, output, error,
           case when exists (select from baton.run_unresolved where run_id = id offset 0) then state end as notices
      from baton.run_finished
     where id = any(${uuidArray(ids)}::uuid[])`,
    "run_end_read",
  );
}

/** Notes that a locked run is paused. */
export async function runPause(
  tx: Db,
  id: string,
  { by, reason }: { readonly by: string; readonly reason: string | undefined },
): Promise<void> {
  await tx.query(sql`
    update baton.run
       set paused_at = coalesce(paused_at, baton.clock()), paused_by = ${by}, pause_reason = ${reason ?? null}
     where id = ${id}`);
}

/** Ends the pause of a locked run. */
export async function runResume(tx: Db, id: string): Promise<void> {
  await tx.query(sql`
    update baton.run set paused_at = null, paused_by = null, pause_reason = null where id = ${id}`);
}

/**
 * Moves a finished run back to the live ones, for a repair or a restart, for an undo or a dismissal, or because its parent continues,
 * repeats or undoes it. It does nothing if the run is not finished.
 *
 * A child reports its end to its parent through a timer. If that timer has not fired yet, it is deleted, and the parent goes on waiting
 * for the child's next end. Otherwise the parent would fail for a child that is running again. The run's own timers are deleted too, so
 * that a cancel from before the repair does not stop it.
 *
 * If no such timer was waiting for a live parent, the parent has had the earlier end or is over. The run then gets `is_parent_told`, which
 * says that its parent does not wait for it.
 *
 * @returns whether the run was moved
 */
export async function runReopen(tx: Db, namespaceId: number, id: string): Promise<boolean> {
  const rows = await tx.query(sql`
    with back as (
      delete from baton.run_finished where id = ${id} and namespace_id = ${namespaceId} returning *
    ),
    untold as (
      delete from baton.timer
       where run_id = (select parent_id from back) and child_id = ${id}
      returning (select true from baton.run where run.id = timer.run_id) as is_awaited
    ),
    unlisted as (
      delete from baton.incident
       where kind = 'runs_failed' and namespace_id = ${namespaceId} and subject = (select id::text from back)
    ),
    -- A cancel that came too late must not stop what follows.
    outdated as (
      delete from baton.timer where run_id = (select id from back)
    )
    insert into baton.run
      (id, created_at, namespace_id, program_id, revision, generation, workflow, workflow_version, state, input,
       parent_id, parent_step, parent_branch, is_parent_told, schedule_id, depth, correlation_id, limit_key, limit_count, tags)
    select id, created_at, namespace_id, program_id, revision, generation, workflow, workflow_version, state, input,
           parent_id, parent_step, parent_branch, parent_id is not null and not exists (select from untold where is_awaited), schedule_id, depth,
           correlation_id, limit_key, limit_count, tags
      from back
    returning id`);
  return rows.length > 0;
}

/** How a run ended, or that it is running; undefined when there is none. */
export async function runOutcome(
  db: Db,
  namespaceId: number,
  id: string,
): Promise<EndedRun["outcome"] | "running" | undefined> {
  const [row] = await db.query<{ readonly outcome: EndedRun["outcome"] | "running" }>(
    sql`
    select 'running'::baton.run_state as outcome from baton.run where id = ${id} and namespace_id = ${namespaceId}
    union all
    select outcome from baton.run_finished where id = ${id} and namespace_id = ${namespaceId}`,
    "run_outcome",
  );
  return row?.outcome;
}

/** Which of these runs exist, live or finished. */
export async function runsPresent(db: Db, ids: readonly string[]): Promise<ReadonlySet<string>> {
  const given = uuidArray(ids);
  const rows = await db.query<{ readonly id: string }>(sql`
    select id from baton.run where id = any(${given}::uuid[])
    union all
    select id from baton.run_finished where id = any(${given}::uuid[])`);
  return new Set(rows.map(({ id }) => id));
}

export interface StartFacts {
  /** The database's clock. */
  readonly now_ms: number;
  readonly is_paused: boolean;
  /** `version` and `program_id` belong to the workflow's latest version. They are null if it has none. */
  readonly version: number | null;
  readonly program_id: number | null;
}

type WorkflowRef = Pick<NewRun, "namespaceId" | "workflow">;
export type StartFactsOf = (start: WorkflowRef) => StartFacts;

/** What runs that start need to know of their workflows. Locks as {@link isRunPaused} does. */
export async function runStartFacts(tx: Db, starts: readonly WorkflowRef[]): Promise<StartFactsOf> {
  const keyOf = ({ namespaceId, workflow }: WorkflowRef): string => `${namespaceId} ${workflow}`;
  const asked = [...new Map(starts.map((start) => [keyOf(start), start])).values()];
  const rows = await tx.query<StartFacts>(
    sql`
    select ${ms(sql`baton.clock()`)} as now_ms, latest.version, latest.program_id,
           exists (select from baton.pause
                    where pause.namespace_id = start.namespace_id and pause.kind = 'workflow' and pause.name = start.workflow
                      for key share) as is_paused
      from unnest(
             ${integerArray(asked.map((start) => start.namespaceId))}::integer[],
             ${textArray(asked.map((start) => start.workflow))}::text[]
           ) with ordinality as start(namespace_id, workflow, n)
      left join lateral (
             select version, program_id from baton.workflow
              where namespace_id = start.namespace_id and name = start.workflow
              order by version desc limit 1) as latest on true
     order by n`,
    "run_start_facts",
  );
  const found = new Map(asked.map((start, index) => [keyOf(start), rows[index]]));
  return (start) => found.get(keyOf(start)) ?? assert.fail("the workflow was not asked for");
}

/** Begins a new generation of a live run. An undefined input or correlation id keeps the stored one. @param given `input` is JSON text */
export async function runRestart(
  tx: Db,
  id: string,
  given: { readonly input: string | undefined; readonly correlationId?: string | undefined },
): Promise<void> {
  await valuesOwn(tx, [{ id, input: given.input }]);
  await tx.query(sql`
    update baton.run
       set generation = generation + 1, created_at = baton.clock(), input = coalesce(${given.input ?? null}, input),
           correlation_id = coalesce(${given.correlationId ?? null}, correlation_id)
     where id = ${id}`);
}

/** Replaces the input and correlation id of a live run; undefined keeps the stored value. @param given `input` is JSON text */
export async function runStartSet(
  tx: Db,
  id: string,
  given: { readonly input: string | undefined; readonly correlationId: string | undefined },
): Promise<void> {
  await valuesOwn(tx, [{ id, input: given.input }]);
  await tx.query(sql`
    update baton.run
       set input = coalesce(${given.input ?? null}, input), correlation_id = coalesce(${given.correlationId ?? null}, correlation_id)
     where id = ${id}`);
}

/** Gives a live run another limit. */
export async function runLimitSet(
  tx: Db,
  run: Pick<RunRow, "id" | "limit_key" | "limit_count" | "is_waiting">,
): Promise<void> {
  await tx.query(sql`
    update baton.run
       set limit_key = ${run.limit_key}, limit_count = ${run.limit_count}, is_waiting = ${run.is_waiting}
     where id = ${run.id}`);
}

/** Gives a live run another version of its workflow. */
export async function runProgramSet(
  tx: Db,
  id: string,
  {
    programId,
    version,
    state,
  }: { readonly programId: number; readonly version: number; readonly state: string },
): Promise<void> {
  await tx.query(sql`
    update baton.run
       set program_id = ${programId}, workflow_version = ${version}, state = ${state}::json
     where id = ${id}`);
}

/** Writes events of runs: one for each kind and namespace. */
export async function runEventInsert(
  tx: Db,
  events: readonly {
    readonly kind: "run_started" | "run_succeeded" | "run_failed" | "run_cancelled";
    readonly namespaceId: number;
    readonly runIds: readonly string[];
    readonly workflows: readonly string[];
  }[],
): Promise<void> {
  await tx.query(
    sql`
    insert into baton.event (sequence, kind, namespace_id, subject, data)
    select baton.event_sequence(kind::baton.event_kind), kind::baton.event_kind, namespace_id, 'runs', data::json
      from unnest(
             ${textArray(events.map((event) => event.kind))}::text[],
             ${integerArray(events.map((event) => event.namespaceId))}::integer[],
             ${textArray(events.map(({ runIds, workflows }) => JSON.stringify({ runIds, workflows })))}::text[]
           ) as event(kind, namespace_id, data)`,
    "run_event_insert",
  );
}
