/** The shapes of the files of schedules, calendars and channels. What they mean is checked by their modules. */
import { readDuration } from "@baton/sdk/time";
import { z } from "zod";

const count = z.int();
const texts = z.array(z.string());
const labels = z.record(z.string(), z.string());
const oneOrMore = z.union([z.string(), texts], { error: "must be a string or a list of strings" });
const Rule = z.strictObject({
  cron: oneOrMore.optional(),
  dialect: z.enum(["standard", "quartz", "spring"]).optional(),
  every: z
    .union(
      [
        z
          .string()
          .refine((text) => readDuration(text) !== undefined, "must be a duration such as 15m"),
        z.strictObject({ intervalMs: count, anchorAt: z.string().optional() }),
      ],
      { error: "must be a duration such as 15m, or { intervalMs, anchorAt }" },
    )
    .optional(),
  at: oneOrMore.optional(),
  custom: z.strictObject({ kind: z.string(), options: z.unknown().optional() }).optional(),
  timeZone: z.string().optional(),
  clockChange: z
    .strictObject({
      skipped: z.enum(["run_at_jump", "shift", "skip"]).optional(),
      doubled: z.enum(["first", "last", "both"]).optional(),
    })
    .optional(),
  calendars: z
    .strictObject({
      leaveOut: texts.optional(),
      keep: texts.optional(),
      isMovedToNextDay: z.boolean().optional(),
    })
    .optional(),
  startAt: z.string().optional(),
  endAt: z.string().optional(),
  tickCount: count.optional(),
  spreadMs: count.optional(),
});
const Policy = z.strictObject({
  overlap: z.enum(["skip", "allow", "buffer_one", "buffer_all", "cancel_running"]).optional(),
  catchUp: z.enum(["last", "none", "all"]).optional(),
  catchUpWindowMs: count.optional(),
  pauseAfterFailures: count.optional(),
  notify: texts.optional(),
});
const Job = z.strictObject({
  task: z.string(),
  input: z.unknown().optional(),
  queue: z.string().optional(),
  priority: count.optional(),
  maxAttempts: count.optional(),
  retry: z
    .strictObject({
      strategy: z.enum(["fixed", "linear", "exponential"]).optional(),
      baseMs: count.optional(),
      maxMs: count.optional(),
      jitter: z.enum(["full", "none"]).optional(),
    })
    .optional(),
  attemptTimeoutMs: count.optional(),
  queueTimeoutMs: count.optional(),
  deadlineMs: count.optional(),
  heartbeatTimeoutMs: count.optional(),
  cancelGraceMs: count.optional(),
  tags: texts.optional(),
  requires: labels.optional(),
  prefers: labels.optional(),
  slots: count.optional(),
});
const ScheduleShape = z.strictObject({
  name: z.string(),
  description: z.string().optional(),
  rule: Rule,
  policy: Policy.optional(),
  job: Job,
});
const CalendarShape = z.strictObject({
  name: z.string(),
  dates: texts.optional(),
  yearlyDates: texts.optional(),
  weekdays: texts.optional(),
  hours: z.array(count).optional(),
});
export type ScheduleEntry = z.output<typeof ScheduleShape>;

export const SchedulesFile = z.strictObject({
  calendars: z.array(CalendarShape).default([]),
  schedules: z.array(ScheduleShape),
});

export const CalendarsFile = z.strictObject({ calendars: z.array(CalendarShape) });

export const ChannelsFile = z
  .looseObject({
    channels: z.array(z.looseObject({ name: z.string(), kind: z.string() })),
    rules: z
      .array(z.looseObject({ name: z.string(), events: texts.optional(), channels: texts }))
      .optional(),
  })
  // The file replaces all rules, so a misspelt `rules` would delete them.
  .refine((file) => file.rules !== undefined || Object.keys(file).length === 1, {
    path: ["rules"],
    error: "is missing, and the file has an unknown property instead",
  })
  .transform(({ channels, rules = [] }) => ({ channels, rules }));
