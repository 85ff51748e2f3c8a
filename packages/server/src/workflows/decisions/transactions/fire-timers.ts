/**
 * Turns due timers into run events, and advances their runs. Timers end waits and timeouts. A timer that is due at once also carries a
 * notification from one run to another, such as the end of a child or a parent's cancel, so that the sender need not lock the receiver.
 *
 * A timer is deleted in the transaction of its decision, so it takes effect exactly once.
 */
import type { Database } from "../../../db/db.ts";
import { reasonOf } from "../../../base/error-reason.ts";
import type { Among } from "../../../db/among.ts";
import type { Transaction } from "../../../db/transaction.ts";
import {
  mergeEffects,
  NO_EFFECTS,
  type Effects,
} from "../../../engine/jobs/transactions/effects.ts";
import type { RunEvent } from "../../runs/domain/decision.ts";
import {
  runEndRead,
  runLock,
  runLockFree,
  type RunEndRow,
  type RunRow,
} from "../../runs/store/run.ts";
import {
  CANCELLED_AGAIN,
  FORCED,
  RESUME_KINDS,
  timerDeleteOrphans,
  timerDueRuns,
  timerTake,
  type TimerRow,
} from "../../runs/store/timer.ts";
import { advanceRuns, failRuns, PARENT_ENDS } from "./advance-runs.ts";
import { childEnded } from "./child-runs.ts";
import { endDeadlocks } from "./end-deadlocks.ts";
import { handSignals } from "./hand-signals.ts";
import { passLimits } from "../../limits/transactions/run-limits.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";

/** Advances up to `limit` runs whose timers are due. @returns how many there were, and what that caused */
export async function fireDueTimers(
  database: Database,
  dependencies: RunDependencies,
  limit: number,
  among: Among,
): Promise<{ readonly count: number; readonly effects: Effects }> {
  const due = among.isOnly
    ? among.ids
    : (await timerDueRuns(database, limit, among)).map((row) => row.run_id);
  if (due.length === 0) return { count: 0, effects: NO_EFFECTS };
  return database.transaction(async (tx) => {
    // A run that another transaction has locked is skipped, so that it does not delay the batch. Its timers stay due for the next pass.
    const rows = await runLockFree(tx, due);
    // A missing run may also have ended, as when a child ends after its parent. Its timers would stay due for ever, and fill every batch.
    if (rows.length < due.length) await timerDeleteOrphans(tx, due);
    return { count: rows.length, effects: await fire(tx, dependencies, rows) };
  });
}

/**
 * Fails a run whose decision about its timers, or about a checkpoint of its function, keeps throwing. Its due timers are consumed too, so
 * that the run still learns which children have ended.
 */
export function failWaking(
  database: Database,
  dependencies: RunDependencies,
  id: string,
  error: unknown,
): Promise<Effects> {
  const failure = { code: "run_broken", message: `The run could not continue: ${reasonOf(error)}` };
  return database.transaction(async (tx) => {
    const rows = await runLock(tx, [id]);
    const events = await takeDue(tx, [id]);
    return failRuns(tx, dependencies, rows, failure, () => events.get(id) ?? []);
  });
}

/** Gives locked runs the events of their due timers. */
async function fire(
  tx: Transaction,
  dependencies: RunDependencies,
  rows: readonly RunRow[],
): Promise<Effects> {
  const events = await takeDue(
    tx,
    rows.map((row) => row.id),
  );
  const eventsOf = ({ id }: RunRow): readonly RunEvent[] => events.get(id) ?? [];
  // A run that waits for its limit tries to get a permit whenever a timer wakes it. A run that is being cancelled ends without one.
  const isWoken = (row: RunRow): boolean =>
    eventsOf(row).length > 0 && eventsOf(row).every(({ kind }) => kind !== "cancelled");
  const passed = await passLimits(tx, dependencies.owners, rows, isWoken);
  const effects = [await advanceRuns(tx, dependencies, passed, eventsOf)];
  for (const row of passed) {
    // An item of `each` wakes its parent when it begins to wait for a signal. The parent may have buffered that signal already. Nothing
    // else would hand it over before the next signal arrives, so the item would wait for a signal that was sent long ago. Both tests are
    // only optimisations: `handSignals` changes nothing without a buffered signal or message, or without an `each` (`forks`).
    const mayHand =
      (row.state.signals ?? row.state.mailbox) !== undefined && row.state.forks !== undefined;
    const isWokenByItem = eventsOf(row).some(({ kind }) => kind === "woken");
    if (mayHand && isWokenByItem) effects.push(await handSignals(tx, dependencies, row.id));
  }
  // The deadlock check comes last, because it locks the whole namespace against other such checks until the commit.
  const stillWaiting = passed.filter((row) => row.is_waiting && isWoken(row));
  return mergeEffects([...effects, await endDeadlocks(tx, dependencies, stillWaiting)]);
}

/** Deletes the due timers of locked runs, and returns their run events by run id. */
async function takeDue(
  tx: Transaction,
  runIds: readonly string[],
): Promise<ReadonlyMap<string, readonly RunEvent[]>> {
  const events = new Map<string, RunEvent[]>();
  const timers = await timerTake(tx, runIds);
  const childIds = timers.flatMap((timer) => timer.child_id ?? []);
  const ended = childIds.length === 0 ? [] : await runEndRead(tx, childIds);
  const ends = new Map(ended.map((end) => [end.id, end]));
  for (const timer of timers) {
    const event = toEvent(timer, ends);
    const ofRun = events.get(timer.run_id);
    if (ofRun === undefined) events.set(timer.run_id, [event]);
    else ofRun.push(event);
  }
  return events;
}

/** @param ends of child runs, by their ids */
function toEvent(timer: TimerRow, ends: ReadonlyMap<string, RunEndRow>): RunEvent {
  const { step, what } = timer;
  switch (what) {
    case "start":
      return { kind: "started" };
    case "resume":
      // Timers of the kinds `resume` and `cancel` belong to no step. Their `step` column says which variant they are.
      return { kind: RESUME_KINDS[step] ?? "resumed" };
    case "cancel":
      return {
        kind: "cancelled",
        reason: timer.has_parent ? PARENT_ENDS : "Its limit has dropped or replaced the run.",
        // `undefined` passes on a caller's second cancel of the parent, and `true` a forced one. `false` never counts as a second cancel.
        isForced: step === CANCELLED_AGAIN ? undefined : step === FORCED,
      };
    case "wait":
    case "branches":
    case "run_timeout":
    case "step_timeout":
    case "step_retry":
      return { kind: "due", step, what };
    case "child_ended":
      return childEnded(
        step,
        timer.branch ?? undefined,
        timer.child_id ?? undefined,
        ends.get(timer.child_id ?? ""),
      );
  }
}
