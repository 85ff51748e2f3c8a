/** Files of schedules and of calendars. The server checks what their rules and jobs mean. */
import { optionsAt } from "@baton/sdk/internal";
import { z } from "zod";

import * as shape from "../../base/shape/shapes.ts";
import { optionShapes } from "../../engine/jobs/domain/option-shapes.ts";
import { Calendar, RULE_FIELDS, SchedulePolicy } from "./rule.ts";

/** Imports write a single line without its list. */
const Cron: z.ZodType<string | readonly string[]> = RULE_FIELDS.cron.unwrap();
const Every = z.union(
  [shape.duration, RULE_FIELDS.every.unwrap()],
  shape.expecting("a duration such as 15m, or { intervalMs, anchorAt }"),
);

const Job = shape.fields({
  task: shape.text,
  input: shape.anything.nullish(),
  ...optionShapes(optionsAt("schedule")),
});

export const ScheduleEntry = shape.fields({
  name: shape.text,
  description: shape.text.optional(),
  rule: shape.fields({ ...RULE_FIELDS, cron: Cron.optional(), every: Every.optional() }),
  policy: SchedulePolicy.optional(),
  job: Job,
});
export type ScheduleEntry = z.output<typeof ScheduleEntry>;

const Calendars = shape.anyList(Calendar).superRefine(shape.uniqueNames("calendars"));

export const CalendarsFile = shape.fields({ calendars: Calendars });

export const SchedulesFile = shape.fields({
  calendars: Calendars.default([]),
  schedules: shape.anyList(ScheduleEntry).superRefine(shape.uniqueNames("schedules")),
});
