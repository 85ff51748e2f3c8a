/** Calls of the operations on schedules and calendars. */
import {
  ApplySchedulesRequest,
  Calendar,
  CalendarServiceService,
  ScheduleRule,
  ScheduleServiceService,
  ScheduleSpec,
} from "@baton/sdk/contract";

import { marker, markerJson } from "../markers.ts";
import { haveSchedule, SECRET, type BusyTenant } from "../two-namespaces.ts";
import { again, named, nothing, rest, rpc, type Cases, type Renew } from "./call.ts";

const NEW_RULE = { cron: ["0 12 1 1 *"], startAt: "2090-01-01T00:00:00Z" };
const NEW_SCHEDULE = ScheduleSpec.fromPartial({ name: "s", rule: NEW_RULE, job: { task: "t" } });
const FUTURE = { from: new Date("2090-01-01T00:00:00Z"), to: new Date("2090-01-01T00:00:01Z") };
/** Said of a schedule that exists, and not of one that does not. */
const IN_THE_PAST = "must be in the past";
const PAST = { from: new Date("2020-01-01T00:00:00Z"), to: new Date("2020-01-02T00:00:00Z") };
const inSchedule = { param: ({ schedule }: BusyTenant): string => schedule };

const aYearlySchedule: Renew = async ({ operations }) => {
  const job = { task: "t", queue: "paused", input: markerJson("scheduleInput") };
  const { items } = await operations.scheduleList({});
  if (items.some(({ name }) => name === "yearly")) await operations.scheduleDelete("yearly");
  return again(operations.schedulePut({ name: "yearly", rule: { cron: "0 12 1 1 *" }, job }));
};

export const SCHEDULE_CASES = {
  scheduleList: {
    shows: [
      rest("GET /api/v1/schedules"),
      rpc(ScheduleServiceService.list, () => ({
        namePrefix: "",
        source: "",
        isPaused: undefined,
        limit: undefined,
        cursor: "",
      })),
    ],
  },
  scheduleGet: {
    shows: [
      rest("GET /api/v1/schedules/{name}", inSchedule),
      rpc(ScheduleServiceService.get, ({ schedule }) => ({ name: schedule })),
    ],
  },
  schedulePreview: {
    shows: [
      rest("POST /api/v1/schedules/preview", { body: { name: "s" } }),
      rpc(ScheduleServiceService.preview, () => ({
        name: "s",
        rule: undefined,
        from: undefined,
        limit: undefined,
      })),
    ].map((call) => ({ ...call, sign: () => "2090-01-01" })),
  },
  schedulePlan: {
    shows: [
      rest("POST /api/v1/schedules/{name}/plan", { ...inSchedule, body: { rule: NEW_RULE } }),
      rpc(ScheduleServiceService.plan, () => ({
        name: "s",
        rule: ScheduleRule.fromPartial(NEW_RULE),
        from: undefined,
        to: undefined,
      })),
    ].map((call) => ({ ...call, sign: () => "summary" })),
  },
  tickList: {
    shows: [
      rest("GET /api/v1/schedules/{name}/ticks", inSchedule),
      rpc(ScheduleServiceService.listTicks, () => ({
        schedule: "s",
        limit: undefined,
        cursor: "",
      })),
    ].map((call) => ({ ...call, sign: () => "run_now" })),
    others: [rest("GET /api/job-status/{id}", named("s"))],
  },
  tickStarts: {
    shows: [
      {
        ...rest("GET /api/scheduler/schedules/{name}/executions", named("s")),
        sign: () => "EXECUTED",
      },
    ],
  },
  schedulePut: {
    changes: [
      rest("PUT /api/v1/schedules/{name}", {
        ...inSchedule,
        body: { rule: NEW_RULE, job: { task: "t", input: marker("request") } },
      }),
      rpc(ScheduleServiceService.put, () => NEW_SCHEDULE),
    ],
    others: [
      rest("POST /api/jobs", {
        body: { name: "t", type: "cron", schedule: "0 0 1 1 *", payload: marker("request") },
      }),
    ],
  },
  scheduleApply: {
    changes: [
      rpc(ScheduleServiceService.apply, () =>
        ApplySchedulesRequest.fromPartial({
          source: "program",
          schedules: [{ ...NEW_SCHEDULE, name: "applied" }],
        }),
      ),
    ],
  },
  scheduleDelete: {
    changes: [
      rest("DELETE /api/v1/schedules/{name}", inSchedule),
      rpc(ScheduleServiceService.delete, () => ({ name: "s" })),
    ],
    renew: ({ operations }) => again(haveSchedule(operations, "s")),
  },
  schedulePause: {
    changes: [
      rest("POST /api/v1/schedules/{name}/pause", inSchedule),
      rpc(ScheduleServiceService.pause, () => ({ name: "s", reason: "", until: undefined })),
    ],
    renew: ({ operations }) => again(haveSchedule(operations, "s")),
  },
  scheduleResume: {
    changes: [
      rest("POST /api/v1/schedules/{name}/resume", named("paused")),
      rpc(ScheduleServiceService.resume, () => ({ name: "paused" })),
    ],
    renew: ({ operations }) =>
      again(operations.schedulePause("paused", { reason: SECRET, until: undefined })),
  },
  scheduleRun: {
    changes: [
      rest("POST /api/v1/schedules/{name}/run", inSchedule),
      rpc(ScheduleServiceService.run, () => ({ name: "s" })),
    ],
    renew: ({ operations }) => again(haveSchedule(operations, "s")),
  },
  scheduleBackfillPreview: {
    shows: [
      {
        ...rest("POST /api/v1/schedules/{name}/backfill/preview", { ...inSchedule, body: PAST }),
        sign: () => "tickCount",
      },
    ],
  },
  scheduleBackfill: {
    shows: [
      rest("POST /api/v1/schedules/{name}/backfill", { ...inSchedule, body: FUTURE }),
      rpc(ScheduleServiceService.backfill, () => ({
        name: "s",
        ...FUTURE,
        isConfirmed: false,
        isRepeat: false,
      })),
    ].map((call) => ({ ...call, isRefused: true, sign: () => IN_THE_PAST })),
    others: [
      rest("POST /api/v1/schedules/{name}/backfill", { ...named("yearly"), body: PAST }),
      rpc(ScheduleServiceService.backfill, () => ({
        name: "yearly",
        ...PAST,
        isConfirmed: false,
        isRepeat: false,
      })),
    ],
    renew: aYearlySchedule,
  },
  scheduleReplay: {
    changes: [
      rest("POST /api/v1/schedules/{name}/replay", { ...inSchedule, body: {} }),
      rpc(ScheduleServiceService.replayMissed, () => ({
        name: "s",
        from: undefined,
        to: undefined,
      })),
    ],
    renew: ({ operations }) => again(haveSchedule(operations, "s")),
  },
  scheduleDismiss: {
    changes: [
      rest("POST /api/v1/schedules/{name}/dismiss", { ...inSchedule, body: {} }),
      rpc(ScheduleServiceService.dismissMissed, () => ({
        name: "s",
        from: undefined,
        to: undefined,
      })),
    ],
    renew: ({ operations }) => again(haveSchedule(operations, "s")),
  },
  calendarList: {
    shows: [rest("GET /api/v1/calendars"), rpc(CalendarServiceService.list, nothing)].map(
      (call) => ({ ...call, sign: () => "2090-12-25" }),
    ),
  },
  calendarGet: {
    shows: [{ ...rest("GET /api/v1/calendars/{name}", named("c")), sign: () => "2090-12-25" }],
  },
  calendarPut: {
    changes: [
      rest("PUT /api/v1/calendars/{name}", { ...named("c"), body: { hours: [9] } }),
      rpc(CalendarServiceService.put, () => Calendar.fromPartial({ name: "c", hours: [9] })),
    ],
  },
  calendarDelete: {
    changes: [
      rest("DELETE /api/v1/calendars/{name}", named("c")),
      rpc(CalendarServiceService.delete, () => ({ name: "c" })),
    ],
    renew: ({ operations }) => again(operations.calendarPut({ name: "c", hours: [9] })),
  },
} satisfies Cases;
