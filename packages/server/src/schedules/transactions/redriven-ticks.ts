/**
 * A tick that an operator tries again counts as running again, so its schedule's `overlap` applies. Unless ticks may overlap, it
 * waits for the running ones. It is never skipped, and it goes before buffered ticks, which are newer.
 */
import { RUNNING_TICKS_MAX } from "../../base/limits.ts";
import type { Transaction } from "../../db/transaction.ts";
import { jobEndTickWait } from "../../engine/jobs/store/awaited-tick.ts";
import type { RedrivenWork } from "../../engine/jobs/transactions/job-owner.ts";
import {
  settleTicks,
  type AdvancingSchedule,
  type EndedTick,
  type RunningTick,
} from "../domain/advance-schedule.ts";
import { redriveInsert, redriveTakeNext, tickOfRedriven } from "../store/redriven-tick.ts";
import { stateOf } from "../store/schedule.ts";
import {
  lockSchedules,
  still,
  writeSchedules,
  type LockedSchedule,
  type ScheduleChange,
  type ScheduleParts,
} from "./advance-schedules.ts";

/** See `JobOwner.readmit`. */
export async function readmitTicks(
  tx: Transaction,
  parts: ScheduleParts,
  redriven: readonly RedrivenWork[],
): Promise<readonly string[]> {
  const bySchedule = Map.groupBy(redriven, ({ ownerId }) => ownerId);
  const waitingIds: string[] = [];
  for (const locked of await lockSchedules(tx, parts, [...bySchedule.keys()])) {
    const waiting = await readmitOf(tx, parts, locked, bySchedule.get(locked.row.id) ?? []);
    waitingIds.push(...waiting.map(({ jobId }) => jobId));
  }
  return waitingIds;
}

/** @returns the ticks that wait */
async function readmitOf(
  tx: Transaction,
  parts: ScheduleParts,
  locked: LockedSchedule,
  redriven: readonly RedrivenWork[],
): Promise<readonly RunningTick[]> {
  const { row } = locked;
  const state = stateOf(row);
  const ids = redriven.map(({ id }) => id);
  const ledger = new Map((await tickOfRedriven(tx, row.id, ids)).map((one) => [one.jobId, one]));
  const running = [...state.running];
  const waiting: RunningTick[] = [];
  for (const { id: jobId, hasTicket } of redriven.toSorted((a, b) => (a.id < b.id ? -1 : 1))) {
    const { cause, nominalMs = 0 } = ledger.get(jobId) ?? {};
    // The ticks of a backfill run side by side the first time too.
    if (cause === "backfill") continue;
    // The running tick may wait behind this one's turn in an order. If this one waited too, neither would ever start.
    const startsNow = row.policy.overlap === "allow" || running.length === 0 || hasTicket;
    if (!startsNow) waiting.push({ jobId, nominalMs });
    else if (running.length < RUNNING_TICKS_MAX)
      running.push({ jobId, nominalMs, isRedriven: true });
  }
  const advance = { ...still({ ...state, running }), dueMs: row.due_ms ?? undefined };
  await writeSchedules(tx, parts, [{ ...locked, advance }]);
  if (waiting.length > 0) await redriveInsert(tx, row.id, waiting);
  return waiting;
}

/** Decides what follows the end of ticks. If the last running one has ended, the next redriven tick starts. */
export async function settleLocked(
  tx: Transaction,
  parts: ScheduleParts,
  locked: LockedSchedule,
  schedule: AdvancingSchedule,
  ended: readonly EndedTick[],
): Promise<ScheduleChange> {
  const { row } = locked;
  const { running } = schedule.state;
  const isIdle = running.every((tick) => ended.some(({ jobId }) => jobId === tick.jobId));
  const next = row.has_redrives === true && isIdle ? await redriveTakeNext(tx, row.id) : undefined;
  if (next !== undefined)
    await (next.isRun ? parts.wakeRun?.(tx, next.jobId) : jobEndTickWait(tx, next.jobId));
  const admitted = next ? [{ jobId: next.jobId, nominalMs: next.nominalMs, isRedriven: true }] : [];
  const state = { ...schedule.state, running: [...running, ...admitted] };
  const settled = settleTicks({ ...schedule, state }, ended);
  return {
    ...locked,
    advance: { ...settled, dueMs: row.due_ms ?? undefined },
    hasReleased: next !== undefined || running.some((tick) => tick.isReplayed),
  };
}
