/** Schedules, ticks and calendars as REST shows and takes them. */
import { optionsAt } from "@baton/sdk/internal";
import { type Static, Type } from "@fastify/type-provider-typebox";
import { SCHEDULE_SPREAD_MS_MAX, TICK_FAILURES_MAX } from "../../base/limits.ts";
import { jsonText, optional, orNull, refTo, resource, type View } from "../../base/schema.ts";
import {
  CATCH_UPS,
  CRON_DIALECTS,
  DOUBLED_TIMES,
  OVERLAPS,
  SKIPPED_TIMES,
  WEEKDAYS,
} from "../../schedules/domain/rule.ts";
import { ScheduleStatus, type ScheduleView } from "../../schedules/domain/schedule-view.ts";
import type { Tick } from "../../schedules/domain/tick.ts";
import { NotifyNames } from "./channels.ts";
import { optionSchemas } from "../../engine/domain/option-schemas.ts";
import { JobBody } from "./jobs/job-body.ts";
import { Instant } from "./jobs/job-json.ts";
import { closed } from "./route.ts";

const text = (description: string) => Type.String({ description });
const textList = (description: string) => Type.Array(Type.String(), { description });
const textOrList = (description: string) =>
  Type.Optional(
    Type.Unsafe<string | string[] | null>({
      type: ["array", "string", "null"],
      items: { type: "string" },
      description,
    }),
  );

export const RuleBody = Type.Object(
  {
    cron: textOrList("One or more cron expressions, such as 0 9 * * 1-5."),
    dialect: optional(
      Type.Enum(CRON_DIALECTS, { type: "string", description: "Default: standard, five fields." }),
    ),
    every: optional(
      closed({
        intervalMs: Type.Integer({ description: "Milliseconds of elapsed time." }),
        anchorAt: optional(text("A tick falls at this instant. Default: 1970-01-01T00:00:00Z.")),
      }),
    ),
    at: textOrList("Timestamps: RFC 3339 with an offset."),
    custom: optional(
      closed({
        kind: Type.String({ description: "A kind of rule that a plugin adds." }),
        options: Type.Optional(Type.Unknown({ description: "JSON, as the kind defines it." })),
      }),
    ),
    timeZone: optional(text("IANA name, such as Europe/Lisbon. Default: UTC.")),
    clockChange: optional(
      closed({
        skipped: optional(
          Type.Enum(SKIPPED_TIMES, {
            type: "string",
            description: "A local time that does not exist. Default: run_at_jump.",
          }),
        ),
        doubled: optional(
          Type.Enum(DOUBLED_TIMES, {
            type: "string",
            description: "A local time that occurs twice. Default: first.",
          }),
        ),
      }),
    ),
    calendars: optional(
      closed({
        leaveOut: optional(textList("Excludes ticks inside any of these calendars.")),
        keep: optional(textList("Excludes ticks outside all of these calendars.")),
        isMovedToNextDay: optional(
          Type.Boolean({
            description: "Moves excluded ticks to the next allowed day.",
          }),
        ),
      }),
    ),
    startAt: optional(text("No tick before this instant.")),
    endAt: optional(text("No tick at this instant or later.")),
    tickCount: optional(Type.Integer({ description: "Maximum number of ticks." })),
    spreadMs: optional(
      Type.Integer({
        description: `Delays each schedule by a fixed offset between 0 and this value; at most ${SCHEDULE_SPREAD_MS_MAX}.`,
      }),
    ),
  },
  {
    additionalProperties: false,
    description: "When a schedule ticks. One of cron, every, at and custom is given.",
  },
);

const PolicyBody = closed({
  overlap: optional(
    Type.Enum(OVERLAPS, {
      type: "string",
      description: "What a tick does while the job of an earlier one has not ended. Default: skip.",
    }),
  ),
  catchUp: optional(
    Type.Enum(CATCH_UPS, {
      type: "string",
      description: "Which ticks run after an outage. Default: last.",
    }),
  ),
  catchUpWindowMs: optional(
    Type.Integer({
      description: "Maximum age of the ticks that catchUp: all runs. Default: one day.",
    }),
  ),
  pauseAfterFailures: optional(
    Type.Integer({
      description: `Pause the schedule after this number of failed ticks in a row, 1 to ${TICK_FAILURES_MAX}.`,
    }),
  ),
  notify: NotifyNames,
});

const targetProperties = {
  task: JobBody.properties.task,
  input: JobBody.properties.input,
  ...optionSchemas(optionsAt("schedule")),
};
const ScheduledJobBody = Type.Object(targetProperties, {
  additionalProperties: false,
  description:
    "The job that each tick starts. Texts in its input may refer to the tick: ${tick.nominalTime}, " +
    "${tick.localDate}, ${tick.intervalStart}, ${tick.previousTime}, ${tick.lastSuccessTime}.",
});

export const ScheduleBody = Type.Object(
  {
    description: optional(Type.String()),
    rule: RuleBody,
    policy: Type.Optional(PolicyBody),
    job: ScheduledJobBody,
  },
  { $id: "ScheduleBody", additionalProperties: false },
);

export const Schedule = resource(
  {
    ...ScheduleStatus.properties,
    rule: RuleBody,
    policy: PolicyBody,
    job: Type.Object({ ...targetProperties, input: jsonText("Any JSON.") }),
  },
  { $id: "Schedule" },
);
export const SchedulePage = resource(
  { items: Type.Array(refTo(Schedule)), nextCursor: optional(Type.String()) },
  { $id: "SchedulePage", description: "nextCursor is null on the last page." },
);

export function shownSchedule(view: ScheduleView): View<typeof Schedule> {
  return { ...view, job: view.target.job };
}

export const PlannedTick = Type.Object(
  {
    nominalAt: Instant,
    dueAt: Type.String({
      format: "date-time",
      description: "When it runs: nominalAt and the spread.",
    }),
    clockChange: orNull(
      Type.Object({
        kind: Type.Enum(["moved", "first_of_two", "second_of_two"], { type: "string" }),
        localTime: text("Local time, such as 2026-03-29T02:30:00."),
      }),
    ),
  },
  { $id: "PlannedTick" },
);

export function plannedTickJson(tick: Tick): Static<typeof PlannedTick> {
  return {
    nominalAt: new Date(tick.nominalMs).toISOString(),
    dueAt: new Date(tick.dueMs).toISOString(),
    clockChange: tick.clockChange ?? null,
  };
}

export const CalendarBody = Type.Object(
  {
    dates: optional(textList("YYYY-MM-DD.")),
    yearlyDates: optional(textList("MM-DD.")),
    weekdays: optional(Type.Array(Type.Enum(WEEKDAYS, { type: "string" }))),
    hours: optional(Type.Array(Type.Integer(), { description: "From 0 to 23. Default: all." })),
  },
  {
    $id: "CalendarBody",
    additionalProperties: false,
    description: "A day belongs to it when any of dates, yearlyDates and weekdays names it.",
  },
);
export const CalendarEntry = Type.Object(
  { name: Type.String(), ...CalendarBody.properties },
  { $id: "Calendar" },
);
