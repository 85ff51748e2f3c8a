/** Schedules and calendars from a file: JSON, or a module whose tasks or workflows have schedules. */
import { schedulesOf, type Calendar, type ScheduleRequest } from "@baton/sdk";
import { issueText } from "@baton/sdk/contract";
import { z } from "zod";

import { CliError } from "../failure.ts";
import { parseJsonText, withPlainOptions } from "../output/json-text.ts";
import { decodeUtf8, readInput } from "./input.ts";

export interface ScheduleFile {
  readonly calendars: readonly Calendar[];
  readonly schedules: readonly ScheduleRequest[];
}

const count = z.int();
const texts = z.array(z.string());
const oneOrMore = z.union([z.string(), texts], { error: "must be a string or a list of strings" });
const Rule = z.strictObject({
  cron: oneOrMore.optional(),
  dialect: z.enum(["standard", "quartz", "spring"]).optional(),
  every: z.strictObject({ intervalMs: count, anchorAt: z.string().optional() }).optional(),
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
const FileShape = z.strictObject({
  calendars: z.array(CalendarShape).default([]),
  schedules: z.array(ScheduleShape),
});
const CalendarFileShape = z.strictObject({ calendars: z.array(CalendarShape) });

/** @throws CliError invalid_file, malformed_json, file_unreadable; TasksNotLoaded */
export async function readScheduleFile(path: string): Promise<ScheduleFile> {
  if (/\.[cm]?[jt]s$/.test(path)) {
    const { loadTasks, loadWorkflows } = await import("@baton/tasks");
    const workflows = await loadWorkflows(path);
    const tasks = await loadTasks(path, { mayBeEmpty: workflows.length > 0 });
    return { calendars: [], schedules: [...tasks, ...workflows].flatMap(schedulesOf) };
  }
  const { calendars, schedules } = await readShape(path, FileShape, "schedules");
  return {
    calendars,
    schedules: schedules.map(({ name, description, rule, policy, job }) => ({
      name,
      description,
      ...rule,
      ...policy,
      ...job,
    })),
  };
}

/** @throws CliError invalid_file, malformed_json, file_unreadable */
export async function readCalendarFile(path: string): Promise<readonly Calendar[]> {
  return (await readShape(path, CalendarFileShape, "calendars")).calendars;
}

/** Reads JSON. @param list the property that a file which is only a list stands for */
async function readShape<Value>(
  path: string,
  shape: z.ZodType<Value>,
  list: string,
): Promise<Value> {
  const given = withPlainOptions(parseJsonText(decodeUtf8(await readInput(path), path), path));
  const value = Array.isArray(given) ? { [list]: given } : given;
  const checked = shape.safeParse(value);
  if (checked.success) return checked.data;
  const problems = checked.error.issues.map((issue) => `\n  ${issueText(issue, value, "")}`);
  const shown = problems.slice(0, PROBLEMS_SHOWN_MAX).join("");
  const moreCount = problems.length - PROBLEMS_SHOWN_MAX;
  const more = moreCount > 0 ? `\n  and ${moreCount} more` : "";
  throw new CliError("invalid_file", `${path} does not describe ${list}:${shown}${more}`, { path });
}

const PROBLEMS_SHOWN_MAX = 20;
