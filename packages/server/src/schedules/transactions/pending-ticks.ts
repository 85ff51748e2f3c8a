/**
 * Ends the wait of a tick for the hooks of plugins. Until then the tick counts as running, and is a row in `pending_tick`. The
 * transaction that deletes this row starts the job or skips the tick, so one of the two happens, once.
 */
import type { Database } from "../../db/db.ts";
import { NO_EFFECTS, type Effects } from "../../engine/jobs/transactions/effects.ts";
import type { OwnedJob } from "../../engine/jobs/transactions/job-owner.ts";
import { skippedTick } from "../domain/advance-schedule.ts";
import { pendingTickDelete, type PendingTick } from "../store/pending-tick.ts";
import { tickInsert, type NewTick } from "../store/tick.ts";
import {
  advancing,
  firedRow,
  lockSchedules,
  skippedRow,
  writeSchedules,
  type ScheduleParts,
  type Skip,
} from "./advance-schedules.ts";
import { settleLocked } from "./redriven-ticks.ts";

const REPLACED: Skip = { reason: "replaced", isFailure: false };

/** May be repeated. @throws what inserting the job throws */
export function endPendingTick(
  database: Database,
  parts: ScheduleParts,
  { job_id: jobId, schedule_id: scheduleId, cause, ...pending }: PendingTick,
  verdict: OwnedJob | Skip,
): Promise<Effects> {
  return database.transaction(async (tx) => {
    const [locked] = await lockSchedules(tx, parts, [scheduleId]);
    if (locked === undefined || !(await pendingTickDelete(tx, jobId))) return NO_EFFECTS;
    const { row } = locked;
    const schedule = advancing(locked);
    const nominalMs = pending.nominal_at.getTime();
    // Under `cancel_running`, a newer tick has found no job to cancel, because this tick still waited for the hooks. So this tick is
    // skipped.
    const isReplaced =
      cause === "rule" &&
      row.policy.overlap === "cancel_running" &&
      schedule.state.buffered.length > 0;
    const end = isReplaced ? REPLACED : verdict;
    const write = (tick: NewTick): Promise<void> =>
      tickInsert(tx, parts.serverName, [{ ...tick, nextMs: row.due_ms ?? undefined }]);
    if ("spec" in end) {
      const [effects] = await Promise.all([
        parts.insertJobs(tx, [end]),
        write(firedRow(row, { jobId, nominalMs, cause })),
      ]);
      return effects;
    }
    await write({ ...skippedRow(row, skippedTick(nominalMs, end.reason)), cause });
    if (cause === "backfill") return NO_EFFECTS;
    // It has not run, so the next tick's `previousTime` must not be its time.
    const { firedMs } = schedule.state;
    const state = {
      ...schedule.state,
      firedMs: firedMs === nominalMs ? pending.previous_at?.getTime() : firedMs,
    };
    const change = await settleLocked(tx, parts, locked, { ...schedule, state }, [
      { jobId, state: end.isFailure ? "dead" : "cancelled" },
    ]);
    return writeSchedules(tx, parts, [change]);
  });
}
