/**
 * Keeps a schedule's `overlap` rule when an operator repairs the run of an old tick while another tick runs. Baton pauses the repaired run
 * until the rule lets it go on. See schedules/transactions/redriven-ticks.ts.
 */
import type { Transaction } from "../../../db/transaction.ts";
import { TICK_AWAITED, TICK_AWAITED_POLL_MS } from "../../../engine/jobs/domain/job.ts";
import { runEndTickWait } from "../../limits/store/run-limit.ts";
import { runPause, type RunRow } from "../../runs/store/run.ts";
import { resumeTimer, timerInsert } from "../../runs/store/timer.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";

/**
 * Pauses a reopened run if its schedule says that it must wait.
 *
 * @param row a locked run that had ended, and that a repair has reopened
 * @returns the row with that pause
 */
export async function readmitTick(
  tx: Transaction,
  { owners }: RunDependencies,
  row: RunRow,
): Promise<RunRow> {
  const { id, schedule_id: ownerId, state } = row;
  if (ownerId === null) return row;
  const work = { id, ownerId, hasTicket: state.hasDeadTurns === true };
  const waitingIds = (await owners.schedule?.readmit?.(tx, [work])) ?? [];
  if (waitingIds.length === 0) return row;
  // The author must not be `PAUSED_BY_BATON`. Screens would then say that the code does not fit the run's history.
  await runPause(tx, id, { by: "schedule", reason: TICK_AWAITED.message });
  await lookAgainLater(tx, row);
  return { ...row, is_paused: true };
}

/**
 * Ends the pause that {@link readmitTick} has set if the wait is over, and otherwise sets the next timer. Other pauses stay.
 *
 * @param row a locked, paused run whose resume timer has fired
 * @returns the updated row
 */
export async function passAwaitedTick(tx: Transaction, row: RunRow): Promise<RunRow> {
  const wait = await runEndTickWait(tx, row.id);
  if (wait === "lasts") await lookAgainLater(tx, row);
  return wait === "ended" ? { ...row, is_paused: false } : row;
}

function lookAgainLater(tx: Transaction, { id, now_ms: nowMs }: RunRow): Promise<void> {
  return timerInsert(tx, [resumeTimer(id, "resumed", nowMs + TICK_AWAITED_POLL_MS)]);
}
