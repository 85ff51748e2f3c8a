/** Operations that change schedules and calendars. */
import { checkName } from "../../base/names.ts";
import { DEFINES, IN_NAMESPACE, itself, itsName, operation } from "../../base/operation.ts";
import { refuse } from "../../base/pages.ts";
import type { Precondition } from "../../base/precondition.ts";
import { isPermitted, type Permission } from "../../base/scope.ts";
import { withConflictRetry, withRetry } from "../../db/retry.ts";
import { checkReason } from "../../engine/domain/check-spec.ts";
import { workflowOf, type JobTarget } from "../../engine/domain/job-target.ts";
import { systemJobNeeds } from "../../engine/operations/job-policy.ts";
import type { ScheduleRequest } from "../domain/schedule-spec.ts";
import { deleteCalendar, putCalendar } from "../transactions/change-calendars.ts";
import * as change from "../transactions/change-schedules.ts";
import { rowOf, SCHEDULE_PAYLOADS, scheduleOf, type ScheduleContext } from "./schedule-views.ts";

export interface ApplyOptions {
  /** The program that keeps these schedules. */
  readonly source: string;
  /** Of the program: an older one never overwrites a newer one. */
  readonly version: string;
  readonly schedules: readonly ScheduleRequest[];
  /** Deletes schedules of the source that are not among the given ones. */
  readonly isPruning: boolean;
}

const CHANGES = {
  ...IN_NAMESPACE,
  permission: "schedules:change",
  object: itself,
  payloads: "none",
} as const;

/** For operations that start the job of a stored schedule. */
const STARTS = {
  ...CHANGES,
  alsoNeeds: async (context: ScheduleContext, name: string): Promise<readonly Permission[]> =>
    needsOf(context, [(await rowOf(context, name)).target.job]),
} as const;

export const SCHEDULE_CHANGES = {
  /**
   * Creates a schedule, or replaces what it says; its pause stays. Callers without `payloads:read` are shown the input `null`:
   * when they send that for the same task, the input stays too.
   *
   * @param options with `otherName` it replaces nothing, see {@link change.addSchedule}
   * @throws AppError invalid_argument
   */
  schedulePut: operation({
    ...CHANGES,
    ...DEFINES,
    alsoNeeds: (context, { job }) => needsOf(context, [job]),
    object: itsName,
    payloads: SCHEDULE_PAYLOADS,
    run: async (
      context: ScheduleContext,
      request: ScheduleRequest,
      { otherName, ...precondition }: Precondition & { readonly otherName?: string } = {},
    ) => {
      const { db, schedules, namespaceId, caller, announce } = context;
      const keepsInput = request.job.input === "null" && !isPermitted(caller, "payloads:read");
      const { name, isNew, effects } = await withRetry(db, async () =>
        otherName === undefined
          ? {
              ...(await change.putSchedule(db, schedules, namespaceId, request, {
                keepsInput,
                ...precondition,
              })),
              name: request.name,
            }
          : change.addSchedule(db, schedules, namespaceId, request, otherName),
      );
      announce(effects);
      return { ...(await scheduleOf(context, name)), isNew };
    },
  }),
  /** Brings the schedules of a program up to date. @throws AppError invalid_argument: then nothing was changed */
  scheduleApply: operation({
    ...CHANGES,
    ...DEFINES,
    alsoNeeds: (context, { schedules }) =>
      needsOf(
        context,
        schedules.map(({ job }) => job),
      ),
    object: ({ source }) => source,
    run: async (
      { db, schedules, namespaceId, announce }: ScheduleContext,
      { source, version, schedules: requests, isPruning }: ApplyOptions,
    ) => {
      refuse(checkName("source", source));
      const { applied, effects } = await withRetry(db, () =>
        change.applySchedules(
          db,
          schedules,
          namespaceId,
          { name: source, version },
          requests,
          isPruning,
        ),
      );
      announce(effects);
      return applied;
    },
  }),
  scheduleDelete: operation({
    ...CHANGES,
    run: ({ db, schedules, namespaceId }: ScheduleContext, name: string) =>
      withConflictRetry(db, () => change.deleteSchedule(db, schedules, namespaceId, name)),
  }),
  schedulePause: operation({
    ...CHANGES,
    payloads: SCHEDULE_PAYLOADS,
    run: async (
      context: ScheduleContext,
      name: string,
      { reason, until }: { readonly reason: string | undefined; readonly until: Date | undefined },
    ) => {
      const { db, schedules, namespaceId, caller, announce } = context;
      refuse(checkReason(reason));
      const { effects } = await withRetry(db, () =>
        change.pauseSchedule(db, schedules, namespaceId, name, { by: caller.name, reason, until }),
      );
      announce(effects);
      return scheduleOf(context, name);
    },
  }),
  scheduleResume: operation({
    ...CHANGES,
    payloads: SCHEDULE_PAYLOADS,
    run: async (context: ScheduleContext, name: string) => {
      const { db, schedules, namespaceId, announce } = context;
      const { effects } = await withRetry(db, () =>
        change.resumeSchedule(db, schedules, namespaceId, name),
      );
      announce(effects);
      return scheduleOf(context, name);
    },
  }),
  /** Starts its job now. @throws AppError plugin_refused, plugin_failed */
  scheduleRun: operation({
    ...STARTS,
    run: async (context: ScheduleContext, name: string) => {
      const { db, schedules, namespaceId, announce, tickGate } = context;
      const { jobId, effects } = await withConflictRetry(db, () =>
        change.runSchedule(db, schedules, namespaceId, name),
      );
      announce(effects);
      if (schedules.gate !== undefined) await tickGate.decideNow(jobId);
      return { jobId };
    },
  }),
  /** Runs the ticks of a past range. @throws AppError schedule_not_found, invalid_argument */
  scheduleBackfill: operation({
    ...STARTS,
    run: async (
      { db, schedules, namespaceId, announce }: ScheduleContext,
      name: string,
      range: { readonly from: Date; readonly to: Date; readonly isConfirmed: boolean },
    ) => {
      const { tickCount, isCountExact, effects } = await withConflictRetry(db, () =>
        change.backfillSchedule(db, schedules, namespaceId, name, range),
      );
      announce(effects);
      return { tickCount, isCountExact };
    },
  }),
  /** Creates or replaces; schedules follow it at once. @throws AppError invalid_argument */
  calendarPut: operation({
    ...CHANGES,
    ...DEFINES,
    object: itsName,
    run: async (
      { db, namespaceId, announce }: ScheduleContext,
      value: unknown,
      precondition: Precondition = {},
    ) => {
      const { calendar, effects } = await withRetry(db, () =>
        putCalendar(db, namespaceId, value, precondition),
      );
      announce(effects);
      return calendar;
    },
  }),
  /** @throws AppError calendar_not_found, calendar_in_use */
  calendarDelete: operation({
    ...CHANGES,
    run: ({ db, namespaceId }: ScheduleContext, name: string) =>
      withConflictRetry(db, () => deleteCalendar(db, namespaceId, name)),
  }),
};

/** A schedule starts only what its caller could start directly. */
async function needsOf(
  context: ScheduleContext,
  jobs: readonly JobTarget[],
): Promise<readonly Permission[]> {
  const startsRuns = jobs.some((job) => workflowOf(job) !== undefined);
  return [
    ...(startsRuns ? (["runs:start"] as const) : []),
    ...(await systemJobNeeds(context, jobs)),
  ];
}
