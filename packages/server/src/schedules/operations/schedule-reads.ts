/** Operations that show schedules, their ticks and calendars. */
import { AppError } from "../../base/errors.ts";
import { LIST_LIMIT_DEFAULT, LIST_LIMIT_MAX, PREVIEW_TICKS_DEFAULT } from "../../base/limits.ts";
import { IN_NAMESPACE, itself, itsName, operation } from "../../base/operation.ts";
import type { Page } from "../../base/page.ts";
import { checkLimit, page, positionOf, type PageOptions } from "../../base/pages.ts";
import { read } from "../../db/read.ts";
import { withRetry } from "../../db/retry.ts";
import { checkRule } from "../domain/check-rule.ts";
import { compileRule } from "../domain/compile-rule.ts";
import { SKIP_REASONS } from "../domain/decide-ticks.ts";
import { INACTIVE_REASON } from "../domain/inactivity.ts";
import { describeRule } from "../domain/describe-rule.ts";
import { planChange } from "../domain/plan-change.ts";
import type { Calendar, ScheduleRule } from "../domain/rule.ts";
import type {
  SchedulePreview,
  ScheduleView,
  StartView,
  TickView,
} from "../domain/schedule-view.ts";
import { calendarList } from "../store/calendar.ts";
import * as store from "../store/schedule.ts";
import { tickList, tickStarts, type TickRow } from "../store/tick.ts";
import { calendarNotFound } from "../transactions/change-calendars.ts";
import { badSchedule } from "../transactions/check-requests.ts";
import { firstTicksOf, planBackfill, type BackfillRequest } from "../transactions/plan-backfill.ts";
import {
  calendarsOf,
  rowOf,
  SCHEDULE_PAYLOADS,
  scheduleOf,
  viewsOf,
  type ScheduleContext,
} from "./schedule-views.ts";

const DAY_MS = 86_400_000;
const PLAN_MS_DEFAULT = 28 * DAY_MS;
/** More than a person reads through. The count says how many follow. */
const BACKFILL_TICKS_SHOWN = 100;
const STARTS_MAX = 10_000;
const STARTS_OF_ONE_MAX = 1_000;

export interface ScheduleListOptions extends PageOptions {
  readonly namePrefix?: string | undefined;
  readonly source?: string | undefined;
  readonly isPaused?: boolean | undefined;
}

export interface PreviewOptions {
  /** A schedule by name, or a rule that no schedule has yet. */
  readonly of: { readonly name: string } | { readonly rule: unknown };
  /** Default: now. */
  readonly from?: Date | undefined;
  /** Ticks to show. */
  readonly limit?: number | undefined;
  /** In which local times are shown. Default: the rule's own. */
  readonly timeZone?: string | undefined;
}

export interface PlanOptions {
  readonly name: string;
  readonly rule: unknown;
  /** Default: now. */
  readonly from?: Date | undefined;
  /** Default: four weeks later. */
  readonly to?: Date | undefined;
}

const READS = {
  ...IN_NAMESPACE,
  permission: "schedules:read",
  object: "none",
  payloads: "none",
} as const;

export const SCHEDULE_READS = {
  /** By name. */
  scheduleList: operation({
    ...READS,
    payloads: { items: SCHEDULE_PAYLOADS },
    run: async (
      context: ScheduleContext,
      options: ScheduleListOptions,
    ): Promise<Page<ScheduleView>> => {
      const { reads, namespaceId } = context;
      const { limit = LIST_LIMIT_DEFAULT, cursor, ...filter } = options;
      checkLimit(limit, LIST_LIMIT_MAX);
      const list = ["schedules", filter];
      const afterName = positionOf(list, cursor) ?? "";
      const rows = await read(reads, async () => {
        const found = await store.scheduleList(reads, namespaceId, filter, {
          afterName,
          limit: limit + 1,
        });
        return store.scheduleRead(
          reads,
          found.map(({ id }) => id),
        );
      });
      const ordered = rows.toSorted((a, b) => (a.name < b.name ? -1 : 1));
      return page(list, await viewsOf(context, ordered), limit, ({ name }) => name);
    },
  }),
  scheduleGet: operation({
    ...READS,
    object: itself,
    payloads: SCHEDULE_PAYLOADS,
    run: scheduleOf,
  }),
  /** The next ticks. @throws AppError schedule_not_found, invalid_argument */
  schedulePreview: operation({
    ...READS,
    run: async (context: ScheduleContext, options: PreviewOptions): Promise<SchedulePreview> => {
      const { of, from, limit = PREVIEW_TICKS_DEFAULT, timeZone } = options;
      checkLimit(limit, LIST_LIMIT_MAX);
      const row = "name" in of ? await rowOf(context, of.name) : undefined;
      const { rule, calendars } = await checkedRule(
        context,
        row?.rule ?? ("rule" in of ? of.rule : {}),
      );
      const shownZone = timeZone === undefined ? {} : { timeZone };
      if (timeZone !== undefined)
        await checkedRule(context, { at: "2026-01-01T00:00:00Z", timeZone });
      const compiled = compileRule(rule, calendars, row?.id ?? "", context.schedules.kinds);
      const fromMs = from?.getTime() ?? Date.now();
      const ticks = compiled.between(fromMs, Infinity, limit);
      const lastMs = ticks.at(-1)?.nominalMs ?? fromMs;
      return {
        summary: describeRule(rule),
        timeZone: rule.timeZone ?? "UTC",
        ...shownZone,
        ticks,
        skippedTimes: compiled.skippedTimes(fromMs, lastMs, limit),
      };
    },
  }),
  /** What a new rule would change. @throws AppError schedule_not_found, invalid_argument */
  schedulePlan: operation({
    ...READS,
    object: itsName,
    run: async (context: ScheduleContext, { name, rule: value, from, to }: PlanOptions) => {
      const row = await rowOf(context, name);
      const { rule, calendars } = await checkedRule(context, value);
      const fromMs = from?.getTime() ?? Date.now();
      const toMs = to?.getTime() ?? fromMs + PLAN_MS_DEFAULT;
      if (toMs <= fromMs) {
        throw new AppError("invalid_argument", "to must be after from.", { field: "to" });
      }
      const all = calendars.length > 0 ? calendars : await calendarsOf(context, row.rule);
      const plan = planChange({
        oldRule: row.rule,
        newRule: rule,
        calendars: all,
        seed: row.id,
        kinds: context.schedules.kinds,
        fromMs,
        toMs,
        limit: LIST_LIMIT_MAX,
      });
      return { ...plan, summary: describeRule(rule) };
    },
  }),
  /** What a confirmed backfill would run now: the counts, and the first ticks. @throws AppError schedule_not_found, invalid_argument */
  scheduleBackfillPreview: operation({
    ...READS,
    object: itself,
    run: async (
      context: ScheduleContext,
      name: string,
      range: Omit<BackfillRequest, "isConfirmed">,
    ) => {
      const { db, schedules } = context;
      const row = await rowOf(context, name);
      const plan = await withRetry(db, () =>
        planBackfill(db, schedules, row, { ...range, isConfirmed: true }),
      );
      return { ...plan.counts, ticks: firstTicksOf(plan, BACKFILL_TICKS_SHOWN) };
    },
  }),
  /** Newest first. @throws AppError schedule_not_found, invalid_cursor, invalid_argument */
  tickList: operation({
    ...READS,
    run: async (
      context: ScheduleContext,
      options: PageOptions & { readonly schedule: string },
    ): Promise<Page<TickView>> => {
      const { reads } = context;
      const { schedule, limit = LIST_LIMIT_DEFAULT, cursor } = options;
      checkLimit(limit, LIST_LIMIT_MAX);
      const { id } = await rowOf(context, schedule);
      const list = ["ticks", id];
      const before = Number(positionOf(list, cursor) ?? Number.MAX_SAFE_INTEGER);
      const rows = await read(reads, () => tickList(reads, id, before, limit + 1));
      const { items, nextCursor } = page(list, rows, limit, (row) => String(row.number));
      return { items: items.map(tickOf), nextCursor };
    },
  }),
  /** What schedules started lately, newest first, and what they could not start. @param names absent: all that start runs */
  tickStarts: operation({
    ...READS,
    run: async (
      { reads, namespaceId }: ScheduleContext,
      names?: readonly string[],
      deletedName?: string,
    ): Promise<readonly StartView[]> => {
      const wanted = {
        deletedName,
        schedules: names,
        reasonsLeftOut: [...SKIP_REASONS, INACTIVE_REASON],
        limitEach: STARTS_OF_ONE_MAX,
        limit: STARTS_MAX,
      };
      const rows = await read(reads, () => tickStarts(reads, namespaceId, wanted));
      return rows.map((row) => ({
        schedule: row.schedule,
        isDeleted: row.is_deleted,
        nominalAt: row.nominal_at,
        at: row.at,
        jobId: row.job_id ?? undefined,
        reason: row.reason ?? undefined,
        serverName: row.server_name ?? undefined,
        workflowVersion: row.workflow_version ?? undefined,
        nextAt: row.next_at ?? undefined,
        previousAt: row.previous_at ?? undefined,
      }));
    },
  }),
  /** @throws AppError calendar_not_found */
  calendarGet: operation({
    ...READS,
    object: itself,
    run: async ({ db, namespaceId }: ScheduleContext, name: string): Promise<Calendar> => {
      const [calendar] = await withRetry(db, () => calendarList(db, namespaceId, [name]));
      if (calendar === undefined) throw calendarNotFound(name);
      return calendar;
    },
  }),
  calendarList: operation({
    ...READS,
    run: ({ reads, namespaceId }: ScheduleContext) =>
      read(reads, () => calendarList(reads, namespaceId)),
  }),
};

async function checkedRule(
  context: ScheduleContext,
  value: unknown,
): Promise<{ readonly rule: ScheduleRule; readonly calendars: readonly Calendar[] }> {
  const calendars = await calendarsOf(context, value);
  const checked = checkRule(value, { calendars, kinds: context.schedules.kinds });
  if (checked.kind === "problems") throw badSchedule(checked.problems);
  return { rule: checked.rule, calendars };
}

function tickOf(row: TickRow): TickView {
  return {
    outcome: row.outcome,
    cause: row.cause,
    nominalAt: row.nominal_at,
    lastNominalAt: row.last_nominal_at,
    count: row.tick_count,
    isCountExact: row.is_count_exact,
    at: row.at,
    jobId: row.job_id ?? undefined,
    jobState: row.job_state ?? undefined,
    reason: row.reason ?? undefined,
  };
}
