/** What a schedule's rule, its policy and a calendar are: plain JSON data. `check-rule.ts` checks what a rule means. */
import { z } from "zod";

import * as limits from "../../base/limits.ts";
import { mustBe } from "../../base/shape/read-shape.ts";
import * as shape from "../../base/shape/shapes.ts";
import { isDate } from "../../base/time/days.ts";
import { INSTANT_EXAMPLES } from "../../base/time/instant.ts";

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
const ClockChangePolicy = shape.fields({
  /**
   * When clocks jump from 02:00 to 03:00, a tick at 02:30 is left out (`skip`), runs at 03:30 (`shift`), or runs at 03:00
   * (`run_at_jump`, the default), once however many ticks the jump skipped.
   */
  skipped: shape
    .oneOf(SKIPPED_TIMES)
    .optional()
    .describe("A local time that does not exist. Default: run_at_jump."),
  doubled: shape
    .oneOf(DOUBLED_TIMES)
    .optional()
    .describe("A local time that occurs twice. Default: first."),
});
export type ClockChangePolicy = z.output<typeof ClockChangePolicy>;

const Instant = z.string(shape.expecting(`an instant like ${INSTANT_EXAMPLES}`));

const IntervalRule = shape.fields({
  intervalMs: shape.integer(limits.TICK_INTERVAL_MS_MIN, limits.TICK_INTERVAL_MS_MAX),
  anchorAt: Instant.optional().describe("The instant of one tick. Default: 1970-01-01T00:00:00Z."),
});

const CustomRule = shape.fields({ kind: shape.text, options: shape.anything.optional() });
export type CustomRule = z.output<typeof CustomRule>;

const CalendarNames = shape.list(shape.text, limits.SCHEDULE_CALENDARS_MAX).optional();
const RuleCalendars = shape.fields({
  leaveOut: CalendarNames.describe("Ticks inside of any of these are left out."),
  keep: CalendarNames.describe("Ticks outside of all of these are left out."),
  isMovedToNextDay: shape.flag
    .optional()
    .describe("Moves excluded ticks of cron rules to the same local time on the next allowed day."),
});
export type RuleCalendars = z.output<typeof RuleCalendars>;

export const RULE_FIELDS = shape.optional({
  cron: oneOrMore(shape.text, limits.CRON_LINES_MAX).describe(
    "Cron expressions, such as 0 9 * * 1-5. One can name its own zone: TZ=Asia/Tokyo 0 9 * * *.",
  ),
  dialect: shape.oneOf(CRON_DIALECTS).describe("Default: standard, five fields."),
  every: IntervalRule.describe("A fixed interval in elapsed time, whatever clocks do."),
  at: oneOrMore(Instant, limits.SCHEDULE_INSTANTS_MAX).describe(
    "Timestamps: RFC 3339 with an offset.",
  ),
  custom: CustomRule.describe("A rule of a kind that a plugin adds."),
  timeZone: shape.text.describe("IANA name, such as Europe/Lisbon. Default: UTC."),
  clockChange: ClockChangePolicy,
  calendars: RuleCalendars.describe("By name, read in the rule's time zone."),
  startAt: Instant.describe("No tick before this instant."),
  endAt: Instant.describe("No tick at this instant or later."),
  tickCount: shape
    .integer(1, limits.SCHEDULE_TICKS_MAX)
    .describe("Maximum number of ticks from startAt, whether they were run or skipped."),
  spreadMs: shape
    .integer(0, limits.SCHEDULE_SPREAD_MS_MAX)
    .describe("Delays each schedule by a fixed offset between 0 and this value."),
});

/**
 * When a schedule ticks. Exactly one of `cron`, `every`, `at` and `custom` is given. Instants are ISO 8601 with an offset.
 *
 * @example { "cron": ["0 9 * * 1-5"], "timeZone": "Europe/Lisbon", "calendars": { "leaveOut": ["holidays"] } }
 */
export type ScheduleRule = shape.FieldsOf<typeof RULE_FIELDS>;

/**
 * What happens to a tick while an earlier one still runs: it runs too, is skipped, waits if no other one waits, waits in any
 * case, or waits while the running one is cancelled.
 */
export const OVERLAPS = ["allow", "skip", "buffer_one", "buffer_all", "cancel_running"] as const;

/** Which ticks still run that an outage delayed by more than `TICK_GRACE_MS`; `all` within a window. */
export const CATCH_UPS = ["none", "last", "all"] as const;

export const POLICY_FIELDS = shape.optional({
  overlap: shape
    .oneOf(OVERLAPS)
    .describe(
      "What a tick does while the job of an earlier one has not ended. Default: skip, or buffer_all if the input refers to the tick's period.",
    ),
  catchUp: shape
    .oneOf(CATCH_UPS)
    .describe(
      "Which ticks run after an outage. Default: last, or all if the input refers to the tick's period.",
    ),
  catchUpWindowMs: shape
    .integer(0, limits.CATCH_UP_WINDOW_MS_MAX)
    .describe("Maximum age of the ticks that catchUp: all runs. Default: one day."),
  pauseAfterFailures: shape
    .integer(1, limits.TICK_FAILURES_MAX)
    .describe("Pause the schedule after this number of failed ticks in a row."),
  notify: shape
    .list(shape.plainName, limits.NOTIFY_NAMES_MAX)
    .describe("Channels to notify of dead jobs and failed runs, or notification rules to apply."),
});

/** What a schedule does when it is busy or late. */
export const SchedulePolicy = shape.fields(POLICY_FIELDS);
export type SchedulePolicy = z.output<typeof SchedulePolicy>;

export const WEEKDAYS = [
  "sunday",
  "monday",
  "tuesday",
  "wednesday",
  "thursday",
  "friday",
  "saturday",
] as const;

const FullDate = shape.textThat("a date like 2026-12-25", isDate);
const YearlyDate = shape.textThat("a month and day like 12-25", (date) => isDate(`2024-${date}`));

export const CALENDAR_FIELDS = shape.optional({
  dates: shape.list(FullDate, limits.CALENDAR_DATES_MAX).describe("YYYY-MM-DD."),
  yearlyDates: shape.list(YearlyDate, 366).describe("MM-DD."),
  weekdays: shape.list(shape.oneOf(WEEKDAYS), 7),
  hours: shape.list(shape.integer(0, 23), 24).describe("9 is 09:00 to 09:59. Default: all."),
});

/**
 * A named set of days or hours. A day belongs to it when any of `dates`, `yearlyDates` and `weekdays` names it; without
 * these three every day does. With `hours`, only these hours of its days belong to it.
 *
 * @example { "name": "holidays", "dates": ["2026-04-03"], "yearlyDates": ["12-25"] }
 */
export const Calendar = shape.fields(
  { name: shape.plainName, ...CALENDAR_FIELDS },
  ({ name: _name, ...lists }, context) => {
    if (Object.values(lists).some((items) => items?.length !== 0)) return;
    const problem = "must have dates, yearlyDates, weekdays or hours, got none of them";
    shape.refuseAt(context, [], problem);
  },
);
export type Calendar = z.output<typeof Calendar>;

/** One cron line or instant may stand without its list. */
function oneOrMore(item: z.ZodString, countMax: number): z.ZodType<readonly string[]> {
  const asList = (value: unknown, context: z.RefinementCtx): unknown => {
    if (typeof value === "string") return [value];
    if (!Array.isArray(value)) context.addIssue(mustBe("text or a list", value));
    return value;
  };
  return z.preprocess(asList, shape.list(item, countMax)).meta({ type: ["array", "string"] });
}
