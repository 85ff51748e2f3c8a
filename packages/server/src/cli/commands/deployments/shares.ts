/** The commands that release a version to a share of the work. */
import type { Client } from "@baton/sdk";
import type { Command } from "commander";

import { countText } from "../../../base/count-text.ts";
import { usageError } from "../../../base/shell/cli-error.ts";
import { clientCommand, useClient, type ClientFlags } from "../../client.ts";
import { hintText } from "../../output/hint-text.ts";
import { note, writeJson, writeLine, writeView } from "../../output/output.ts";
import { tableText, type Column } from "../../output/table.ts";
import { printable } from "../../output/terminal.ts";
import { agoText } from "../../output/time-text.ts";
import { warn } from "../../output/warnings.ts";

type Answer<Method extends "abort" | "compare"> = Awaited<
  ReturnType<Client["deployments"][Method]>
>;

function versionCommand(name: string, description: string): Command {
  return clientCommand(name, description)
    .argument("<source>", "name of the application")
    .argument("<version>", "its new version or code version");
}

export function shareCommand(): Command {
  return versionCommand("share", "Gives one version a share of the new jobs and runs, as a canary.")
    .argument("<percent>", "0% to 100%, such as 5%")
    .action(async (source: string, version: string, given: string, flags: ClientFlags) => {
      // The sign is required, because 0.5 could mean half of the work.
      if (!/^\d+(?:\.\d+)?%$/.test(given))
        throw usageError(`percent must be like 5%, got ${JSON.stringify(given)}.`);
      const percent = Number.parseFloat(given);
      const { current, hasWorkers } = await useClient(flags, (client) =>
        client.deployments.share(source, version, percent),
      );
      if (flags.json) return writeJson({ source, version, percent, current, hasWorkers });
      note(
        printable(
          `Version ${version} of ${source} gets ${percent}% of the new work${hasWorkers ? "" : " once its workers have started"}. Version ${current} is current, and gets the rest.`,
        ),
      );
    });
}

export function promoteCommand(): Command {
  return versionCommand(
    "promote",
    "Makes the version with the share current, and gives it all work.",
  ).action(async (source: string, version: string, flags: ClientFlags) => {
    const { hasWorkers } = await useClient(flags, (client) =>
      client.deployments.promote(source, version),
    );
    if (flags.json) return writeJson({ source, version, hasWorkers });
    const undo = hintText({ name: "deployments unset-current", operands: [source] }, flags);
    note(
      `Version ${printable(version)} of ${printable(source)} is current, and gets all work. Later deployments do not apply until you promote them, or run: ${undo}`,
    );
    if (!hasWorkers) warn("No worker of this version takes jobs. Start one.");
  });
}

export function abortCommand(): Command {
  return versionCommand(
    "abort",
    "Ends a share, and says when the workers of its version can stop.",
  ).action(async (source: string, version: string, flags: ClientFlags) => {
    const aborted = await useClient(flags, (client) => client.deployments.abort(source, version));
    await (flags.json ? writeView(aborted) : writeLine(abortedText(source, aborted)));
  });
}

export function abortedText(
  source: string,
  { version, runCount, runIds, jobCount }: Answer<"abort">,
): string {
  const head = printable(`Version ${version} of ${source} gets no new work.`);
  if (runCount + jobCount === 0) return `${head} Its workers can stop.`;
  const work = [
    ...(runCount > 0 ? [`${countText(runCount, "run")} that older code may not fit`] : []),
    ...(jobCount > 0 ? [`${countText(jobCount, "job")} whose task the current version lacks`] : []),
  ];
  return [`${head} Keep its workers: it still has ${work.join(" and ")}.`, ...runIds].join("\n  ");
}

export function compareCommand(): Command {
  return clientCommand("compare", "Compares the attempts of an application's versions, by task.")
    .argument("<source>", "name of the application")
    .action(async (source: string, flags: ClientFlags) => {
      const comparison = await useClient(flags, (client) => client.deployments.compare(source));
      if (flags.json) return writeView(comparison);
      const { since, isPartial, rows } = comparison;
      if (rows.length === 0) return note(`No attempt of ${printable(source)} has ended yet.`);
      await writeLine(tableText(COLUMNS, rows));
      if (isPartial) note("Only the newest jobs of the namespace are counted.");
      else if (since) note(`For the jobs created since the share began, ${agoText(since)}.`);
    });
}

const msText = (ms: number | undefined): string => (ms === undefined ? "" : `${ms} ms`);

const COLUMNS: readonly Column<Answer<"compare">["rows"][number]>[] = [
  { head: "TASK", cell: ({ task }) => task },
  { head: "VERSION", cell: ({ version }) => version },
  { head: "ATTEMPTS", cell: ({ attemptCount }) => String(attemptCount), align: "right" },
  {
    head: "FAILED",
    cell: ({ failedCount, attemptCount }) =>
      `${failedCount} (${((100 * failedCount) / attemptCount).toFixed(1)}%)`,
    align: "right",
  },
  { head: "MEDIAN", cell: ({ medianMs }) => msText(medianMs), align: "right" },
  { head: "P95", cell: ({ p95Ms }) => msText(p95Ms), align: "right" },
];
