/**
 * Advances runs: gives each run its run events, lets its decider decide what follows, and writes the result. Graphs, durable functions and
 * interpreted runs all pass through here, whatever the event is: the end of a job, a timer, a checkpoint, a message or a command.
 *
 * The event, the decision and the start of the next steps are one transaction, which has locked the run. So when two servers end the last
 * two branches of a fork at once, the second one sees the first one's change. And no crash can come between the end of a step and the start
 * of the next one, which would leave the run stuck.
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

/**
 * Inserts new runs, and starts their first steps in the same transaction. The caller has applied their keys and limits. Child runs do not
 * start here: see child-runs.ts.
 *
 * @param known the database's clock and the pauses of the workflows, if this transaction has read them already
 */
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
    const shares = dependencies.drawShares(start);
    const row = newRow(shares ? { ...start, shares } : start, program, factsOf(start));
    const run = await decideRun(tx, dependencies, { row, program }, [{ kind: "started" }], budget);
    advanced.push(run);
    inserted.push({ ...ROOT, ...start, depth: row.depth, state: run.stateText });
  }
  await store.runInsert(tx.unawaited(), inserted);
  await subscribeRuns(tx, dependencies, starts);
  return writeRuns(tx, dependencies, advanced, { isNew: true });
}

/** Column defaults for a run that has no parent. */
export const ROOT = { parent: undefined, correlationId: undefined, tags: undefined };

/** The reason that a child run shows when it is cancelled because its parent stops. */
export const PARENT_ENDS = "The parent run is ending.";

/**
 * Decides about locked runs, and writes what follows. A run without events is left unchanged.
 *
 * @throws RefusedChange, UnchangedRun
 */
export async function advanceRuns(
  tx: Transaction,
  dependencies: RunDependencies,
  rows: readonly store.RunRow[],
  eventsOf: (row: store.RunRow) => readonly RunEvent[],
): Promise<Effects> {
  if (rows.length === 0) return NO_EFFECTS;
  // A run that ends can move its unread messages to a run that waits for its key. If both are in this batch, the waiting run is written
  // first. Otherwise its state, which was read before the move, would overwrite the new mailbox.
  const ids = new Set(rows.map(({ id }) => id));
  const isBehind = ({ state }: store.RunRow): boolean =>
    state.uniqueKey !== undefined && state.delay?.afterIds?.some((id) => ids.has(id)) === true;
  if (rows.some(isBehind)) {
    const ahead = rows.filter((row) => !isBehind(row));
    const first = await advanceRuns(tx, dependencies, rows.filter(isBehind), eventsOf);
    return mergeEffects([first, await advanceRuns(tx, dependencies, ahead, eventsOf)]);
  }
  // A child inherits pauses and stops from the runs above it, unless its parent does not wait for it (`is_parent_told`). `inherit` applies
  // that rule, so the test here only saves a read.
  const parentIds = new Set(
    rows.flatMap((row) => (row.is_parent_told ? [] : (row.parent_id ?? []))),
  );
  const ancestors = parentIds.size === 0 ? [] : await runAncestors(tx, [...parentIds]);
  const programs = await dependencies.programs.read(
    tx,
    [...rows, ...ancestors].map((row) => row.program_id),
  );
  // An optimisation: one statement reads the journals of all interpreted runs, instead of one statement for each run.
  await dependencies.journals.load(tx, rows);
  const above = new Map(ancestors.map((row) => [row.id, row]));
  const advanced: DecidedRun[] = [];
  const resumedIds: string[] = [];
  const continuedIds: string[] = [];
  const budget = batchBudget();
  const byRun = new Map(rows.map((row) => [row.id, eventsOf(row)]));
  // A dead job keeps blocking its ordered key. Its run takes over the ticket before it decides. Otherwise a compensation under the same key
  // would wait for ever behind the failure that it is meant to undo.
  const holderIds = await adoptDeadTickets(
    tx,
    rows.map(({ id, state, program_id: programId }) => ({
      ...{ id, state, program: programOf(programs, programId) },
      events: byRun.get(id) ?? [],
    })),
  );
  for (const read of rows) {
    let own = holderIds?.has(read.id)
      ? { ...read, state: { ...read.state, hasDeadTurns: true } }
      : read;
    const events = [...(byRun.get(own.id) ?? [])];
    if (events.length === 0) continue;
    const program = programOf(programs, own.program_id);
    const isContinued = events.some(({ kind }) => kind === "continued" || kind === "repeated");
    if (isContinued) continuedIds.push(own.id);
    // A child that had ended was not subscribed to app events. If a `cancelOn` event arrived meanwhile, the child must not go on.
    const missedCancel = isContinued
      ? await resumeEvents(tx, dependencies, { row: own, program })
      : undefined;
    // The run may be paused only because another tick of its schedule is running: see awaited-tick.ts.
    const mayPassTick =
      own.is_paused && own.schedule_id !== null && events.some(({ kind }) => kind === "resumed");
    if (mayPassTick) own = await passAwaitedTick(tx, own);
    const { isPaused, isStopped } = inherit(own, above, programs);
    if (isStopped || missedCancel !== undefined) {
      // The cancel goes after the parent's commands, because a command that continues the run would clear an earlier cancel. It goes before
      // the remaining events, so that those start no step.
      const afterCommands =
        events.findLastIndex(({ kind }) => ["continued", "repeated", "undone"].includes(kind)) + 1;
      events.splice(afterCommands, 0, {
        kind: "cancelled",
        reason: missedCancel ?? PARENT_ENDS,
        isForced: false,
      });
    }
    // A debounced run, and one with `start_after`, starts only after the earlier runs with its key have ended.
    const timed = own.state.delay?.afterIds === undefined ? own : await behindEarlierRuns(tx, own);
    const row = isPaused ? { ...timed, is_paused: true } : timed;
    const run = await decideRun(tx, dependencies, { row, program }, events, budget);
    advanced.push(run);
    // `ending` is set when a run begins to stop, as at a cancel, which a pause does not delay. If it was already in its `finally`, the
    // items of an `each` there have stopped under the inherited pause, so they are woken as after a resume. Otherwise the run would wait
    // for them until an operator resumed it. `forks` has the run's `each` steps, and its test only saves the lookup of children.
    const isReleased = isPaused && own.state.ending === undefined && run.state.ending !== undefined;
    const isResumed = isReleased || events.some(({ kind }) => kind === "resumed");
    if (isResumed && own.state.forks !== undefined) resumedIds.push(own.id);
  }
  // The history of a child shows a retry without a caller when its parent has continued it.
  if (continuedIds.length > 0)
    await runCommandInsert(tx, continuedIds, { kind: "retried", by: undefined });
  const resumed = resumedIds.length === 0 ? NO_EFFECTS : await resumeItems(tx, resumedIds);
  return mergeEffects([resumed, await writeRuns(tx, dependencies, advanced, { isNew: false })]);
}

/**
 * What a child run inherits from the runs above it. An item of `each` is paused with its parent, and any child is stopped with a run above
 * it. The cancel timer of the parent reaches the child later, so without this check the child could start further steps meanwhile.
 */
function inherit(
  run: Omit<AncestorRow, "is_ending">,
  above: ReadonlyMap<string, AncestorRow>,
  programs: ReadonlyMap<number, Program>,
): { readonly isPaused: boolean; readonly isStopped: boolean } {
  const parent =
    run.parent_id === null || run.is_parent_told ? undefined : above.get(run.parent_id);
  if (parent === undefined) return { isPaused: run.is_paused, isStopped: false };
  const { isPaused, isStopped } = inherit(parent, above, programs);
  // A child that a `finally` step or a compensation has started is the parent's clean-up, and does not inherit the stop. Otherwise the
  // refund workflow of a cancelled order would be cancelled at its start.
  const isCleanUp =
    unpackStep(run.parent_step ?? 0).step >= programOf(programs, parent.program_id).finallyFrom;
  return {
    // A stopping parent passes on no pause. Otherwise the items in its `finally` would not run, and its cancel would need a resume.
    isPaused: run.is_paused || (isItem(run) && isPaused && !parent.is_ending),
    isStopped: !isCleanUp && (parent.is_ending || isStopped),
  };
}

/** Whether a run is an item of an `each` with `steps`. Such a run belongs to no workflow of its own, so its workflow name is empty. */
export function isItem({ workflow }: Pick<store.RunRow, "workflow">): boolean {
  return workflow === "";
}

/** Wakes the items of runs whose pause has ended. Items only inherit a pause, so nothing else would make them go on. */
async function resumeItems(tx: Transaction, runIds: readonly string[]): Promise<Effects> {
  const items = (await runChildren(tx, runIds)).filter(isItem);
  if (items.length === 0) return NO_EFFECTS;
  await timerInsert(
    tx,
    items.map(({ id }) => resumeTimer(id, "resumed")),
  );
  return { timerInMs: 0 };
}

/**
 * Fails locked runs about which {@link advanceRuns} has thrown. It first tries an orderly failure, in which compensations and `finally`
 * run. If that throws too, it falls back to {@link breakRuns}, so that a defect cannot keep a run alive for ever.
 */
export async function failRuns(
  tx: Transaction,
  dependencies: RunDependencies,
  rows: readonly store.RunRow[],
  error: JobError,
  eventsOf: (row: store.RunRow) => readonly RunEvent[],
): Promise<Effects> {
  try {
    return await tx.savepoint((savepoint) =>
      advanceRuns(savepoint, dependencies, rows, (row) => [
        { kind: "broken", error },
        ...eventsOf(row),
      ]),
    );
  } catch (cause) {
    // An outage or a timeout is not the run's fault. The caller repeats the transaction, and the run keeps its chance to clean up.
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

/**
 * Fails locked runs without a decision, and cancels their work. Neither compensations nor `finally` run: the decider only lists the steps
 * whose effects may remain as unresolved.
 */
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
      // Makes `writeRuns` delete the run's timers, whatever the stored state says.
      hasTimers: true,
    };
    const stopped =
      deciderOf(state).openSteps?.(state) ??
      (await runStepWork(tx, row.id, EXECUTIONS_MAX)).map(({ step }) => step);
    const nothing = { jobs: [], timers: [], values: [], changes: [], awaited: [] };
    const children: Children = { started: [], adopted: [], timers: [] };
    await startFollower(tx, dependencies, row, program, end, { children, state });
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

/** The row that a new run will have. Its first decision is made before the insert, so that the row is written once. */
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
    is_tagged: start.tags !== undefined,
    started_ms: facts.now_ms,
    now_ms: facts.now_ms,
  };
}
