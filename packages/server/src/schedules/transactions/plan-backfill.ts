/** Decides which ticks a backfill runs. The backfill and its preview share it, so that they cannot disagree. */
import { AppError } from "../../base/errors.ts";
import { BACKFILL_TICKS_MAX, BACKFILL_UNCONFIRMED_TICKS_MAX } from "../../base/limits.ts";
import type { Db } from "../../db/db.ts";
import type { PastTick, RulesInForce } from "../domain/rules-in-force.ts";
import { backfillCovered } from "../store/backfill.ts";
import { stateOf, type ScheduleRow } from "../store/schedule.ts";
import type { ScheduleParts } from "./advance-schedules.ts";
import { rulesInForce } from "./backfill.ts";

export interface BackfillRequest {
  readonly from: Date;
  readonly to: Date;
  /** Whether more than BACKFILL_UNCONFIRMED_TICKS_MAX ticks are meant. */
  readonly isConfirmed: boolean;
  /** Also runs the ticks that have succeeded or are unfinished. @default false */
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
  readonly ranges: readonly { readonly fromMs: number; readonly toMs: number }[];
}

/**
 * Leaves out the ticks that have succeeded or are unfinished, because their work would be done twice.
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
  const buffered = stateOf(row).buffered.map((ms) => ({ fromMs: ms, toMs: ms + 1 }));
  const covered = isRepeat
    ? []
    : [...buffered, ...(await backfillCovered(db, row.id, fromMs, toMs))];
  const ranges = rules.uncovered({ fromMs, toMs }, covered);
  const tickCount = ranges.reduce((sum, range) => sum + range.count, 0);
  const skippedCount = Math.max(0, count - tickCount);
  return { counts: { tickCount, skippedCount, isCountExact: isExact }, rules, ranges };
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
