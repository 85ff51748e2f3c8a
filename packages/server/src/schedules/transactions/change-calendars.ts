/** Calendars, and what their changes mean for schedules. */
import { AppError } from "../../base/errors.ts";
import { contentTag, requirePrecondition, type Precondition } from "../../base/precondition.ts";
import { readShape } from "../../base/shape/read-shape.ts";
import type { Database } from "../../db/db.ts";
import { namespaceLock, resourceLock } from "../../engine/store/namespace.ts";
import type { Effects } from "../../engine/transactions/effects.ts";
import { Calendar } from "../domain/rule.ts";
import * as store from "../store/schedule.ts";
import { DUE_NOW } from "./advance-schedules.ts";
import { badSchedule } from "./check-requests.ts";

/** Creates or replaces a calendar; schedules follow it from now on. @throws AppError invalid_argument */
export function putCalendar(
  database: Database,
  namespaceId: number,
  value: unknown,
  precondition: Precondition = {},
): Promise<{ readonly calendar: Calendar; readonly effects: Effects }> {
  const { value: calendar, problems } = readShape(Calendar, value, { path: "calendar" });
  if (calendar === undefined) throw badSchedule(problems);
  return database.transaction(async (tx) => {
    await resourceLock(tx, namespaceId, "calendar", calendar.name);
    const [stored] = await store.calendarList(tx, namespaceId, [calendar.name]);
    requirePrecondition(
      precondition,
      `Calendar ${JSON.stringify(calendar.name)}`,
      stored && contentTag(stored),
    );
    await store.calendarPut(tx, namespaceId, calendar);
    const users = await store.scheduleOfCalendar(tx, namespaceId, calendar.name);
    await store.scheduleRecheck(
      tx,
      users.map(({ id }) => id),
    );
    return { calendar, effects: DUE_NOW };
  });
}

/** @throws AppError calendar_not_found, calendar_in_use */
export function deleteCalendar(
  database: Database,
  namespaceId: number,
  name: string,
): Promise<void> {
  return database.transaction(async (tx) => {
    await namespaceLock(tx, namespaceId);
    const users = await store.scheduleOfCalendar(tx, namespaceId, name);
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
    const deleted = await store.calendarDelete(tx, namespaceId, name);
    if (deleted.length === 0) throw calendarNotFound(name);
  });
}

export function calendarNotFound(name: string): AppError {
  return new AppError("calendar_not_found", `Calendar ${JSON.stringify(name)} not found.`, {
    calendar: name,
  });
}
