import { Command } from "commander";
import { z } from "zod";

import { useClient, withClientOptions, type ClientFlags } from "../client.ts";
import { EXIT } from "../exit-codes.ts";
import { usageError } from "../failure.ts";
import { ConductorApi } from "../import/conductor-api.ts";
import { definitionsOfFolder, definitionsOfServer } from "../import/conductor-definitions.ts";
import { readCrontab } from "../import/crontab.ts";
import {
  IMPORT_RESULTS,
  importDefinitions,
  missingSecrets,
  type Imported,
} from "../import/import-conductor.ts";
import { decodeUtf8, readInput } from "../input/input.ts";
import { countText } from "../output/count-text.ts";
import { note, writeJson, writeLine } from "../output/output.ts";
import { schedulesText } from "../output/schedule-text.ts";
import { tableText, type Column } from "../output/table.ts";
import { commandName } from "../output/terminal.ts";
import { apiKeyFor } from "../saved-keys.ts";

interface Flags extends ClientFlags {
  readonly system?: true;
  readonly prefix: string;
  readonly timeZone?: string;
  readonly source: string;
  readonly dryRun?: true;
}

/** `baton import` */
export function createCommand(): Command {
  return new Command("import")
    .description("Imports schedules and definitions from other schedulers.")
    .addCommand(crontabCommand())
    .addCommand(conductorCommand());
}

function crontabCommand(): Command {
  return withClientOptions(
    new Command("crontab")
      .description("Creates a schedule of the task shell for each line of a crontab.")
      .argument("<file>", 'a crontab; "-" is standard input: crontab -l | baton import crontab -')
      .option(
        "--system",
        "lines contain a user, as in /etc/crontab and /etc/cron.d (detected automatically there)",
      )
      .option("--prefix <text>", "prefix of the schedules' names", "")
      .option("--time-zone <name>", "time zone of lines without CRON_TZ (default: UTC)")
      .option("--source <name>", "the source that owns the schedules", "crontab")
      .option("--dry-run", "only print the schedules as JSON, for baton schedules apply"),
  ).action(async (file: string, flags: Flags) => {
    const text = decodeUtf8(await readInput(file), file);
    const { schedules, warnings } = readCrontab(text, {
      isSystem: flags.system ?? /^\/etc\/(crontab$|cron\.d\/)/.test(file),
      prefix: flags.prefix,
      timeZone: flags.timeZone,
    });
    for (const warning of warnings) note(warning);
    if (schedules.length === 0) return note(`${file} has no lines to import.`);
    if (flags.dryRun) return writeJson({ schedules: schedules.map(fileEntry) });
    const names = new Set(schedules.map(({ name }) => name));
    const { applied, made } = await useClient(flags, async (client) => {
      const results = await client.schedules.apply(schedules, { source: flags.source });
      return {
        applied: results,
        made: await Promise.all([...names].map((name) => client.schedules.get(name))),
      };
    });
    if (flags.json) return writeJson({ items: applied });
    await writeLine(schedulesText(made));
    const commands = new Set(schedules.map(({ input }) => shellOf(input).command));
    const variables = new Set(schedules.flatMap(({ input }) => Object.keys(shellOf(input).env)));
    const allowed =
      variables.size === 0 ? "" : `BATON_TASKS_SHELL_ENVIRONMENT=${[...variables].join(",")} `;
    note(
      `\n${countText(schedules.length, "schedule")}. They need a worker that may run the shell:\n` +
        `  BATON_TASKS_SHELL_COMMANDS=${[...commands].join(",")} ${allowed}${commandName()} worker`,
    );
  });
}

interface ConductorFlags {
  readonly url?: string;
  readonly dir?: string;
  readonly to: string;
  readonly address: string;
  readonly namespace: string;
  readonly dryRun?: true;
  readonly replace?: true;
  readonly runSchedules?: true;
  readonly json?: true;
}

function conductorCommand(): Command {
  return withClientOptions(
    new Command("conductor")
      .description("Imports tasks, workflows, schedules and event handlers from Conductor OSS.")
      .option("--url <url>", "URL of the Conductor API, such as http://conductor:8080/api")
      .option("--dir <folder>", "directory of JSON definitions, instead of a server")
      .option("--to <url>", "HTTP address of the Baton server", "http://localhost:8080")
      .option(
        "--dry-run",
        "only show what would be done, and what each definition needs in order to run",
      )
      .option("--replace", "overwrite existing definitions that differ")
      .option("--run-schedules", "activate imported schedules (default: paused)"),
  ).action(async (flags: ConductorFlags) => {
    const { url, dir, to, address, namespace } = flags;
    if ((url === undefined) === (dir === undefined)) {
      throw usageError("baton import conductor expects either --url or --dir.");
    }
    const from = url === undefined ? undefined : new ConductorApi(url);
    const definitions =
      from === undefined ? await definitionsOfFolder(dir ?? "") : await definitionsOfServer(from);
    const apiKey = await apiKeyFor(address);
    const target = new ConductorApi(to, {
      "baton-namespace": namespace,
      ...(apiKey !== undefined && { authorization: `Bearer ${apiKey}` }),
    });
    const results = await importDefinitions(target, definitions, {
      isDryRun: flags.dryRun === true,
      isReplacing: flags.replace === true,
      isRunningSchedules: flags.runSchedules === true,
    });
    if (flags.json) await writeJson({ items: results });
    else await writeLine(importedText(results, flags.dryRun === true));
    const secrets = from === undefined ? [] : await missingSecrets(from, target);
    if (secrets.length > 0) {
      const commands = secrets.map((name) => `\n  ${commandName()} secrets set ${name}`).join("");
      note(`\nConductor does not export secret values. Set them:${commands}`);
    }
    if (results.some(({ result }) => result === "refused")) process.exitCode = EXIT.failed;
  });
}

function importedText(results: readonly Imported[], isDryRun: boolean): string {
  const columns: readonly Column<Imported>[] = [
    { head: "KIND", cell: ({ kind }) => kind },
    { head: "NAME", cell: ({ name }) => name },
    { head: "VERSION", cell: ({ version }) => String(version ?? "") },
    {
      head: "RESULT",
      cell: ({ result }) => result,
      style: ({ result }) => (result === "refused" ? "red" : undefined),
    },
    { head: "RUNS", cell: ({ runs }) => runs.replace("_", " ") },
    { head: "REASON", cell: ({ reason }) => reason ?? "" },
  ];
  const counts = IMPORT_RESULTS.map((name) => {
    const count = results.filter(({ result }) => result === name).length;
    return count === 0 ? "" : `${count} ${name}`;
  });
  const summary = counts.filter(Boolean).join(", ") || "nothing to import";
  const needs = results
    .filter((one) => one.needs.length > 0)
    .map((one) => {
      const title = [one.kind, one.name, one.version].join(" ").trim();
      return `${title}:\n${one.needs.map(({ message }) => `  ${message}\n`).join("")}\n`;
    });
  return `${tableText(columns, results)}\n\n${needs.join("")}${isDryRun ? "Nothing was changed: " : ""}${summary}.`;
}

type ImportedLine = ReturnType<typeof readCrontab>["schedules"][number];

/** As `baton schedules apply` reads it. */
function fileEntry({ name, description, cron, timeZone, overlap, catchUp, ...job }: ImportedLine) {
  return { name, description, rule: { cron, timeZone }, policy: { overlap, catchUp }, job };
}

/** What {@link readCrontab} made. */
function shellOf(input: unknown): { readonly command: string; readonly env: object } {
  const { command, env } = z
    .object({ command: z.string(), env: z.record(z.string(), z.string()).default({}) })
    .parse(input);
  return { command, env };
}
