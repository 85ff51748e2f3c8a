/** Decides which ticks a backfill runs. The backfill and its preview share it, so that they cannot disagree. */
import { AppError } from "../../base/errors.ts";
import { BACKFILL_TICKS_MAX, BACKFILL_UNCONFIRMED_TICKS_MAX } from "../../base/limits.ts";
import type { Db } from "../../db/db.ts";
import { partitionsKeptSince } from "../../engine/jobs/store/event.ts";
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

interface BackfillPlan extends PlannedTicks {
  readonly counts: BackfillCounts;
}

interface PlannedTicks {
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
  const covered = isRepeat
    ? []
    : [...stillToFire(row), ...(await backfillCovered(db, row.id, fromMs, toMs))];
  const ranges = rules.uncovered({ fromMs, toMs }, covered);
  const plan = { rules, ranges };
  if (!isRepeat) await refuseForgotten(db, row, plan);
  const tickCount = ranges.reduce((sum, range) => sum + range.count, 0);
  const skippedCount = Math.max(0, count - tickCount);
  return { counts: { tickCount, skippedCount, isCountExact: isExact }, ...plan };
}

/** The ticks that the schedule may still start itself: buffered ones, and those that a catch-up or a spread has not reached yet. */
function stillToFire(row: ScheduleRow): PlannedTicks["ranges"] {
  const { buffered, handledMs } = stateOf(row);
  // A pause skips what is due, but records that only when it ends.
  const skippedUntilMs = row.paused_ms === null ? 0 : row.now_ms - (row.rule.spreadMs ?? 0);
  return [
    ...buffered.map((ms) => ({ fromMs: ms, toMs: ms + 1 })),
    { fromMs: Math.max(handledMs, skippedUntilMs) + 1, toMs: Infinity },
  ];
}

/** A tick that has left the history looks like one that never ran, and last quarter's invoices would be sent again. */
async function refuseForgotten(db: Db, row: ScheduleRow, plan: PlannedTicks): Promise<void> {
  // Read after the covered ticks, so that a partition that is dropped in between counts as dropped.
  const keptSince = await partitionsKeptSince(db, "tick");
  const [first] = firstTicksOf(plan, 1);
  if (row.created_at >= keptSince || first === undefined || first.nominalMs >= keptSince.getTime())
    return;
  throw new AppError(
    "invalid_argument",
    `The schedule's history begins at ${keptSince.toISOString()}, so Baton cannot tell whether earlier ticks have run. ` +
      "Start the range there. To run all ticks of a range that you know to be missing, use isRepeat in the API, --repeat in the CLI.",
    { field: "from" },
  );
}

/** The first `limit` ticks that a plan runs. */
export function firstTicksOf({ rules, ranges }: PlannedTicks, limit: number): readonly PastTick[] {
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
