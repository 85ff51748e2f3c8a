import { readGatewayHeaders, withCredential } from "@baton/sdk/internal";
import { Command } from "commander";

import { clientCommand, type ConnectionFlags } from "../client.ts";
import { EXIT } from "../exit-codes.ts";
import { ConductorApi } from "../import/conductor-api.ts";
import { definitionsOfFolder, definitionsOfServer } from "../import/conductor-definitions.ts";
import {
  IMPORT_RESULTS,
  importDefinitions,
  listensToBroker,
  missingSecrets,
  type Imported,
} from "../import/import-conductor.ts";
import type { CrontabFlags } from "../import/import-crontab.ts";
import type { KubernetesFlags } from "../import/import-kubernetes.ts";
import { hintText } from "../output/hint-text.ts";
import { note, writeJson, writeLine } from "../output/output.ts";
import { tableText, type Column } from "../output/table.ts";
import { apiKeyFor } from "../saved-keys.ts";
import { usageError } from "../../base/shell/cli-error.ts";

/** `baton import` */
export function createCommand(): Command {
  return new Command("import")
    .description("Imports schedules and definitions from other schedulers.")
    .addCommand(crontabCommand())
    .addCommand(kubernetesCommand())
    .addCommand(conductorCommand());
}

function crontabCommand(): Command {
  return clientCommand(
    "crontab",
    "Creates a schedule of the task shell for each line of a crontab.",
  )
    .argument("<file>", 'a crontab; "-" is standard input: crontab -l | baton import crontab -')
    .option(
      "--system",
      "lines contain a user, as in /etc/crontab and /etc/cron.d (default: detected)",
    )
    .option("--no-system", "lines contain no user")
    .option("--prefix <text>", "prefix of the schedules' names", "")
    .option(
      "--time-zone <name>",
      "time zone of lines without CRON_TZ (default: that of this machine)",
    )
    .option("--source <name>", "the source that owns the schedules", "crontab")
    .option("--prune", "delete schedules whose lines are no longer in this file")
    .option("--no-prune", "keep such schedules running, even if the import creates new ones")
    .option(
      "--dry-run",
      "only check the file and print the schedules as JSON, for baton schedules apply",
    )
    .action(async (file: string, flags: CrontabFlags) => {
      const { importCrontab } = await import("../import/import-crontab.ts");
      await importCrontab(file, flags);
    });
}

function kubernetesCommand(): Command {
  return clientCommand("kubernetes", "Creates a schedule of the task container for each CronJob.")
    .argument(
      "<files...>",
      'manifests; "-" is standard input: kubectl get cronjobs -o yaml | baton import kubernetes -',
    )
    .option("--prefix <text>", "prefix of the schedules' names", "")
    .option("--time-zone <name>", "time zone of CronJobs without one (default: UTC)")
    .option("--source <name>", "the source that owns the schedules", "kubernetes")
    .option(
      "--dry-run",
      "only check the files and print the schedules as JSON, for baton schedules apply",
    )
    .action(async (files: readonly string[], flags: KubernetesFlags) => {
      const { importKubernetes } = await import("../import/import-kubernetes.ts");
      await importKubernetes(files, flags);
    });
}

interface ConductorFlags extends Pick<ConnectionFlags, "proxy" | "gatewayHeader"> {
  readonly url?: string;
  readonly dir?: string;
  readonly to: string;
  readonly address: string;
  readonly namespace: string;
  readonly dryRun?: true;
  readonly replace?: true;
  readonly runSchedules?: true;
  readonly runHandlers?: true;
  readonly json?: true;
}

function conductorCommand(): Command {
  return clientCommand(
    "conductor",
    "Imports schemas, tasks, workflows, schedules and event handlers from Conductor OSS.",
  )
    .option("--url <url>", "URL of the Conductor API, such as http://conductor:8080/api")
    .option("--dir <folder>", "directory of JSON definitions, instead of a server")
    .option("--to <url>", "HTTP address of the Baton server", "http://localhost:8080")
    .option(
      "--dry-run",
      "only show what would be done, and what each definition needs in order to run",
    )
    .option("--replace", "overwrite existing definitions that differ")
    .option("--run-schedules", "activate imported schedules (default: paused)")
    .option("--run-handlers", "activate imported event handlers of brokers (default: inactive)")
    .action(async (flags: ConductorFlags) => {
      const { url, dir, to, address, namespace } = flags;
      if ((url === undefined) === (dir === undefined)) {
        throw usageError("baton import conductor expects either --url or --dir.");
      }
      const from = url === undefined ? undefined : new ConductorApi(url, {}, flags.proxy);
      const definitions =
        from === undefined ? await definitionsOfFolder(dir ?? "") : await definitionsOfServer(from);
      const apiKey = await apiKeyFor(address);
      const target = new ConductorApi(
        to,
        {
          "baton-namespace": namespace,
          ...withCredential(readGatewayHeaders(flags.gatewayHeader)(), apiKey),
        },
        flags.proxy,
      );
      const results = await importDefinitions(target, definitions, {
        isDryRun: flags.dryRun === true,
        isReplacing: flags.replace === true,
        isRunningSchedules: flags.runSchedules === true,
        isRunningHandlers: flags.runHandlers === true,
      });
      if (results.some(({ result }) => result === "refused")) process.exitCode = EXIT.failed;
      if (flags.json) await writeJson({ items: results });
      else await writeLine(importedText(results, flags.dryRun === true));
      if (flags.runHandlers !== true && definitions.some(listensToBroker)) {
        note(
          "\nNew event handlers of brokers are imported inactive. Save Conductor's answer to GET /api/event in a directory, " +
            "deactivate them in Conductor, and then import that directory with --dir, --run-handlers and --replace.",
        );
      }
      const secrets = from === undefined ? [] : await missingSecrets(from, target);
      if (secrets.length > 0) {
        const commands = secrets
          .map(
            (name) =>
              `\n  ${hintText({ name: "secrets set", operands: [name] }, { namespace })} --only-tasks <tasks>`,
          )
          .join("");
        note(`\nConductor does not export secret values. Set them:${commands}`);
      }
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
