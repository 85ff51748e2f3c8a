import type { DeclaredKind, DeploymentList } from "@baton/sdk";
import { Argument, Command } from "commander";

import { COUNT_MAX } from "../../../base/limits.ts";
import { clientCommand, useClient, type ClientFlags } from "../../client.ts";
import { hintText } from "../../output/hint-text.ts";
import { note, writeJson, writeLine, writeView } from "../../output/output.ts";
import { sheetText, tableText, type Column } from "../../output/table.ts";
import { paint, printable, withCommandName } from "../../output/terminal.ts";
import { agoText } from "../../output/time-text.ts";
import { warn } from "../../output/warnings.ts";
import { changeLines } from "./change-text.ts";
import {
  abortCommand,
  abortedText,
  compareCommand,
  promoteCommand,
  shareCommand,
} from "./shares.ts";

const KINDS: readonly DeclaredKind[] = ["task", "limit", "workflow", "subscription", "schedule"];

/** `baton deployments` */
export function createCommand(): Command {
  return new Command("deployments")
    .description("Shows which code is in force, releases versions, and ends overrides.")
    .addCommand(listCommand(), { isDefault: true })
    .addCommand(shareCommand())
    .addCommand(compareCommand())
    .addCommand(promoteCommand())
    .addCommand(abortCommand())
    .addCommand(setCurrentCommand())
    .addCommand(unsetCurrentCommand())
    .addCommand(resetCommand());
}

function listCommand(): Command {
  return clientCommand("list", "Lists manifests, code versions, notes and overrides.").action(
    async (flags: ClientFlags) => {
      const list = await useClient(flags, (client) => client.deployments.list());
      if (flags.json) return writeView(list);
      const blocks = [
        ...list.currentVersions.flatMap((one) => currentTexts(one, flags)),
        ...list.manifests.map(manifestText),
        ...(list.functions.length > 0 ? [tableText(FUNCTION_COLUMNS, list.functions)] : []),
        ...list.notes.map(({ message, command }) => noteText("note:", message, command)),
        ...list.overrides.map(({ message, command, isReset, by = "unknown", at }) =>
          noteText(
            "override:",
            `${message} By ${by}, ${agoText(at)}.`,
            isReset ? "It is reset, and ends with its next worker." : command,
          ),
        ),
        ...list.inactive.map(({ title, since }) =>
          noteText("inactive:", `${title} left the code ${agoText(since)}.`, undefined),
        ),
      ];
      if (blocks.length === 0) return note("No worker has connected.");
      await writeLine(blocks.join("\n\n"));
    },
  );
}

function setCurrentCommand(): Command {
  return clientCommand(
    "set-current",
    "Puts the declarations of one version in force, whichever workers run.",
  )
    .argument("<source>", "name of the application")
    .argument("<version>", "a version or code version with which a worker has connected")
    .action(async (source: string, version: string, flags: ClientFlags) => {
      const { hasWorkers, kept } = await useClient(flags, (client) =>
        client.deployments.setCurrent(source, version),
      );
      if (flags.json) return writeJson({ source, version, hasWorkers, kept });
      const undo = hintText({ name: "deployments unset-current", operands: [source] }, flags);
      note(
        `Version ${printable(version)} of ${printable(source)} is current. Later deployments do not apply until you run: ${undo}`,
      );
      if (kept !== undefined) await writeLine(abortedText(source, kept));
      if (!hasWorkers) warn("No worker of this version takes jobs. Start one.");
    });
}

function unsetCurrentCommand(): Command {
  return clientCommand("unset-current", "Lets the newest running version apply again.")
    .argument("<source>", "name of the application")
    .action(async (source: string, flags: ClientFlags) => {
      const { wasSet } = await useClient(flags, (client) =>
        client.deployments.unsetCurrent(source),
      );
      if (flags.json) return writeJson({ source, wasSet });
      note(
        wasSet
          ? `The newest running version of ${printable(source)} is in force.`
          : `No version of ${printable(source)} was set as current.`,
      );
    });
}

function resetCommand(): Command {
  return clientCommand(
    "reset",
    "Ends an override, or hands a subscription or schedule to the code that declares it.",
  )
    .addArgument(new Argument("<kind>", "what it is").choices(KINDS))
    .argument("<name>", "its name, or the id of a subscription")
    .action(async (kind: DeclaredKind, name: string, flags: ClientFlags) => {
      const { isPending } = await useClient(flags, (client) =>
        client.deployments.reset(kind, name),
      );
      if (flags.json) return writeJson({ kind, name, isPending });
      note(
        `The ${kind} ${printable(name)} ${isPending ? "stays as it is until a worker that declares it connects" : "follows its code"}.`,
      );
    });
}

function currentTexts(
  current: DeploymentList["currentVersions"][number],
  flags: ClientFlags,
): readonly string[] {
  const { source, version, by, at, command, routesWork, shareVersion, sharePercent } = current;
  const head = `Version ${version} of ${source}, set by ${by}, ${agoText(at)}.`;
  return [
    shareVersion === undefined
      ? noteText(
          "current:",
          `${head}${routesWork ? " It gets all new work." : ""} To let the newest running version apply:`,
          command,
        )
      : noteText(
          "current:",
          `${head} Version ${shareVersion} gets ${sharePercent}% of the new work. To compare them:`,
          hintText({ name: "deployments compare", operands: [source] }, flags),
        ),
    ...current.aborted.map((one) => `${paint("yellow", "aborted:")} ${abortedText(source, one)}`),
  ];
}

function manifestText(manifest: DeploymentList["manifests"][number]): string {
  const { source, version, codeVersion, workers, workerCount, differences, differenceCount } =
    manifest;
  const names = workers.map(({ name }) => name);
  if (workerCount > names.length) names.push(`${workerCount - names.length} more`);
  const sheet = sheetText([
    ["application", source || "(no manifest)", "bold"],
    ["version", version || undefined],
    ["code version", codeVersion || undefined],
    ["first seen", agoText(manifest.createdAt)],
    ["workers", names.join(", ") || "none"],
    ["in force for", [...manifest.tasks, ...manifest.workflows].join(", ") || "nothing"],
  ]);
  if (differenceCount === 0) return sheet;
  return [
    `${sheet}\nFrom what is in force to this code:`,
    ...changeLines(differences, differenceCount),
  ].join("\n  ");
}

function noteText(label: string, message: string, command: string | undefined): string {
  const text = `${paint("yellow", label)} ${printable(message)}`;
  return command === undefined ? text : `${text}\n  ${withCommandName(printable(command))}`;
}

function runsText(count: number | undefined): string {
  return count !== undefined && count >= COUNT_MAX ? `${COUNT_MAX}+` : String(count ?? "");
}

const FUNCTION_COLUMNS: readonly Column<DeploymentList["functions"][number]>[] = [
  { head: "FUNCTION", cell: ({ workflow }) => workflow },
  { head: "CODE VERSION", cell: ({ codeVersion }) => codeVersion },
  { head: "WORKERS", cell: ({ workerCount }) => String(workerCount), align: "right" },
  { head: "PINNED RUNS", cell: ({ pinnedCount }) => runsText(pinnedCount), align: "right" },
  {
    head: "RUNS ON ANY VERSION",
    cell: ({ unpinnedCount }) => runsText(unpinnedCount),
    align: "right",
  },
];
