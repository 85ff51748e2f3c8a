/** What people do to schedules. Each is one transaction that holds the schedule's lock. */
import { isDeepStrictEqual } from "node:util";

import { AppError } from "../../base/errors.ts";
import { newJobId } from "../../base/job-id.ts";
import { readJson } from "../../base/json/exact-json.ts";
import { requirePrecondition, type Precondition } from "../../base/precondition.ts";
import type { Transaction } from "../../db/transaction.ts";
import { mergeEffects, NO_EFFECTS } from "../../engine/jobs/transactions/effects.ts";
import { runTickNow } from "../domain/advance-schedule.ts";
import type { ScheduleRequest, ScheduleSpec } from "../domain/schedule-spec.ts";
import { backfillInsertMany } from "../store/backfill.ts";
import * as store from "../store/schedule.ts";
import { advanceLocked, advancing, DUE_NOW, still, writeSchedules } from "./advance-schedules.ts";
import { checkIn, type ScheduleScope } from "./check-requests.ts";
import { takeGaps } from "./missed-ticks.ts";
import {
  badRange,
  planBackfill,
  type BackfillCounts,
  type BackfillRequest,
} from "./plan-backfill.ts";
import {
  fireLate,
  insert,
  keepCalendars,
  lockAny,
  replace,
  requireLocked,
  scheduleNotFound,
  type ChangedSchedule,
  type Locked,
} from "./write-schedule.ts";

/**
 * Creates a schedule, or gives it a new rule, policy and target.
 *
 * @param options keepsInput: the stored input stays, unless the task changes. pause: applies unless the schedule is paused already
 * @throws AppError invalid_argument, precondition_failed
 */
export function putSchedule(
  scope: ScheduleScope,
  request: ScheduleRequest,
  {
    keepsInput = false,
    pause,
    ...precondition
  }: Precondition & {
    readonly keepsInput?: boolean;
    readonly pause?: PauseRequest | undefined;
  } = {},
): Promise<ChangedSchedule & { readonly isNew: boolean }> {
  return scope.db.transaction(async (tx) => {
    const checked = await checkIn(tx, scope, request);
    const made = await insert(tx, scope, checked);
    const what = `Schedule ${JSON.stringify(request.name)}`;
    if (made !== undefined) requirePrecondition(precondition, what, undefined);
    const replaceStored = async (): Promise<ChangedSchedule> => {
      const stored = await requireLocked(tx, scope, request.name);
      requirePrecondition(precondition, what, stored.row.updated_at.toISOString());
      const { job, run } = stored.row.target;
      const keepsPart = keepsInput || (request.run === undefined && run !== undefined);
      if (job.task !== request.job.task || !keepsPart) return replace(tx, scope, stored, checked);
      // Only the compatibility APIs can state the options of a run. If an edit through another API dropped them, the next tick would start
      // another version or definition.
      const kept = await checkIn(tx, scope, {
        ...request,
        job: keepsInput ? { ...request.job, input: job.input } : request.job,
        run: request.run ?? run,
      });
      return replace(tx, scope, stored, kept);
    };
    const changed = made ?? (await replaceStored());
    const effects = [changed.effects];
    if (pause !== undefined) {
      const locked = await requireLocked(tx, scope, request.name);
      if (locked.row.paused_ms === null)
        effects.push((await pauseLocked(tx, scope, locked, pause)).effects);
    }
    await keepCalendars(tx, scope, request, checked);
    return { id: changed.id, effects: mergeEffects(effects), isNew: made !== undefined };
  });
}

/**
 * Creates a schedule and replaces none: when its name is that of a different one, it gets `otherName`. May be repeated.
 *
 * @throws AppError invalid_argument; change_refused when both names are those of different ones
 */
export function addSchedule(
  scope: ScheduleScope,
  request: ScheduleRequest,
  otherName: string,
): Promise<Pick<ChangedSchedule, "effects"> & { readonly name: string; readonly isNew: boolean }> {
  return scope.db.transaction(async (tx) => {
    // The first name may have become free since the other one was given.
    const hasOther = (await store.scheduleFind(tx, scope.namespaceId, [otherName])).length > 0;
    for (const name of hasOther ? [otherName] : [request.name, otherName]) {
      const checked = await checkIn(tx, scope, { ...request, name });
      const made = await insert(tx, scope, checked);
      if (made !== undefined) return { effects: made.effects, name, isNew: true };
      const { row } = await requireLocked(tx, scope, name);
      if (isDeepStrictEqual(workOf(row), workOf(checked.spec)))
        return { effects: {}, name, isNew: false };
    }
    const message = `Cannot add the schedule: ${JSON.stringify(otherName)} has been changed to something else. Replace or delete it.`;
    throw new AppError("change_refused", message, { schedule: otherName });
  });
}

/** What a schedule does when, in a form that does not depend on how it was stored. */
function workOf({ rule, target: { job } }: Pick<ScheduleSpec, "rule" | "target">): unknown {
  return [JSON.parse(JSON.stringify(rule)), job.task, job.priority ?? 0, readJson(job.input)];
}

/** Deletes a schedule, also an inactive one. Jobs of its ticks go on. @throws AppError schedule_not_found */
export function deleteSchedule(scope: ScheduleScope, name: string): Promise<void> {
  return scope.db.transaction(async (tx) => {
    const locked = await lockAny(tx, scope, name);
    if (locked === undefined) throw scheduleNotFound(name);
    await store.scheduleDelete(tx, [locked.row.id]);
  });
}

export interface PauseRequest {
  readonly by: string;
  readonly reason: string | undefined;
  readonly until: Date | undefined;
}

/** Stops a schedule from starting jobs; running ones go on. @throws AppError schedule_not_found, invalid_argument */
export function pauseSchedule(
  scope: ScheduleScope,
  name: string,
  pause: PauseRequest,
): Promise<ChangedSchedule> {
  return scope.db.transaction(async (tx) =>
    pauseLocked(tx, scope, await requireLocked(tx, scope, name), pause),
  );
}

async function pauseLocked(
  tx: Transaction,
  scope: ScheduleScope,
  locked: Locked,
  { by, reason, until }: PauseRequest,
): Promise<ChangedSchedule> {
  const { id, now_ms: nowMs } = locked.row;
  const untilMs = until?.getTime();
  if (until !== undefined && until.getTime() <= nowMs)
    throw badRange("until", "in the future", until);
  const { row, effects } = await fireLate(tx, scope, locked);
  await store.schedulePause(tx, [{ id, by, reason, untilMs }]);
  const advance = { ...still(store.stateOf(row)), dueMs: untilMs };
  const changed = { ...locked, row: { ...row, revision: row.revision + 1 }, advance };
  return {
    id,
    effects: mergeEffects([effects, await writeSchedules(tx, scope, [changed]), DUE_NOW]),
  };
}

/** Lets a paused schedule start jobs again. What it missed is skipped. @throws AppError schedule_not_found */
export function resumeSchedule(scope: ScheduleScope, name: string): Promise<ChangedSchedule> {
  return scope.db.transaction(async (tx) => {
    const { row, compiled } = await requireLocked(tx, scope, name);
    if (row.paused_ms === null) return { id: row.id, effects: NO_EFFECTS };
    const over = { ...row, paused_until_ms: row.now_ms };
    const effects = await writeSchedules(tx, scope, [advanceLocked({ row: over, compiled })]);
    return { id: row.id, effects: mergeEffects([effects, DUE_NOW]) };
  });
}

/** Starts a job of a schedule now, whatever its rule and policies say. @throws AppError schedule_not_found */
export function runSchedule(
  scope: ScheduleScope,
  name: string,
): Promise<ChangedSchedule & { readonly jobId: string }> {
  return scope.db.transaction(async (tx) => {
    const locked = await requireLocked(tx, scope, name);
    const { row } = locked;
    const { state, started } = runTickNow(advancing(locked));
    const advance = { ...still(state), started, dueMs: row.due_ms ?? undefined };
    const effects = await writeSchedules(tx, scope, [{ ...locked, advance }]);
    return { id: row.id, jobId: started[0]?.jobId ?? "", effects };
  });
}

/**
 * Runs the ticks of a past range that `planBackfill` chooses, each by the rule that was in force then.
 *
 * @throws AppError schedule_not_found, invalid_argument
 */
export function backfillSchedule(
  scope: ScheduleScope,
  name: string,
  request: BackfillRequest,
): Promise<ChangedSchedule & BackfillCounts> {
  return scope.db.transaction(async (tx) => {
    const { row } = await requireLocked(tx, scope, name);
    const { counts, rules, ranges } = await planBackfill(tx, scope, row, request);
    await backfillInsertMany(
      tx,
      row.id,
      ranges.map((range) => ({ ...range, id: newJobId(row.now_ms) })),
    );
    const { from, to } = request;
    await takeGaps(tx, row.id, rules, { fromMs: from.getTime(), toMs: to.getTime() });
    return { id: row.id, ...counts, effects: DUE_NOW };
  });
}
