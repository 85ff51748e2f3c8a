/**
 * Decides what happens to the ticks of a schedule that are due.
 *
 * A decision starts at most one tick and handles the others before it as one range, so its work does not grow with an outage.
 * Late ticks that still run follow each other four times as fast as the rule names them: they never come as a burst, and a
 * schedule always catches up. `lastNominalMs` is all that is kept between two decisions.
 */
import {
  BUFFERED_TICKS_MAX,
  CATCH_UP_PAUSE_MS_MAX,
  CATCH_UP_WINDOW_MS_DEFAULT,
  TICK_GRACE_MS,
} from "../../base/limits.ts";
import type { CompiledRule } from "./compile-rule.ts";
import type { SchedulePolicy } from "./rule.ts";
import type { Tick } from "./tick.ts";

export interface DueSchedule extends SchedulePolicy {
  readonly compiled: CompiledRule;
  /** The latest tick that was handled; for a new schedule the instant before its first possible one. */
  readonly lastNominalMs: number;
  readonly nowMs: number;
  readonly isPaused: boolean;
  /** Whether what an earlier tick started has not reached its final state. */
  readonly isRunning: boolean;
  /** Ticks that wait for it. */
  readonly bufferedCount: number;
}

export const SKIP_REASONS = ["paused", "missed", "overlap", "buffer_full"] as const;
export type SkipReason = (typeof SKIP_REASONS)[number];

/** Ticks that do not run, as a range. */
export interface SkippedTicks {
  readonly reason: SkipReason;
  /** Nominal instants of the first and the last one. */
  readonly firstMs: number;
  readonly lastMs: number;
  /** A lower bound when `isCountExact` is false. */
  readonly count: number;
  readonly isCountExact: boolean;
}

export interface TickDecision {
  /** Runs now. */
  readonly fire: Tick | undefined;
  /** Runs when the running one has ended. */
  readonly buffer: Tick | undefined;
  readonly skipped: readonly SkippedTicks[];
  /** The running one is to be cancelled, and ticks that waited before this decision are to be skipped. */
  readonly isRunningReplaced: boolean;
  /** For the next decision. */
  readonly lastNominalMs: number;
  /** When to decide again; undefined when the rule has ended. */
  readonly nextDueMs: number | undefined;
}

/**
 * Decides about the ticks that are due by `nowMs`. A paused schedule need not be asked at each tick: one call when it resumes,
 * still with `isPaused`, gives the whole pause as one range.
 */
export function decideTicks(schedule: DueSchedule): TickDecision {
  const { compiled, lastNominalMs, nowMs } = schedule;
  const first = compiled.next(lastNominalMs);
  if (first === undefined || first.dueMs > nowMs) {
    return { ...NOTHING, lastNominalMs, nextDueMs: first?.dueMs };
  }

  const chosen = chooseTick(schedule, first);
  const handled = chosen ?? compiled.previous(nowMs - compiled.spreadOffsetMs + 1) ?? first;
  const skipped: SkippedTicks[] = [];
  const missedEndMs = chosen === undefined ? handled.nominalMs + 1 : chosen.nominalMs;
  if (first.nominalMs < missedEndMs) {
    const { count, isExact } = compiled.count(first.nominalMs, missedEndMs);
    skipped.push({
      reason: schedule.isPaused ? "paused" : "missed",
      firstMs: first.nominalMs,
      lastMs: compiled.previous(missedEndMs)?.nominalMs ?? first.nominalMs,
      count,
      isCountExact: isExact,
    });
  }
  const next = {
    lastNominalMs: handled.nominalMs,
    nextDueMs: nextDecision(schedule, handled.nominalMs),
  };
  if (chosen === undefined) return { ...NOTHING, ...next, skipped };

  const start = startTick(schedule);
  switch (start) {
    case "fire":
      return { ...NOTHING, ...next, skipped, fire: chosen };
    case "buffer":
      return { ...NOTHING, ...next, skipped, buffer: chosen };
    case "replace":
      return { ...NOTHING, ...next, skipped, buffer: chosen, isRunningReplaced: true };
    case "overlap":
    case "buffer_full": {
      const at = chosen.nominalMs;
      skipped.push({ reason: start, firstMs: at, lastMs: at, count: 1, isCountExact: true });
      return { ...NOTHING, ...next, skipped };
    }
  }
}

const NOTHING = {
  fire: undefined,
  buffer: undefined,
  skipped: [],
  isRunningReplaced: false,
} as const;

/** The one of the due ticks that may run, or undefined when none may. `first` is the oldest of them. */
function chooseTick(schedule: DueSchedule, first: Tick): Tick | undefined {
  const { compiled, nowMs, isPaused, catchUp = "last" } = schedule;
  if (isPaused) return undefined;
  if (nowMs - first.dueMs <= TICK_GRACE_MS) return first;
  const dueNominalMs = nowMs - compiled.spreadOffsetMs;
  switch (catchUp) {
    case "last":
      return compiled.previous(dueNominalMs + 1);
    case "none": {
      const last = compiled.previous(dueNominalMs + 1);
      return last !== undefined && nowMs - last.dueMs <= TICK_GRACE_MS ? last : undefined;
    }
    case "all": {
      const windowMs = Math.max(
        schedule.catchUpWindowMs ?? CATCH_UP_WINDOW_MS_DEFAULT,
        TICK_GRACE_MS,
      );
      if (nowMs - first.dueMs <= windowMs) return first;
      const oldest = compiled.next(dueNominalMs - windowMs - 1);
      return oldest !== undefined && oldest.dueMs <= nowMs ? oldest : undefined;
    }
  }
}

/** What becomes of a tick that may run. */
function startTick({
  overlap = "skip",
  isRunning,
  bufferedCount,
}: DueSchedule): "fire" | "buffer" | "replace" | "overlap" | "buffer_full" {
  // Between the end of a running tick and the start of a waiting one, the schedule is as busy as before.
  if (overlap === "allow" || (!isRunning && bufferedCount === 0)) return "fire";
  switch (overlap) {
    case "skip":
      return "overlap";
    case "buffer_one":
      return bufferedCount === 0 ? "buffer" : "buffer_full";
    case "buffer_all":
      return bufferedCount < BUFFERED_TICKS_MAX ? "buffer" : "buffer_full";
    case "cancel_running":
      return "replace";
  }
}

/** When the next tick is due, or, when it is late already, after a quarter of the time between the two. */
function nextDecision({ compiled, nowMs }: DueSchedule, handledMs: number): number | undefined {
  const next = compiled.next(handledMs);
  if (next === undefined || next.dueMs > nowMs) return next?.dueMs;
  const pauseMs = Math.min((next.nominalMs - handledMs) / 4, CATCH_UP_PAUSE_MS_MAX);
  return nowMs + Math.ceil(pauseMs);
}
