import { setTimeout as sleep } from "node:timers/promises";

import type { Client, WorkerView } from "@baton/sdk";
import { Command } from "commander";

import { clientCommand, useClient, type ClientFlags } from "../../client.ts";
import { countText } from "../../../base/count-text.ts";
import { hintText } from "../../output/hint-text.ts";
import { note, writeLine, writeView } from "../../output/output.ts";
import type { Column } from "../../output/table.ts";
import { commandName, printable, type Style } from "../../output/terminal.ts";
import { agoText } from "../../output/time-text.ts";
import { tableCommand } from "../../resource-commands.ts";
import { CliError } from "../../../base/shell/cli-error.ts";

/** `baton workers` */
export function createCommand(): Command {
  return new Command("workers")
    .description("Lists workers, and drains them.")
    .addCommand(listCommand(), { isDefault: true })
    .addCommand(drainCommand());
}

function listCommand(): Command {
  return tableCommand("list", "Lists workers with their tasks and running jobs.", {
    read: (client) => client.workers(),
    columns: COLUMNS,
    none: `No workers. "${commandName()} worker" starts one.`,
  });
}

interface DrainFlags extends ClientFlags {
  readonly stop?: true;
  readonly reason?: string;
  readonly wait: boolean;
}

function drainCommand(): Command {
  return clientCommand(
    "drain",
    "Drains a worker: assigns it no new jobs and waits for its running jobs to finish.",
  )
    .argument("<worker>", "its name, or its id")
    .option("--stop", "stop the worker when it is drained")
    .option("--reason <text>", "shown with the worker's pause")
    .option("--no-wait", "do not wait")
    .action(async (name: string, flags: DrainFlags) => {
      const { reason, stop: thenStops, wait } = flags;
      await useClient(flags, async (client) => {
        const workers = (await client.workers()).filter(
          (worker) => worker.state !== "gone" && [worker.name, worker.id].includes(name),
        );
        if (workers.length === 0) {
          throw new CliError("worker_not_found", `No connected worker has the name or id ${name}.`);
        }
        // With --stop, the pause names ids. A pause by name would also stop the next process that connects under this name.
        const paused = thenStops === true ? workers.map(({ id }) => id) : [name];
        const pauses = [];
        for (const one of paused) {
          pauses.push(await client.holds.pause("worker", one, { reason, thenStops }));
        }
        if (wait) await drained(client, workers, thenStops === true);
        if (flags.json) return writeView({ items: pauses });
        await writeLine(
          drainedText(name, flags.namespace, { wait, thenStops: thenStops === true }),
        );
      });
    });
}

function drainedText(
  name: string,
  namespace: string,
  { wait, thenStops }: { readonly wait: boolean; readonly thenStops: boolean },
): string {
  const worker = `Worker ${printable(name)}`;
  if (thenStops) {
    return wait
      ? `${worker} has ended. If it has a drain timeout, the jobs that took longer restart elsewhere.`
      : `${worker} is given no new jobs, and ends when it has finished.`;
  }
  const state = wait ? "has finished its jobs, and is given no new ones" : "is given no new jobs";
  return `${worker} ${state}. Resume it: ${hintText({ name: "resume worker", operands: [name] }, { namespace })}`;
}

const LOOK_MS = 500;

/** Waits until these workers run nothing, or have left. @throws CliError drain_ended: one was lost with running jobs */
async function drained(
  client: Client,
  workers: readonly WorkerView[],
  thenStops: boolean,
): Promise<void> {
  const ids = new Set(workers.map(({ id }) => id));
  let busy = workers;
  let told = "";
  for (;;) {
    // The jobs of a failed worker have been reclaimed, so only the previous look shows whether it had any.
    const hadJobs = new Set(busy.filter((one) => one.runningCount > 0).map(({ id }) => id));
    const current = (await client.workers()).filter(({ id }) => ids.has(id));
    const lost = current.find(({ id, health }) => health === "failed" && hadJobs.has(id));
    if (lost !== undefined) {
      throw new CliError(
        "drain_ended",
        `Worker ${printable(lost.name)} was lost before it had finished its jobs. Their attempts count as lost.`,
      );
    }
    busy = current.filter(
      ({ state, runningCount }) => state !== "gone" && (thenStops || runningCount > 0),
    );
    if (busy.length === 0) return;
    const count = busy.reduce((sum, { runningCount }) => sum + runningCount, 0);
    const text = `Waiting for ${countText(count, "job")} …`;
    if (text !== told && count > 0) note(text);
    told = text;
    await sleep(LOOK_MS);
  }
}

const COLUMNS: readonly Column<WorkerView>[] = [
  { head: "WORKER", cell: ({ name }) => name },
  { head: "STATE", cell: stateText, style: ({ state }) => STYLE_OF_STATE[state] },
  {
    head: "SLOTS",
    cell: ({ busySlots, slots }) => `${busySlots}/${slots}`,
    align: "right",
  },
  { head: "QUEUES", cell: ({ queues }) => queues.join(", "), isElastic: true },
  { head: "TASKS", cell: ({ tasks }) => tasks.join(", "), isElastic: true },
  { head: "CODE", cell: ({ codeVersions }) => codeVersionsText(codeVersions), isElastic: true },
  { head: "LABELS", cell: ({ labels }) => pairsText(labels), isElastic: true },
  { head: "PID", cell: ({ pid }) => String(pid), align: "right" },
  { head: "HOST", cell: ({ host }) => host },
  { head: "SEEN", cell: ({ seenAt }) => agoText(seenAt) },
];

/** The worker's state, with its health where that adds something. */
function stateText({ state, health }: WorkerView): string {
  return health === "active" || health === "left" ? state : `${state} (${health})`;
}

const STYLE_OF_STATE: Readonly<Record<WorkerView["state"], Style>> = {
  active: "green",
  paused: "yellow",
  draining: "yellow",
  detached: "red",
  gone: "dim",
};

/** A declared version is the same for all functions of a worker. */
function codeVersionsText(versions: WorkerView["codeVersions"]): string {
  const distinct = new Set(Object.values(versions));
  return distinct.size > 1 ? pairsText(versions) : [...distinct].join("");
}

function pairsText(labels: Readonly<Record<string, string>>): string {
  return Object.entries(labels)
    .map(([key, value]) => `${key}=${value}`)
    .join(", ");
}
