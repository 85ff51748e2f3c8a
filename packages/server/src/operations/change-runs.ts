/** What people do to runs. */
import type { Happening } from "../domain/workflow/decision.ts";
import type { WorkflowDefinition } from "../domain/workflow/definition.ts";
import { RefusedChange } from "../domain/workflow/decide.ts";
import type { Program } from "../domain/workflow/program.ts";
import { limitOfRun } from "../domain/workflow/run-limit.ts";
import { initialState, writeState } from "../domain/workflow/run-state.ts";
import { AppError } from "../errors.ts";
import type { Database, Db } from "../store/db.ts";
import * as store from "../store/run.ts";
import {
  workflowCompile,
  workflowFind,
  workflowHad,
  workflowInsert,
  workflowLock,
  type WorkflowRow,
} from "../store/workflow.ts";
import { timerDeleteTimeouts } from "../store/timer.ts";
import type { Transaction } from "../store/transaction.ts";
import { advanceRuns, programOf, type RunParts } from "./advance-runs.ts";
import { mergeEffects, type Effects } from "./effects.ts";
import { keepProgram } from "./keep-program.ts";
import { lockForEnds, requireRoom, wakeWaiting } from "./run-limits.ts";

export interface PutOptions {
  readonly isSameOriginOnly?: boolean | undefined;
  readonly isNewOnly?: boolean | undefined;
  readonly version?: number | undefined;
}

/**
 * Keeps a definition as the next version, unless it is the latest one already.
 *
 * @param options `isNewOnly`: changes nothing either when an earlier version says the same; `version`: in place of the next one,
 *   where another definition is replaced
 * @throws AppError invalid_workflow
 */
export function putWorkflow(
  database: Database,
  namespaceId: number,
  definition: WorkflowDefinition,
  { isNewOnly = false, isSameOriginOnly = false, version: given }: PutOptions = {},
): Promise<{ readonly workflow: WorkflowRow; readonly isNew: boolean }> {
  const { name } = definition;
  return database.transaction(async (tx) => {
    await workflowLock(tx, namespaceId, name);
    const programId = await keepProgram(tx, definition);
    const latest = await workflowFind(tx, namespaceId, name, given);
    if (
      isSameOriginOnly &&
      JSON.stringify(latest?.definition.origin) !== JSON.stringify(definition.origin)
    ) {
      throw new AppError("change_refused", `Cannot translate ${name} again: it has changed.`);
    }
    const text = JSON.stringify(definition);
    if (latest !== undefined && JSON.stringify(latest.definition) === text) {
      // An earlier Baton may have made another program of it.
      if (latest.program_id !== programId) {
        await workflowCompile(tx, namespaceId, { ...latest, program_id: programId });
      }
      return { workflow: latest, isNew: false };
    }
    if (latest !== undefined && isNewOnly && (await workflowHad(tx, namespaceId, name, text))) {
      return { workflow: latest, isNew: false };
    }
    const version = given ?? (latest?.version ?? 0) + 1;
    await workflowInsert(tx, namespaceId, { name, version, program_id: programId, definition });
    const workflow = await workflowFind(tx, namespaceId, name, version);
    if (workflow === undefined) throw new Error(`version ${version} of ${name} is not there`);
    return { workflow, isNew: true };
  });
}

/** Tells a live run of something. @throws AppError run_not_found, run_finished, change_refused */
export function changeRun(
  database: Database,
  parts: RunParts,
  namespaceId: number,
  runId: string,
  happening: Happening,
): Promise<Effects> {
  return database
    .transaction(async (tx) => {
      const row = await lockLive(tx, namespaceId, runId);
      return advanceRuns(tx, parts, [row], () => [happening]);
    })
    .catch((error: unknown) => {
      throw asRefused(error, runId);
    });
}

/** The same for a run that may be over: it goes on then. @param happeningOf of the run's program */
export function reviveRun(
  database: Database,
  parts: RunParts,
  namespaceId: number,
  runId: string,
  happeningOf: (program: Program) => Happening,
): Promise<Effects> {
  return database
    .transaction(async (tx) => {
      const { row, wasOver } = await lockRevived(tx, namespaceId, runId);
      if (wasOver) await requireOwnRoom(tx, parts, row);
      const programs = await parts.programs.read(tx, [row.program_id]);
      const program = programs.get(row.program_id);
      if (program === undefined) throw new Error(`program ${row.program_id} does not exist`);
      return advanceRuns(tx, parts, [row], () => [happeningOf(program)]);
    })
    .catch((error: unknown) => {
      throw asRefused(error, runId);
    });
}

function asRefused(error: unknown, runId: string): unknown {
  if (!(error instanceof RefusedChange)) return error;
  return new AppError("change_refused", error.message, { runId });
}

/**
 * Locks a run that goes on by hand, with its whole time before it.
 *
 * @throws AppError run_not_found
 */
async function lockRevived(
  tx: Transaction,
  namespaceId: number,
  runId: string,
): Promise<{ readonly row: store.RunRow; readonly wasOver: boolean }> {
  let wasOver = false;
  const row = await lockRun(tx, namespaceId, runId, async () => {
    wasOver = await store.runReopen(tx, namespaceId, runId);
  });
  await timerDeleteTimeouts(tx, runId);
  return { row, wasOver };
}

/** @throws AppError run_limit_reached when a run has no room beside those with its key */
async function requireOwnRoom(
  tx: Transaction,
  { owners }: RunParts,
  row: store.RunRow,
): Promise<void> {
  if (row.limit_key !== null) await requireRoom(tx, owners, row, row.limit_key);
}

export interface Restart {
  /** JSON text; absent: its own. */
  readonly input: string | undefined;
  /** With the latest version of its workflow: the run must have ended. */
  readonly isLatest?: boolean | undefined;
  /** Absent: its own. */
  readonly correlationId?: string | undefined;
}

/** Begins a run anew, whatever its state is. @throws AppError run_not_found, change_refused, run_limit_reached */
export function restartRun(
  database: Database,
  parts: RunParts,
  namespaceId: number,
  runId: string,
  { input, isLatest = false, correlationId }: Restart,
): Promise<Effects> {
  return database.transaction(async (tx) => {
    const isLive = isLatest && (await store.runLock(tx, [runId])).length > 0;
    if (isLive) throw new AppError("change_refused", `Run ${runId} has not ended.`, { runId });
    const { row, wasOver } = await lockRevived(tx, namespaceId, runId);
    await store.runRestart(tx, runId, { input, correlationId });
    const latest = isLatest ? await workflowFind(tx, namespaceId, row.workflow) : undefined;
    if (latest !== undefined) {
      const programs = await parts.programs.read(tx, [latest.program_id]);
      const program = programs.get(latest.program_id);
      if (program === undefined) throw new Error(`program ${latest.program_id} does not exist`);
      // Executions go on counting: what is left of the old program belongs to none of these.
      const { executions = 0 } = row.state;
      const state = { ...initialState(program, row.state), executions, isStarted: true };
      const { version, program_id: programId } = latest;
      await store.runProgramSet(tx, runId, { programId, version, state: writeState(state) });
    }
    const [restarted = row] = await store.runLock(tx, [runId]);
    const moved = await withNewLimit(tx, parts, row, restarted);
    if (moved !== undefined) return restartWithLimit(tx, parts, row, moved);
    if (wasOver) await requireOwnRoom(tx, parts, row);
    return advanceRuns(tx, parts, [restarted], () => [{ kind: "restarted" }]);
  });
}

/** The restarted run with the limit that follows from its input and its program. @returns undefined when it keeps its limit */
async function withNewLimit(
  tx: Db,
  parts: RunParts,
  before: store.RunRow,
  after: store.RunRow,
): Promise<store.RunRow | undefined> {
  const programs = await parts.programs.read(tx, [before.program_id, after.program_id]);
  const limitOf = ({ program_id: programId, workflow, input }: store.RunRow) => {
    const limit = limitOfRun(programOf(programs, programId), workflow, input)?.limit;
    return { limit_key: limit?.key ?? null, limit_count: limit?.count ?? null };
  };
  const had = (limit: ReturnType<typeof limitOf>): boolean =>
    limit.limit_key === before.limit_key && limit.limit_count === before.limit_count;
  const isOfCall = !had(limitOf(before));
  const limit = limitOf(after);
  return isOfCall || had(limit) ? undefined : { ...after, ...limit, is_waiting: false };
}

/** Moves a run to its new limit, and leaves its room in the old one to the next run. */
async function restartWithLimit(
  tx: Transaction,
  parts: RunParts,
  before: store.RunRow,
  after: store.RunRow,
): Promise<Effects> {
  await lockForEnds(tx, parts.owners, [before, after]);
  await requireOwnRoom(tx, parts, after);
  await store.runLimitSet(tx, after);
  const hasNext = await wakeWaiting(tx, [before]);
  const kind = before.is_waiting ? "started" : "restarted";
  const effects = await advanceRuns(tx, parts, [after], () => [{ kind }]);
  return mergeEffects([effects, { timerInMs: hasNext ? 0 : undefined }]);
}

/** @throws AppError run_not_found, run_finished */
export function pauseRun(
  database: Database,
  namespaceId: number,
  runId: string,
  pause: { readonly by: string; readonly reason: string | undefined },
): Promise<void> {
  return database.transaction(async (tx) => {
    await lockLive(tx, namespaceId, runId);
    await store.runPause(tx, runId, pause);
  });
}

/** @throws AppError run_not_found, run_finished */
export function resumeRun(
  database: Database,
  parts: RunParts,
  namespaceId: number,
  runId: string,
): Promise<Effects> {
  return database.transaction(async (tx) => {
    await lockLive(tx, namespaceId, runId);
    await store.runResume(tx, runId);
    const rows = await store.runLock(tx, [runId]);
    return advanceRuns(tx, parts, rows, () => [{ kind: "resumed" }]);
  });
}

export function runNotFound(runId: string): AppError {
  return new AppError("run_not_found", `Run ${runId} not found.`, { runId });
}

/** @throws AppError run_not_found, run_finished */
function lockLive(tx: Db, namespaceId: number, runId: string): Promise<store.RunRow> {
  return lockRun(tx, namespaceId, runId, (state) => {
    throw new AppError(
      "run_finished",
      `Run ${runId} has already finished: it has ${wordOf(state)}.`,
      {
        runId,
        state,
      },
    );
  });
}

/** Each further try needs another transaction that ends or revives the run between two statements. */
const LOCK_TRIES_MAX = 20;

/**
 * Locks a run. Its row moves between two tables when it ends or is revived, so one look at each can miss it.
 *
 * @param whenFinished throws, or revives the run
 * @throws AppError run_not_found
 */
async function lockRun(
  tx: Db,
  namespaceId: number,
  runId: string,
  whenFinished: (outcome: store.EndedRun["outcome"]) => Promise<void>,
): Promise<store.RunRow> {
  for (let tries = 0; tries < LOCK_TRIES_MAX; tries += 1) {
    const [row] = await store.runLock(tx, [runId]);
    if (row?.namespace_id === namespaceId) return row;
    const outcome = await store.runOutcome(tx, namespaceId, runId);
    if (outcome === undefined) throw runNotFound(runId);
    if (outcome !== "running") await whenFinished(outcome);
  }
  throw new AppError("unavailable", `Other calls keep changing run ${runId}. Try again.`, {
    runId,
  });
}

function wordOf(outcome: "succeeded" | "failed" | "cancelled"): string {
  return outcome === "cancelled" ? "been cancelled" : outcome;
}
