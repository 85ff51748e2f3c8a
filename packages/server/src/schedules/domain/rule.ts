/** What a schedule's rule and a calendar are: plain JSON data, kept and sent as it is. */

export const CRON_DIALECTS = ["standard", "quartz", "spring"] as const;
/**
 * How a cron line is read.
 *
 * - `standard`: five fields or a macro such as `@daily`; Sunday is 0 or 7. A line that limits both the day of the month and
 *   the day of the week runs on days that match either, as in crontab(5).
 * - `quartz`: six fields from seconds on, or seven with a year; `? L W #`; Sunday is 1.
 * - `spring`: six fields from seconds on; `? L W #` and macros; Sunday is 0 or 7; a day must match both day fields.
 */
export type CronDialect = (typeof CRON_DIALECTS)[number];

export const SKIPPED_TIMES = ["skip", "shift", "run_at_jump"] as const;
export const DOUBLED_TIMES = ["first", "last", "both"] as const;

/**
 * What happens to a local time that a clock change skips or repeats. It applies to cron lines that leave out at least one
 * hour of the day. A line that runs in every hour, such as `*\/15 * * * *`, follows elapsed time.
 */
export interface ClockChangePolicy {
  /**
   * When clocks jump from 02:00 to 03:00, a tick at 02:30 is left out (`skip`), runs at 03:30 (`shift`), or runs at 03:00
   * (`run_at_jump`, the default), once however many ticks the jump skipped.
   */
  readonly skipped?: (typeof SKIPPED_TIMES)[number] | undefined;
  /** Which of two equal local times runs when clocks are set back. Default: `first`. */
  readonly doubled?: (typeof DOUBLED_TIMES)[number] | undefined;
}

/** A fixed interval in elapsed time, whatever clocks do. */
export interface IntervalRule {
  readonly intervalMs: number;
  /** An instant at which a tick falls; the others lie whole intervals from it. Default: 1970-01-01T00:00:00Z. */
  readonly anchorAt?: string | undefined;
}

/** A rule of a kind that a plugin adds. */
export interface CustomRule {
  readonly kind: string;
  readonly options?: unknown;
}

/** Calendars of a rule, by name, read in the rule's time zone. */
export interface RuleCalendars {
  /** Ticks inside of any of these are left out. */
  readonly leaveOut?: readonly string[] | undefined;
  /** Ticks outside of all of these are left out. */
  readonly keep?: readonly string[] | undefined;
  /** A tick that would be left out runs at the same local time on the next day that allows it. For cron rules only. */
  readonly isMovedToNextDay?: boolean | undefined;
}

/**
 * When a schedule ticks. Exactly one of `cron`, `every`, `at` and `custom` is given. Instants are ISO 8601 with an offset.
 *
 * @example { "cron": ["0 9 * * 1-5"], "timeZone": "Europe/Lisbon", "calendars": { "leaveOut": ["holidays"] } }
 */
export interface ScheduleRule {
  /** Lines of one dialect; the rule ticks when any of them does. One can name its own zone: `TZ=Asia/Tokyo 0 9 * * *`. */
  readonly cron?: readonly string[] | undefined;
  /** Default: `standard`. */
  readonly dialect?: CronDialect | undefined;
  readonly every?: IntervalRule | undefined;
  /** Instants; a one-shot has one. */
  readonly at?: readonly string[] | undefined;
  readonly custom?: CustomRule | undefined;
  /** IANA name. Default: `UTC`. */
  readonly timeZone?: string | undefined;
  readonly clockChange?: ClockChangePolicy | undefined;
  readonly calendars?: RuleCalendars | undefined;
  /** No tick before this instant. */
  readonly startAt?: string | undefined;
  /** No tick at this instant or later. */
  readonly endAt?: string | undefined;
  /** The rule ends after this number of ticks, counted from `startAt`, whether they were run or skipped. */
  readonly tickCount?: number | undefined;
  /** Each schedule runs later than its nominal times by a constant of its own, from 0 to this. Default: 0. */
  readonly spreadMs?: number | undefined;
}

export const WEEKDAYS = [
  "sunday",
  "monday",
  "tuesday",
  "wednesday",
  "thursday",
  "friday",
  "saturday",
] as const;
export type Weekday = (typeof WEEKDAYS)[number];

/**
 * A named set of days or hours. A day belongs to it when any of `dates`, `yearlyDates` and `weekdays` names it; without
 * these three every day does. With `hours`, only these hours of its days belong to it.
 *
 * @example { "name": "holidays", "dates": ["2026-04-03"], "yearlyDates": ["12-25"] }
 */
export interface Calendar {
  readonly name: string;
  /** `YYYY-MM-DD`. */
  readonly dates?: readonly string[] | undefined;
  /** `MM-DD`. */
  readonly yearlyDates?: readonly string[] | undefined;
  readonly weekdays?: readonly Weekday[] | undefined;
  /** From 0 to 23: 9 is 09:00 to 09:59. */
  readonly hours?: readonly number[] | undefined;
}
