/** The part of the client that is about schedules and calendars. */
import type { Schedule as WireSchedule } from "../gen/baton/v1/schedule.ts";
import type { JobHandle } from "../jobs/job-handle.ts";
import { pagesOf } from "../transport/pages.ts";
import type { Calls } from "../transport/services.ts";
import {
  toCalendar,
  toPlannedTick,
  toSchedule,
  toTick,
  toWireCalendar,
  toWireRule,
  toWireSchedule,
  type ScheduleRequest,
} from "./schedule-message.ts";
import type { ScheduleRule } from "./schedule-options.ts";
import type {
  AppliedSchedule,
  Calendar,
  Schedule,
  SchedulePlan,
  SchedulePreview,
  Tick,
} from "./schedule-views.ts";
import { refuseUnset } from "../jobs/filter.ts";
import type { Moment } from "../time/instant.ts";
import { toDate } from "../time/time-options.ts";

export interface ScheduleFilter {
  readonly namePrefix?: string | undefined;
  /** The program that declares the schedules. */
  readonly source?: string | undefined;
  readonly isPaused?: boolean | undefined;
}

/** A program that declares schedules. */
export interface ScheduleSource {
  readonly source: string;
  /** An older version never overwrites what a newer one said. @default "" (older than all others) */
  readonly version?: string | undefined;
  /** Deletes schedules of the source that are not among the given ones. @default false */
  readonly isPruning?: boolean | undefined;
}

export interface Schedules {
  /** Creates a schedule, or replaces its definition. A paused schedule stays paused. */
  put(schedule: ScheduleRequest): Promise<Schedule>;
  /** Brings the schedules of a program up to date. Edits by hand stay until the program says something new. */
  apply(
    schedules: readonly ScheduleRequest[],
    source: ScheduleSource,
  ): Promise<readonly AppliedSchedule[]>;
  /** @throws BatonError schedule_not_found */
  get(name: string): Promise<Schedule>;
  /** All that match, by name. */
  list(filter?: ScheduleFilter): AsyncIterable<Schedule>;
  /** Deletes a schedule. The jobs that it has started continue. @throws BatonError schedule_not_found */
  delete(name: string): Promise<void>;
  /** Stops a schedule from starting jobs. Running jobs continue. @throws BatonError schedule_not_found */
  pause(
    name: string,
    options?: { readonly reason?: string | undefined; readonly until?: Moment | undefined },
  ): Promise<Schedule>;
  /** Ends a pause. Ticks that were due during the pause are skipped. @throws BatonError schedule_not_found */
  resume(name: string): Promise<Schedule>;
  /** Starts its job now, whatever its rule and policy say. @throws BatonError schedule_not_found */
  run(name: string): Promise<JobHandle>;
  /**
   * Runs the ticks of a past range, each by the rule that was in force then. More than 1,000 must be confirmed.
   * Without `isRepeat`, only the missing ticks run, and `skippedCount` counts the others.
   *
   * @throws BatonError schedule_not_found, invalid_argument
   */
  backfill(
    name: string,
    range: {
      readonly from: Moment;
      readonly to: Moment;
      readonly isConfirmed?: boolean | undefined;
      readonly isRepeat?: boolean | undefined;
    },
  ): Promise<{
    readonly tickCount: number;
    readonly skippedCount: number;
    readonly isCountExact: boolean;
  }>;
  /**
   * Runs the ticks that a schedule has missed while it was inactive, each once, and as its `overlap` allows. Without a range, all of them.
   *
   * @throws BatonError schedule_not_found
   */
  replayMissed(
    name: string,
    range?: { readonly from?: Moment | undefined; readonly to?: Moment | undefined },
  ): Promise<{ readonly tickCount: number }>;
  /** Gives up the ticks that a schedule has missed while it was inactive. @throws BatonError schedule_not_found */
  dismissMissed(
    name: string,
    range?: { readonly from?: Moment | undefined; readonly to?: Moment | undefined },
  ): Promise<{ readonly tickCount: number }>;
  /** The next ticks of a schedule, or of a rule that no schedule has yet. @throws BatonError schedule_not_found */
  preview(
    of: string | ScheduleRule,
    options?: { readonly from?: Moment | undefined; readonly limit?: number | undefined },
  ): Promise<SchedulePreview>;
  /** The ticks that a new rule would remove, add and keep. @throws BatonError schedule_not_found */
  plan(
    name: string,
    rule: ScheduleRule,
    range?: { readonly from?: Moment | undefined; readonly to?: Moment | undefined },
  ): Promise<SchedulePlan>;
  /** What became of its ticks, newest first. @throws BatonError schedule_not_found */
  ticks(name: string): AsyncIterable<Tick>;
}

export interface Calendars {
  list(): Promise<readonly Calendar[]>;
  /** Creates or replaces; schedules follow it at once. */
  put(calendar: Calendar): Promise<Calendar>;
  /** @throws BatonError calendar_not_found, calendar_in_use */
  delete(name: string): Promise<void>;
}

export function makeSchedules({
  services: { schedules, parseJson },
  ask,
  once,
  job,
}: Calls): Schedules {
  const toView = (schedule: WireSchedule) => toSchedule(schedule, parseJson);
  return {
    put: async (schedule) => {
      const spec = await toWireSchedule(schedule);
      return toView(await ask(schedules.put, { ...spec, requiresValidInput: true }));
    },
    apply: async (requests, { source, version = "", isPruning = false }) => {
      const specs = await Promise.all(requests.map(toWireSchedule));
      return (await ask(schedules.apply, { source, version, schedules: specs, isPruning }))
        .schedules;
    },
    get: async (name) => toView(await ask(schedules.get, { name })),
    list: async function* ({ namePrefix = "", source = "", isPaused } = {}) {
      const filter = { namePrefix, source, isPaused };
      const pages = pagesOf((cursor) => ask(schedules.list, { ...filter, cursor }));
      for await (const page of pages) yield* page.schedules.map(toView);
    },
    delete: async (name) => {
      await once(schedules.delete, { name });
    },
    pause: async (name, { reason = "", until } = {}) =>
      toView(await ask(schedules.pause, { name, reason, until: toDate("until", until) })),
    resume: async (name) => toView(await ask(schedules.resume, { name })),
    run: async (name) => job((await once(schedules.run, { name })).jobId),
    backfill: async (name, { from, to, isConfirmed = false, isRepeat = false }) =>
      once(schedules.backfill, { name, ...toRange({ from, to }), isConfirmed, isRepeat }),
    replayMissed: async (name, range = {}) => {
      refuseUnset(range, "");
      return ask(schedules.replayMissed, { name, ...toRange(range) });
    },
    dismissMissed: async (name, range = {}) => {
      refuseUnset(range, "");
      return ask(schedules.dismissMissed, { name, ...toRange(range) });
    },
    preview: async (of, { from, limit } = {}) => {
      const subject =
        typeof of === "string" ? { name: of, rule: undefined } : { name: "", rule: toWireRule(of) };
      const preview = await ask(schedules.preview, {
        ...subject,
        from: toDate("from", from),
        limit,
      });
      return {
        summary: preview.summary,
        timeZone: preview.timeZone,
        ticks: preview.ticks.map(toPlannedTick),
        skippedTimes: preview.skippedTimes.map(({ jumpAt = new Date(0), localTime }) => ({
          jumpAt,
          localTime,
        })),
      };
    },
    plan: async (name, rule, range = {}) => {
      const plan = await ask(schedules.plan, { name, rule: toWireRule(rule), ...toRange(range) });
      return {
        summary: plan.summary,
        removed: plan.removed.map(toPlannedTick),
        added: plan.added.map(toPlannedTick),
        kept: plan.kept.map(toPlannedTick),
        until: plan.until ?? new Date(0),
      };
    },
    ticks: async function* (schedule) {
      const pages = pagesOf((cursor) => ask(schedules.listTicks, { schedule, cursor }));
      for await (const page of pages) yield* page.ticks.map(toTick);
    },
  };
}

function toRange({
  from,
  to,
}: Partial<Record<"from" | "to", Moment | undefined>>): Record<"from" | "to", Date | undefined> {
  return { from: toDate("from", from), to: toDate("to", to) };
}

export function makeCalendars({ services: { calendars }, ask, once }: Calls): Calendars {
  return {
    list: async () => (await ask(calendars.list, {})).calendars.map(toCalendar),
    put: async (calendar) => toCalendar(await ask(calendars.put, toWireCalendar(calendar))),
    delete: async (name) => {
      await once(calendars.delete, { name });
    },
  };
}
