import type { BulkChange, JobState } from "@baton/sdk";
import { Command } from "commander";

import {
  confirmedCount,
  requireScope,
  withScopeOptions,
  type ManyFlags,
} from "../../change-many.ts";
import { clientCommand, useClient, withClientOptions, type ClientFlags } from "../../client.ts";
import {
  filterOf,
  JOB_STATES,
  withFilterOptions,
  type FilterFlags,
} from "../../input/filter-options.ts";
import { note, writeLine, writeView } from "../../output/output.ts";
import { tableText, type Column } from "../../output/table.ts";
import { agoText } from "../../output/time-text.ts";
import { tableCommand } from "../../resource-commands.ts";
import { skippedText } from "../../change-in-bulk.ts";

/** `baton bulk-changes` */
export function createCommand(): Command {
  return new Command("bulk-changes")
    .description(
      "Cancels or redrives any number of jobs in the background, and shows all bulk changes.",
    )
    .addCommand(listCommand(), { isDefault: true })
    .addCommand(beginCommand("cancel", "unfinished", JOB_STATES.slice(0, 4)))
    .addCommand(beginCommand("redrive", "dead", ["dead"]))
    .addCommand(showCommand())
    .addCommand(stopCommand());
}

function listCommand(): Command {
  return tableCommand("list", "Lists the latest 50 bulk changes.", {
    read: (client) => client.bulkChanges.list(),
    columns: COLUMNS,
    none: "No bulk changes.",
  });
}

type BeginFlags = ClientFlags &
  FilterFlags &
  Omit<ManyFlags, "limit"> & { readonly reason?: string };

function beginCommand(
  verb: "cancel" | "redrive",
  kind: string,
  states: readonly JobState[],
): Command {
  const command = new Command(verb)
    .description(`Starts to ${verb} all ${kind} jobs that match a filter.`)
    .option("--reason <text>", "shown with the bulk change");
  withClientOptions(withScopeOptions(withFilterOptions(command, states.length > 1 ? states : [])));
  return command.action((flags: BeginFlags) =>
    useClient(flags, async (client) => {
      requireScope(flags, verb, "a filter");
      const filter = { ...filterOf(flags), states: flags.state ?? states };
      const counted = await confirmedCount(
        client,
        { ...flags, limit: Number.POSITIVE_INFINITY },
        { verb, kind, filter },
      );
      if (counted === undefined) return;
      // Nothing was confirmed, so jobs that have matched since the count must stay as they are.
      if (counted === 0 && !flags.yes) return note(`No ${kind} jobs match.`);
      const change =
        verb === "cancel"
          ? client.bulkChanges.cancel(filter, flags.reason)
          : client.bulkChanges.redrive(filter, flags.reason);
      await print(await change, flags);
    }),
  );
}

function showCommand(): Command {
  return withId(
    "show",
    "Shows the progress of a bulk change, and the jobs that it skipped.",
  ).action(async (id: string, flags: ClientFlags) =>
    print(await useClient(flags, (client) => client.bulkChanges.get(id)), flags),
  );
}

function stopCommand(): Command {
  return withId("stop", "Stops a bulk change. Does not roll back changed jobs.").action(
    async (id: string, flags: ClientFlags) =>
      print(await useClient(flags, (client) => client.bulkChanges.stop(id)), flags),
  );
}

function withId(name: string, description: string): Command {
  return clientCommand(name, description).argument("<id>", "id of the bulk change");
}

async function print(change: BulkChange, flags: ClientFlags): Promise<void> {
  if (flags.json) return writeView(change);
  await writeLine(tableText(COLUMNS, [change]));
  for (const one of change.skipped) await writeLine(`Skipped ${skippedText(one)}`);
}

const COLUMNS: readonly Column<BulkChange>[] = [
  { head: "BULK CHANGE", cell: ({ id }) => id },
  { head: "KIND", cell: ({ kind, isDryRun }) => (isDryRun === true ? `${kind} (dry run)` : kind) },
  { head: "STATE", cell: ({ state }) => state },
  {
    head: "MATCHED",
    cell: ({ matchedCount, isPartial }) => `${matchedCount}${isPartial ? "+" : ""}`,
    align: "right",
  },
  { head: "CHANGED", cell: ({ changedCount }) => String(changedCount), align: "right" },
  { head: "SKIPPED", cell: ({ skippedCount }) => String(skippedCount), align: "right" },
  { head: "STARTED", cell: ({ createdAt }) => agoText(createdAt) },
  { head: "BY", cell: ({ by }) => by },
  { head: "NOTE", cell: ({ error, reason }) => error ?? reason ?? "", isElastic: true },
];
