/**
 * Advances runs: what happened to a run, the decision about it, and the steps that start are one transaction, which holds the
 * run's lock. So two servers that end the last two branches of a fork at once see each other, and no crash comes between the end
 * of a step and the start of the next one.
 */
import { hasFailureWorkflow } from "../domain/conductor/failure.ts";
import {
  FORKED_WITHOUT_DEFINITION,
  WITHOUT_DEFINITION,
} from "../domain/conductor/task-definition.ts";
import type { JobError } from "../domain/job.ts";
import { newJobId } from "../domain/job-id.ts";
import { EVENT_TASK, SYSTEM_QUEUE } from "../domain/new-job.ts";
import { RUN_DEPTH_MAX, RUN_STATE_CHARACTERS_MAX } from "../domain/limits.ts";
import { templateInput } from "../domain/expression/template-input.ts";
import type { JobTarget } from "../domain/schedule-spec.ts";
import { decide } from "../domain/workflow/decide.ts";
import {
  valueKey,
  type Decided,
  type Happening,
  type RunEnd,
  type RunFacts,
  type StartedRun,
} from "../domain/workflow/decision.ts";
import type { Program } from "../domain/workflow/program.ts";
import { limitOfRun } from "../domain/workflow/run-limit.ts";
import {
  breakOff,
  initialState,
  readState,
  writeState,
  type Inherited,
  type JobDefaults,
} from "../domain/workflow/run-state.ts";
import * as store from "../store/run.ts";
import { FORCED, timerDelete, timerInsert, type NewTimer } from "../store/timer.ts";
import type { Transaction } from "../store/transaction.ts";
import { AppError } from "../errors.ts";
import { programFind, workflowProgram, type WorkflowProgram } from "../store/workflow.ts";
import type { OwnedJob } from "./advance-schedules.ts";
import { cancelJobsIn } from "./change-jobs.ts";
import { mergeEffects, NO_EFFECTS, type Effects } from "./effects.ts";
import { keepGiven } from "./keep-program.ts";
import { reactToEnds, type EndedJob, type JobOwners } from "./job-owner.ts";
import type { Programs } from "./programs.ts";
import { lockForEnds, wakeWaiting } from "./run-limits.ts";

/** What runs need from the rest of the engine. */
export interface RunParts {
  readonly owners: JobOwners;
  readonly programs: Programs;
  readonly payloadBytesMax: number;
  /** The link by which people decide about an approval step. */
  readonly approvalUrl: (runId: string, step: string, nowMs: number) => string;
  /** Inserts jobs in a transaction. They reach their workers with its commit. */
  readonly insertJobs: (tx: Transaction, jobs: readonly OwnedJob[]) => Promise<Effects>;
}

/** A run that starts. */
export interface RunStart extends Inherited {
  readonly id: string;
  readonly namespaceId: number;
  readonly programId: number;
  readonly workflow: string;
  readonly workflowVersion: number | undefined;
  /** JSON text. */
  readonly input: string;
  readonly correlationId?: string | undefined;
  readonly limit?: store.RunLimit | undefined;
  /** The schedule whose tick starts it. */
  readonly scheduleId?: string | undefined;
  readonly tags?: readonly string[] | undefined;
  /** How many runs led to it, one after another: see RUN_DEPTH_MAX. @default 0 */
  readonly depth?: number | undefined;
}

/** A run with what was decided about it. */
interface AdvancedRun {
  /** Of the last decision, as text. */
  readonly state: string;
  readonly row: store.RunRow;
  readonly program: Program;
  readonly decided: readonly Decided[];
  readonly children: readonly ChildRun[];
}

interface ChildRun {
  readonly start: RunStart;
  readonly program: Program;
  /** The step that waits for it; absent for one that follows a failed run. */
  readonly step: number | undefined;
  readonly branch: number | undefined;
}

/** Starts runs, and their first steps with them. */
export async function startRuns(
  tx: Transaction,
  parts: RunParts,
  starts: readonly RunStart[],
): Promise<Effects> {
  if (starts.length === 0) return NO_EFFECTS;
  const [programs, { nowMs, isPaused }] = await Promise.all([
    parts.programs.read(
      tx,
      starts.map((start) => start.programId),
    ),
    store.runStartFacts(
      tx,
      starts.map((start) => start.namespaceId),
      starts.map((start) => start.workflow),
    ),
  ]);
  const advanced: AdvancedRun[] = [];
  const inserted: store.NewRun[] = [];
  for (const [index, start] of starts.entries()) {
    const program = programOf(programs, start.programId);
    const row = { ...newRow(start, program, nowMs), is_paused: isPaused[index] === true };
    const run = await decideRun(tx, parts, row, program, [{ kind: "started" }]);
    advanced.push(run);
    inserted.push({ ...ROOT, ...start, depth: row.depth, state: run.state });
  }
  const inserting = store.runInsert(tx, inserted);
  const [effects] = await Promise.all([writeRuns(tx, parts, advanced, { isNew: true }), inserting]);
  return effects;
}

/** Of a run that no step of another one starts. */
export const ROOT = { parent: undefined, correlationId: undefined, tags: undefined };

/** Decides about locked runs, and writes what follows. */
export async function advanceRuns(
  tx: Transaction,
  parts: RunParts,
  rows: readonly store.RunRow[],
  happeningsOf: (row: store.RunRow) => readonly Happening[],
): Promise<Effects> {
  if (rows.length === 0) return NO_EFFECTS;
  const programs = await parts.programs.read(
    tx,
    rows.map((row) => row.program_id),
  );
  const advanced: AdvancedRun[] = [];
  for (const row of rows) {
    const program = programOf(programs, row.program_id);
    advanced.push(await decideRun(tx, parts, row, program, happeningsOf(row)));
  }
  return writeRuns(tx, parts, advanced, { isNew: false });
}

/** Ends runs whose decisions cannot be made, so that they do not stay as they are for ever. */
export async function breakRuns(
  tx: Transaction,
  parts: RunParts,
  rows: readonly store.RunRow[],
  error: JobError,
): Promise<Effects> {
  if (rows.length === 0) return NO_EFFECTS;
  await lockForEnds(tx, parts.owners, rows);
  const ids = rows.map((row) => row.id);
  const end = { state: "failed", output: undefined, error } as const;
  const programs = await parts.programs.read(
    tx,
    rows.map((row) => row.program_id),
  );
  const followers: store.NewRun[] = [];
  const failures: OwnedJob[] = [];
  for (const row of rows) {
    const program = programOf(programs, row.program_id);
    const child = await followerOf(tx, parts, row, program, end);
    if (child !== undefined) followers.push(childRow({ row, child }));
    failures.push(...failureJobs(row, program, end));
  }
  await Promise.all([
    store.runFinish(
      tx,
      rows.map((row) => ({
        id: row.id,
        state: writeState(breakOff(readState(row.state, programOf(programs, row.program_id)))),
        outcome: "failed",
        output: undefined,
        error,
      })),
    ),
    timerDelete(tx, ids),
    followers.length === 0 ? undefined : store.runInsert(tx, followers),
    store.runEventInsert(tx, eventsOf(rows.map((row) => ({ kind: "run_failed", row })))),
  ]);
  const [jobs, children] = await Promise.all([store.runJobs(tx, ids), store.runChildren(tx, ids)]);
  const told: readonly NewTimer[] = [
    ...rows.flatMap(toParent),
    ...followers.map(({ id }) => ({ runId: id, step: 0, what: "start" }) as const),
    ...children.map(({ id }) => ({ runId: id, step: 0, what: "cancel" }) as const),
  ];
  if (told.length > 0) await timerInsert(tx, told);
  const followed = failures.length === 0 ? NO_EFFECTS : await parts.insertJobs(tx, failures);
  const cancelled = await cancelJobsIn(
    tx,
    parts.owners,
    jobs.map(({ id }) => id),
    "Its run failed.",
  );
  const settled = await tellSchedules(
    tx,
    parts,
    rows.map((row) => ({ row, end })),
  );
  const hasNext = await wakeWaiting(tx, rows);
  const timerInMs = told.length > 0 || hasNext ? 0 : undefined;
  return mergeEffects([followed, cancelled, settled, { timerInMs, changedJobIds: ids }]);
}

function newRow(start: RunStart, program: Program, nowMs: number): store.RunRow {
  return {
    id: start.id,
    namespace_id: start.namespaceId,
    program_id: start.programId,
    revision: 0,
    state: initialState(program, start),
    input: start.input,
    parent_id: null,
    parent_step: null,
    parent_branch: null,
    depth: start.depth ?? 0,
    is_paused: false,
    is_waiting: false,
    is_parent_told: false,
    workflow: start.workflow,
    limit_key: start.limit?.key ?? null,
    limit_count: start.limit?.count ?? null,
    schedule_id: start.scheduleId ?? null,
    correlation_id: start.correlationId ?? null,
    started_ms: nowMs,
    now_ms: nowMs,
  };
}

/** Decides about one run; reads the values that the decision asks for. */
async function decideRun(
  tx: Transaction,
  parts: RunParts,
  row: store.RunRow,
  program: Program,
  happenings: readonly Happening[],
): Promise<AdvancedRun> {
  const facts: RunFacts = {
    id: row.id,
    input: row.input,
    correlationId: row.correlation_id ?? undefined,
    startedMs: row.started_ms,
    nowMs: row.now_ms,
    isPaused: row.is_paused,
    isWaiting: row.is_waiting,
    payloadBytesMax: parts.payloadBytesMax,
    approvalUrl: (step) => parts.approvalUrl(row.id, step, row.now_ms),
  };
  const known = new Map<string, unknown>();
  const decided: Decided[] = [];
  const children: ChildRun[] = [];
  let state = readState(row.state, program);
  let next = happenings;
  while (next.length > 0) {
    const answer = decide(program, facts, state, next, known);
    if (answer.kind === "needs") {
      const values = await store.runValueRead(tx, row.id, answer.values);
      for (const [index, ref] of answer.values.entries()) known.set(valueKey(ref), values[index]);
      continue;
    }
    ({ state } = answer);
    decided.push(answer);
    next = [];
    for (const run of answer.runs) {
      const child = await childOf(tx, parts, row, run);
      const { step, branch } = run;
      if ("error" in child) {
        next = [...next, { kind: "ended", step, branch, state: "dead", error: child.error }];
      } else if (run.isDetached === true) {
        children.push({ ...child, step: undefined, branch: undefined });
        const result = JSON.stringify({ runId: child.start.id });
        next = [...next, { kind: "ended", step, branch, state: "succeeded", result }];
      } else {
        children.push(child);
      }
    }
    if (next.length > 0 && answer.values.length > 0) {
      // The next decision reads them from their rows.
      const values = answer.values.map((value) => ({ ...value, runId: row.id }));
      await store.runValueSave(tx, values);
      known.clear();
    }
  }
  const text = writeState(state);
  if (text.length > RUN_STATE_CHARACTERS_MAX) {
    throw new Error(`the state of a run must be at most ${RUN_STATE_CHARACTERS_MAX} characters`);
  }
  const follower = await followerOf(tx, parts, row, program, decided.at(-1)?.end);
  if (follower !== undefined) children.push(follower);
  return { row, program, decided, children, state: text };
}

/** The run that follows a failed one, if its program names a workflow for that. */
async function followerOf(
  tx: Transaction,
  parts: RunParts,
  row: store.RunRow,
  { onFailure, onFailureInput, onFailureCompute }: Program,
  end: RunEnd | undefined,
): Promise<ChildRun | undefined> {
  if (onFailure === undefined || onFailureCompute !== undefined || end?.state !== "failed") {
    return undefined;
  }
  const input =
    onFailureInput === undefined
      ? `{"runId":"${row.id}","error":${JSON.stringify(end.error)},"input":${row.input}}`
      : failureInput(row, onFailureInput, end.error);
  const start = {
    step: 0,
    branch: undefined,
    workflow: { name: onFailure, version: undefined },
    input,
    isDetached: true,
  };
  const child = await childOf(tx, parts, row, start);
  // Checked when the workflow was put; one that is gone by now cannot be started.
  return "error" in child ? undefined : { ...child, step: undefined };
}

/** The input of a failed run with more members, see `WorkflowDefinition.onFailureInput`. */
function failureInput(
  row: store.RunRow,
  added: Readonly<Record<string, unknown>>,
  error: JobError | undefined,
): string {
  const filled = templateInput(added, { run: { id: row.id }, error: error ?? null });
  const given: unknown = JSON.parse(row.input);
  const members = typeof given === "object" && !Array.isArray(given) ? given : { input: given };
  return JSON.stringify(Object.assign({}, members, filled.kind === "input" ? filled.input : {}));
}

/** Starts the workflow that follows a failed one of Conductor, see `WorkflowDefinition.onFailureCompute`. */
function failureJobs(
  row: store.RunRow,
  { onFailure, onFailureCompute }: Program,
  end: RunEnd | undefined,
): readonly OwnedJob[] {
  if (onFailure === undefined || onFailureCompute === undefined) return [];
  if (end === undefined || !hasFailureWorkflow(end)) return [];
  const input = JSON.stringify({ failedRunId: row.id, depth: row.depth + 1 });
  const spec = { task: EVENT_TASK, queue: SYSTEM_QUEUE, maxAttempts: FAILURE_ATTEMPTS_MAX, input };
  return [{ id: newJobId(row.now_ms), namespaceId: row.namespace_id, owner: undefined, spec }];
}

/** With the usual pauses between them, these take days. */
const FAILURE_ATTEMPTS_MAX = 100;

/** The child run that a step starts, or why there is none. */
async function childOf(
  tx: Transaction,
  parts: RunParts,
  row: store.RunRow,
  { step, branch, workflow, input, queues }: StartedRun,
): Promise<ChildRun | { readonly error: JobError }> {
  if (row.depth >= RUN_DEPTH_MAX) {
    const message = `Child workflows can be nested at most ${RUN_DEPTH_MAX} deep.`;
    return { error: { code: "run_too_deep", message } };
  }
  const found = await programFor(tx, row.namespace_id, workflow);
  if ("error" in found) return found;
  const programs = await parts.programs.read(tx, [found.program_id]);
  const program = programOf(programs, found.program_id);
  // A step has no answer to a refusal: its run waits, whatever else the limit says.
  const limit = limitOfRun(program, found.name, input)?.limit;
  const start: RunStart = {
    id: newJobId(row.now_ms),
    namespaceId: row.namespace_id,
    programId: found.program_id,
    workflow: found.name,
    workflowVersion: found.version,
    input,
    limit,
    correlationId: row.correlation_id ?? undefined,
    traceParent: row.state.traceParent,
    jobDefaults: queues ? { ...row.state.jobDefaults, queues } : row.state.jobDefaults,
  };
  return { start, program, step, branch };
}

type FoundProgram = Pick<WorkflowProgram, "program_id" | "name"> & {
  readonly version: number | undefined;
};

async function programFor(
  tx: Transaction,
  namespaceId: number,
  workflow: StartedRun["workflow"],
): Promise<FoundProgram | { readonly error: JobError }> {
  if ("conductor" in workflow) {
    try {
      return await keepGiven(tx, workflow.conductor);
    } catch (error) {
      if (!(error instanceof AppError) || error.code !== "invalid_workflow") throw error;
      return { error: { code: error.code, message: error.message } };
    }
  }
  if ("programHash" in workflow) {
    const { programHash, name = "" } = workflow;
    const id = await programFind(tx, programHash);
    return id === undefined
      ? notFound(name === "" ? programHash : name)
      : { program_id: id, name, version: undefined };
  }
  const found = await findOnce(tx, namespaceId, workflow.name, workflow.version);
  return found ?? notFound(workflow.name);
}

/** Workflows that each transaction has looked up: a fork can start thousands of runs of one. */
const lookups = new WeakMap<Transaction, Map<string, WorkflowProgram | undefined>>();

async function findOnce(
  tx: Transaction,
  namespaceId: number,
  name: string,
  version: number | undefined,
): Promise<WorkflowProgram | undefined> {
  const known = lookups.get(tx) ?? new Map<string, WorkflowProgram | undefined>();
  lookups.set(tx, known);
  const key = JSON.stringify([namespaceId, name, version]);
  if (!known.has(key)) known.set(key, await workflowProgram(tx, namespaceId, name, version));
  return known.get(key);
}

function notFound(name: string): { readonly error: JobError } {
  return { error: { code: "workflow_not_found", message: `Workflow ${name} does not exist.` } };
}

async function writeRuns(
  tx: Transaction,
  parts: RunParts,
  runs: readonly AdvancedRun[],
  { isNew }: { readonly isNew: boolean },
): Promise<Effects> {
  const decided = runs.filter((run) => run.decided.length > 0);
  const live = decided.filter((run) => lastOf(run).end === undefined);
  const ended = decided.flatMap((run) => endedRow(run));
  const endedRows = decided.filter((run) => lastOf(run).end !== undefined).map((run) => run.row);
  await lockForEnds(tx, parts.owners, endedRows);
  const endedIds = decided
    .filter((run) => lastOf(run).end !== undefined && lastOf(run).state.hasTimers === true)
    .map((run) => run.row.id);
  const jobs = decided.flatMap(jobsOf);
  const children = decided.flatMap((run) => run.children.map((child) => ({ run, child })));
  const timers = decided.flatMap(timersOf);
  const steps = decided.flatMap(({ row, decided: all }) => {
    const changes = all.flatMap((one) => one.changes);
    return changes.length === 0 ? [] : [{ runId: row.id, revision: row.revision + 1, changes }];
  });
  const values = decided.flatMap(({ row, decided: all }) =>
    all.flatMap((one) => one.values.map((value) => ({ ...value, runId: row.id }))),
  );
  const events = eventsOf(
    decided.flatMap((run) => {
      const { end } = lastOf(run);
      const { row } = run;
      const ends = end === undefined ? [] : [{ kind: `run_${end.state}` as const, row }];
      return isNew ? [{ kind: "run_started", row }, ...ends] : ends;
    }),
  );
  const [inserted] = await Promise.all([
    jobs.length === 0 ? NO_EFFECTS : parts.insertJobs(tx, jobs),
    isNew || live.length === 0
      ? steps.length > 0 && store.runStepInsert(tx, steps)
      : store.runAdvance(tx, live.map(advancedRow), steps),
    ended.length === 0 ? undefined : store.runFinish(tx, ended),
    values.length === 0 ? undefined : store.runValueSave(tx, values),
    children.length === 0
      ? undefined
      : store.runInsert(
          tx,
          children.map(({ run, child }) => childRow({ row: run.row, child })),
        ),
    endedIds.length === 0 ? undefined : timerDelete(tx, endedIds),
    timers.length === 0 ? undefined : timerInsert(tx, timers),
    events.length === 0 ? undefined : store.runEventInsert(tx, events),
  ]);
  const failures = decided.flatMap(({ row, program, decided: all }) =>
    failureJobs(row, program, all.at(-1)?.end),
  );
  const followed = failures.length === 0 ? NO_EFFECTS : await parts.insertJobs(tx, failures);
  const stopped = await stopWork(tx, parts, decided);
  const settled = await tellSchedules(
    tx,
    parts,
    decided.flatMap(({ row, decided: all }) => ({ row, end: all.at(-1)?.end })),
  );
  const hasNext = await wakeWaiting(tx, endedRows);
  const nowMs = runs[0]?.row.now_ms ?? 0;
  const timerInMs = Math.min(...timers.map(({ dueMs = nowMs }) => dueMs - nowMs));
  return mergeEffects([
    inserted,
    followed,
    stopped,
    settled,
    {
      timerInMs: hasNext ? 0 : Number.isFinite(timerInMs) ? Math.max(0, timerInMs) : undefined,
      changedJobIds: decided.map((run) => run.row.id),
    },
  ]);
}

/** A tick counts as running until its run ends. Its schedule is locked. */
async function tellSchedules(
  tx: Transaction,
  { owners }: RunParts,
  runs: readonly { readonly row: store.RunRow; readonly end: RunEnd | undefined }[],
): Promise<Effects> {
  const ended = runs.flatMap(({ row, end }): EndedJob[] => {
    if (row.schedule_id === null || end === undefined) return [];
    const state = end.state === "failed" ? "dead" : end.state;
    const owner = { kind: "schedule", id: row.schedule_id } as const;
    return [{ jobId: row.id, attempt: 1, state, owner, error: end.error }];
  });
  if (ended.length === 0) return NO_EFFECTS;
  return reactToEnds(tx, owners, ended);
}

type RunEvent = Parameters<typeof store.runEventInsert>[1][number];

function eventsOf(
  kinds: readonly { readonly kind: RunEvent["kind"]; readonly row: store.RunRow }[],
): readonly RunEvent[] {
  const groups = Map.groupBy(kinds, ({ kind, row }) => `${kind} ${row.namespace_id}`);
  return [...groups.values()].flatMap((group) => {
    const [first] = group;
    if (first === undefined) return [];
    const rows = group.map(({ row }) => row);
    return [
      {
        kind: first.kind,
        namespaceId: first.row.namespace_id,
        runIds: rows.map(({ id }) => id),
        workflows: rows.map(({ workflow }) => workflow),
      },
    ];
  });
}

/** Stops jobs and child runs. Last: the end of a job that did not run yet is decided about from the state as written. */
async function stopWork(
  tx: Transaction,
  parts: RunParts,
  runs: readonly AdvancedRun[],
): Promise<Effects> {
  const stopped = runs.flatMap(({ row, decided }) =>
    decided.flatMap((one) => one.stopped.map((step) => ({ runId: row.id, step }))),
  );
  if (stopped.length === 0) return NO_EFFECTS;
  const ids = stopped.map(({ runId }) => runId);
  const steps = stopped.map(({ step }) => step);
  const [jobs, children] = await Promise.all([
    store.runJobs(tx, ids, steps),
    store.runChildren(tx, ids, steps),
  ]);
  if (children.length > 0) {
    const forced = runs.filter((run) => lastOf(run).state.isForced === true);
    const forcedIds = new Set(forced.map(({ row }) => row.id));
    await timerInsert(
      tx,
      children.map(({ id, parent_id: parentId }) => ({
        runId: id,
        step: forcedIds.has(parentId) ? FORCED : 0,
        what: "cancel",
      })),
    );
  }
  const cancelled = await cancelJobsIn(
    tx,
    parts.owners,
    jobs.map(({ id }) => id),
    "Its run ends.",
  );
  return mergeEffects([cancelled, { timerInMs: children.length > 0 ? 0 : undefined }]);
}

function advancedRow(run: AdvancedRun): store.AdvancedRun {
  return { id: run.row.id, state: run.state };
}

function endedRow(run: AdvancedRun): readonly store.EndedRun[] {
  const { end } = lastOf(run);
  if (end === undefined) return [];
  const { state: outcome, output, error } = end;
  return [{ ...advancedRow(run), outcome, output, error }];
}

function jobsOf({ row, program, decided }: AdvancedRun): readonly OwnedJob[] {
  return decided.flatMap((one) =>
    one.jobs.map(({ step, branch, job, delayMs }) => ({
      id: newJobId(row.now_ms),
      namespaceId: row.namespace_id,
      owner: { kind: "run", id: row.id, step, branch },
      ...(program.dialect === "conductor" && {
        taskDefaults: branch === undefined ? WITHOUT_DEFINITION : FORKED_WITHOUT_DEFINITION,
      }),
      spec: {
        ...withDefaults(job, row.state.jobDefaults),
        ...{ delayMs, traceParent: row.state.traceParent },
      },
    })),
  );
}

function withDefaults(job: JobTarget, { priority, queues = {} }: JobDefaults = {}): JobTarget {
  const queue = job.queue ?? queues[job.task] ?? queues["*"];
  return {
    ...job,
    ...(queue !== undefined && { queue }),
    ...(priority !== undefined && { priority: job.priority ?? priority }),
  };
}

function timersOf({ row, decided, children }: AdvancedRun): readonly NewTimer[] {
  const timers: NewTimer[] = decided.flatMap((one) =>
    one.timers.map((timer) => ({ ...timer, runId: row.id })),
  );
  for (const { start } of children) timers.push({ runId: start.id, step: 0, what: "start" });
  const isOver = decided.at(-1)?.end !== undefined;
  return isOver ? [...timers.filter(({ runId }) => runId !== row.id), ...toParent(row)] : timers;
}

/** Tells the parent of an ended run. */
function toParent(row: store.RunRow): readonly NewTimer[] {
  if (row.parent_id === null || row.parent_step === null || row.is_parent_told) return [];
  const branch = row.parent_branch ?? undefined;
  return [
    { runId: row.parent_id, step: row.parent_step, branch, what: "child_ended", childId: row.id },
  ];
}

function childRow({
  row,
  child,
}: {
  readonly row: store.RunRow;
  readonly child: ChildRun;
}): store.NewRun {
  const { start, program, step, branch } = child;
  return {
    ...start,
    state: writeState(initialState(program, start)),
    // Until its timer wakes it and finds room.
    isWaiting: start.limit !== undefined,
    parent: step === undefined ? undefined : { id: row.id, step, branch },
    depth: row.depth + 1,
    correlationId: start.correlationId,
    tags: undefined,
  };
}

function lastOf({ decided, row }: AdvancedRun): Decided {
  const last = decided.at(-1);
  if (last === undefined) throw new Error(`nothing was decided about run ${row.id}`);
  return last;
}

export function programOf(programs: ReadonlyMap<number, Program>, id: number): Program {
  const program = programs.get(id);
  if (program === undefined) throw new Error(`program ${id} does not exist`);
  return program;
}
