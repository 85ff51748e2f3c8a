/** `/api/scheduler/schedules`: schedules that start workflows. */
import type { FastifyRequest } from "fastify";
import { z } from "zod";

import type { HttpApp } from "../../../api/http/app.ts";
import { memberOf } from "../../../api/http/json-body.ts";
import { forDisplay } from "../../../app/display.ts";
import type { Entrance } from "../../../app/entrance.ts";
import type { Operations } from "../../../app/operations.ts";
import { AppError, ignoring } from "../../../base/errors.ts";
import { LOCAL_ADMINISTRATOR } from "../../../base/scope.ts";
import { workflowOf } from "../../../engine/jobs/domain/job-target.ts";
import type { ScheduleView, StartView } from "../../../schedules/domain/schedule-view.ts";
import { flag, Named, Reason } from "../domain/json-schemas.ts";
import {
  ConductorSchedule,
  scheduledExecution,
  ScheduledWfOrigin,
  scheduleJson,
  startRequestOf,
  translateSchedule,
} from "../domain/schedule.ts";
import { asObject } from "../domain/system-output.ts";
import { inBulk } from "./bulk.ts";
import { invalid, read } from "./conductor-error.ts";
import { inputAt } from "./earlier-inputs.ts";
import { inputTemplateOf, routingOf, StartRequest, templateOf } from "./executions.ts";
import { translated as translatedWorkflow } from "./metadata.ts";
import { allPages, comparing, conditionsOf, fulfils, pageOf, PageQuery } from "./search-query.ts";

/** As in Conductor. */
const PREVIEW_MAX = 5;

const ListQuery = z.object({ workflowName: z.string().optional() });
const SearchQuery = PageQuery.extend({
  workflowName: z.string().optional(),
  scheduleName: z.string().optional(),
  name: z.string().optional(),
  paused: flag,
});
const optionalMs = z.coerce.number().int().min(0).max(8.64e15).optional();
const NextQuery = z.object({
  cronExpression: z.string(),
  scheduleStartTime: optionalMs,
  scheduleEndTime: optionalMs,
  limit: z.coerce.number().int().min(1).default(PREVIEW_MAX),
});
const NextOfOne = z.object({ count: z.coerce.number().int().min(1).default(PREVIEW_MAX) });
/** What a tick cannot do is refused, because the schedule would otherwise run without it. */
const ScheduledStart = z.object({
  startWorkflowRequest: StartRequest.extend({
    idempotencyKey: z.literal("", "is not supported in a schedule").nullish(),
  }),
});
const HistoryQuery = z.object({ limit: z.coerce.number().int().min(1).default(10) });

export function schedulerRoutes(app: HttpApp, entrance: Entrance): void {
  app.post("/scheduler/schedules", async (request) => saveSchedule(entrance, request));
  app.get("/scheduler/schedules", async ({ operations, query }) => {
    const { workflowName } = read(ListQuery, query);
    return (await workflowSchedules(forDisplay(operations), workflowName)).flatMap(
      (view) => scheduleJson(view) ?? [],
    );
  });
  app.get("/scheduler/schedules/search", async ({ operations, query }) => {
    const wanted = read(SearchQuery, query);
    const { start, size, workflowName, scheduleName = wanted.name, paused, freeText } = wanted;
    const found = (await workflowSchedules(forDisplay(operations), workflowName))
      .filter(({ name }) => scheduleName === undefined || name.includes(scheduleName))
      .filter(({ name }) => freeText === "*" || name.includes(freeText))
      .filter(({ pause }) => paused !== (pause === undefined))
      .flatMap((view) => scheduleJson(view) ?? [])
      .toSorted(comparing(wanted.sort));
    return { totalHits: found.length, results: found.slice(start, start + size) };
  });
  app.get("/scheduler/schedules/:name", async ({ operations, params }) => {
    const { name } = read(Named, params);
    const found = scheduleJson(await operations.scheduleGet(name));
    if (found !== undefined) return found;
    throw notFound(name);
  });
  app.delete("/scheduler/schedules/:name", async ({ operations, params }, reply) => {
    await deleteSchedule(operations, read(Named, params).name);
    return reply.send();
  });
  for (const method of ["PUT", "GET"] as const) {
    app.route({
      method,
      url: "/scheduler/schedules/:name/pause",
      handler: async ({ operations, params, query }, reply) => {
        const { reason } = read(Reason, query);
        await operations.schedulePause(read(Named, params).name, { reason, until: undefined });
        return reply.send();
      },
    });
    app.route({
      method,
      url: "/scheduler/schedules/:name/resume",
      handler: async ({ operations, params }, reply) => {
        await resume(operations, read(Named, params).name);
        return reply.send();
      },
    });
  }
  app.put("/scheduler/bulk/pause", async ({ operations, body }) =>
    inBulk(body, async (name) => {
      await operations.schedulePause(name, { reason: undefined, until: undefined });
    }),
  );
  app.put("/scheduler/bulk/resume", async ({ operations, body }) =>
    inBulk(body, (name) => resume(operations, name)),
  );
  app.get("/scheduler/nextFewSchedules", async ({ operations, query }) => {
    const wanted = read(NextQuery, query);
    const { cronExpression, scheduleStartTime: start, scheduleEndTime: end } = wanted;
    const rule = {
      ...{ cron: [cronExpression], dialect: "spring" },
      ...(start && { startAt: new Date(start).toISOString() }),
      ...(end && { endAt: new Date(end).toISOString() }),
    };
    return nextTimes(operations, { rule }, wanted.limit);
  });
  app.get("/scheduler/schedules/:name/next-execution-times", async (request) => {
    const { name } = read(Named, request.params);
    return nextTimes(request.operations, { name }, read(NextOfOne, request.query).count);
  });
  app.get("/scheduler/schedules/:name/executions", async ({ operations, params, query }) => {
    const schedule = await operations.scheduleGet(read(Named, params).name);
    const starts = await forDisplay(operations).tickStarts([schedule.name]);
    const page = { start: 0, size: read(HistoryQuery, query).limit };
    return (await pageOf(page, starts, (start) => pastExecution(operations, start, schedule)))
      .results;
  });
  app.get("/scheduler/search/executions", async ({ operations, query }) => {
    const { start, size, query: text, sort } = read(PageQuery, query);
    const [conditions, compare] = [conditionsOf(text), comparing(sort)];
    const found = (await startsOf(forDisplay(operations)))
      .flatMap(([one, schedule]) =>
        schedule ? { one, schedule, shown: scheduledExecution(one, schedule) } : [],
      )
      .filter(({ shown }) => fulfils(shown, conditions))
      .toSorted((left, right) => compare(left.shown, right.shown));
    return pageOf({ start, size }, found, ({ one, schedule }) =>
      pastExecution(operations, one, schedule),
    );
  });
}

async function pastExecution(
  operations: Operations,
  start: StartView,
  schedule: ScheduleView,
): Promise<object> {
  const present = memberOf(startRequestOf(schedule), "input");
  const input = await inputAt(operations, start, schedule, present);
  return scheduledExecution(start, schedule, isEmpty(input) && isEmpty(present) ? {} : { input });
}

async function saveSchedule(
  entrance: Entrance,
  request: FastifyRequest,
): Promise<object | undefined> {
  const { operations } = request;
  const given = read(ConductorSchedule, request.body);
  const { name } = given;
  const { old, isHidden } = await replacedSchedule(entrance, request, name);
  const isSameWorkflow = old && workflowOf(old.target.job) === given.startWorkflowRequest.name;
  const isOfExtension = ScheduledWfOrigin.safeParse(old?.target.origin).success;
  if (old && !isSameWorkflow && (!scheduleJson(old) || isOfExtension)) throw nameTaken(name);
  const body = asObject(request.body);
  const wanted = asObject(memberOf(body, "startWorkflowRequest"));
  // A caller who may not read payloads sees these fields as empty. Saving the schedule as it was shown must not erase them.
  const kept = isHidden && isSameWorkflow ? startRequestOf(old) : {};
  const unseen = ["input", "taskToDomain", "priority", "workflowDef"]
    .filter((field) => field in kept && isEmpty(memberOf(wanted, field)))
    .map((field) => [field, memberOf(kept, field)] as const);
  const whole = { ...body, startWorkflowRequest: { ...wanted, ...Object.fromEntries(unseen) } };
  const schedule = read(ConductorSchedule, whole);
  const start = schedule.startWorkflowRequest;
  const sent = ConductorSchedule.safeParse(old?.target.origin).data;
  const by = await callerOf(operations);
  const { workflowDef = null } = start;
  const definition =
    workflowDef === null ? undefined : await translatedWorkflow(operations, workflowDef);
  const inputTemplate = definition
    ? templateOf(definition.origin)
    : await inputTemplateOf(operations, start);
  const translated = translateSchedule(schedule, inputTemplate);
  if (translated.kind === "problem") {
    throw invalid([{ field: translated.field, message: translated.problem }]);
  }
  const routing = await routingOf(operations, read(ScheduledStart, whole).startWorkflowRequest);
  const run = { ...translated.request.run, ...routing, definition };
  const origin = {
    ...whole,
    createdBy: sent?.createdBy ?? schedule.createdBy ?? by,
    updatedBy: schedule.updatedBy ?? by,
  };
  const pause = schedule.paused ? { reason: schedule.pausedReason ?? undefined } : undefined;
  const view = await operations.schedulePut({ ...translated.request, run, origin }, { pause });
  // A schedule that is sent without its pause goes on.
  if (schedule.paused !== true && view.pause !== undefined) {
    return scheduleJson(await operations.scheduleResume(name));
  }
  return scheduleJson(view);
}

/** Who changes something. Empty, as in Conductor, where everybody may. */
export async function callerOf(operations: Operations): Promise<string> {
  const { name } = await operations.whoAmI();
  return name === LOCAL_ADMINISTRATOR.name ? "" : name;
}

/**
 * The schedule that a request would replace, with its input.
 *
 * @returns isHidden: the caller may not read that input
 */
export async function replacedSchedule(
  entrance: Entrance,
  { operations, headers }: FastifyRequest,
  name: string,
): Promise<{ readonly old: ScheduleView | undefined; readonly isHidden: boolean }> {
  const { permissions, namespaces } = await operations.whoAmI();
  try {
    const old = await operations.scheduleGet(name);
    if (permissions.includes("payloads:read")) return { old, isHidden: false };
    const own = namespaces?.length === 1 ? namespaces[0] : undefined;
    const namespace = headers["baton-namespace"]?.toString() ?? own;
    const reader = await entrance.enterAs(LOCAL_ADMINISTRATOR, namespace);
    return { old: await reader.scheduleGet(name), isHidden: true };
  } catch (error) {
    if (!(error instanceof AppError) || error.code !== "schedule_not_found") throw error;
    return { old: undefined, isHidden: false };
  }
}

/** As a hidden value is shown: absent, 0 or `{}`. */
export function isEmpty(value: unknown): boolean {
  return !value || (typeof value === "object" && Object.keys(value).length === 0);
}

/** The schedules of all APIs share their names. */
export function nameTaken(name: string): AppError {
  const message = `Cannot save schedule "${name}": another API has made a different schedule of that name. Delete that one first.`;
  return new AppError("unique_conflict", message, { name });
}

/** Deleting what is not there is no error in Conductor. */
export async function deleteSchedule(operations: Operations, name: string): Promise<void> {
  await operations.scheduleDelete(name).catch(ignoring("schedule_not_found"));
}

async function resume(operations: Operations, name: string): Promise<void> {
  // As in Conductor, which looks among the paused ones.
  if ((await operations.scheduleGet(name)).pause === undefined) throw notFound(name);
  await operations.scheduleResume(name);
}

async function nextTimes(
  operations: Operations,
  of: { readonly name: string } | { readonly rule: unknown },
  count: number,
): Promise<readonly number[]> {
  const { ticks } = await operations.schedulePreview({ of, limit: Math.min(count, PREVIEW_MAX) });
  return ticks.map(({ nominalMs }) => nominalMs);
}

/** All schedules that start a workflow, or a certain one, by name. */
export async function workflowSchedules(
  operations: Operations,
  workflow?: string,
): Promise<readonly ScheduleView[]> {
  const found = await allPages((page) => operations.scheduleList(page));
  return found.filter(({ target }) => {
    const name = workflowOf(target.job);
    return name !== undefined && (workflow === undefined || workflow === "" || name === workflow);
  });
}

/** What schedules started lately, newest first, with each one's schedule. @param deletedName also includes deleted scheduledwf schedules of this name */
export async function startsOf(
  operations: Operations,
  deletedName?: string,
): Promise<readonly (readonly [StartView, ScheduleView | undefined])[]> {
  const [schedules, starts] = await Promise.all([
    workflowSchedules(operations),
    operations.tickStarts(undefined, deletedName),
  ]);
  const byName = new Map(schedules.map((schedule) => [schedule.name, schedule]));
  return starts.flatMap((start) => {
    const schedule = start.isDeleted ? undefined : byName.get(start.schedule);
    return schedule === undefined && !start.isDeleted ? [] : [[start, schedule] as const];
  });
}

function notFound(name: string): AppError {
  return new AppError("schedule_not_found", `Schedule ${name} not found.`, { name });
}
