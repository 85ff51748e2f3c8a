/** Operations that change schedules and calendars. */
import { checkName } from "../../base/names.ts";
import { DEFINES, IN_NAMESPACE, itself, itsName, operation } from "../../base/operation.ts";
import { refuse } from "../../base/pages.ts";
import type { Precondition } from "../../base/precondition.ts";
import { isPermitted, type Permission } from "../../base/scope.ts";
import { withConflictRetry, withRetry } from "../../db/retry.ts";
import { checkReason } from "../../engine/jobs/domain/check-spec.ts";
import { workflowOf, type JobTarget } from "../../engine/jobs/domain/job-target.ts";
import { secretUseRefusal } from "../../engine/jobs/domain/secret-use.ts";
import { systemJobNeeds } from "../../engine/jobs/operations/job-policy.ts";
import type { Effects } from "../../engine/jobs/transactions/effects.ts";
import type { ScheduleRequest } from "../domain/schedule-spec.ts";
import { deleteCalendar, putCalendar } from "../transactions/change-calendars.ts";
import * as change from "../transactions/change-schedules.ts";
import { applySchedules } from "../transactions/declare-schedules.ts";
import { settleMissedTicks, type MissedRange } from "../transactions/missed-ticks.ts";
import type { BackfillRequest } from "../transactions/plan-backfill.ts";
import type { ScheduleScope } from "../transactions/check-requests.ts";
import { rowOf, SCHEDULE_PAYLOADS, scheduleOf, type ScheduleContext } from "./schedule-views.ts";
import { requireValidInput } from "./schedule-inputs.ts";

export interface ApplyOptions {
  /** The program that keeps these schedules. */
  readonly source: string;
  /** Of the program: an older one never overwrites a newer one. */
  readonly version: string;
  readonly schedules: readonly ScheduleRequest[];
  /** Deletes schedules of the source that are not among the given ones. */
  readonly isPruning: boolean;
}

export interface PutOptions extends Precondition {
  readonly otherName?: string;
  /** Otherwise an input that does not fit is only a warning: a released program may create a schedule ahead of the code that accepts it. */
  readonly requiresValidInput?: boolean;
  /** Pauses the schedule in the same transaction, so that no tick can fire in between. Has no effect with `otherName`. */
  readonly pause?: Pick<change.PauseRequest, "reason"> | undefined;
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
    alsoNeeds: async (context, { job, run }): Promise<readonly Permission[]> => [
      ...(await needsOf(context, [job])),
      // A definition can read secrets, and runs later without its author. So it needs what a saved workflow needs.
      ...(run?.definition === undefined ? [] : (["workflows:change"] as const)),
    ],
    object: itsName,
    payloads: SCHEDULE_PAYLOADS,
    run: async (
      context: ScheduleContext,
      request: ScheduleRequest,
      { otherName, requiresValidInput, pause, ...precondition }: PutOptions = {},
    ) => {
      refuse(checkReason(pause?.reason));
      const keepsInput =
        request.job.input === "null" && !isPermitted(context.caller, "payloads:read");
      if (requiresValidInput === true && !keepsInput) await requireValidInput(context, request.job);
      const { name, isNew } = await apply(context, withRetry, async (scope) =>
        otherName === undefined
          ? {
              ...(await change.putSchedule(scope, request, {
                keepsInput,
                pause: pause && { ...pause, by: context.caller.name, until: undefined },
                ...precondition,
              })),
              name: request.name,
            }
          : change.addSchedule(scope, request, otherName),
      );
      if (otherName === undefined)
        await context.manifests.noteChange(context, { kind: "schedule", name }, request);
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
    auditedEach: ({ source }, applied) => [
      { object: source },
      ...applied
        .filter(({ result }) => result !== "unchanged")
        .map(({ name, result }) => ({ object: `${name} (${result})` })),
    ],
    run: async (
      context: ScheduleContext,
      { source, version, schedules: requests, isPruning }: ApplyOptions,
    ) => {
      refuse(checkName("source", source));
      const { manifests } = context;
      const program = { name: source, version };
      const { applied } = await apply(context, withRetry, (scope) =>
        applySchedules(scope, program, requests, isPruning),
      );
      for (const [index, { name, result }] of applied.entries())
        if (result === "updated" || result === "removed")
          await manifests.noteChange(context, { kind: "schedule", name }, requests[index]);
      return applied;
    },
  }),
  scheduleDelete: operation({
    ...CHANGES,
    run: async (context: ScheduleContext, name: string) => {
      const { db, schedules, namespaceId, manifests } = context;
      await withConflictRetry(db, () =>
        change.deleteSchedule({ ...schedules, db, namespaceId }, name),
      );
      await manifests.noteChange(context, { kind: "schedule", name });
    },
  }),
  schedulePause: operation({
    ...CHANGES,
    payloads: SCHEDULE_PAYLOADS,
    run: async (
      context: ScheduleContext,
      name: string,
      { reason, until }: Omit<change.PauseRequest, "by">,
    ) => {
      refuse(checkReason(reason));
      await apply(context, withRetry, (scope) =>
        change.pauseSchedule(scope, name, { by: context.caller.name, reason, until }),
      );
      return scheduleOf(context, name);
    },
  }),
  scheduleResume: operation({
    ...CHANGES,
    payloads: SCHEDULE_PAYLOADS,
    run: async (context: ScheduleContext, name: string) => {
      await apply(context, withRetry, (scope) => change.resumeSchedule(scope, name));
      return scheduleOf(context, name);
    },
  }),
  /** Starts its job now. @throws AppError plugin_refused, plugin_failed */
  scheduleRun: operation({
    ...STARTS,
    run: async (context: ScheduleContext, name: string) => {
      const { schedules, tickGate } = context;
      const { jobId } = await apply(context, withConflictRetry, (scope) =>
        change.runSchedule(scope, name),
      );
      if (schedules.gate !== undefined) await tickGate.decideNow(jobId);
      return { jobId };
    },
  }),
  /** Runs the ticks of a past range. @throws AppError schedule_not_found, invalid_argument */
  scheduleBackfill: operation({
    ...STARTS,
    run: async (context: ScheduleContext, name: string, range: BackfillRequest) => {
      const { tickCount, skippedCount, isCountExact } = await apply(
        context,
        withConflictRetry,
        (scope) => change.backfillSchedule(scope, name, range),
      );
      return { tickCount, skippedCount, isCountExact };
    },
  }),
  /** Runs the ticks that the schedule has missed while it was inactive. Safe to repeat. @throws AppError schedule_not_found */
  scheduleReplay: operation({
    ...STARTS,
    run: (context: ScheduleContext, name: string, range: MissedRange) =>
      settleMissed(context, name, "replay", range),
  }),
  /** Gives those ticks up. Safe to repeat. @throws AppError schedule_not_found */
  scheduleDismiss: operation({
    ...CHANGES,
    run: (context: ScheduleContext, name: string, range: MissedRange) =>
      settleMissed(context, name, "dismiss", range),
  }),
  /** Creates or replaces; schedules follow it at once. @throws AppError invalid_argument */
  calendarPut: operation({
    ...CHANGES,
    ...DEFINES,
    object: itsName,
    run: async (context: ScheduleContext, value: unknown, precondition: Precondition = {}) => {
      const { calendar } = await apply(context, withRetry, (scope) =>
        putCalendar(scope, value, precondition),
      );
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

async function settleMissed(
  context: ScheduleContext,
  name: string,
  action: "replay" | "dismiss",
  range: MissedRange,
): Promise<{ readonly tickCount: number }> {
  const { tickCount } = await apply(context, withRetry, (scope) =>
    settleMissedTicks(scope, name, action, range),
  );
  return { tickCount };
}

/** Runs a change, and announces its effects. @param retry `withRetry` only if it may be repeated */
async function apply<Result extends { readonly effects: Effects }>(
  { db, schedules, namespaceId, announce }: ScheduleContext,
  retry: typeof withConflictRetry,
  work: (scope: ScheduleScope) => Promise<Result>,
): Promise<Result> {
  const result = await retry(db, () => work({ ...schedules, db, namespaceId }));
  announce(result.effects);
  return result;
}

/** A schedule starts only what its caller could start directly. */
export async function needsOf(
  context: ScheduleContext,
  jobs: readonly JobTarget[],
): Promise<readonly Permission[]> {
  const refusal = secretUseRefusal(context.caller, jobs);
  if (refusal !== undefined) throw refusal;
  const startsRuns = jobs.some((job) => workflowOf(job) !== undefined);
  return [
    ...(startsRuns ? (["runs:start"] as const) : []),
    ...(await systemJobNeeds(context, jobs)),
  ];
}
