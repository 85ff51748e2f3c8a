/**
 * Advances runs: what happened to a run, the decision about it, and the steps that start are one transaction, which holds the
 * run's lock. So two servers that end the last two branches of a fork at once see each other, and no crash comes between the end
 * of a step and the start of the next one.
 */
import { isDatabaseTrouble } from "../../../db/errors.ts";
import type { Transaction } from "../../../db/transaction.ts";
import type { JobError } from "../../../engine/jobs/domain/job.ts";
import {
  mergeEffects,
  NO_EFFECTS,
  type Effects,
} from "../../../engine/jobs/transactions/effects.ts";
import type { RunEvent } from "../../runs/domain/decision.ts";
import { EXECUTIONS_MAX, unpackStep, type Program } from "../../definitions/domain/program.ts";
import { breakOff, initialState, readState, writeState } from "../../runs/domain/run-state.ts";
import { runCommandInsert } from "../../runs/store/run-command.ts";
import { runStepWork } from "../../runs/store/run-read.ts";
import { runAncestors, runChildren, type AncestorRow } from "../../runs/store/run-tree.ts";
import * as store from "../../runs/store/run.ts";
import { resumeTimer, timerInsert } from "../../runs/store/timer.ts";
import { startFollower } from "./child-runs.ts";
import { adoptDeadTickets } from "../../limits/transactions/dead-tickets.ts";
import { behindEarlierRuns } from "../../limits/transactions/debounce-runs.ts";
import { deciderOf } from "./deciders/choose-decider.ts";
import { batchBudget, decideRun } from "./decide-run.ts";
import { programOf } from "../../definitions/transactions/programs.ts";
import type {
  Children,
  DecidedRun,
  RunDependencies,
  RunStart,
} from "../../runs/transactions/run-dependencies.ts";
import { writeRuns } from "./write-runs.ts";
import { closeMailbox } from "../../mailboxes/transactions/settle-messages.ts";
import { resumeEvents } from "../../subscriptions/transactions/missed-events.ts";
import { subscribeRuns } from "../../subscriptions/transactions/subscribe-runs.ts";
import { passAwaitedTick } from "./awaited-tick.ts";

/** Starts runs, and their first steps with them. @param known if this transaction has read them */
export async function startRuns(
  tx: Transaction,
  dependencies: RunDependencies,
  starts: readonly RunStart[],
  known?: store.StartFactsOf,
): Promise<Effects> {
  if (starts.length === 0) return NO_EFFECTS;
  const [programs, factsOf] = await Promise.all([
    dependencies.programs.read(
      tx,
      starts.map((start) => start.programId),
    ),
    known ?? store.runStartFacts(tx, starts),
  ]);
  const advanced: DecidedRun[] = [];
  const budget = batchBudget();
  const inserted: store.NewRun[] = [];
  for (const start of starts) {
    const program = programOf(programs, start.programId);
    const row = newRow(start, program, factsOf(start));
    const run = await decideRun(tx, dependencies, { row, program }, [{ kind: "started" }], budget);
    advanced.push(run);
    inserted.push({ ...ROOT, ...start, depth: row.depth, state: run.stateText });
  }
  await store.runInsert(tx.unawaited(), inserted);
  await subscribeRuns(tx, dependencies, starts);
  return writeRuns(tx, dependencies, advanced, { isNew: true });
}

/** Of a run that no step of another one starts. */
export const ROOT = { parent: undefined, correlationId: undefined, tags: undefined };

export const PARENT_ENDS = "The parent run is ending.";

/** Decides about locked runs, and writes what follows. @throws RefusedChange, UnchangedRun */
export async function advanceRuns(
  tx: Transaction,
  dependencies: RunDependencies,
  rows: readonly store.RunRow[],
  happeningsOf: (row: store.RunRow) => readonly RunEvent[],
): Promise<Effects> {
  if (rows.length === 0) return NO_EFFECTS;
  const parentIds = new Set(
    rows.flatMap((row) => (row.is_parent_told ? [] : (row.parent_id ?? []))),
  );
  const ancestors = parentIds.size === 0 ? [] : await runAncestors(tx, [...parentIds]);
  const programs = await dependencies.programs.read(
    tx,
    [...rows, ...ancestors].map((row) => row.program_id),
  );
  await dependencies.journals.load(tx, rows);
  const above = new Map(ancestors.map((row) => [row.id, row]));
  const advanced: DecidedRun[] = [];
  const resumedIds: string[] = [];
  const continuedIds: string[] = [];
  const budget = batchBudget();
  const byRun = new Map(rows.map((row) => [row.id, happeningsOf(row)]));
  const holderIds = await adoptDeadTickets(
    tx,
    rows.map(({ id, state, program_id: programId }) => ({
      ...{ id, state, program: programOf(programs, programId) },
      happenings: byRun.get(id) ?? [],
    })),
  );
  for (const read of rows) {
    let own = holderIds?.has(read.id)
      ? { ...read, state: { ...read.state, hasDeadTurns: true } }
      : read;
    const happenings = [...(byRun.get(own.id) ?? [])];
    if (happenings.length === 0) continue;
    const program = programOf(programs, own.program_id);
    const isContinued = happenings.some(({ kind }) => kind === "continued" || kind === "repeated");
    if (isContinued) continuedIds.push(own.id);
    const missedCancel = isContinued
      ? await resumeEvents(tx, dependencies, { row: own, program })
      : undefined;
    const mayPassTick =
      own.is_paused &&
      own.schedule_id !== null &&
      happenings.some(({ kind }) => kind === "resumed");
    if (mayPassTick) own = await passAwaitedTick(tx, own);
    const { isPaused, isStopped } = inherit(own, above, programs);
    if (isStopped || missedCancel !== undefined) {
      const afterCommands =
        happenings.findLastIndex(({ kind }) => ["continued", "repeated", "undone"].includes(kind)) +
        1;
      happenings.splice(afterCommands, 0, {
        kind: "cancelled",
        reason: missedCancel ?? PARENT_ENDS,
        isForced: false,
      });
    }
    const timed = own.state.delay?.afterIds === undefined ? own : await behindEarlierRuns(tx, own);
    const row = isPaused ? { ...timed, is_paused: true } : timed;
    const run = await decideRun(tx, dependencies, { row, program }, happenings, budget);
    advanced.push(run);
    // A run that is stopped ends although it is paused, and so must the items in its `finally`.
    const isReleased = isPaused && own.state.ending === undefined && run.state.ending !== undefined;
    const isResumed = isReleased || happenings.some(({ kind }) => kind === "resumed");
    if (isResumed && own.state.forks !== undefined) resumedIds.push(own.id);
  }
  if (continuedIds.length > 0)
    await runCommandInsert(tx, continuedIds, { kind: "retried", by: undefined });
  const resumed = resumedIds.length === 0 ? NO_EFFECTS : await resumeItems(tx, resumedIds);
  return mergeEffects([resumed, await writeRuns(tx, dependencies, advanced, { isNew: false })]);
}

/** An item of `each` is paused with its parent, and any child is stopped with a run above it. */
function inherit(
  run: Omit<AncestorRow, "is_ending">,
  above: ReadonlyMap<string, AncestorRow>,
  programs: ReadonlyMap<number, Program>,
): { readonly isPaused: boolean; readonly isStopped: boolean } {
  const parent =
    run.parent_id === null || run.is_parent_told ? undefined : above.get(run.parent_id);
  if (parent === undefined) return { isPaused: run.is_paused, isStopped: false };
  const { isPaused, isStopped } = inherit(parent, above, programs);
  const isCleanUp =
    unpackStep(run.parent_step ?? 0).step >= programOf(programs, parent.program_id).finallyFrom;
  return {
    isPaused: run.is_paused || (isItem(run) && isPaused && !parent.is_ending),
    isStopped: !isCleanUp && (parent.is_ending || isStopped),
  };
}

/** Items of `each` with `steps` belong to no workflow of their own. */
export function isItem({ workflow }: Pick<store.RunRow, "workflow">): boolean {
  return workflow === "";
}

async function resumeItems(tx: Transaction, runIds: readonly string[]): Promise<Effects> {
  const items = (await runChildren(tx, runIds)).filter(isItem);
  if (items.length === 0) return NO_EFFECTS;
  await timerInsert(
    tx,
    items.map(({ id }) => resumeTimer(id, "resumed")),
  );
  return { timerInMs: 0 };
}

/** Fails locked runs about which {@link advanceRuns} has thrown. They clean up if they still can. */
export async function failRuns(
  tx: Transaction,
  dependencies: RunDependencies,
  rows: readonly store.RunRow[],
  error: JobError,
  happeningsOf: (row: store.RunRow) => readonly RunEvent[],
): Promise<Effects> {
  try {
    return await tx.savepoint((part) =>
      advanceRuns(part, dependencies, rows, (row) => [
        { kind: "broken", error },
        ...happeningsOf(row),
      ]),
    );
  } catch (cause) {
    if (isDatabaseTrouble(cause)) throw cause;
    return breakRuns(
      tx,
      dependencies,
      await store.runLock(
        tx,
        rows.map(({ id }) => id),
      ),
      error,
    );
  }
}

/** Ends locked runs without a decision, and cancels their work. */
export async function breakRuns(
  tx: Transaction,
  dependencies: RunDependencies,
  rows: readonly store.RunRow[],
  error: JobError,
): Promise<Effects> {
  const failed = { state: "failed", output: undefined, error } as const;
  const programs = await dependencies.programs.read(
    tx,
    rows.map((row) => row.program_id),
  );
  const broken: DecidedRun[] = [];
  for (const row of rows) {
    const program = programOf(programs, row.program_id);
    const saga = await deciderOf(row.state, program).breakOff(
      tx,
      dependencies,
      { row, program },
      error,
    );
    const end = saga?.end ?? failed;
    const state = {
      ...(saga?.state ?? breakOff(readState(row.state, program), error)),
      hasTimers: true,
    };
    const stopped =
      deciderOf(state).openSteps?.(state) ??
      (await runStepWork(tx, row.id, EXECUTIONS_MAX)).map(({ step }) => step);
    const nothing = { jobs: [], timers: [], values: [], changes: [], awaited: [] };
    const children: Children = { started: [], adopted: [], timers: [] };
    await startFollower(tx, dependencies, row, program, end, children);
    const effects =
      state.mailbox && (await closeMailbox(tx, dependencies, { row, state, children, end }));
    broken.push({
      effects,
      row,
      program,
      decided: [{ ...nothing, stopped }],
      children,
      state,
      stateText: writeState(state),
      end,
    });
  }
  return writeRuns(tx, dependencies, broken, { isNew: false });
}

function newRow(start: RunStart, program: Program, facts: store.StartFacts): store.RunRow {
  return {
    id: start.id,
    namespace_id: start.namespaceId,
    program_id: start.programId,
    revision: 0,
    generation: 1,
    state: initialState(program, start),
    input: start.input,
    parent_id: null,
    parent_step: null,
    parent_branch: null,
    depth: start.depth ?? 0,
    is_paused: facts.is_paused,
    is_waiting: false,
    is_parent_told: false,
    workflow: start.workflow,
    workflow_version: start.workflowVersion ?? null,
    limit_key: start.limit?.key ?? null,
    limit_count: start.limit?.count ?? null,
    schedule_id: start.scheduleId ?? null,
    correlation_id: start.correlationId ?? null,
    started_ms: facts.now_ms,
    now_ms: facts.now_ms,
  };
}
