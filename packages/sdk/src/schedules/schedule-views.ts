/** Schedules, ticks and calendars as the client gives them. */
import type { View } from "../base/view.ts";
import type * as wire from "../wire.ts";
import type { JobOptions } from "../gen/options.ts";
import type { RowsAt } from "../jobs/option-table.ts";

interface ScheduledJob extends Pick<JobOptions, keyof RowsAt<"schedule">> {
  readonly task: string;
  readonly input: unknown;
}

interface SchedulePause extends View<wire.SchedulePause, "reason"> {
  readonly at: Date;
}

export interface Schedule extends Omit<
  View<wire.Schedule>,
  "spec" | "pause" | "source" | "sourceVersion"
> {
  readonly name: string;
  readonly description: string | undefined;
  readonly rule: {
    readonly cron?: readonly string[] | undefined;
    readonly dialect?: string | undefined;
    readonly every?:
      | { readonly intervalMs: number; readonly anchorAt?: string | undefined }
      | undefined;
    readonly at?: readonly string[] | undefined;
    readonly custom?: { readonly kind: string; readonly options?: unknown } | undefined;
    readonly timeZone?: string | undefined;
    readonly clockChange?:
      | { readonly skipped?: string | undefined; readonly doubled?: string | undefined }
      | undefined;
    readonly calendars?:
      | {
          readonly leaveOut?: readonly string[] | undefined;
          readonly keep?: readonly string[] | undefined;
          readonly isMovedToNextDay?: boolean | undefined;
        }
      | undefined;
    readonly startAt?: string | undefined;
    readonly endAt?: string | undefined;
    readonly tickCount?: number | undefined;
    readonly spreadMs?: number | undefined;
  };
  readonly policy: {
    readonly overlap?: string | undefined;
    readonly catchUp?: string | undefined;
    readonly catchUpWindowMs?: number | undefined;
    readonly pauseAfterFailures?: number | undefined;
    readonly notify?: readonly string[] | undefined;
  };
  /** The job of each tick. */
  readonly job: ScheduledJob;
  readonly pause: SchedulePause | undefined;
  /** The program that declares the schedule; absent if it was created by hand. */
  readonly source: { readonly name: string; readonly version: string } | undefined;
  readonly createdAt: Date;
  readonly updatedAt: Date;
}

/** A tick, or a range of ticks that were skipped together. */
export interface Tick extends View<wire.Tick, "jobId" | "jobState" | "reason"> {
  readonly nominalAt: Date;
  /** Of the last tick of a range. */
  readonly lastNominalAt: Date;
  /** When it was decided. */
  readonly at: Date;
}

/** A tick that is still to come. */
export interface PlannedTick {
  readonly nominalAt: Date;
  /** When it runs: later in a spread window. */
  readonly dueAt: Date;
  /** What a clock change did to it: moved, first_of_two, second_of_two. `localTime` is what the rule names. */
  readonly clockChange: { readonly kind: string; readonly localTime: string } | undefined;
}

export interface SchedulePreview {
  /** The rule in words. */
  readonly summary: string;
  readonly timeZone: string;
  readonly ticks: readonly PlannedTick[];
  /** Local times that a clock change leaves out. */
  readonly skippedTimes: readonly { readonly jumpAt: Date; readonly localTime: string }[];
}

/** What a new rule would change. */
export interface SchedulePlan {
  /** The new rule in words. */
  readonly summary: string;
  readonly removed: readonly PlannedTick[];
  readonly added: readonly PlannedTick[];
  readonly kept: readonly PlannedTick[];
  /** The plan is complete up to here. */
  readonly until: Date;
}

/** What became of a schedule that a program sent: created, updated, unchanged, removed, newer, foreign. */
export interface AppliedSchedule extends View<wire.AppliedSchedule> {}

/**
 * A named set of days or hours. A day belongs to it when any of `dates`, `yearlyDates` and `weekdays` names it; without
 * these three every day does.
 *
 * @example { name: "holidays", dates: ["2026-04-03"], yearlyDates: ["12-25"] }
 */
export interface Calendar {
  readonly name: string;
  /** `YYYY-MM-DD`. */
  readonly dates?: readonly string[] | undefined;
  /** `MM-DD`. */
  readonly yearlyDates?: readonly string[] | undefined;
  /** sunday to saturday. */
  readonly weekdays?: readonly string[] | undefined;
  /** From 0 to 23. */
  readonly hours?: readonly number[] | undefined;
}
