/**
 * Finds the schedule that a line of a crontab already has. Guarantees that a line gets one schedule however often it is imported,
 * and never replaces that of another line.
 *
 * A line is the same if its command, times and variables are, in whichever file. Within one file, it is also the same if only
 * its command is: its times or variables were edited. Schedules remember their files in tags.
 */
import { isDeepStrictEqual } from "node:util";

import type { Schedule } from "@baton/sdk";

import { hashText } from "../../base/hash-text.ts";
import { TAGS_MAX } from "../../base/limits.ts";
import type { ScheduleEntry } from "../../schedules/domain/schedules-file.ts";
import { nameOf } from "./crontab.ts";

const FILE_TAG = "crontab:";
const STDIN_TAG = `${FILE_TAG}stdin`;

/** @param path absolute, with its host; `-` for standard input */
export function fileTagOf(path: string): string {
  const name = path
    .split(/[/\\]/)
    .at(-1)
    ?.replaceAll(/[^\w.-]/g, "")
    .slice(0, 60);
  return path === "-" ? STDIN_TAG : `${FILE_TAG}${name}:${hashText(path).slice(0, 8)}`;
}

/** What matters of a schedule that exists. */
export type Present = Pick<Schedule, "name" | "description" | "rule" | "job" | "source">;

export interface Identified {
  /** In the order of the lines, with their final names and tags. */
  readonly entries: readonly {
    readonly entry: ScheduleEntry;
    readonly stored: Present | undefined;
  }[];
  /** From this file, but no longer in it. */
  readonly left: readonly Present[];
  /**
   * Schedules of other files that no line matches, although they have the command of a new line, or their file has this file's name.
   * The other file may be this one, imported from another machine or directory.
   */
  readonly doubtful: readonly Present[];
}

export interface Origin {
  readonly source: string;
  readonly fileTag: string;
  readonly prefix: string;
  /** Of lines without their own. */
  readonly timeZone: string;
}

/** @param present all schedules whose names start with the prefix */
export function identify(
  lines: readonly ScheduleEntry[],
  present: readonly Present[],
  { source, fileTag, prefix, timeZone }: Origin,
): Identified {
  const own = present.filter((one) => one.source?.name === source && one.job.task === "shell");
  const free = Map.groupBy(own, ({ description }) => description);
  const found = new Map<ScheduleEntry, Present>();
  // This is also true for a schedule without tags, as earlier releases have imported it.
  const isOfFile = (one: Present): boolean => filesOf(one).every((tag) => tag === fileTag);
  const isEqual = (line: ScheduleEntry, one: Present): boolean =>
    hasTimes(line, one) &&
    hasVariables(line, one) &&
    (line.rule.timeZone ?? timeZone) === (one.rule.timeZone ?? "UTC");
  // The strictest test comes first, and sees all lines before the next, so that a loose match cannot take an exact match's schedule.
  const tests: readonly ((line: ScheduleEntry, one: Present) => boolean)[] = [
    (line, one) => isEqual(line, one) && filesOf(one).includes(fileTag),
    (line, one) => isOfFile(one) && hasTimes(line, one) && hasVariables(line, one),
    isEqual,
    (line, one) => isOfFile(one) && hasTimes(line, one),
    (_line, one) => isOfFile(one),
  ];
  for (const test of tests) {
    for (const line of lines.filter((one) => !found.has(one))) {
      const candidates = free.get(line.description) ?? [];
      const at = candidates.findIndex((one) => isNamed(one.name, line.name) && test(line, one));
      const [match] = at < 0 ? [] : candidates.splice(at, 1);
      if (match !== undefined) found.set(line, match);
    }
  }
  const taken = new Set(present.map(({ name }) => name));
  const entries = lines.map((line) => {
    const stored = found.get(line);
    const tags = [...new Set([...(stored === undefined ? [] : filesOf(stored)), fileTag])].slice(
      -TAGS_MAX,
    );
    const name = stored?.name ?? freeName(line.name, taken);
    return { entry: { ...line, name, job: { ...line.job, tags } }, stored };
  });
  const isOfPrefix = ({ name, description = "" }: Present): boolean =>
    isNamed(name, `${prefix}${nameOf(description)}`);
  const unmatched = [...free.values()].flat();
  // Standard input is one file for each prefix. Otherwise an import with the prefix `web` would prune the schedules of `web2`.
  const left = unmatched.filter(
    (one) => filesOf(one).includes(fileTag) && (fileTag !== STDIN_TAG || isOfPrefix(one)),
  );
  const newCommands = new Set(lines.flatMap((line) => (found.has(line) ? [] : [line.description])));
  const isDoubtful = (one: Present): boolean =>
    filesOf(one).some(
      (tag) =>
        tag !== fileTag &&
        (newCommands.has(one.description) || withoutHash(tag) === withoutHash(fileTag)),
    );
  return { entries, left, doubtful: unmatched.filter(isOfPrefix).filter(isDoubtful) };
}

function withoutHash(fileTag: string): string {
  return fileTag.slice(0, fileTag.lastIndexOf(":"));
}

export function filesOf({ job }: Present): readonly string[] {
  return (job.tags ?? []).filter((tag) => tag.startsWith(FILE_TAG));
}

/** Whether a name is the wanted one, or that with numbers. Another prefix makes another set of schedules. */
function isNamed(name: string, wanted: string): boolean {
  return name.startsWith(wanted) && /^(?:-\d+)*$/.test(name.slice(wanted.length));
}

function hasTimes({ rule }: ScheduleEntry, one: Present): boolean {
  const fields = (cron: unknown): string => String(cron).replaceAll(/\s+/g, " ");
  return fields(rule.cron) === fields(one.rule.cron);
}

function hasVariables({ job }: ScheduleEntry, one: Present): boolean {
  return isDeepStrictEqual(
    Reflect.get(Object(job.input), "env"),
    Reflect.get(Object(one.job.input), "env"),
  );
}

function freeName(wanted: string, taken: Set<string>): string {
  let name = wanted;
  for (let count = 2; taken.has(name); count += 1) name = `${wanted}-${count}`;
  taken.add(name);
  return name;
}
