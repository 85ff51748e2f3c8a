/** Locks, inserts and replaces one schedule. */
import { isDeepStrictEqual } from "node:util";

import { AppError } from "../../base/errors.ts";
import { newJobId } from "../../base/job-id.ts";
import type { Transaction } from "../../db/transaction.ts";
import { namespaceLock } from "../../engine/jobs/store/namespace.ts";
import { mergeEffects, NO_EFFECTS, type Effects } from "../../engine/jobs/transactions/effects.ts";
import { advanceSchedule, type ScheduleState } from "../domain/advance-schedule.ts";
import { compileRule } from "../domain/compile-rule.ts";
import { orRuleFailure } from "../domain/custom-ticks.ts";
import { ruleChangeOf, type RuleChange } from "../domain/periods.ts";
import type { ScheduleRequest } from "../domain/schedule-spec.ts";
import * as store from "../store/schedule.ts";
import {
  advanceLocked,
  advancing,
  DUE_NOW,
  lockSchedules,
  periodsOf,
  still,
  writeSchedules,
  type LockedSchedule,
  type ScheduleChange,
} from "./advance-schedules.ts";
import { checkIn, type CheckedSpec, type ScheduleScope } from "./check-requests.ts";

export type Locked = LockedSchedule<store.ScheduleRow>;

export interface ChangedSchedule {
  readonly id: string;
  readonly effects: Effects;
}

export interface SpecToWrite extends CheckedSpec {
  readonly source?: store.ScheduleSource;
}

/** An inactive schedule of the same name is deleted first. @returns undefined when there is an active schedule of this name */
export async function insert(
  tx: Transaction,
  scope: ScheduleScope,
  { spec, calendars, source }: SpecToWrite,
): Promise<ChangedSchedule | undefined> {
  const { namespaceId, kinds } = scope;
  const id = newJobId(Date.now());
  const compiled = compileRule(spec.rule, calendars, id, kinds);
  const { spreadOffsetMs: spreadMs } = compiled;
  const schedule = { id, namespaceId, spec, spreadMs, source };
  if (!(await store.scheduleInsert(tx, schedule))) {
    const { row: namesake } = (await lockAny(tx, scope, spec.name)) ?? {};
    if (namesake?.inactivity === null) return undefined;
    if (namesake !== undefined) await store.scheduleDelete(tx, [namesake.id]);
    if (!(await store.scheduleInsert(tx, schedule))) return undefined;
  }
  const [row] = await store.scheduleRead(tx, [id]);
  if (row === undefined) throw new Error(`schedule ${id} vanished after it was made`);
  const effects = await writeSchedules(tx, scope, [advanceLocked({ row, compiled })]);
  return { id, effects: mergeEffects([effects, DUE_NOW]) };
}

export async function replace(
  tx: Transaction,
  scope: ScheduleScope,
  locked: Locked,
  { spec, calendars, source }: SpecToWrite,
): Promise<ChangedSchedule> {
  const late = await fireLate(tx, scope, locked);
  const { id, now_ms: nowMs } = late.row;
  const compiled = compileRule(spec.rule, calendars, id, scope.kinds);
  const { spreadOffsetMs: spreadMs } = compiled;
  await store.scheduleReplace(tx, { id, spec, spreadMs, source });

  const { rule, policy, target } = spec;
  const changed = { rule, rule_text: JSON.stringify(rule), policy, target };
  const row = { ...late.row, ...changed, revision: late.row.revision + 1 };
  let change: ScheduleChange;
  if (isDeepStrictEqual(rule, late.row.rule)) {
    change = advanceLocked({ row, compiled });
  } else {
    // The new rule begins now: what it would have done before is no missed tick, and what the old one still had to do is.
    const old = { ...advancing({ ...locked, row: late.row }), isPaused: true };
    const advanced = orRuleFailure(() => advanceSchedule(old));
    const left = advanced instanceof AppError ? still(old.state) : advanced;
    const handledMs = Math.max(left.state.handledMs, nowMs - spreadMs);
    // The period of the first new tick takes in the ticks that the edit skips. Those of a pause are the operator's to backfill.
    const decided = row.paused_ms === null ? old.state : left.state;
    row.rule_change = (await recordRuleChange(tx, locked, decided, handledMs)) ?? null;
    const begun = advanceLocked({ row: { ...row, handled_ms: handledMs }, compiled });
    const reason = row.paused_ms === null ? "edited" : "paused";
    const missed = left.entries.map((entry) =>
      entry.outcome === "skipped" ? { ...entry, reason } : entry,
    );
    const entries = [...missed, ...begun.advance.entries];
    change = { ...begun, row, advance: { ...begun.advance, entries } };
  }
  const effects = await writeSchedules(tx, scope, [change]);
  return { id, effects: mergeEffects([late.effects, effects, DUE_NOW]) };
}

/** @param before the locked schedule with the rule and the calendars that end. See `ruleChangeOf` */
export async function recordRuleChange(
  tx: Transaction,
  before: Locked,
  state: ScheduleState,
  afterMs: number,
): Promise<RuleChange | undefined> {
  const found = orRuleFailure(() => ruleChangeOf(periodsOf(before), state, afterMs));
  const change = found instanceof AppError ? undefined : found;
  await store.scheduleRuleChange(tx, before.row.id, change);
  return change;
}

/** Fires what is due already by the schedule as it is: a change must not swallow it. @returns the row as written */
export async function fireLate(
  tx: Transaction,
  scope: ScheduleScope,
  locked: Locked,
): Promise<{ readonly row: store.ScheduleRow; readonly effects: Effects }> {
  const { row } = locked;
  if ((row.due_ms ?? Infinity) > row.now_ms) return { row, effects: NO_EFFECTS };
  // A schedule whose rule fails must stay open to a repair.
  const change = orRuleFailure(() => advanceLocked(locked));
  if (change instanceof AppError) return { row, effects: NO_EFFECTS };
  const effects = await writeSchedules(tx, scope, [change]);
  const [written] = await store.scheduleRead(tx, [row.id]);
  return { row: written ?? row, effects };
}

/** The active schedule of a name, locked and as it is now. */
export async function requireLocked(
  tx: Transaction,
  scope: ScheduleScope,
  name: string,
): Promise<Locked> {
  const locked = await lockAny(tx, scope, name);
  if (locked?.row.inactivity !== null) throw scheduleNotFound(name);
  return locked;
}

/** The same for an active or an inactive one. */
export async function lockAny(
  tx: Transaction,
  scope: ScheduleScope,
  name: string,
): Promise<Locked | undefined> {
  const [found] = await store.scheduleFind(tx, scope.namespaceId, [name], "all");
  return found && (await lockSchedules(tx, scope, [found.id]))[0];
}

export function scheduleNotFound(name: string): AppError {
  return new AppError("schedule_not_found", `Schedule ${JSON.stringify(name)} not found.`, {
    schedule: name,
  });
}

/**
 * Refuses a schedule of which a calendar was deleted meanwhile: it would keep all others from firing. Comes last in its
 * transaction: a job that starts now may need a new queue, which is made under the same lock on another connection.
 *
 * @throws AppError invalid_argument
 */
export async function keepCalendars(
  tx: Transaction,
  scope: ScheduleScope,
  request: ScheduleRequest,
  { calendars }: CheckedSpec,
): Promise<void> {
  if (calendars.length === 0) return;
  await namespaceLock(tx, scope.namespaceId);
  await checkIn(tx, scope, request);
}
