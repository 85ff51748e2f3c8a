/** Reads schedules as callers see them. */
import { AppError } from "../../base/errors.ts";
import { checkName } from "../../base/names.ts";
import { nullText, omitted, type Payloads } from "../../base/payloads.ts";
import { withRetry } from "../../db/retry.ts";
import { workflowOf } from "../../engine/jobs/domain/job-target.ts";
import type { EngineContext } from "../../engine/context.ts";
import type { InputCheck } from "../../engine/submit/dispatch/input-check.ts";
import { unfitInputs } from "./schedule-inputs.ts";
import type { TickGate } from "../dispatch/tick-gate.ts";
import { zoneWarnings } from "../domain/check-rule.ts";
import { compileRule, type CompiledRule } from "../domain/compile-rule.ts";
import { orRuleFailure } from "../domain/custom-ticks.ts";
import { describeRule } from "../domain/describe-rule.ts";
import type { Calendar } from "../domain/rule.ts";
import type { ScheduleView } from "../domain/schedule-view.ts";
import * as store from "../store/schedule.ts";
import type { ScheduleParts } from "../transactions/advance-schedules.ts";
import { scheduleNotFound } from "../transactions/write-schedule.ts";
import { calendarsFor } from "../transactions/check-requests.ts";

export type ScheduleContext = EngineContext & {
  readonly schedules: ScheduleParts;
  readonly tickGate: TickGate;
  readonly scheduleInputs: InputCheck;
};

/** The origin contains the input once more, and a definition can contain payloads. */
export const SCHEDULE_PAYLOADS = {
  target: { job: { input: nullText }, run: { definition: omitted }, origin: omitted },
} satisfies Payloads<ScheduleView>;

/** @throws AppError schedule_not_found */
export async function scheduleOf(context: ScheduleContext, name: string): Promise<ScheduleView> {
  const [view] = await viewsOf(context, [await rowOf(context, name)]);
  if (view === undefined) throw scheduleNotFound(name);
  return view;
}

/** @throws AppError schedule_not_found */
export async function rowOf(
  { db, namespaceId }: ScheduleContext,
  name: string,
): Promise<store.ScheduleRow> {
  if (checkName("schedule", name) !== undefined) throw scheduleNotFound(name);
  // Not from `reads`: what a call has just changed must show in its answer.
  const row = await withRetry(db, async () => {
    const [found] = await store.scheduleFind(db, namespaceId, [name]);
    return found && (await store.scheduleRead(db, [found.id]))[0];
  });
  if (row === undefined) throw scheduleNotFound(name);
  return row;
}

export function calendarsOf(
  { db, namespaceId }: ScheduleContext,
  rule: unknown,
): Promise<readonly Calendar[]> {
  return withRetry(db, () => calendarsFor(db, namespaceId, rule));
}

export async function viewsOf(
  context: ScheduleContext,
  rows: readonly store.ScheduleRow[],
): Promise<readonly ScheduleView[]> {
  const jobs = rows.map((row) => row.target.job).filter((job) => workflowOf(job) === undefined);
  const tasks = new Set(jobs.map((job) => job.task));
  const [unknownTasks, calendars] = await Promise.all([
    context.lanes.requireTasks(context.namespaceId, tasks),
    calendarsOf(context, rows.find((row) => row.rule.calendars !== undefined)?.rule),
  ]);
  const unfit = await unfitInputs(context, jobs);
  return rows.map((row) =>
    scheduleView(row, compileRule(row.rule, calendars, row.id, context.schedules.kinds), {
      isUnknown: unknownTasks.has(row.target.job.task),
      isUnfit: unfit.has(row.target.job),
    }),
  );
}

function scheduleView(
  row: store.ScheduleRow,
  compiled: CompiledRule,
  { isUnknown, isUnfit }: { readonly isUnknown: boolean; readonly isUnfit: boolean },
): ScheduleView {
  const { running, buffered, handledMs } = store.stateOf(row);
  const found = orRuleFailure(() => compiled.next(Math.max(handledMs, row.paused_until_ms ?? 0)));
  const next = found instanceof AppError ? undefined : found;
  const isStopped = row.paused_ms !== null && row.paused_until_ms === null;
  const { task } = row.target.job;
  const warnings = zoneWarnings(row.rule).map(({ message }) => message);
  if (found instanceof AppError) warnings.push(found.message);
  if (found === undefined) warnings.push("Its rule has no tick left.");
  if (isUnknown) warnings.push(`No worker has registered the task ${JSON.stringify(task)} yet.`);
  // The validator's message can quote the input, which not every reader of a schedule may see.
  if (isUnfit)
    warnings.push(
      `Its input does not fit the schema of the task ${JSON.stringify(task)}, so its jobs will fail.`,
    );
  return {
    id: row.id,
    name: row.name,
    description: row.description ?? undefined,
    rule: row.rule,
    policy: row.policy,
    target: row.target,
    summary: describeRule(row.rule),
    nextAt: next === undefined || isStopped ? undefined : new Date(next.dueMs),
    lastAt: dateOf(row.fired_ms),
    lastSuccessAt: dateOf(row.succeeded_ms),
    failureCount: row.failure_count,
    runningCount: running.length,
    bufferedCount: buffered.length,
    pause: pauseOf(row),
    source:
      row.source === null ? undefined : { name: row.source, version: row.source_version ?? "" },
    createdAt: row.created_at,
    updatedAt: row.updated_at,
    warnings,
  };
}

function pauseOf(row: store.ScheduleRow): ScheduleView["pause"] {
  if (row.paused_ms === null) return undefined;
  return {
    at: new Date(row.paused_ms),
    by: row.paused_by ?? "",
    reason: row.pause_reason ?? undefined,
    until: dateOf(row.paused_until_ms),
  };
}

function dateOf(ms: number | null): Date | undefined {
  return ms === null ? undefined : new Date(ms);
}
