/** What a schedule is to its author: when it ticks, what it does when it is busy or late, and the job of each tick. */
import { BatonError } from "../base/errors.ts";
import { optionNames } from "../base/option-names.ts";
import type { OptionsAt } from "../jobs/enqueue-options.ts";
import { optionsAt } from "../jobs/option-table.ts";
import type { Duration, Durations } from "../time/duration.ts";
import { readOptions } from "../time/time-options.ts";
import type { Moment } from "../time/instant.ts";
import type { TemporalLocal } from "../time/temporal.ts";

/** An instant: a `Date`, RFC 3339 text or a value of `Temporal`. Without an offset, it is a local time in the `timeZone` of its rule. */
export type Instant = Moment | TemporalLocal;

/** When a schedule ticks. Exactly one of `cron`, `every`, `at` and `custom` is given. */
export interface ScheduleRule extends Durations<"spread"> {
  /** One line or several, such as `0 9 * * 1-5`; the schedule ticks when any of them does. */
  readonly cron?: string | readonly string[] | undefined;
  /** standard: five fields or a macro; quartz and spring: six, from seconds on. @default "standard" */
  readonly dialect?: "standard" | "quartz" | "spring" | undefined;
  /** A fixed interval in elapsed time, whatever clocks do. Ticks lie whole intervals from `anchorAt`. */
  readonly every?:
    | Duration
    | { readonly intervalMs: number; readonly anchorAt?: Instant | undefined }
    | undefined;
  readonly at?: Instant | readonly Instant[] | undefined;
  /** A kind of rule that a plugin of the server adds. */
  readonly custom?: { readonly kind: string; readonly options?: unknown } | undefined;
  /** IANA name, such as `Europe/Lisbon`. @default "UTC" */
  readonly timeZone?: string | undefined;
  readonly clockChange?:
    | {
        /** A local time that does not exist runs when clocks jump, as much later, or not at all. @default "run_at_jump" */
        readonly skipped?: "run_at_jump" | "shift" | "skip" | undefined;
        /** A local time that comes twice. @default "first" */
        readonly doubled?: "first" | "last" | "both" | undefined;
      }
    | undefined;
  /** Names of calendars, whose days and hours are read in `timeZone`. */
  readonly calendars?:
    | {
        readonly leaveOut?: readonly string[] | undefined;
        readonly keep?: readonly string[] | undefined;
        /** A tick that would be left out runs at the same local time on the next day that allows it. @default false */
        readonly isMovedToNextDay?: boolean | undefined;
      }
    | undefined;
  /** No tick before this instant. */
  readonly startAt?: Instant | undefined;
  /** No tick at this instant or later. */
  readonly endAt?: Instant | undefined;
  /** Ticks until the rule ends, counted from `startAt`. */
  readonly tickCount?: number | undefined;
  /** Delays all ticks by a fixed offset from 0 to this, chosen per schedule, so that schedules do not all start at once. @default 0 */
  readonly spreadMs?: number | undefined;
}

export interface SchedulePolicy extends Durations<"catchUpWindow"> {
  /** What a tick does while the job of an earlier one has not ended, retries included. @default "skip", or "buffer_all" if the input refers to the tick's period */
  readonly overlap?: "skip" | "allow" | "buffer_one" | "buffer_all" | "cancel_running" | undefined;
  /**
   * Which of the ticks that an outage has delayed still run. @default "last", or "all" for 31 days if the input refers to the tick's period
   */
  readonly catchUp?: "last" | "none" | "all" | undefined;
  /** With `catchUp: "all"`, how late a tick may be and still run. @default a day */
  readonly catchUpWindowMs?: number | undefined;
  /** Pause the schedule after this number of failed ticks in a row. @default never */
  readonly pauseAfterFailures?: number | undefined;
  /** Channels to notify when its jobs are dead or its runs fail, or notification rules that also apply to this schedule. @default none */
  readonly notify?: readonly string[] | undefined;
}

/** Options of the job of each tick. */
export type ScheduledJobOptions = OptionsAt<"schedule">;

/** A schedule of a task: rule, policy and job options side by side. */
export interface TaskSchedule<Input = unknown>
  extends ScheduleRule, SchedulePolicy, ScheduledJobOptions {
  /** @default the task's name */
  readonly name?: string | undefined;
  readonly description?: string | undefined;
  /**
   * Texts in it may refer to the tick: `${tick.nominalTime}`, `${tick.localDate}`, `${tick.intervalStart}`,
   * `${tick.previousTime}`, `${tick.lastSuccessTime}`. @default null
   */
  readonly input?: Input | undefined;
}

/** A schedule of a workflow. Its name is the workflow's unless it has its own; `tags` are those of the runs. */
export interface WorkflowSchedule<Input = unknown>
  extends
    ScheduleRule,
    SchedulePolicy,
    Pick<TaskSchedule<Input>, "name" | "description" | "input" | "tags"> {}

const RULE_NAMES = optionNames<ScheduleRule>({
  cron: true,
  dialect: true,
  every: true,
  at: true,
  custom: true,
  timeZone: true,
  clockChange: true,
  calendars: true,
  startAt: true,
  endAt: true,
  tickCount: true,
  spreadMs: true,
});
const POLICY_NAMES = optionNames<SchedulePolicy>({
  overlap: true,
  catchUp: true,
  catchUpWindowMs: true,
  pauseAfterFailures: true,
  notify: true,
});
const JOB_NAMES = Object.keys(optionsAt("schedule"));
const COMMON_NAMES = ["name", "description", "input", ...RULE_NAMES, ...POLICY_NAMES];

/** With durations as milliseconds. @throws BatonError invalid_argument: an unknown option */
export function readScheduleOptions<Schedule extends TaskSchedule>(schedule: Schedule): Schedule {
  return readOptions(schedule, [...COMMON_NAMES, ...JOB_NAMES]);
}

/** @throws BatonError invalid_argument: an unknown option */
export function checkWorkflowSchedule(schedule: WorkflowSchedule): void {
  readOptions(schedule, [...COMMON_NAMES, "tags"]);
}

/** Adds a schedule to those of a task or a workflow. @throws BatonError invalid_argument: one of them has its name */
export function addSchedule(
  schedules: TaskSchedule[],
  schedule: TaskSchedule,
  owner: { readonly kind: "task" | "workflow"; readonly name: string },
): void {
  const { name = owner.name } = schedule;
  if (schedules.some((other) => (other.name ?? owner.name) === name)) {
    throw new BatonError(
      "invalid_argument",
      `${owner.kind} "${owner.name}" has two schedules with the name "${name}"; schedule names must be unique`,
    );
  }
  schedules.push(schedule);
}
