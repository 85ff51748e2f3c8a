/** Schedules, their ticks, and calendars. */
import { Type } from "@fastify/type-provider-typebox";

import { forDisplay } from "../../../app/display.ts";
import { exactJson } from "../../../base/json/exact-json.ts";
import { PREVIEW_TICKS_DEFAULT } from "../../../base/limits.ts";
import { contentTag } from "../../../base/precondition.ts";
import { optional, refTo } from "../../../base/schema.ts";
import { TickEntry } from "../../../schedules/domain/schedule-view.ts";
import type { HttpApp } from "../../http/app.ts";
import { memberOf } from "../../http/json-body.ts";
import { listOf, pageOf, viewOf } from "../../http/view-json.ts";
import { jobTargetOf } from "../../job-target.ts";
import { refuseUnset } from "../../../requests/change-filter.ts";
import { until } from "../holds.ts";
import { parseInstant, parseOptionalInstant } from "../../../requests/instant.ts";
import { jobSpecOf } from "../jobs/job-body.ts";
import { reason } from "../jobs/job-change.ts";
import { Instant } from "../jobs/job-json.ts";
import { conditionally, preconditionOf, setTag } from "../precondition.ts";
import { refusals } from "../refusals.ts";
import { closed, paging, routesOf } from "../route.ts";
import {
  CalendarBody,
  CalendarEntry,
  PlannedTick,
  plannedTickJson,
  RuleBody,
  Schedule,
  ScheduleBody,
  shownSchedule,
  SchedulePage,
} from "./schedule-json.ts";

const range = {
  from: optional(
    Type.String({ format: "date-time", description: "RFC 3339 with an offset. Default: now." }),
  ),
  to: optional(
    Type.String({ format: "date-time", description: "Default: four weeks after from." }),
  ),
};

export function scheduleRoutes(app: HttpApp): void {
  const route = routesOf(app, "schedules");
  route("GET /schedules", {
    operationId: "listSchedules",
    summary: "Schedules by name",
    query: {
      namePrefix: Type.Optional(Type.String()),
      source: Type.Optional(
        Type.String({ description: "The application that owns the schedules." }),
      ),
      isPaused: Type.Optional(Type.Boolean()),
      ...paging(),
    },
    response: { 200: viewOf(SchedulePage), ...refusals(400) },
    handler: async (request) => {
      const page = await forDisplay(request.operations).scheduleList(request.query);
      return { ...page, items: page.items.map(shownSchedule) };
    },
  });

  route("GET /schedules/:name", {
    operationId: "getSchedule",
    summary: "One schedule",
    response: { 200: viewOf(Schedule), ...refusals(404) },
    handler: async ({ params, operations }, reply) => {
      const schedule = await operations.scheduleGet(params.name);
      setTag(reply, schedule.updatedAt.toISOString());
      return shownSchedule(schedule);
    },
  });

  route("PUT /schedules/:name", {
    operationId: "putSchedule",
    summary: "Creates or replaces a schedule",
    description: `Takes effect immediately. A paused schedule stays paused. 201 if the schedule is new. An input that does not fit the schema of the task gives a warning, or is refused with the header Baton-Require-Valid-Input: true. ${conditionally("its updatedAt")}`,
    calls: ["schedulePut"],
    body: ScheduleBody,
    response: {
      200: viewOf(Schedule),
      201: viewOf(Schedule),
      ...refusals(400, 412, 413, 415, 429),
    },
    handler: async (request, reply) => {
      const { description, rule, policy, job } = request.body;
      const input = memberOf(memberOf(exactJson(request.body, request.bodyText), "job"), "input");
      const schedule = await request.operations.schedulePut(
        {
          name: request.params.name,
          description: description ?? undefined,
          rule,
          policy,
          job: jobTargetOf(jobSpecOf(job, JSON.stringify(input))),
        },
        {
          ...preconditionOf(request),
          requiresValidInput: request.headers["baton-require-valid-input"] === "true",
        },
      );
      return reply.code(schedule.isNew ? 201 : 200).send(shownSchedule(schedule));
    },
  });

  route("DELETE /schedules/:name", {
    operationId: "deleteSchedule",
    summary: "Deletes a schedule",
    description: "Its unfinished jobs continue.",
    response: { 204: Type.Null(), ...refusals(404) },
    handler: (request) => request.operations.scheduleDelete(request.params.name),
  });

  route("POST /schedules/:name/pause", {
    operationId: "pauseSchedule",
    summary: "Pauses a schedule",
    description: "Running jobs continue. If already paused, updates the reason and the end time.",
    calls: ["schedulePause"],
    body: closed({ reason, until }),
    isBodyOptional: true,
    response: { 200: viewOf(Schedule), ...refusals(400, 404) },
    handler: async (request) =>
      shownSchedule(
        await request.operations.schedulePause(request.params.name, {
          reason: request.body.reason ?? undefined,
          until: parseOptionalInstant("until", request.body.until),
        }),
      ),
  });

  route("POST /schedules/:name/resume", {
    operationId: "resumeSchedule",
    summary: "Resumes a schedule",
    description: "Ticks that were due during the pause are skipped.",
    calls: ["scheduleResume"],
    body: closed({}),
    isBodyOptional: true,
    response: { 200: viewOf(Schedule), ...refusals(404) },
    handler: async (request) =>
      shownSchedule(await request.operations.scheduleResume(request.params.name)),
  });

  route("POST /schedules/:name/run", {
    operationId: "runSchedule",
    summary: "Starts the job of a schedule now",
    description: "Ignores the rule and the policy, and works while the schedule is paused.",
    calls: ["scheduleRun"],
    body: closed({}),
    isBodyOptional: true,
    response: { 201: Type.Object({ jobId: Type.String() }), ...refusals(404) },
    handler: async (request, reply) => {
      const { jobId } = await request.operations.scheduleRun(request.params.name);
      return reply.code(201).header("location", `/api/v1/jobs/${jobId}`).send({ jobId });
    },
  });

  const backfillRange = {
    from: Type.String({ format: "date-time", description: "RFC 3339 with an offset." }),
    to: Type.String({ format: "date-time", description: "Exclusive." }),
    isRepeat: optional(
      Type.Boolean({ description: "Runs all ticks, and not only the missing ones." }),
    ),
  };
  const backfillCounts = {
    tickCount: Type.Integer(),
    skippedCount: Type.Integer({
      description: "Ticks that do not run, because they are not missing.",
    }),
    isCountExact: Type.Boolean(),
  };

  route("POST /schedules/:name/backfill/preview", {
    operationId: "previewBackfill",
    summary: "Shows which ticks a backfill would run, and starts nothing",
    calls: ["scheduleBackfillPreview"],
    body: closed(backfillRange),
    response: {
      200: Type.Object({
        ...backfillCounts,
        ticks: Type.Array(refTo(PlannedTick), { description: "The first 100." }),
      }),
      ...refusals(400, 404),
    },
    handler: async ({ params, body, operations }) => {
      const preview = await operations.scheduleBackfillPreview(params.name, {
        from: parseInstant("from", body.from),
        to: parseInstant("to", body.to),
        isRepeat: body.isRepeat ?? false,
      });
      return { ...preview, ticks: preview.ticks.map(plannedTickJson) };
    },
  });

  route("POST /schedules/:name/backfill", {
    operationId: "backfillSchedule",
    summary: "Backfills a past time range",
    description: "Each tick uses the rule that was in effect at its time.",
    calls: ["scheduleBackfill"],
    body: closed({
      ...backfillRange,
      isConfirmed: optional(Type.Boolean({ description: "Needed for more than 1000 ticks." })),
    }),
    response: {
      202: Type.Object(backfillCounts),
      ...refusals(400, 404),
    },
    handler: async (request, reply) => {
      const { from, to, isConfirmed, isRepeat } = request.body;
      const backfill = await request.operations.scheduleBackfill(request.params.name, {
        from: parseInstant("from", from),
        to: parseInstant("to", to),
        isConfirmed: isConfirmed ?? false,
        isRepeat: isRepeat ?? false,
      });
      return reply.code(202).send(backfill);
    },
  });

  const missed = {
    body: closed({
      from: optional(Type.String({ format: "date-time", description: "Default: the first one." })),
      to: optional(Type.String({ format: "date-time", description: "Exclusive. Default: now." })),
    }),
    response: { 200: Type.Object({ tickCount: Type.Integer() }), ...refusals(400, 404) },
  };
  route("POST /schedules/:name/replay", {
    operationId: "replayMissedTicks",
    summary: "Runs the ticks that a schedule has missed while it was inactive",
    description: "Each tick runs once, the oldest first, as the schedule's overlap policy allows.",
    calls: ["scheduleReplay"],
    ...missed,
    handler: ({ params, body, operations }) =>
      operations.scheduleReplay(params.name, rangeOf(body)),
  });

  route("POST /schedules/:name/dismiss", {
    operationId: "dismissMissedTicks",
    summary: "Gives up the ticks that a schedule has missed while it was inactive",
    calls: ["scheduleDismiss"],
    ...missed,
    handler: ({ params, body, operations }) =>
      operations.scheduleDismiss(params.name, rangeOf(body)),
  });

  route("GET /schedules/:name/ticks", {
    operationId: "listTicks",
    summary: "Lists a schedule's past ticks and their outcomes, newest first",
    query: paging(),
    response: {
      200: pageOf(TickEntry),
      ...refusals(400, 404),
    },
    handler: (request) =>
      forDisplay(request.operations).tickList({
        schedule: request.params.name,
        ...request.query,
      }),
  });

  route("POST /schedules/preview", {
    operationId: "previewSchedule",
    summary: "The next ticks of a schedule or of a rule, with clock changes marked",
    calls: ["schedulePreview"],
    repeat: { isReadOnly: true },
    body: closed({
      name: optional(Type.String({ description: "Schedule name. Mutually exclusive with rule." })),
      rule: Type.Optional(RuleBody),
      from: range.from,
      limit: optional(Type.Integer({ description: `Default: ${PREVIEW_TICKS_DEFAULT}.` })),
    }),
    response: {
      200: Type.Object({
        summary: Type.String(),
        timeZone: Type.String(),
        ticks: Type.Array(refTo(PlannedTick)),
        skippedTimes: Type.Array(Type.Object({ jumpAt: Instant, localTime: Type.String() }), {
          description: "Local times skipped by a daylight saving change.",
        }),
      }),
      ...refusals(400, 404),
    },
    handler: async (request) => {
      const { name, rule, from, limit } = request.body;
      const preview = await request.operations.schedulePreview({
        of: rule === undefined ? { name: name ?? "" } : { rule },
        from: parseOptionalInstant("from", from),
        limit: limit ?? undefined,
      });
      return {
        summary: preview.summary,
        timeZone: preview.timeZone,
        ticks: preview.ticks.map(plannedTickJson),
        skippedTimes: preview.skippedTimes.map(({ jumpMs, localTime }) => ({
          jumpAt: new Date(jumpMs).toISOString(),
          localTime,
        })),
      };
    },
  });

  route("POST /schedules/:name/plan", {
    operationId: "planSchedule",
    summary: "The ticks that a new rule would remove, add and keep",
    calls: ["schedulePlan"],
    repeat: { isReadOnly: true },
    body: closed({ rule: RuleBody, ...range }),
    response: {
      200: Type.Object({
        summary: Type.String({ description: "Human-readable description of the new rule." }),
        removed: Type.Array(refTo(PlannedTick)),
        added: Type.Array(refTo(PlannedTick)),
        kept: Type.Array(refTo(PlannedTick)),
        until: Type.String({
          format: "date-time",
          description: "The plan is complete up to here.",
        }),
      }),
      ...refusals(400, 404),
    },
    handler: async (request) => {
      const { rule, from, to } = request.body;
      const plan = await request.operations.schedulePlan({
        name: request.params.name,
        rule,
        from: parseOptionalInstant("from", from),
        to: parseOptionalInstant("to", to),
      });
      return {
        summary: plan.summary,
        removed: plan.removed.map(plannedTickJson),
        added: plan.added.map(plannedTickJson),
        kept: plan.kept.map(plannedTickJson),
        until: new Date(plan.untilMs).toISOString(),
      };
    },
  });
}

export function calendarRoutes(app: HttpApp): void {
  const route = routesOf(app, "schedules");
  route("GET /calendars", {
    operationId: "listCalendars",
    summary: "All calendars",
    response: { 200: listOf(CalendarEntry) },
    handler: async (request) => ({ items: await request.operations.calendarList() }),
  });

  route("GET /calendars/:name", {
    operationId: "getCalendar",
    summary: "One calendar",
    response: { 200: viewOf(CalendarEntry), ...refusals(404) },
    handler: async ({ params, operations }, reply) => {
      const calendar = await operations.calendarGet(params.name);
      setTag(reply, contentTag(calendar));
      return calendar;
    },
  });

  route("PUT /calendars/:name", {
    operationId: "putCalendar",
    summary: "Creates or replaces a calendar",
    description: `Applies immediately to the schedules that use it. ${conditionally("a header of GET")}`,
    calls: ["calendarPut"],
    body: CalendarBody,
    response: { 200: viewOf(CalendarEntry), ...refusals(400, 412) },
    handler: (request) =>
      request.operations.calendarPut(
        { ...request.body, name: request.params.name },
        preconditionOf(request),
      ),
  });

  route("DELETE /calendars/:name", {
    operationId: "deleteCalendar",
    summary: "Deletes a calendar that no schedule uses",
    response: { 204: Type.Null(), ...refusals(404, 409) },
    handler: (request) => request.operations.calendarDelete(request.params.name),
  });
}

function rangeOf(
  body: Partial<Record<"from" | "to", string | null>>,
): Partial<Record<"from" | "to", Date>> {
  refuseUnset(body, "");
  return {
    ...(typeof body.from === "string" && { from: parseInstant("from", body.from) }),
    ...(typeof body.to === "string" && { to: parseInstant("to", body.to) }),
  };
}
