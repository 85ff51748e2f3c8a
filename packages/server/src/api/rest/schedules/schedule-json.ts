/** Schedules, ticks and calendars as REST shows and takes them. */
import { optionsAt } from "@baton/sdk/internal";
import { type Static, Type } from "@fastify/type-provider-typebox";
import { jsonText, optional, orNull, refTo, resource, type View } from "../../../base/schema.ts";
import { CALENDAR_FIELDS, POLICY_FIELDS, RULE_FIELDS } from "../../../schedules/domain/rule.ts";
import { ScheduleStatus, type ScheduleView } from "../../../schedules/domain/schedule-view.ts";
import type { Tick } from "../../../schedules/domain/tick.ts";
import { optionSchemas } from "../../../engine/jobs/domain/option-schemas.ts";
import { shapeProperties } from "../../http/shape-properties.ts";
import { JobBody } from "../jobs/job-body.ts";
import { Instant } from "../jobs/job-json.ts";
import { closed } from "../route.ts";

export const RuleBody = Type.Object(shapeProperties(RULE_FIELDS), {
  additionalProperties: false,
  description: "When a schedule ticks. One of cron, every, at and custom is given.",
});

const PolicyBody = closed(shapeProperties(POLICY_FIELDS));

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
        localTime: Type.String({ description: "Local time, such as 2026-03-29T02:30:00." }),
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

export const CalendarBody = Type.Object(shapeProperties(CALENDAR_FIELDS), {
  $id: "CalendarBody",
  additionalProperties: false,
  description: "A day belongs to it when any of dates, yearlyDates and weekdays names it.",
});
export const CalendarEntry = Type.Object(
  { name: Type.String(), ...CalendarBody.properties },
  { $id: "Calendar" },
);
