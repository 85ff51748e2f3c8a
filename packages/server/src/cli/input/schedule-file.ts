/** Schedules and calendars from a file: YAML, JSON, iCalendar, or a module whose tasks or workflows have schedules. */
import { schedulesOf, type Calendar, type ScheduleRequest } from "@baton/sdk";

import type { SpecProblem } from "../../base/names.ts";
import { checkCalendar } from "../../schedules/domain/check-rule.ts";
import { usageError } from "../failure.ts";
import { readShapedFile, refuseProblems, withLines } from "./definitions.ts";
import { CalendarsFile, SchedulesFile, type ScheduleEntry } from "./file-shapes.ts";
import { isModuleFile } from "./input.ts";

export interface ScheduleFile {
  readonly calendars: readonly Calendar[];
  readonly schedules: readonly ScheduleRequest[];
  /** Adds lines to the server's refusal of the schedules. */
  readonly explained: (error: unknown) => unknown;
}

/** @throws CliError invalid_file, file_unreadable; TasksNotLoaded */
export async function readScheduleFile(path: string): Promise<ScheduleFile> {
  if (isModuleFile(path)) {
    const { loadTasks, loadWorkflows } = await import("@baton/tasks");
    const workflows = await loadWorkflows(path);
    const tasks = await loadTasks(path, { mayBeEmpty: workflows.length > 0 });
    return {
      calendars: [],
      schedules: [...tasks, ...workflows].flatMap(schedulesOf),
      explained: (error) => error,
    };
  }
  const { value, placed } = await readShapedFile(path, SchedulesFile, "schedules");
  const { calendars, schedules } = value;
  refuseProblems(
    placed([...calendarProblems(calendars), ...repeatedNames("schedules", schedules)]),
  );
  // The server names the schedule in the message.
  const inFile = ({ field, message }: SpecProblem): SpecProblem => {
    const index = schedules.findIndex(({ name }) =>
      message.startsWith(`schedule ${JSON.stringify(name)}:`),
    );
    return { field: `schedules[${index}].${field}`, message };
  };
  return {
    calendars,
    schedules: schedules.map(requestOf),
    explained: (error) => withLines(error, (problems) => placed(problems.map(inFile))),
  };
}

export function requestOf({
  name,
  description,
  rule,
  policy,
  job,
}: ScheduleEntry): ScheduleRequest {
  return { name, description, ...rule, ...policy, ...job };
}

/** @param name of the calendar of an .ics file @throws CliError invalid_file, file_unreadable */
export async function readCalendarFile(
  path: string,
  name: string | undefined,
): Promise<readonly Calendar[]> {
  if (/\.(?:ics|ical)$/i.test(path) || (path === "-" && name !== undefined)) {
    const { readIcsFile } = await import("../import/ics.ts");
    return [await readIcsFile(path, name)];
  }
  if (name !== undefined)
    throw usageError("--name is for .ics files; other files name their calendars.");
  const { value, placed } = await readShapedFile(path, CalendarsFile, "calendars");
  refuseProblems(placed(calendarProblems(value.calendars)));
  return value.calendars;
}

/** Calendars are saved one by one, so all are checked before. */
function calendarProblems(calendars: readonly Calendar[]): readonly SpecProblem[] {
  const problems = calendars.flatMap((calendar, index) => {
    const checked = checkCalendar(withoutEmptyLists(calendar));
    const inFile = (text: string): string => text.replace(/^calendar/, `calendars[${index}]`);
    return checked.kind === "calendar"
      ? []
      : checked.problems.map(({ field, message }) => ({
          field: inFile(field),
          message: inFile(message),
        }));
  });
  return [...problems, ...repeatedNames("calendars", calendars)];
}

/** As on the wire. */
function withoutEmptyLists(calendar: Calendar): object {
  return Object.fromEntries(
    Object.entries(calendar).filter(([, value]) => !Array.isArray(value) || value.length > 0),
  );
}

/** The second would replace the first. */
function repeatedNames(
  list: string,
  items: readonly { readonly name: string }[],
): readonly SpecProblem[] {
  const seen = new Set<string>();
  return items.flatMap(({ name }, index) => {
    const field = `${list}[${index}].name`;
    const isNew = seen.size < seen.add(name).size;
    return isNew ? [] : [{ field, message: `${field} ${JSON.stringify(name)} is there twice` }];
  });
}
