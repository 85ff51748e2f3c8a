/** Schedules of Conductor, and what they are here: schedules whose ticks start runs. */
import { z } from "zod";

import { readJson } from "../../../base/json/exact-json.ts";
import { workflowOf } from "../../../engine/jobs/domain/job-target.ts";
import type { ScheduleRule } from "../../../schedules/domain/rule.ts";
import type { ScheduleRequest } from "../../../schedules/domain/schedule-spec.ts";
import type { ScheduleView, StartView } from "../../../schedules/domain/schedule-view.ts";
import { tickMembers } from "./added-input.ts";
import { flag, option, Payload } from "./json-schemas.ts";
import { memberOf } from "./references.ts";
import { asObject } from "./system-output.ts";

const optionalText = z.string().nullish();
/** The latest time that a date can have. */
const MS_MAX = 8.64e15;
const ms = option(z.int().min(0).max(MS_MAX)).nullish();

const CronSchedule = z.object({ cronExpression: z.string(), zoneId: optionalText });
export const ConductorSchedule = z.object({
  name: z.string().min(1),
  description: optionalText,
  cronExpression: optionalText,
  zoneId: optionalText,
  cronSchedules: z.array(CronSchedule).nullish(),
  runCatchupScheduleInstances: flag,
  paused: flag,
  pausedReason: optionalText,
  scheduleStartTime: ms,
  scheduleEndTime: ms,
  createdBy: optionalText,
  updatedBy: optionalText,
  tags: z.unknown().optional(),
  startWorkflowRequest: z.preprocess(
    withInlineName,
    z.object({
      name: z.string().min(1),
      version: option(z.int32()).nullish(),
      correlationId: optionalText,
      input: Payload.nullish(),
      workflowDef: z.unknown().optional(),
    }),
  ),
});
export type ConductorSchedule = z.infer<typeof ConductorSchedule>;

/** A request with a `workflowDef` starts that definition, whatever name and version it has besides. */
function withInlineName(request: unknown): unknown {
  const name = memberOf(request, ["workflowDef", "name"]);
  return name === undefined ? request : { ...asObject(request), name, version: undefined };
}

export type TranslatedSchedule =
  | { readonly kind: "schedule"; readonly request: ScheduleRequest }
  | { readonly kind: "problem"; readonly field: string; readonly problem: string };

/** @param inputTemplate what the workflow's definition gives for input that is missing */
export function translateSchedule(
  schedule: ConductorSchedule,
  inputTemplate: Readonly<Record<string, unknown>>,
): TranslatedSchedule {
  const { name, description, startWorkflowRequest: start } = schedule;
  const lines = linesOf(schedule);
  const [first] = lines;
  if (first === undefined) {
    const problem = "cronExpression must be a cron expression such as 0 0 9 * * MON-FRI, got none";
    return { kind: "problem", field: "cronExpression", problem };
  }
  const input = {
    ...withoutTemplates({ ...inputTemplate, ...start.input }),
    ...tickMembers(name, `${first.cronExpression} ${first.zoneId}`),
  };
  const request: ScheduleRequest = {
    name,
    description: description ?? undefined,
    rule: {
      cron: lines.map(({ cronExpression, zoneId }) =>
        zoneId === first.zoneId ? cronExpression : `TZ=${zoneId} ${cronExpression}`,
      ),
      dialect: "spring",
      timeZone: first.zoneId,
      ...bound("startAt", schedule.scheduleStartTime),
      ...bound("endAt", schedule.scheduleEndTime),
    },
    policy: {
      overlap: "allow",
      catchUp: schedule.runCatchupScheduleInstances === true ? "all" : "none",
    },
    job: { task: `workflow:${start.name}`, input: JSON.stringify(input) },
    run: {
      version: (start.version ?? 0) > 0 ? Number(start.version) : undefined,
      correlationId: start.correlationId ?? undefined,
    },
    origin: schedule,
  };
  return { kind: "schedule", request };
}

function linesOf({
  cronSchedules,
  cronExpression,
  zoneId,
}: ConductorSchedule): readonly { readonly cronExpression: string; readonly zoneId: string }[] {
  const lines = cronSchedules?.length ? cronSchedules : [{ cronExpression, zoneId }];
  return lines.flatMap((line) =>
    line.cronExpression
      ? { cronExpression: line.cronExpression, zoneId: line.zoneId || "UTC" }
      : [],
  );
}

function bound(name: "startAt" | "endAt", at: number | null | undefined): object {
  // Conductor's clients send 0 for none.
  return at ? { [name]: new Date(at).toISOString() } : {};
}

/** A value in which nothing refers to the tick: Conductor hands inputs of schedules on as they are. */
export function withoutTemplates(value: Readonly<Record<string, unknown>>): object {
  return asObject(readJson(JSON.stringify(value).replaceAll("${", () => "$${")));
}

/** What scheduledwf's API keeps beside its schedules. */
export const ScheduledWfOrigin = z.object({
  wfInput: Payload,
  ownerApp: z.string().nullish(),
  createdBy: z.string(),
  updatedBy: z.string(),
});

/** As Conductor shows a schedule; undefined for one that starts no workflow, or not by a cron line. */
export function scheduleJson(view: ScheduleView): object | undefined {
  const { name, rule, policy, target, pause } = view;
  const workflow = workflowOf(target.job);
  const [line, ...others] = rule.cron ?? [];
  if (workflow === undefined || line === undefined) return undefined;
  const { data: sent } = ConductorSchedule.safeParse(target.origin);
  const zoneId = rule.timeZone ?? "UTC";
  const lines = sent?.cronSchedules ?? (others.length > 0 ? cronSchedulesOf(rule, zoneId) : []);
  return {
    name,
    description: view.description,
    ...(lines.length > 0
      ? { cronSchedules: lines }
      : { cronExpression: springLine(rule, line), cronSchedules: [] }),
    zoneId,
    runCatchupScheduleInstances: policy.catchUp === "all",
    paused: pause !== undefined,
    pausedReason: pause?.reason,
    startWorkflowRequest: startRequestOf(view),
    scheduleStartTime: rule.startAt === undefined ? undefined : Date.parse(rule.startAt),
    scheduleEndTime: rule.endAt === undefined ? undefined : Date.parse(rule.endAt),
    createTime: view.createdAt.getTime(),
    updatedTime: view.updatedAt.getTime(),
    createdBy: sent?.createdBy,
    updatedBy: sent?.updatedBy,
    tags: sent?.tags,
    nextRunTime: view.nextAt?.getTime(),
  };
}

function cronSchedulesOf(rule: ScheduleRule, usualZoneId: string): readonly object[] {
  return (rule.cron ?? []).map((line) => {
    const [, zoneId = usualZoneId, expression = line] = /^TZ=(\S+) (.*)$/.exec(line) ?? [];
    return { cronExpression: springLine(rule, expression), zoneId };
  });
}

const WithStart = z.object({ startWorkflowRequest: Payload });

/** As it was sent. For a schedule that was saved through another API, it is derived from what the ticks start. */
export function startRequestOf({ target: { job, run, origin } }: ScheduleView): object {
  const sent = WithStart.safeParse(origin).data?.startWorkflowRequest;
  const { version, definition, correlationId, given, jobDefaults } = run ?? {};
  const own = {
    name: workflowOf(job),
    version,
    workflowDef: memberOf(definition, ["origin"]),
    correlationId,
    taskToDomain: memberOf(given, ["taskToDomain"]) ?? {},
    priority: jobDefaults?.priority ?? 0,
    input: asObject(readJson(job.input)),
  };
  return { input: {}, taskToDomain: {}, priority: 0, ...(sent ?? own) };
}

/** Conductor's lines begin with the second. */
function springLine({ dialect = "standard" }: ScheduleRule, line: string): string {
  return dialect === "standard" && !line.startsWith("@") ? `0 ${line}` : line;
}

/** What became of a tick, as Conductor's history of executions has it. @param earlier members that its request had then */
export function scheduledExecution(
  start: StartView,
  schedule: ScheduleView,
  earlier: object = {},
): object {
  const { jobId, reason, nominalAt, at } = start;
  const workflowName = workflowOf(schedule.target.job);
  const { workflowVersion: version } = start;
  const request = startRequestOf(schedule);
  return {
    // Those that started nothing have no id of their own.
    executionId: jobId ?? `${schedule.id}-${nominalAt.getTime()}`,
    scheduleName: start.schedule,
    scheduledTime: nominalAt.getTime(),
    executionTime: at.getTime(),
    workflowName,
    workflowId: jobId,
    reason,
    startWorkflowRequest: {
      ...request,
      ...earlier,
      ...(schedule.target.run?.version && version && { version }),
    },
    state: jobId === undefined ? "FAILED" : "EXECUTED",
    zoneId: schedule.rule.timeZone ?? "UTC",
  };
}
