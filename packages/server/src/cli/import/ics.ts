/** A calendar from the all-day events of an iCalendar file (RFC 5545), as holiday lists are published. */
import path from "node:path";
import { runInNewContext } from "node:vm";

import type { Calendar } from "@baton/sdk";
import ICAL from "ical.js";

import { show } from "../../base/names.ts";
import { isDate, YEAR_END } from "../../base/time/days.ts";
import { reasonOf } from "../../base/error-reason.ts";
import { CALENDAR_DATES_MAX } from "../../base/limits.ts";
import { decodeText, ENCODING_ADVICE } from "../../config/decode-text.ts";
import { readInput } from "../input/input.ts";
import { note } from "../output/output.ts";
import { warn } from "../output/warnings.ts";
import { CliError } from "../../base/shell/cli-error.ts";

/** Some rules that never match keep the library searching. */
const TIMEOUT_MS = 20_000;

export interface IcsFlags {
  /** Default: the name of the file. */
  readonly name?: string;
  readonly encoding?: string;
  readonly allDayOnly?: boolean;
}

function nameOf(file: string): string {
  const { name } = path.parse(file.normalize("NFD"));
  return name.replaceAll(/\p{M}/gu, "").replaceAll(/[^\w.-]+/g, "-");
}

/** @throws CliError invalid_file, file_unreadable */
export async function readIcsFile(
  file: string,
  { name = nameOf(file), encoding = "UTF-8", allDayOnly }: IcsFlags,
): Promise<Calendar> {
  const bytes = await readInput(file);
  let read: IcsDays | undefined;
  try {
    const text = decodeText(bytes, encoding, ENCODING_ADVICE);
    // The context is no sandbox. It is used only because its timeout can interrupt synchronous code.
    runInNewContext(
      "read()",
      { read: () => (read = readIcs(text, allDayOnly)) },
      { timeout: TIMEOUT_MS },
    );
  } catch (cause) {
    throw new CliError(
      "invalid_file",
      `Cannot read ${file} as iCalendar: ${reasonOf(cause)}`,
      { path: file },
      { cause },
    );
  }
  const { dates = [], yearlyDates = [], warnings = [] } = read ?? {};
  for (const warning of warnings) warn(`${file}: ${warning}`);
  if (dates.length + yearlyDates.length === 0)
    throw new CliError("invalid_file", `${file} has no all-day events.`, { path: file });
  const last = dates.at(-1);
  if (last !== undefined && last < `${YEAR_END - 1}`)
    note(`The dates of ${file} end on ${last}. Apply a newer file before then.`);
  return { name, dates, yearlyDates };
}

export interface IcsDays {
  readonly dates: readonly string[];
  readonly yearlyDates: readonly string[];
  readonly warnings: readonly string[];
}

/** Recurring events are expanded as far as schedules tick. @throws Error */
export function readIcs(text: string, skipsTimedEvents = false): IcsDays {
  if (!/^\s*BEGIN:VCALENDAR/i.test(text)) throw new Error("it does not start with BEGIN:VCALENDAR");
  // The library reads a date as a time unless its property says VALUE=DATE.
  const typed = text.replaceAll(
    /^(DTSTART|DTEND|EXDATE|RDATE|RECURRENCE-ID)(?=:\d{8}(?:,|[ \t]*$))/gim,
    "$1;VALUE=DATE",
  );
  const impossible = [...typed.matchAll(/^(?:DTSTART|DTEND)[^:\n]*:(\d{4})(\d\d)(\d\d)/gim)].find(
    ([, ...parts]) => !isDate(parts.join("-")),
  );
  if (impossible !== undefined) throw new Error(`${impossible[0]} is not in the calendar`);
  const parsed: unknown = ICAL.parse(typed.replaceAll(/[ \t]+$/gm, ""));
  const calendars: readonly unknown[] =
    Array.isArray(parsed) && Array.isArray(parsed[0]) ? parsed : [parsed];
  const components = calendars.flatMap((one) =>
    Array.isArray(one) ? new ICAL.Component(one).getAllSubcomponents("vevent") : [],
  );
  const events = components.map((one) => new ICAL.Event(one, { exceptions: [] }));
  const moved = Map.groupBy(
    events.filter((event) => event.isRecurrenceException()),
    ({ uid }) => uid,
  );
  const dates = new Set<string>();
  const yearlyDates = new Set<string>();
  const warnings: string[] = [];
  for (const event of events) {
    const title = show(event.summary ?? "");
    if (String(event.component.getFirstPropertyValue("status")).toUpperCase() === "CANCELLED")
      continue;
    const dayCount = dayCountOf(event);
    if (dayCount === undefined) {
      if (skipsTimedEvents) continue;
      throw new Error(
        `${title} is not an all-day event, and a calendar has only whole days. Make it one, or leave out all such events with --all-day-only.`,
      );
    }
    if ((event.description ?? "").startsWith("Observance"))
      warnings.push("it has observances, which count like public holidays.");
    const replaced = event.isRecurrenceException()
      ? []
      : (moved.get(event.uid) ?? []).map(({ recurrenceId }) => dayOf(recurrenceId));
    if (dayCount === 1 && replaced.length === 0 && isEveryYear(event)) {
      yearlyDates.add(dayOf(event.startDate).slice(5));
      continue;
    }
    for (const start of startsOf(event)) {
      if (replaced.includes(start)) continue;
      for (let day = 0; day < dayCount; day += 1) {
        dates.add(new Date(Date.parse(start) + day * DAY_MS).toISOString().slice(0, 10));
        if (dates.size > CALENDAR_DATES_MAX)
          throw new Error(
            `with ${title}, it has more than ${CALENDAR_DATES_MAX} dates before ${YEAR_END}`,
          );
      }
    }
  }
  return { dates: [...dates].sort(), yearlyDates: [...yearlyDates].sort(), warnings };
}

const DAY_MS = 86_400_000;

function dayOf(time: ICAL.Time): string {
  return time.toString().slice(0, 10);
}

/** The end is exclusive. Outlook writes whole days as midnight to midnight, or to 23:59. */
function dayCountOf(event: ICAL.Event): number | undefined {
  if (!event.component.hasProperty("dtstart")) return undefined;
  const { startDate: start, endDate: end } = event;
  const count = (Date.parse(dayOf(end)) - Date.parse(dayOf(start))) / DAY_MS;
  if (start.isDate) return Math.max(1, count);
  if (start.hour + start.minute > 0) return undefined;
  if (end.hour === 23 && end.minute === 59) return count + 1;
  return end.hour + end.minute === 0 && count > 0 ? count : undefined;
}

/** On the same day, without end or exception, and begun already. */
function isEveryYear({ component, startDate }: ICAL.Event): boolean {
  const rules = component.getAllProperties("rrule").map((rule) => String(rule.getFirstValue()));
  const hasList = component.hasProperty("exdate") || component.hasProperty("rdate");
  return rules.join() === "FREQ=YEARLY" && !hasList && dayOf(startDate) <= new Date().toISOString();
}

function* startsOf(event: ICAL.Event): Generator<string> {
  // The library leaves the first day out of a list of RDATEs.
  if (!event.component.hasProperty("rrule") && !event.component.hasProperty("exdate"))
    yield dayOf(event.startDate);
  if (!event.isRecurring()) return;
  const starts = event.iterator();
  for (let start = starts.next(); start && start.year < YEAR_END; start = starts.next())
    yield dayOf(start);
}
