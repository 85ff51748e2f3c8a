import type { QueueView } from "@baton/sdk";
import { Command } from "commander";

import { clientCommand, useClient, type ClientFlags } from "../../client.ts";
import { writeLine, writeView } from "../../output/output.ts";
import type { Column } from "../../output/table.ts";
import { printable } from "../../output/terminal.ts";
import { agoText } from "../../output/time-text.ts";
import { tableCommand } from "../../resource-commands.ts";

/** `baton queues` */
export function createCommand(): Command {
  return new Command("queues")
    .description("Lists queues, and pauses and resumes them.")
    .addCommand(listCommand(), { isDefault: true })
    .addCommand(pauseCommand())
    .addCommand(resumeCommand());
}

function listCommand(): Command {
  return tableCommand("list", "Lists queues.", {
    read: (client) => client.queues.list(),
    columns: COLUMNS,
    none: "No queues. A queue is created with its first job.",
  });
}

function pauseCommand(): Command {
  return clientCommand(
    "pause",
    "Pauses a queue. Running jobs continue. Creates the queue if it does not exist.",
  )
    .argument("<queue>", "name of the queue")
    .option("--reason <text>", "shown with the queue")
    .action(async (name: string, flags: ClientFlags & { readonly reason?: string }) => {
      const queue = await useClient(flags, (client) => client.queues.pause(name, flags.reason));
      if (flags.json) return writeView(queue);
      await writeLine(
        `Queue ${printable(name)} is paused. Running jobs continue: ${upTo(queue.runningCount)}; ` +
          `waiting: ${upTo(queue.queuedCount)}.`,
      );
    });
}

function resumeCommand(): Command {
  return clientCommand("resume", "Resumes a paused queue.")
    .argument("<queue>", "name of the queue")
    .action(async (name: string, flags: ClientFlags) => {
      const queue = await useClient(flags, (client) => client.queues.resume(name));
      if (flags.json) return writeView(queue);
      await writeLine(
        `Queue ${printable(name)} starts jobs again; waiting: ${upTo(queue.queuedCount)}.`,
      );
    });
}

const COUNT_MAX = 10_000;

const COLUMNS: readonly Column<QueueView>[] = [
  { head: "QUEUE", cell: ({ name }) => name },
  {
    head: "STATE",
    cell: ({ isPaused }) => (isPaused ? "paused" : "open"),
    style: ({ isPaused }) => (isPaused ? "yellow" : "green"),
  },
  { head: "QUEUED", cell: ({ queuedCount }) => upTo(queuedCount), align: "right" },
  { head: "AT A LIMIT", cell: ({ waitingCount }) => upTo(waitingCount), align: "right" },
  { head: "SCHEDULED", cell: ({ scheduledCount }) => upTo(scheduledCount), align: "right" },
  { head: "RUNNING", cell: ({ runningCount }) => upTo(runningCount), align: "right" },
  { head: "OLDEST QUEUED", cell: ({ oldestQueuedAt }) => agoText(oldestQueuedAt) },
  { head: "REASON", cell: ({ pauseReason }) => pauseReason ?? "", isElastic: true },
];

/** Servers count no further. */
function upTo(count: number): string {
  return count >= COUNT_MAX ? `${COUNT_MAX}+` : String(count);
}
