/**
 * Replays or dismisses the ticks that a schedule has missed while it was inactive. A tick leaves the list in the commit that hands it to a
 * backfill, so a repeated command runs nothing twice.
 */
import { newJobId } from "../../base/job-id.ts";
import type { Database } from "../../db/db.ts";
import type { Transaction } from "../../db/transaction.ts";
import type { Effects } from "../../engine/jobs/transactions/effects.ts";
import { isIdle, replayTick } from "../domain/advance-schedule.ts";
import type { RulesInForce } from "../domain/rules-in-force.ts";
import {
  backfillAdvance,
  backfillInsert,
  backfillLock,
  type DueBackfill,
} from "../store/backfill.ts";
import { gapInsert, gapTake, type Gap } from "../store/inactive-schedule.ts";
import {
  advancing,
  DUE_NOW,
  lockSchedules,
  still,
  writeSchedules,
  type ScheduleParts,
} from "./advance-schedules.ts";
import { rulesInForce } from "./backfill.ts";
import type { ScheduleScope } from "./check-requests.ts";
import { requireLocked } from "./write-schedule.ts";

/** Without bounds, all missed ticks are meant. */
export interface MissedRange {
  readonly from?: Date | undefined;
  /** Exclusive. */
  readonly to?: Date | undefined;
}

/** @throws AppError schedule_not_found */
export function settleMissedTicks(
  scope: ScheduleScope,
  name: string,
  action: "replay" | "dismiss",
  { from, to }: MissedRange,
): Promise<{ readonly tickCount: number; readonly effects: Effects }> {
  return scope.db.transaction(async (tx) => {
    const { row } = await requireLocked(tx, scope, name);
    const range = { fromMs: from?.getTime() ?? 0, toMs: to?.getTime() ?? row.now_ms + 1 };
    const taken = await takeGaps(tx, row.id, await rulesInForce(tx, scope, row), range);
    const isSerial = row.policy.overlap !== "allow";
    for (const { fromMs, toMs } of action === "replay" ? taken : []) {
      const id = newJobId(row.now_ms);
      await backfillInsert(tx, { id, scheduleId: row.id, fromMs, toMs, isSerial });
    }
    return { tickCount: taken.reduce((sum, gap) => sum + gap.tickCount, 0), effects: DUE_NOW };
  });
}

/** Stops listing those missed ticks of a locked schedule that lie in a range. @returns the ranges of these ticks */
export async function takeGaps(
  tx: Transaction,
  scheduleId: string,
  rules: RulesInForce,
  { fromMs, toMs }: { readonly fromMs: number; readonly toMs: number },
): Promise<readonly Gap[]> {
  if (fromMs >= toMs) return [];
  const withTicks = (gaps: readonly Gap[]): readonly Gap[] =>
    gaps
      .map((gap) => ({ ...gap, tickCount: rules.count(gap.fromMs, gap.toMs).count }))
      .filter(({ tickCount }) => tickCount > 0);
  const gaps = await gapTake(tx, scheduleId, fromMs, toMs);
  const outside = gaps.flatMap((gap) => [
    { ...gap, toMs: fromMs },
    { ...gap, fromMs: toMs },
  ]);
  await gapInsert(tx, scheduleId, withTicks(outside));
  return withTicks(
    gaps.map((gap) => ({
      ...gap,
      fromMs: Math.max(gap.fromMs, fromMs),
      toMs: Math.min(gap.toMs, toMs),
    })),
  );
}

/** Starts the next tick of a serial backfill. @returns undefined while the schedule is paused or busy, or when the backfill is over */
export function replayOnce(
  database: Database,
  parts: ScheduleParts,
  { id, schedule_id: scheduleId }: DueBackfill,
): Promise<Effects | undefined> {
  return database.transaction(async (tx) => {
    // Deleting a schedule locks these two rows in the same order.
    const [locked] = await lockSchedules(tx, parts, [scheduleId]);
    const [backfill] = await backfillLock(tx, id);
    if (locked === undefined || backfill === undefined) return undefined;
    const schedule = advancing(locked);
    if (!isIdle(schedule)) return undefined;
    const rules = await rulesInForce(tx, parts, locked.row);
    const [tick, following] = rules.between(backfill.from_ms, backfill.to_ms, 2);
    await backfillAdvance(tx, id, following?.nominalMs);
    if (tick === undefined) return undefined;
    const { state, started } = replayTick(schedule, tick);
    const advance = { ...still(state), started, dueMs: locked.row.due_ms ?? undefined };
    return writeSchedules(tx, parts, [{ ...locked, advance }]);
  });
}
