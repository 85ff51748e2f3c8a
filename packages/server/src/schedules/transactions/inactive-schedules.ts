/** Makes a schedule inactive when it leaves the code, and lets it continue when the code returns. */
import { AppError } from "../../base/errors.ts";
import type { Transaction } from "../../db/transaction.ts";
import { mergeEffects, NO_EFFECTS, type Effects } from "../../engine/jobs/transactions/effects.ts";
import { orRuleFailure } from "../domain/custom-ticks.ts";
import {
  advanceReturning,
  INACTIVE_REASON,
  UNDECLARED_PAUSE,
  type Departure,
  type Inactivity,
} from "../domain/inactivity.ts";
import { gapInsert, scheduleActivate, scheduleDeactivate } from "../store/inactive-schedule.ts";
import * as store from "../store/schedule.ts";
import { advancing, DUE_NOW, still, writeSchedules } from "./advance-schedules.ts";
import type { ScheduleScope } from "./check-requests.ts";
import { fireLate, lockAny, type Locked } from "./write-schedule.ts";

/** Jobs of its ticks go on. May be repeated. */
export function deactivateSchedule(
  scope: ScheduleScope,
  name: string,
  departure: Departure,
): Promise<Effects> {
  return scope.db.transaction(async (tx) => {
    const locked = await lockAny(tx, scope, name);
    if (locked === undefined || locked.row.inactivity !== null) return NO_EFFECTS;
    const { row, effects } = await fireLate(tx, scope, locked);
    const { id, paused_until_ms: untilMs, paused_by: by, pause_reason: reason } = row;
    const pause =
      untilMs === null ? undefined : { by: by ?? "", reason: reason ?? undefined, untilMs };
    const isStopped = row.paused_ms !== null && pause === undefined;
    if (!isStopped)
      await store.schedulePause(tx, [{ id, ...UNDECLARED_PAUSE, untilMs: undefined }]);
    await scheduleDeactivate(tx, id, { ...departure, sinceMs: row.now_ms, pause });
    return mergeEffects([effects, await writeWaiting(tx, scope, locked, undefined)]);
  });
}

/** Whether a schedule has left the code. Release 0.4 has marked that only by the reason of a pause. */
export function isUndeclared({ inactivity, pause_reason: reason }: store.ScheduleRow): boolean {
  return inactivity !== null || reason === UNDECLARED_PAUSE.reason;
}

/** For a schedule that an operator has edited, which its code therefore does not write. May be repeated. */
export function reactivateSchedule(
  scope: ScheduleScope,
  name: string,
  version: string,
): Promise<Effects> {
  return scope.db.transaction(async (tx) => {
    const locked = await lockAny(tx, scope, name);
    return locked && isUndeclared(locked.row) ? reactivate(tx, scope, locked, version) : NO_EFFECTS;
  });
}

/** @param version of the code that declares the schedule again */
export async function reactivate(
  tx: Transaction,
  scope: ScheduleScope,
  locked: Locked,
  version: string,
): Promise<Effects> {
  const { id, now_ms: nowMs, pause_reason: reason } = locked.row;
  const inactivity: Inactivity = locked.row.inactivity ?? { mayBeRestart: false, sinceMs: 0 };
  const { pause, replacement = null } = inactivity;
  await scheduleActivate(tx, id, version);
  if (reason !== UNDECLARED_PAUSE.reason) return writeWaiting(tx, scope, locked, undefined);
  if (pause !== undefined && pause.untilMs > nowMs) {
    await store.schedulePause(tx, [{ id, ...pause }]);
    return writeWaiting(tx, scope, locked, pause.untilMs);
  }
  const decided = orRuleFailure(() => advanceReturning(advancing(locked), inactivity));
  // The ticker reports a rule that fails, and the declaration that follows may repair it.
  const advance =
    decided instanceof AppError ? { ...still(store.stateOf(locked.row)), dueMs: nowMs } : decided;
  const gaps = advance.entries.flatMap((entry) =>
    entry.outcome === "skipped" && entry.reason === INACTIVE_REASON
      ? { fromMs: entry.firstMs, toMs: entry.lastMs + 1, tickCount: entry.count, replacement }
      : [],
  );
  await gapInsert(tx, id, gaps);
  const row = { ...locked.row, revision: locked.row.revision + 1 };
  const effects = await writeSchedules(tx, scope, [{ ...locked, row, advance, isResumed: true }]);
  return mergeEffects([effects, DUE_NOW]);
}

/** Brings the schedule's row in `schedule_due` to the revision that the statements before have left. */
async function writeWaiting(
  tx: Transaction,
  scope: ScheduleScope,
  { row: { id }, compiled }: Locked,
  dueMs: number | undefined,
): Promise<Effects> {
  const rows = await store.scheduleRead(tx, [id]);
  const changes = rows.map((row) => ({
    row,
    compiled,
    advance: { ...still(store.stateOf(row)), dueMs },
  }));
  return mergeEffects([await writeSchedules(tx, scope, changes), DUE_NOW]);
}
