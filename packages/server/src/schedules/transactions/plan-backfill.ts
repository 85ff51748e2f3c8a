/** Decides which ticks a backfill runs. The backfill and its preview share it, so that they cannot disagree. */
import { AppError } from "../../base/errors.ts";
import { BACKFILL_TICKS_MAX, BACKFILL_UNCONFIRMED_TICKS_MAX } from "../../base/limits.ts";
import type { Db } from "../../db/db.ts";
import { partitionsKeptSince } from "../../engine/jobs/store/event.ts";
import {
  outside,
  type PastTick,
  type RulesInForce,
  type TimeRange,
} from "../domain/rules-in-force.ts";
import { backfillSkipped, backfillStarted } from "../store/backfill.ts";
import type { ScheduleRow } from "../store/schedule.ts";
import type { ScheduleParts } from "./advance-schedules.ts";
import { rulesInForce } from "./backfill.ts";

export interface BackfillRequest {
  readonly from: Date;
  readonly to: Date;
  /** Whether more than BACKFILL_UNCONFIRMED_TICKS_MAX ticks are meant. */
  readonly isConfirmed: boolean;
  /** Runs all ticks, and not only the missing ones. @default false */
  readonly isRepeat?: boolean | undefined;
}

export interface BackfillCounts {
  readonly tickCount: number;
  /** The ticks of the range that are left out. */
  readonly skippedCount: number;
  readonly isCountExact: boolean;
}

interface BackfillPlan {
  readonly counts: BackfillCounts;
  readonly rules: RulesInForce;
  /** The ranges whose ticks run, the earliest first. */
  readonly ranges: readonly TimeRange[];
}

/**
 * Chooses the ticks that have never started. A failed tick may have had an effect, so it is for a redrive or a retry, which keep its
 * idempotency keys and ask about work in doubt.
 *
 * @throws AppError invalid_argument
 */
export async function planBackfill(
  db: Db,
  parts: ScheduleParts,
  row: ScheduleRow,
  { from, to, isConfirmed, isRepeat = false }: BackfillRequest,
): Promise<BackfillPlan> {
  const [fromMs, toMs] = [from.getTime(), to.getTime()];
  if (fromMs >= toMs) throw badRange("to", `after from (${from.toISOString()})`, to);
  if (toMs > row.now_ms) throw badRange("to", "in the past", to);
  const rules = await rulesInForce(db, parts, row);
  const { count, isExact } = rules.count(fromMs, toMs);
  const most = isConfirmed ? BACKFILL_TICKS_MAX : BACKFILL_UNCONFIRMED_TICKS_MAX;
  if (count > most || (!isExact && !isConfirmed)) {
    throw new AppError(
      "invalid_argument",
      `The range has ${isExact ? "" : "more than "}${count} ticks; ` +
        (isConfirmed
          ? `one backfill runs at most ${most}. Choose a shorter range.`
          : `more than ${most} must be confirmed: isConfirmed in the API, --yes in the CLI.`),
      { field: "isConfirmed", tickCount: count },
    );
  }
  const range = { fromMs, toMs };
  const ranges = rules.uncovered(range, isRepeat ? [] : await leftOut(db, row, range));
  // This comes after the reads of the history, so that a partition that is dropped in between counts as dropped.
  if (!isRepeat) await refuseForgotten(db, row, rules, range);
  const tickCount = ranges.reduce((sum, one) => sum + one.count, 0);
  const skippedCount = Math.max(0, count - tickCount);
  return { counts: { tickCount, skippedCount, isCountExact: isExact }, rules, ranges };
}

/**
 * Everything but the ticks that are known to be missing. A tick without an entry in the history is not known to be: a catch-up may still
 * start it, or an earlier version of a calendar has left it out, and another tick has done its work.
 */
async function leftOut(db: Db, row: ScheduleRow, range: TimeRange): Promise<readonly TimeRange[]> {
  const missing = [{ fromMs: range.fromMs, toMs: row.created_at.getTime() + 1 }];
  // A pause records its ticks only when it ends. Those that a spread still delays can run after it.
  if (row.paused_ms !== null)
    missing.push({ fromMs: row.handled_ms + 1, toMs: row.now_ms - (row.rule.spreadMs ?? 0) + 1 });
  const skipped = await backfillSkipped(db, row.id, range);
  return [
    ...outside(range, [...missing, ...skipped]),
    ...(await backfillStarted(db, row.id, range)),
  ];
}

/** Before the history begins, a tick that was skipped looks like one that has run, or that an earlier backfill has run. */
async function refuseForgotten(
  db: Db,
  row: ScheduleRow,
  rules: RulesInForce,
  { fromMs, toMs }: TimeRange,
): Promise<void> {
  const keptSince = await partitionsKeptSince(db, "tick");
  const endMs = Math.min(toMs, keptSince.getTime());
  if (row.created_at >= keptSince || rules.between(fromMs, endMs, 1).length === 0) return;
  throw new AppError(
    "invalid_argument",
    `The schedule's history begins at ${keptSince.toISOString()}, so Baton cannot tell whether earlier ticks have run. ` +
      "Start the range there. To run all ticks of a range that you know to be missing, use isRepeat in the API, --repeat in the CLI.",
    { field: "from" },
  );
}

/** The first `limit` ticks that a plan runs. */
export function firstTicksOf({ rules, ranges }: BackfillPlan, limit: number): readonly PastTick[] {
  const ticks: PastTick[] = [];
  for (const { fromMs, toMs } of ranges) {
    if (ticks.length >= limit) break;
    ticks.push(...rules.between(fromMs, toMs, limit - ticks.length));
  }
  return ticks;
}

export function badRange(field: string, expected: string, value: Date): AppError {
  return new AppError(
    "invalid_argument",
    `${field} must be ${expected}, got ${value.toISOString()}.`,
    { field },
  );
}
