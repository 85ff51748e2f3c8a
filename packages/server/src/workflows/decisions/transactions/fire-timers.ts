/** Wakes runs whose timers are due: waits, timeouts, and news of parents and children. */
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
    const rows = await runLockFree(tx, due);
    if (rows.length < due.length) await timerDeleteOrphans(tx, due);
    return { count: rows.length, effects: await fire(tx, dependencies, rows) };
  });
}

/** Fails a run that cannot be woken. */
export function failWaking(
  database: Database,
  dependencies: RunDependencies,
  id: string,
  error: unknown,
): Promise<Effects> {
  const failure = { code: "run_broken", message: `The run could not continue: ${reasonOf(error)}` };
  return database.transaction(async (tx) => {
    const rows = await runLock(tx, [id]);
    const happenings = await takeDue(tx, [id]);
    return failRuns(tx, dependencies, rows, failure, () => happenings.get(id) ?? []);
  });
}

/** Tells locked runs what is due. */
async function fire(
  tx: Transaction,
  dependencies: RunDependencies,
  rows: readonly RunRow[],
): Promise<Effects> {
  const happenings = await takeDue(
    tx,
    rows.map((row) => row.id),
  );
  const happeningsOf = ({ id }: RunRow): readonly RunEvent[] => happenings.get(id) ?? [];
  const isWoken = (row: RunRow): boolean =>
    happeningsOf(row).length > 0 && happeningsOf(row).every(({ kind }) => kind !== "cancelled");
  const passed = await passLimits(tx, dependencies.owners, rows, isWoken);
  const effects = [await advanceRuns(tx, dependencies, passed, happeningsOf)];
  for (const row of passed) {
    const mayHand =
      (row.state.signals ?? row.state.mailbox) !== undefined && row.state.forks !== undefined;
    const isWokenByItem = happeningsOf(row).some(({ kind }) => kind === "woken");
    if (mayHand && isWokenByItem) effects.push(await handSignals(tx, dependencies, row.id));
  }
  // Last: what it locks is released soon.
  const stillWaiting = passed.filter((row) => row.is_waiting && isWoken(row));
  return mergeEffects([...effects, await endDeadlocks(tx, dependencies, stillWaiting)]);
}

async function takeDue(
  tx: Transaction,
  runIds: readonly string[],
): Promise<ReadonlyMap<string, readonly RunEvent[]>> {
  const happenings = new Map<string, RunEvent[]>();
  const timers = await timerTake(tx, runIds);
  const childIds = timers.flatMap((timer) => timer.child_id ?? []);
  const ended = childIds.length === 0 ? [] : await runEndRead(tx, childIds);
  const ends = new Map(ended.map((end) => [end.id, end]));
  for (const timer of timers) {
    const happening = toHappening(timer, ends);
    const ofRun = happenings.get(timer.run_id);
    if (ofRun === undefined) happenings.set(timer.run_id, [happening]);
    else ofRun.push(happening);
  }
  return happenings;
}

/** @param ends of child runs, by their ids */
function toHappening(timer: TimerRow, ends: ReadonlyMap<string, RunEndRow>): RunEvent {
  const { step, what } = timer;
  switch (what) {
    case "start":
      return { kind: "started" };
    case "resume":
      return { kind: RESUME_KINDS[step] ?? "resumed" };
    case "cancel":
      return {
        kind: "cancelled",
        reason: timer.has_parent ? PARENT_ENDS : "Its limit has dropped or replaced the run.",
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
