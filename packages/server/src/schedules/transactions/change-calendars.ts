/** Calendars, and what their changes mean for schedules. */
import { AppError } from "../../base/errors.ts";
import { contentTag, requirePrecondition, type Precondition } from "../../base/precondition.ts";
import { readShape } from "../../base/shape/read-shape.ts";
import type { Database } from "../../db/db.ts";
import { namespaceLock, resourceLock } from "../../engine/jobs/store/namespace.ts";
import type { Effects } from "../../engine/jobs/transactions/effects.ts";
import { orRuleFailure } from "../domain/custom-ticks.ts";
import { Calendar } from "../domain/rule.ts";
import {
  calendarDelete,
  calendarList,
  calendarPut,
  scheduleOfCalendar,
} from "../store/calendar.ts";
import * as store from "../store/schedule.ts";
import { DUE_NOW, withRules, type LockedSchedule } from "./advance-schedules.ts";
import { badSchedule, type ScheduleScope } from "./check-requests.ts";
import { recordRuleChange } from "./write-schedule.ts";

/** Creates or replaces a calendar; schedules follow it from now on. @throws AppError invalid_argument */
export function putCalendar(
  scope: ScheduleScope,
  value: unknown,
  precondition: Precondition = {},
): Promise<{ readonly calendar: Calendar; readonly effects: Effects }> {
  const { value: calendar, problems } = readShape(Calendar, value, { path: "calendar" });
  if (calendar === undefined) throw badSchedule(problems);
  const { db, namespaceId } = scope;
  return db.transaction(async (tx) => {
    await resourceLock(tx, namespaceId, "calendar", calendar.name);
    const [stored] = await calendarList(tx, namespaceId, [calendar.name]);
    requirePrecondition(
      precondition,
      `Calendar ${JSON.stringify(calendar.name)}`,
      stored && contentTag(stored),
    );
    const users = await scheduleOfCalendar(tx, namespaceId, calendar.name);
    const ids = users.map(({ id }) => id);
    const periodIds = users.flatMap(({ id, hasPeriods }) => (hasPeriods ? id : []));
    // Only an optimisation: the rows of the other schedules need not be read.
    const readIds = users.flatMap(({ id, hasPeriods, catchesUp }) =>
      hasPeriods || catchesUp ? id : [],
    );
    await store.scheduleLock(tx, ids);
    const before = await withRules(tx, scope, await store.scheduleRead(tx, readIds));
    await calendarPut(tx, namespaceId, calendar);
    // A recheck begins anew, and would drop the ticks that a catch-up has not reached yet.
    const behindIds = new Set(before.filter(isBehind).map(({ row }) => row.id));
    await store.scheduleRecheck(tx, [...new Set(ids).difference(behindIds)]);
    const after = new Map((await store.scheduleRead(tx, periodIds)).map((row) => [row.id, row]));
    for (const locked of before) {
      const afterMs = after.get(locked.row.id)?.handled_ms;
      if (afterMs !== undefined)
        await recordRuleChange(tx, locked, store.stateOf(locked.row), afterMs);
    }
    return { calendar, effects: DUE_NOW };
  });
}

function isBehind({ row, compiled }: LockedSchedule): boolean {
  const next = orRuleFailure(() => compiled.next(row.handled_ms));
  return !(next instanceof AppError) && next !== undefined && next.dueMs <= row.now_ms;
}

/** Inactive schedules that name the calendar go with it, because their rules could not be read. @throws AppError calendar_not_found, calendar_in_use */
export function deleteCalendar(
  database: Database,
  namespaceId: number,
  name: string,
): Promise<void> {
  return database.transaction(async (tx) => {
    await namespaceLock(tx, namespaceId);
    const all = await scheduleOfCalendar(tx, namespaceId, name);
    const users = all.filter(({ isActive }) => isActive);
    if (users.length > 0) {
      const names = users.slice(0, 3).map((user) => user.name);
      const more = users.length > 3 ? ` and ${users.length - 3} more` : "";
      const use = users.length === 1 ? "uses" : "use";
      throw new AppError(
        "calendar_in_use",
        `Cannot delete calendar ${JSON.stringify(name)}: ${names.join(", ")}${more} ${use} it.`,
        { calendar: name, schedules: names },
      );
    }
    const inactiveIds = all.map(({ id }) => id);
    await store.scheduleLock(tx, inactiveIds);
    await store.scheduleDelete(tx, inactiveIds);
    const deleted = await calendarDelete(tx, namespaceId, name);
    if (deleted.length === 0) throw calendarNotFound(name);
  });
}

export function calendarNotFound(name: string): AppError {
  return new AppError("calendar_not_found", `Calendar ${JSON.stringify(name)} not found.`, {
    calendar: name,
  });
}
