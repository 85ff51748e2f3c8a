/** Validates requests for schedules against the stored calendars and rules. */
import { AppError } from "../../base/errors.ts";
import type { SpecProblem } from "../../base/names.ts";
import type { Database, Db } from "../../db/db.ts";
import { zoneWarnings } from "../domain/check-rule.ts";
import type { Calendar } from "../domain/rule.ts";
import {
  checkSchedule,
  type CheckedSchedule,
  type ScheduleRequest,
  type ScheduleSpec,
} from "../domain/schedule-spec.ts";
import { calendarList } from "../store/calendar.ts";
import * as store from "../store/schedule.ts";
import type { ScheduleParts } from "./advance-schedules.ts";

/** Where a caller changes schedules. */
export interface ScheduleScope extends ScheduleParts {
  readonly db: Database;
  readonly namespaceId: number;
}

export interface CheckedSpec {
  readonly spec: ScheduleSpec;
  /** Those that the rule may name. */
  readonly calendars: readonly Calendar[];
}

/** @throws AppError invalid_argument, with every problem */
export async function checkIn(
  db: Db,
  scope: ScheduleScope,
  request: ScheduleRequest,
): Promise<CheckedSpec> {
  const calendars = await calendarsFor(db, scope.namespaceId, request.rule);
  const checked = await checkAgainstStored(db, scope, request, calendars);
  if (checked.kind === "problems") throw badSchedule(checked.problems);
  return { spec: checked.spec, calendars };
}

/** @throws AppError invalid_argument, with every problem and the names of the schedules that have them */
export async function checkAll(
  db: Db,
  scope: ScheduleScope,
  requests: readonly ScheduleRequest[],
): Promise<readonly CheckedSpec[]> {
  const problems: SpecProblem[] = [];
  const specs: CheckedSpec[] = [];
  for (const request of requests) {
    const calendars = await calendarsFor(db, scope.namespaceId, request.rule);
    const checked = await checkAgainstStored(db, scope, request, calendars);
    if (checked.kind === "schedule") specs.push({ spec: checked.spec, calendars });
    else {
      const named = checked.problems.map(({ field, message }) => ({
        field,
        schedule: request.name,
        message: `schedule ${JSON.stringify(request.name)}: ${message}`,
      }));
      problems.push(...named);
    }
  }
  if (problems.length > 0) throw badSchedule(problems);
  return specs;
}

/** The stored rule is read only for a request that fails without it. */
async function checkAgainstStored(
  db: Db,
  { kinds, namespaceId }: ScheduleScope,
  request: ScheduleRequest,
  calendars: readonly Calendar[],
): Promise<CheckedSchedule> {
  const checked = checkSchedule(request, calendars, { kinds });
  const abbreviations = checked.kind === "schedule" ? zoneWarnings(checked.spec.rule) : [];
  if (checked.kind === "schedule" && abbreviations.length === 0) return checked;
  if (checked.kind === "problems" && checked.problems.some(({ field }) => field === "name"))
    return checked;
  const found = await store.scheduleFind(db, namespaceId, [request.name]);
  const [row] = await store.scheduleRead(
    db,
    found.map(({ id }) => id),
  );
  // A stored schedule may have an abbreviation as its time zone, and its worker declares it again at each start.
  const stored = zoneWarnings(row?.rule ?? {}).map(({ message }) => message);
  const problems = abbreviations.filter(({ message }) => !stored.includes(message));
  if (problems.length > 0) return { kind: "problems", problems };
  return row === undefined
    ? checked
    : checkSchedule(request, calendars, { kinds, stored: row.rule });
}

/** All calendars of a namespace, if a rule names any: an unknown one is answered with the nearest name. */
export async function calendarsFor(
  db: Db,
  namespaceId: number,
  rule: unknown,
): Promise<readonly Calendar[]> {
  const namesAny = typeof rule === "object" && rule !== null && "calendars" in rule;
  return namesAny ? calendarList(db, namespaceId) : [];
}

/** One error for all that is wrong with a schedule, a rule or a calendar. */
export function badSchedule(problems: readonly SpecProblem[]): AppError {
  const message = problems.map((problem) => problem.message).join("; ");
  return new AppError("invalid_argument", message, { field: problems[0]?.field, problems });
}
