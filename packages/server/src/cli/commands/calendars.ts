import type { Calendar } from "@baton/sdk";
import { Command } from "commander";

import { clientCommand, useClient, type ClientFlags } from "../client.ts";
import { hintText } from "../output/hint-text.ts";
import type { IcsFlags } from "../import/ics.ts";
import { note, writeJson, writeLine } from "../output/output.ts";
import { sheetText, tableText, type Column } from "../output/table.ts";
import { printable } from "../output/terminal.ts";
import { CliError } from "../../base/shell/cli-error.ts";

/** `baton calendars` */
export function createCommand(): Command {
  return new Command("calendars")
    .description("Manages calendars: days and hours that schedules exclude or are restricted to.")
    .addCommand(listCommand(), { isDefault: true })
    .addCommand(showCommand())
    .addCommand(applyCommand())
    .addCommand(deleteCommand());
}

function listCommand(): Command {
  return clientCommand("list", "Lists calendars.").action(async (flags: ClientFlags) => {
    const calendars = await useClient(flags, (client) => client.calendars.list());
    if (flags.json) return writeJson({ items: calendars });
    if (calendars.length === 0) {
      return note(
        `No calendars. Create them from a file: ${hintText({ name: "calendars apply", operands: ["FILE"] }, flags)}`,
      );
    }
    await writeLine(tableText(COLUMNS, calendars));
  });
}

const COLUMNS: readonly Column<Calendar>[] = [
  { head: "CALENDAR", cell: ({ name }) => name },
  { head: "DAYS", cell: daysText, isElastic: true },
  { head: "HOURS", cell: ({ hours }) => hoursText(hours) ?? "all" },
];

function showCommand(): Command {
  return withName("show", "Shows the days and hours of a calendar.").action(
    async (name: string, flags: ClientFlags) => {
      const calendars = await useClient(flags, (client) => client.calendars.list());
      const calendar = calendars.find((candidate) => candidate.name === name);
      if (calendar === undefined) {
        const message = `Calendar ${JSON.stringify(name)} not found.`;
        throw new CliError("calendar_not_found", message, { calendar: name });
      }
      await (flags.json ? writeJson(calendar) : writeLine(calendarText(calendar)));
    },
  );
}

function applyCommand(): Command {
  return clientCommand(
    "apply",
    "Creates and replaces calendars from a file. Changes apply to schedules immediately.",
  )
    .argument("<file>", 'YAML or JSON with "calendars", an .ics file, or "-"')
    .option("--name <name>", "name of the calendar of an .ics file (default: the name of the file)")
    .option("--encoding <name>", "of the file, such as windows-1252 or utf-16le (default: utf-8)")
    .option("--all-day-only", "leave out the events of an .ics file that have a time of day")
    .action(async (file: string, flags: ClientFlags & IcsFlags) => {
      const { readCalendarFile } = await import("../input/schedule-file.ts");
      const calendars = await readCalendarFile(file, flags);
      const applied = await useClient(flags, async (client) => {
        const items: Calendar[] = [];
        for (const calendar of calendars) items.push(await client.calendars.put(calendar));
        return items;
      });
      if (flags.json) return writeJson({ items: applied });
      if (applied.length === 0) return note(`${file} has no calendars.`);
      await writeLine(tableText(COLUMNS, applied));
    });
}

function deleteCommand(): Command {
  return withName("delete", "Deletes a calendar that no schedule uses.").action(
    async (name: string, flags: ClientFlags) => {
      await useClient(flags, (client) => client.calendars.delete(name));
      await (flags.json
        ? writeJson({ name })
        : writeLine(`Calendar ${printable(name)} is deleted.`));
    },
  );
}

function withName(command: string, description: string): Command {
  return clientCommand(command, description).argument("<calendar>", "name of the calendar");
}

function calendarText(calendar: Calendar): string {
  const { name, dates = [], yearlyDates = [], weekdays = [], hours } = calendar;
  return sheetText([
    ["calendar", name],
    ["dates", dates.length === 0 ? undefined : dates.join("\n")],
    ["every year", yearlyDates.length === 0 ? undefined : yearlyDates.join("\n")],
    ["weekdays", weekdays.length === 0 ? undefined : weekdays.join(", ")],
    ["hours", hoursText(hours)],
  ]);
}

/** Example: `saturday, sunday, 12-25, 2027-03-26`. */
function daysText({ dates = [], yearlyDates = [], weekdays = [] }: Calendar): string {
  const days = [...weekdays, ...yearlyDates, ...dates];
  return days.length === 0 ? "every day" : days.join(", ");
}

/** Hours in a row as one range: `09:00-17:59, 22:00-22:59`. */
function hoursText(hours: readonly number[] = []): string | undefined {
  const sorted = [...new Set(hours)].toSorted((a, b) => a - b);
  const ranges: string[] = [];
  for (const hour of sorted) {
    if (sorted.includes(hour - 1)) continue;
    let last = hour;
    while (sorted.includes(last + 1)) last += 1;
    ranges.push(`${twoDigits(hour)}:00-${twoDigits(last)}:59`);
  }
  return ranges.length === 0 ? undefined : ranges.join(", ");
}

function twoDigits(hour: number): string {
  return String(hour).padStart(2, "0");
}
