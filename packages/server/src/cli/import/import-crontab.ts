/** `baton import crontab` */
import { hostname } from "node:os";
import path from "node:path";

import type { AppliedSchedule, Client } from "@baton/sdk";

import { useClient, type ClientFlags } from "../client.ts";
import { CliError, usageError } from "../../base/shell/cli-error.ts";
import { refuseProblems } from "../input/definitions.ts";
import { ScheduleEntry } from "../../schedules/domain/schedules-file.ts";
import { readText, STDIN } from "../input/input.ts";
import { requestOf } from "../input/schedule-file.ts";
import { countText } from "../../base/count-text.ts";
import { note, writeJson, writeLine } from "../output/output.ts";
import { schedulesText } from "../output/schedule-text.ts";
import { commandName } from "../output/terminal.ts";
import { warn } from "../output/warnings.ts";
import { filesOf, fileTagOf, identify, type Present } from "./crontab-identity.ts";
import { readCrontab, type CrontabLine } from "./crontab.ts";
import { checkSource, presentSchedules, problemsOf } from "./imported-schedule.ts";

export interface CrontabFlags extends ClientFlags {
  readonly system?: boolean;
  readonly prefix: string;
  readonly timeZone?: string;
  readonly source: string;
  readonly dryRun?: true;
  readonly prune?: boolean;
}

export async function importCrontab(file: string, flags: CrontabFlags): Promise<void> {
  const { prefix, source } = flags;
  checkSource(source);
  const absolute = path.resolve(file);
  const isSystem = flags.system ?? (/\/etc\/crontab$|\/cron\.d\//.test(absolute) || undefined);
  const text = await readText(file);
  // A failed `crontab -l` prints nothing, and `--prune` would then delete every schedule of the file.
  if (flags.prune && text.trim() === "")
    throw new CliError(
      "invalid_file",
      `${file} is empty. To delete all its schedules, import a file that has only a comment.`,
    );
  const { lines, warnings, problems } = readCrontab(text, { isSystem, prefix });
  for (const warning of warnings) warn(warning);
  // If a line that cannot be read were skipped, the import would look complete, and `--prune` would delete that line's schedule.
  refuseProblems(problems.map((problem) => ({ file, ...problem })));
  if (lines.length === 0) note(`${file} has no lines to import.`);
  const fileTag = fileTagOf(file === STDIN ? file : `${hostname()}:${absolute}`);
  const plan = (present: readonly Present[]): Plan => {
    const { entries, left, doubtful } = identify(
      lines.map(({ entry }) => entry),
      present,
      { source, fileTag, prefix, timeZone: flags.timeZone ?? localZone() },
    );
    return {
      entries: entries.map(({ entry, stored }) => withZone(entry, stored, flags)),
      created: entries.flatMap(({ entry, stored }) => (stored === undefined ? entry.name : [])),
      left,
      doubtful,
    };
  };
  const check = ({ entries }: Plan): void =>
    refuseProblems(
      lines.flatMap((line, index) =>
        problemsOf(file, { ...line, entry: entries[index] ?? line.entry }),
      ),
    );
  // A dry run works without a server, so it does not wait for one.
  const connectTimeoutMs = flags.dryRun && 0;
  const present = await useClient(
    flags,
    (client) => presentSchedules(client, prefix),
    connectTimeoutMs,
  ).catch((error: unknown) => {
    // A wrong file is wrong without a server, too.
    check(plan([]));
    // A file without lines needs no server, unless its old schedules are to be deleted.
    if (flags.dryRun === undefined && (lines.length > 0 || flags.prune)) throw error;
    if (lines.length > 0 || flags.prune)
      note(`No schedules were read from ${flags.address}, so names may differ at the import.`);
    return [];
  });
  const planned = plan(present);
  check(planned);
  checkOtherFiles(planned, flags);
  if (flags.prune === undefined) refuseDoubles(planned);
  const pruned = chooseToPrune(planned.left, flags);
  if (flags.dryRun)
    return lines.length === 0 ? undefined : writeJson({ schedules: planned.entries });
  if (lines.length + pruned.length > 0) await apply({ ...planned, left: pruned }, fileTag, flags);
  if (!flags.json && lines.length > 0) note(workerText(lines));
}

interface Plan {
  readonly entries: readonly ScheduleEntry[];
  /** The names of the entries that have no schedule yet. */
  readonly created: readonly string[];
  /** The schedules on the server that an earlier import of this file has made, and whose lines are gone. */
  readonly left: readonly Present[];
  /** The schedules without a line that may stem from this file, imported from another machine or directory. */
  readonly doubtful: readonly Present[];
}

/** An edited file on a fresh CI runner looks like the crontab of a second machine. `--prune` spares that machine's schedules, so both versions would run. */
function checkOtherFiles({ created, doubtful }: Plan, { prune }: CrontabFlags): void {
  if (doubtful.length === 0) return;
  const names = doubtful.map(({ name }) => name).join(", ");
  if (created.length > 0 && prune !== false)
    throw usageError(
      `The import would create ${created.join(", ")}, and leave ${names} running, imported from another machine or path. ` +
        "If that was this crontab, both versions would run, so nothing was changed. " +
        "Delete the old schedules and import again, or set --time-zone if only this machine's time zone differs. " +
        "If it was another crontab, use --no-prune to run both.",
    );
  warn(
    `These schedules have no line in this file, but still run, because they were imported from another machine or path: ${names}. ` +
      "If that was this crontab, delete them.",
  );
}

/** A line whose command was edited looks like one new and one removed line. Both commands would run, so the user must choose. */
function refuseDoubles({ created, left }: Plan): void {
  if (created.length === 0 || left.length === 0) return;
  throw usageError(
    `The import would create ${created.join(", ")}, and leave ${left.map(({ name }) => name).join(", ")} running without a line in this file. ` +
      "If you have edited a command, both versions would run, so nothing was changed. " +
      "Add --prune to delete the schedules without a line, or --no-prune to keep them.",
  );
}

function localZone(): string {
  return Intl.DateTimeFormat().resolvedOptions().timeZone ?? "UTC";
}

/**
 * Cron uses the zone of its machine. A schedule that exists keeps its own zone, or an import from another machine would shift its times.
 * UTC is the default of schedules, so it is stored only if the user has named it.
 */
function withZone(
  entry: ScheduleEntry,
  stored: Present | undefined,
  flags: CrontabFlags,
): ScheduleEntry {
  const given = entry.rule.timeZone ?? flags.timeZone;
  const local = localZone();
  const zone = given ?? (stored === undefined ? local : (stored.rule.timeZone ?? "UTC"));
  if (given === undefined && (zone !== "UTC" || local !== "UTC")) {
    const why =
      stored === undefined ? "the time zone of this machine" : "the time zone of their schedules";
    warn(`Lines without CRON_TZ are in ${zone}, ${why}. Set --time-zone to change that.`);
  }
  return {
    ...entry,
    rule: { ...entry.rule, timeZone: given === undefined && zone === "UTC" ? undefined : zone },
  };
}

/** Prints what happens to each schedule whose line is gone. @returns all of them with `--prune`, and otherwise none */
function chooseToPrune(left: readonly Present[], { prune }: CrontabFlags): readonly Present[] {
  for (const one of left) {
    const start = `The line of the schedule ${one.name} is no longer in this file`;
    if (!prune) warn(`${start}, but it still runs. Add --prune to remove it.`);
    else
      note(
        filesOf(one).length > 1
          ? `${start}. It stays for another file.`
          : `${start}, so the import deletes it.`,
      );
  }
  return prune ? left : [];
}

/** Deletes a schedule, unless another file has its line too. */
async function release(
  client: Client,
  { name }: Present,
  fileTag: string,
): Promise<AppliedSchedule> {
  const stored = await client.schedules.get(name);
  if (filesOf(stored).every((tag) => tag === fileTag)) {
    await client.schedules.delete(name);
    return { name, result: "removed" };
  }
  const { description, rule, policy, job } = stored;
  const tags = job.tags?.filter((tag) => tag !== fileTag);
  const entry = ScheduleEntry.parse({ name, description, rule, policy, job: { ...job, tags } });
  await client.schedules.put(requestOf(entry));
  return { name, result: "updated" };
}

async function apply({ entries, left }: Plan, fileTag: string, flags: CrontabFlags): Promise<void> {
  await useClient(flags, async (client) => {
    const applied = await client.schedules.apply(entries.map(requestOf), { source: flags.source });
    const released: AppliedSchedule[] = [];
    for (const one of left) released.push(await release(client, one, fileTag));
    for (const { name, result } of applied)
      if (result === "newer" || result === "foreign")
        warn(`The schedule ${name} was not changed: another program keeps it.`);
    if (flags.json)
      return writeJson({
        items: [...applied, ...released],
      });
    if (entries.length > 0)
      await writeLine(
        schedulesText(await Promise.all(entries.map(({ name }) => client.schedules.get(name)))),
      );
  });
}

function workerText(lines: readonly CrontabLine[]): string {
  const shells = new Set(lines.map(({ shell }) => shell));
  const variables = new Set(lines.flatMap((line) => line.variables));
  const allowed =
    variables.size === 0 ? "" : `BATON_TASKS_SHELL_ENVIRONMENT=${[...variables].join(",")} `;
  return (
    `\n${countText(lines.length, "schedule")}. They need a worker that may run the shell:\n` +
    `  BATON_TASKS_SHELL_COMMANDS=${[...shells].join(",")} ${allowed}${commandName()} worker`
  );
}
