/** Schedules and calendars from a file: YAML, JSON, iCalendar, or a module whose tasks or workflows have schedules. */
import { schedulesOf, type Calendar, type ScheduleRequest } from "@baton/sdk";

import type { SpecProblem } from "../../base/names.ts";
import {
  CalendarsFile,
  SchedulesFile,
  type ScheduleEntry,
} from "../../schedules/domain/schedules-file.ts";
import { readShapedFile, withLines } from "./definitions.ts";
import { isModuleFile } from "./input.ts";
import { usageError } from "../../base/shell/cli-error.ts";
import type { IcsFlags } from "../import/ics.ts";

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
  const inFile = ({
    field,
    message,
    schedule,
  }: SpecProblem & { readonly schedule?: string | undefined }): SpecProblem => {
    const index = schedules.findIndex(({ name }) => name === schedule);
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
  return { name, description, ...rule, ...policy, ...job, isDefinition: true };
}

/** @throws CliError invalid_file, file_unreadable */
export async function readCalendarFile(
  path: string,
  flags: IcsFlags,
): Promise<readonly Calendar[]> {
  const { name, encoding = "UTF-8" } = flags;
  if (/\.(?:ics|ical)$/i.test(path) || (path === "-" && name !== undefined)) {
    const { readIcsFile } = await import("../import/ics.ts");
    return [await readIcsFile(path, flags)];
  }
  if (name !== undefined)
    throw usageError("--name is for .ics files; other files name their calendars.");
  const { value } = await readShapedFile(path, CalendarsFile, "calendars", { encoding });
  return value.calendars;
}
