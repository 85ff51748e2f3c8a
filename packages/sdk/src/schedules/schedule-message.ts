/** Schedules and calendars as messages. */
import { BatonError } from "../base/errors.ts";
import { jsonText } from "../base/json-text.ts";
import { shown } from "../base/shown.ts";
import { toView, withoutAbsent } from "../base/view.ts";
import type {
  Calendar as WireCalendar,
  PlannedTick as WirePlannedTick,
  Schedule as WireSchedule,
  ScheduleRule as WireRule,
  ScheduleSpec as WireSpec,
  Tick as WireTick,
} from "../gen/baton/v1/schedule.ts";
import { isEmpty } from "../jobs/filter.ts";
import { present, type ParseJson } from "../jobs/from-wire.ts";
import { toJobSpec, withSecrets } from "../jobs/job-spec.ts";
import { isTask, stepsOf, type Task } from "../jobs/task.ts";
import { optionsAt } from "../jobs/option-table.ts";
import { pickOptions } from "../jobs/option.ts";
import { optionsOfSpec } from "../middleware/client-middleware.ts";
import { readDurations } from "../time/time-options.ts";
import { readValue, stringifyValue } from "../values/large-integers.ts";
import { escapeFields } from "../values/message-payloads.ts";
import { extrasOf, type Workflow } from "../workflows/workflow-builder.ts";
import {
  readScheduleOptions,
  type Instant,
  type ScheduleRule,
  type TaskSchedule,
} from "./schedule-options.ts";
import type { Calendar, PlannedTick, Schedule, Tick } from "./schedule-views.ts";
import { fromTemporal } from "../time/temporal.ts";
import type { Duration } from "../time/duration.ts";

const JOB_ROWS = optionsAt("schedule");

/** A schedule with its task, for `client.schedules.put`. */
export interface ScheduleRequest extends TaskSchedule {
  readonly name: string;
  readonly task: Task | string;
  /** The schedule is a definition from code or a file, in whose input the text `${secret.name}` refers to a secret. @internal */
  readonly isDefinition?: boolean | undefined;
}

/** @throws BatonError invalid_argument, invalid_input; what a rule means is the server's to check */
export async function toWireSchedule(request: ScheduleRequest): Promise<WireSpec> {
  const { task, isDefinition, ...given } = request;
  const schedule = readScheduleOptions(given);
  const options = pickOptions(JOB_ROWS, schedule);
  const { input } = schedule;
  // References are resolved only at each tick. An input with references skips the task's validator, which would see only their text.
  const hasReferences = (stringifyValue(input ?? null) ?? "").includes("${");
  const spec = await toJobSpec({ task: hasReferences ? nameOf(task) : task, input, options });
  // The server reads the input of every schedule in the stored form, so the option is not sent.
  const job = { ...withSecrets({ ...spec, fillSecrets: isDefinition }), fillSecrets: undefined };
  escapeFields(job);
  return {
    name: schedule.name,
    description: schedule.description ?? "",
    rule: toWireRule(schedule),
    policy: {
      overlap: schedule.overlap ?? "",
      catchUp: schedule.catchUp ?? "",
      catchUpWindowMs: schedule.catchUpWindowMs,
      pauseAfterFailures: schedule.pauseAfterFailures,
      notify: [...(schedule.notify ?? [])],
    },
    job,
  };
}

export function toWireRule(given: ScheduleRule): WireRule {
  const rule = readDurations(given, ["spreadMs"]);
  const { custom, calendars, clockChange } = rule;
  const every = intervalOf(fromTemporal(rule.every));
  return {
    cron: listOf("cron", rule.cron).map(String),
    dialect: rule.dialect ?? "",
    every: every && {
      intervalMs: every.intervalMs,
      anchorAt: instantText("every.anchorAt", every.anchorAt),
    },
    at: listOf("at", rule.at).map((instant) => instantText("at", instant)),
    custom: custom && {
      kind: custom.kind,
      options: custom.options === undefined ? "" : jsonText("custom.options", custom.options),
    },
    timeZone: rule.timeZone ?? "",
    skippedTimes: clockChange?.skipped ?? "",
    doubledTimes: clockChange?.doubled ?? "",
    calendars: calendars && {
      leaveOut: [...(calendars.leaveOut ?? [])],
      keep: [...(calendars.keep ?? [])],
      isMovedToNextDay: calendars.isMovedToNextDay ?? false,
    },
    startAt: instantText("startAt", rule.startAt),
    endAt: instantText("endAt", rule.endAt),
    tickCount: rule.tickCount,
    spreadMs: rule.spreadMs,
  };
}

type Interval = Exclude<ScheduleRule["every"], Duration>;

function intervalOf(every: Interval | string): Interval {
  if (typeof every !== "string") {
    const interval = every && readDurations(every, ["intervalMs"]);
    // The encoder would fail without `intervalMs`, and a worker would take that for an outage and reconnect for ever.
    if (interval && interval.intervalMs === undefined)
      throw new BatonError(
        "invalid_argument",
        `every must be a duration such as "15m", or have an intervalMs, got ${shown(every)}`,
        { option: "every" },
      );
    return interval;
  }
  const text: { readonly every: string; readonly everyMs?: number } = { every };
  return { intervalMs: readDurations(text, ["everyMs"]).everyMs ?? 0 };
}

export function toWireCalendar(calendar: Calendar): WireCalendar {
  return {
    name: calendar.name,
    dates: [...(calendar.dates ?? [])],
    yearlyDates: [...(calendar.yearlyDates ?? [])],
    weekdays: [...(calendar.weekdays ?? [])],
    hours: [...(calendar.hours ?? [])],
  };
}

export function toSchedule(schedule: WireSchedule, parse: ParseJson = readValue): Schedule {
  const { id, summary, spec, source, sourceVersion, ...status } = schedule;
  const { pause } = status;
  const { rule, policy, job } = spec ?? {};
  return {
    id,
    name: spec?.name ?? "",
    description: present(spec?.description),
    summary,
    rule: rule === undefined ? {} : toRule(rule, parse),
    policy: policy === undefined ? {} : withoutEmpty(policy),
    job: withoutAbsent({
      task: job?.task ?? "",
      input: parse(job?.input.toString("utf8") || "null"),
      ...(job && pickOptions(JOB_ROWS, optionsOfSpec(job))),
      tags: job?.tags.length ? job.tags : undefined,
    }),
    ...status,
    pause: pause && { ...toView(pause, "reason"), at: pause.at ?? new Date(0) },
    source: source === "" ? undefined : { name: source, version: sourceVersion },
    createdAt: schedule.createdAt ?? new Date(0),
    updatedAt: schedule.updatedAt ?? new Date(0),
  };
}

function toRule(
  { skippedTimes, doubledTimes, ...rule }: WireRule,
  parse: ParseJson,
): Schedule["rule"] {
  const { every, custom, calendars } = rule;
  const clockChange = withoutEmpty({ skipped: skippedTimes, doubled: doubledTimes });
  return withoutEmpty({
    ...rule,
    every: every && withoutEmpty(every),
    custom: custom && {
      kind: custom.kind,
      ...(custom.options !== "" && { options: parse(custom.options) }),
    },
    clockChange: Object.keys(clockChange).length === 0 ? undefined : clockChange,
    calendars: calendars && withoutEmpty(calendars),
  });
}

export function toPlannedTick(tick: WirePlannedTick): PlannedTick {
  const { nominalAt = new Date(0), dueAt = nominalAt, clockChange, localTime } = tick;
  return {
    nominalAt,
    dueAt,
    clockChange: clockChange === "" ? undefined : { kind: clockChange, localTime },
  };
}

export function toTick(tick: WireTick): Tick {
  const { nominalAt = new Date(0), lastNominalAt = nominalAt, at = nominalAt } = tick;
  return { ...toView(tick, "jobId", "jobState", "reason"), nominalAt, lastNominalAt, at };
}

export function toCalendar(calendar: WireCalendar): Calendar {
  return withoutEmpty(calendar);
}

/** Without the values by which a message says that a field is absent. */
function withoutEmpty<Fields extends object>(fields: Fields): Fields {
  return withoutAbsent(fields, (value) => value === false || isEmpty(value));
}

/** The schedules that a task or a workflow has, as `client.schedules.apply` takes them. */
export function schedulesOf(owner: Task | Workflow): readonly ScheduleRequest[] {
  const { schedules = [] } = isTask(owner) ? stepsOf(owner) : extrasOf(owner);
  return schedules.map((schedule) => ({
    ...schedule,
    name: schedule.name ?? owner.name,
    task: isTask(owner) ? owner : `workflow:${owner.name}`,
  }));
}

function nameOf(task: Task | string): string {
  return isTask(task) ? task.name : task;
}

function listOf(
  option: string,
  value: Instant | readonly Instant[] | undefined,
): readonly (Date | string)[] {
  if (value === undefined) return [];
  const items = [value].flat().map(fromTemporal);
  if (items.every((item) => typeof item === "string" || item instanceof Date)) return items;
  throw new BatonError(
    "invalid_argument",
    `${option} must be a string or an array of strings, got ${shown(value)}`,
    { option },
  );
}

function instantText(option: string, given: Instant | undefined): string {
  const instant = fromTemporal(given);
  if (instant === undefined) return "";
  if (typeof instant === "string") return instant;
  if (instant instanceof Date && !Number.isNaN(instant.getTime())) return instant.toISOString();
  throw new BatonError(
    "invalid_argument",
    `${option} must be a valid Date or a text such as 2026-11-22T14:00:00Z, got ${shown(instant)}`,
    { option },
  );
}
