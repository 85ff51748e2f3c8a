/**
 * Statements that read jobs, their attempts and their log lines, and the conversion of rows to what callers see.
 *
 * A job's row moves from `baton.job` to `baton.job_finished` when it ends, and back at a redrive. So a statement that must find a job
 * reads both tables in one snapshot. `job_ended` and `job_dead` are the two partitions of `job_finished`.
 */
import { STEP_NUMBERS } from "../../../base/limits.ts";
import type { Db } from "../../../db/db.ts";
import { readableJson, sql, type Statement } from "../../../db/sql.ts";
import type { JobOptions } from "../domain/check-spec.ts";
import type { JobSpec } from "../domain/job-spec.ts";
import { isFinal, LIVE_STATES, type JobError, type JobState, type Outcome } from "../domain/job.ts";
import type { JobFilter } from "../domain/job-filter.ts";
import type { AttemptView, JobView, LogLevel, LogLineView } from "../domain/job-view.ts";
import { selectorBesideVersion } from "../domain/worker-selector.ts";
import { inNamespace, isIndexedFor, isOfNamespace } from "./namespace.ts";
import type { AttemptKey } from "./fence.ts";
import { filterConditions } from "./job-change.ts";
import { checkpointOfJob } from "./job-checkpoint.ts";
import { running, runs } from "./lease-batch.ts";
import { releaseOf } from "./worker-release.ts";

interface JobRow {
  readonly id: string;
  readonly task: string;
  readonly queue: string;
  readonly wants: string;
  readonly state: JobState;
  readonly priority: number;
  readonly attempt: number;
  readonly max_attempts: number;
  readonly failure_count: number;
  readonly input: string | null;
  readonly input_content_type: string | null;
  readonly result: string | null;
  readonly error: JobError | null;
  readonly tags: readonly string[] | null;
  readonly options: JobOptions | null;
  readonly created_at: Date;
  readonly run_at: Date | null;
  readonly started_at: Date | null;
  readonly finished_at: Date | null;
  readonly progress: string | null;
  readonly cancel_requested_at: Date | null;
  readonly cancel_reason: string | null;
  readonly unique_key: string | null;
  readonly worker: string | null;
  readonly run_id: string | null;
  /** Absent in lists. */
  readonly checkpoint?: string | null;
}

function columns(isLive: boolean, includePayloads: boolean): Statement {
  const tableColumns = isLive
    ? sql`job.run_at, job.leased_at as started_at, null::timestamptz as finished_at, null::text as result`
    : sql`null::timestamptz as run_at, job.started_at, job.finished_at,
          ${includePayloads ? sql`job.result` : sql`null::text`} as result`;
  return sql`
    job.id, job.lane_id, job.worker_id, job.state, job.priority, job.attempt, job.max_attempts, job.failure_count,
    ${includePayloads ? sql`job.input` : sql`null::text`} as input, job.input_content_type,
    job.error, job.tags, job.options, job.created_at, job.progress::text, job.cancel_requested_at, job.cancel_reason,
    job.unique_key, job.run_id, ${tableColumns}`;
}

/** Clients that wait for results read succeeded jobs, and do not pay for the lookup. */
const CHECKPOINT = sql`, case when job.state <> 'succeeded' then ${checkpointOfJob} end as checkpoint`;

/** @param more further columns, each after a comma */
function withNames(jobs: Statement, more: Statement = sql``): Statement {
  return sql`
    select job.*, lane.queue, lane.task, lane.wants, worker.name as worker ${more}
      from (${jobs}) as job
      join baton.lane on lane.id = job.lane_id
      left join baton.worker on worker.id = job.worker_id`;
}

/** One job with its payloads, live or finished. */
export async function jobGet(
  db: Db,
  namespaceId: number,
  jobId: string,
): Promise<JobView | undefined> {
  const row = await jobRow(db, namespaceId, jobId);
  return row && toJob(row);
}

/** What was asked for when the job was submitted, without what concerned that one call. */
export async function jobSpecGet(
  db: Db,
  namespaceId: number,
  jobId: string,
): Promise<JobSpec | undefined> {
  const row = await jobRow(db, namespaceId, jobId);
  return row && toSpec(row);
}

async function jobRow(db: Db, namespaceId: number, jobId: string): Promise<JobRow | undefined> {
  const isIt = sql`job.id = ${jobId} and ${isOfNamespace(namespaceId)}`;
  const live = sql`select ${columns(true, true)} from baton.job where ${isIt}`;
  // The first statement is only an optimisation: a live job is found without a look into the daily partitions.
  const [row] = await db.query<JobRow>(withNames(live, CHECKPOINT), "job_get_live");
  if (row !== undefined) return row;
  // Reads the live table again, in one snapshot with the finished one. If the job was redriven since the first statement, reading only the
  // finished table would give `job_not_found`.
  const [moved] = await db.query<JobRow>(
    withNames(
      sql`
      ${live}
      union all
      select ${columns(false, true)} from baton.job_finished as job where ${isIt}`,
      CHECKPOINT,
    ),
    "job_get",
  );
  return moved;
}

/**
 * The step that a job of a run belongs to. Nothing when the run is no longer kept.
 *
 * The steps of a graph are listed in its program, and `job.step` has the index. Those of a durable function are not, so the name comes from
 * the record that names this job. A job without such a record, like the one that runs the function itself, is shown as `(function)`.
 */
export async function jobStep(
  db: Db,
  jobId: string,
  runId: string,
): Promise<{ readonly name: string; readonly branch: number | null } | undefined> {
  const [step] = await db.query<{ readonly name: string; readonly branch: number | null }>(sql`
    select case when parsed ->> 'isFunction' is null then parsed -> 'steps' -> (job.step % ${STEP_NUMBERS}::integer) ->> 'name'
                else coalesce((select ${readableJson(sql`head`)} ->> 'name' from baton.function_record
                                where run_id = ${runId} and strpos(head, ${`"workId":"${jobId.toLowerCase()}"`}) > 0 limit 1), '(function)')
           end as name, job.branch
      from (select step, branch from baton.job where id = ${jobId}
            union all
            select step, branch from baton.job_finished where id = ${jobId}) as job,
           (select program_id from baton.run where id = ${runId}
            union all
            select program_id from baton.run_finished where id = ${runId}) as run
      join baton.program on program.id = run.program_id
     cross join lateral (select ${readableJson(sql`program.program`)} as parsed offset 0) as own
     limit 1`);
  return step;
}

/** Whether a namespace has a job, live or finished. */
export async function jobIsThere(db: Db, namespaceId: number, jobId: string): Promise<boolean> {
  const rows = await db.query(sql`select where ${isJobOf(namespaceId, jobId)}`);
  return rows.length > 0;
}

/** The condition that a job is of a namespace. */
function isJobOf(namespaceId: number, jobId: string): Statement {
  return sql`exists (
         select from baton.job where id = ${jobId} and ${isOfNamespace(namespaceId)}
         union all
         select from baton.job_finished as job where id = ${jobId} and ${isOfNamespace(namespaceId)})`;
}

/** What changes while a job is watched. */
export type JobGlance = Pick<JobView, "state" | "attempt" | "progress" | "cancelRequestedAt">;

/** One job's changing fields, live or finished: small, however large its payloads are. */
export async function jobGlance(db: Db, jobId: string): Promise<JobGlance | undefined> {
  const rows = await db.query<{
    state: JobState;
    attempt: number;
    progress: string | null;
    cancel_requested_at: Date | null;
  }>(
    sql`
    select state, attempt, progress::text, cancel_requested_at from baton.job where id = ${jobId}
    union all
    select state, attempt, progress::text, cancel_requested_at from baton.job_finished where id = ${jobId}`,
    "job_glance",
  );
  const [row] = rows;
  return (
    row && {
      state: row.state,
      attempt: row.attempt,
      progress: row.progress ?? undefined,
      cancelRequestedAt: row.cancel_requested_at ?? undefined,
    }
  );
}

export interface JobListQuery {
  readonly filter: JobFilter;
  readonly limit: number;
  /** Only jobs whose id sorts before this one. */
  readonly beforeId: string | undefined;
  /** Only jobs whose id does not sort before this one. */
  readonly downToId?: string | undefined;
  readonly includePayloads: boolean;
  /** Whether so few jobs have the filter's tag that all of them should be read by the tag's index, and then sorted. */
  readonly isTagRare?: boolean;
}

/**
 * Sorts as the id does, but has no index. Ordering by it keeps PostgreSQL from walking the index of ids until some jobs have a rare tag,
 * which would take seconds.
 */
const ID_TEXT = sql`job.id::text collate "C"`;

/** Jobs that match, by id, newest first. */
export async function jobList(
  db: Db,
  namespaceId: number,
  options: JobListQuery,
): Promise<readonly JobView[]> {
  const { filter, limit, beforeId, downToId, includePayloads, isTagRare = false } = options;
  const states =
    filter.states === undefined || filter.states.length === 0 ? undefined : filter.states;
  const below = beforeId === undefined ? sql`` : sql`and job.id < ${beforeId}`;
  const from = downToId === undefined ? sql`` : sql`and job.id >= ${downToId}`;
  const inState = states === undefined ? sql`` : sql`and ${isIn(states)}`;
  const page = (table: Statement, isLive: boolean): Statement => sql`
    (select ${columns(isLive, includePayloads)}
       from ${table} as job
      where ${filterConditions(namespaceId, filter, isLive)} ${inState} ${below} ${from}
      order by ${isTagRare ? ID_TEXT : sql`job.id`} desc
      limit ${limit})`;
  const includesAny = (candidates: readonly JobState[]): boolean =>
    states === undefined || states.some((state) => candidates.includes(state));
  const pages = [
    ...(includesAny(LIVE_STATES) ? [page(sql`baton.job`, true)] : []),
    ...(includesAny(["succeeded", "cancelled"]) ? [page(sql`baton.job_ended`, false)] : []),
    ...(includesAny(["dead"]) ? [page(sql`baton.job_dead`, false)] : []),
  ];
  const all = pages.reduce((one, other) => sql`${one} union all ${other}`);
  const rows = await db.query<JobRow>(sql`
    ${withNames(all)}
     order by job.id desc
     limit ${limit}`);
  return rows.map(toJob);
}

/** Whether fewer than `most` finished jobs, of all namespaces, have a tag. */
export async function isRareTag(db: Db, tag: string, most: number): Promise<boolean> {
  const rows = await db.query<{ count: number }>(sql`
    select count(*) as count
      from (select from baton.job_finished as job where job.tags @> array[${tag}]::text[] limit ${most}) as job`);
  return (rows[0]?.count ?? 0) < most;
}

/** Which finished jobs a list reads. */
type History = "job_finished" | "job_dead";

/** The table that a search through finished jobs of these states reads. None: all states. */
export function historyOf(states: readonly JobState[] = []): History {
  const ended = states.filter(isFinal);
  return ended.length > 0 && ended.every((state) => state === "dead") ? "job_dead" : "job_finished";
}

/**
 * The finished job that is the `count`th below an id, or from the latest; none when there are fewer. Counts the jobs that a list of
 * this namespace reads, which for "default" are those of others, too.
 */
export async function finishedJobBelow(
  db: Db,
  namespaceId: number,
  beforeId: string | undefined,
  count: number,
  history: History = "job_finished",
): Promise<string | undefined> {
  const table = history === "job_dead" ? sql`baton.job_dead` : sql`baton.job_finished`;
  const below = beforeId === undefined ? sql`` : sql`and id < ${beforeId}`;
  const rows = await db.query<{ id: string }>(sql`
    select id
      from ${table} as job
     where ${isIndexedFor(namespaceId)} ${below}
     order by id desc
    offset ${count - 1}
     limit 1`);
  return rows[0]?.id;
}

/** The condition that a row called `job` is in one of these states, at least one. */
function isIn(states: readonly JobState[]): Statement {
  // No index has `state` (ADR 8). Running jobs are found through their lease batches, or this would read the whole backlog.
  if (states.every((state) => state === "running")) return runs;
  return sql`job.state = any(${states}::baton.job_state[])`;
}

/** Of these ids, the jobs that match a filter's tag and instants. */
export async function jobMatching(
  db: Db,
  namespaceId: number,
  ids: readonly string[],
  filter: JobFilter,
): Promise<readonly string[]> {
  const rows = await db.query<{ id: string }>(sql`
    select id from baton.job
     where id = any(${ids}::uuid[]) and ${filterConditions(namespaceId, filter, true)}
    union all
    select id from baton.job_finished as job
     where id = any(${ids}::uuid[]) and ${filterConditions(namespaceId, filter, false)}`);
  return rows.map((row) => row.id);
}

interface AttemptRow {
  readonly attempt: number;
  readonly outcome: Outcome | null;
  readonly worker: string | null;
  readonly version: string | null;
  readonly leased_at: Date | null;
  readonly started_at: Date | null;
  readonly finished_at: Date | null;
  readonly error: JobError | null;
}

/** The latest `limit` attempts of a job, oldest first, the running or last one included. */
export async function attemptList(
  db: Db,
  namespaceId: number,
  jobId: string,
  limit: number,
): Promise<readonly AttemptView[]> {
  const rows = await db.query<AttemptRow>(
    sql`
    select attempt.*, worker.name as worker, release.version
      from (
        select attempt, outcome, worker_id, leased_at, started_at, finished_at, error
          from baton.attempt
         where job_id = ${jobId}
        union all
        select attempt, null, worker_id, leased_at, null, null, null
          from baton.job
         where id = ${jobId} and state = 'running'
        union all
        select attempt, outcome, worker_id, leased_at, started_at, finished_at, error
          from baton.job_finished
         where id = ${jobId} and outcome is not null
      ) as attempt
      left join baton.worker on worker.id = attempt.worker_id
      left join lateral ${releaseOf(sql`attempt`)} as release on true
     where ${isJobOf(namespaceId, jobId)}
     order by attempt.attempt desc
     limit ${limit}`,
    "attempt_list",
  );
  return rows.toReversed().map((row) => ({
    attempt: row.attempt,
    outcome: row.outcome ?? undefined,
    worker: row.worker ?? undefined,
    version: row.version ?? undefined,
    leasedAt: row.leased_at ?? undefined,
    startedAt: row.started_at ?? undefined,
    finishedAt: row.finished_at ?? undefined,
    error: row.outcome === "succeeded" ? undefined : (row.error ?? undefined),
  }));
}

interface LogRow {
  readonly number: number;
  readonly attempt: number;
  readonly at: Date;
  readonly level: LogLevel;
  readonly message: string;
  readonly fields: string | null;
}

/** Log lines of a job in the order of their arrival. @param attempt 0: all attempts */
export async function logList(
  db: Db,
  namespaceId: number,
  options: {
    readonly jobId: string;
    readonly attempt: number;
    readonly afterNumber: number;
    readonly limit: number;
  },
): Promise<readonly (LogLineView & { readonly number: number })[]> {
  const rows = await db.query<LogRow>(sql`
    select number, attempt, at, level, message, fields::text
      from baton.log_line
     where job_id = ${options.jobId}
       and ${options.attempt}::numeric in (0, attempt)
       and number > ${options.afterNumber}::bigint
       and ${isJobOf(namespaceId, options.jobId)}
     order by number
     limit ${options.limit}`);
  return rows.map(({ fields, ...line }) => ({ ...line, fields: fields ?? undefined }));
}

/** Jobs of a namespace by state, counted up to `most` and no further. */
export async function jobCounts(
  db: Db,
  namespaceId: number,
  most: number,
): Promise<Readonly<Record<"pending" | "running" | "dead", number>>> {
  const rows = await db.query<{ pending: number; running: number; dead: number }>(sql`
    select (select count(*) from (
              select from baton.job
               where state in ('waiting', 'scheduled', 'queued') and ${inNamespace(namespaceId)}
               limit ${most}) as pending) as pending,
           (select count(*) from (
              select from ${running(namespaceId)} limit ${most}) as running) as running,
           (select count(*) from (
              select from baton.job_dead as job where ${inNamespace(namespaceId)} limit ${most}) as dead) as dead`);
  return rows[0] ?? { pending: 0, running: 0, dead: 0 };
}

function toJob(row: JobRow): JobView {
  return {
    id: row.id,
    task: row.task,
    queue: row.queue,
    wants: row.wants || undefined,
    state: row.state,
    priority: row.priority,
    attempt: row.attempt,
    maxAttempts: row.max_attempts,
    failureCount: row.failure_count,
    input: row.input ?? undefined,
    inputContentType: row.input_content_type ?? undefined,
    result: row.result ?? undefined,
    error: row.state === "succeeded" ? undefined : (row.error ?? undefined),
    tags: row.tags ?? [],
    createdAt: row.created_at,
    runAt: row.run_at ?? undefined,
    startedAt:
      row.state === "running" || isFinal(row.state) ? (row.started_at ?? undefined) : undefined,
    finishedAt: row.finished_at ?? undefined,
    progress: row.progress ?? undefined,
    checkpoint: row.checkpoint ?? undefined,
    cancelRequestedAt: row.cancel_requested_at ?? undefined,
    cancelReason: row.cancel_reason ?? undefined,
    // The stored key starts with the id of the namespace.
    uniqueKey: row.unique_key?.replace(/^\d+:/, ""),
    worker: row.worker ?? undefined,
    attemptTimeoutMs: row.options?.attemptTimeoutMs,
    runId: row.run_id ?? undefined,
  };
}

/** Leaves out the options that describe this one job, such as its effect key. A job that is submitted from the spec must get its own. */
function toSpec(row: JobRow): JobSpec {
  const {
    traceParent: _trace,
    startedBy: _startedBy,
    isDebounced: _isDebounced,
    callerTasks: _tasks,
    mapping: _mapping,
    nextStep: _nextStep,
    failure: _failure,
    effectKey: _key,
    hasStreams: _hasStreams,
    afterIds: _after,
    batchSizeMax: _sizeMax,
    isSuperseded: _superseded,
    resultBytesMax: _bytes,
    ...options
  } = row.options ?? {};
  const job = toJob(row);
  return {
    task: row.task,
    input: row.input ?? "null",
    inputContentType: job.inputContentType,
    queue: row.queue,
    priority: row.priority,
    maxAttempts: row.max_attempts,
    ...options,
    ...selectorBesideVersion(row.wants),
    tags: row.tags ?? undefined,
    uniqueKey: job.uniqueKey,
  };
}

export interface RecordedAttempt extends AttemptKey {
  readonly outcome: Outcome;
}

/**
 * Returns those of these reported outcomes that are already recorded. It is asked about outcomes that match no running attempt, as when a
 * worker reconnects and reports again. The returned ones are acknowledged as accepted, and the others are refused as stale. Neither answer
 * changes the job, and the worker forgets the outcome after both. A refusal makes the worker log a `stale_lease` warning, and counts in
 * the metric `stale_writes_total`.
 *
 * `lost` is never returned. A worker reports `lost` when it gives up an attempt: its lease has expired, for example behind a blocked event
 * loop, or it shuts down before the handler ends. The server records the same outcome when it takes a job from a silent worker. Without
 * `<> 'lost'`, that record would pass for the worker's own report, and the warning and the metric would not show that the job was taken
 * away. The price is a needless warning when a worker really repeats its own `lost`.
 */
export function attemptRecorded(
  db: Db,
  attempts: readonly RecordedAttempt[],
): Promise<readonly RecordedAttempt[]> {
  return db.query<RecordedAttempt>(sql`
    with told as (
      select * from unnest(
        ${attempts.map((attempt) => attempt.id)}::uuid[],
        ${attempts.map((attempt) => attempt.attempt)}::integer[],
        ${attempts.map((attempt) => attempt.outcome)}::baton.outcome[]
      ) as told(id, attempt, outcome)
    )
    select told.id, told.attempt, told.outcome
      from told
     where told.outcome <> 'lost'
       and (exists (select from baton.job_finished as job
                     where job.id = told.id and job.attempt = told.attempt and job.outcome = told.outcome)
         or exists (select from baton.attempt
                     where attempt.job_id = told.id and attempt.attempt = told.attempt
                       and attempt.outcome = told.outcome))`);
}
