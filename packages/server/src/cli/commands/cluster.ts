import path from "node:path";

import type { RefusalView, ServerView } from "@baton/sdk";
import { Command } from "commander";

import { loopsText } from "../cluster/loops-text.ts";
import { clientCommand, useClient, type ClientFlags } from "../client.ts";
import { INSTALLATIONS, nextPlan, usualPlan } from "../../local-cluster/cluster-plan.ts";
import { clusterProblems } from "../cluster/cluster-problems.ts";
import { awaitDrained, drainState, drainText } from "../cluster/server-drain.ts";
import { clusterText } from "../cluster/cluster-screen.ts";
import {
  defaultClusterDirectory,
  readPlan,
  startCluster,
  stopCluster,
} from "../../local-cluster/local-cluster.ts";
import { findPrograms, requirePrograms } from "../../local-cluster/database-cluster.ts";
import { requireProxy } from "../../local-cluster/local-proxy.ts";
import { parseDuration, parseInteger, parseOneMore } from "../input/option-values.ts";
import { countText } from "../../base/count-text.ts";
import { note, writeLine, writeView } from "../output/output.ts";
import { tableText, type Column } from "../output/table.ts";
import { forTerminal, printable } from "../output/terminal.ts";
import { agoText } from "../output/time-text.ts";
import { openSteps } from "../run/dev-screen.ts";
import { usageError } from "../../base/shell/cli-error.ts";

interface DrainFlags extends ClientFlags {
  readonly wait?: number;
}

interface DirectoryFlags {
  readonly directory?: string;
}

interface StartFlags extends DirectoryFlags {
  readonly installations: number;
  readonly servers: number;
  readonly workers: number;
  readonly tasks?: readonly string[];
  readonly freePorts?: true;
  readonly full?: true;
  readonly fullIfInstalled?: true;
}

/** What one PostgreSQL with its usual settings has connections for. */
const SERVERS_MAX = 5;
const WORKERS_MAX = 50;

/** `baton cluster` */
export function createCommand(): Command {
  return new Command("cluster")
    .description("Shows cluster status, drains servers, and runs a local cluster.")
    .addCommand(statusCommand(), { isDefault: true })
    .addCommand(stepDownCommand())
    .addCommand(drainCommand())
    .addCommand(undrainCommand())
    .addCommand(startCommand())
    .addCommand(stopCommand());
}

function statusCommand(): Command {
  return clientCommand(
    "status",
    "Shows the servers, the leader, failing or stalled background loops, and any warnings.",
  ).action(async (flags: ClientFlags) => {
    const [servers, workers, refusals, loops] = await useClient(flags, (client) =>
      Promise.all([client.servers(), client.workers(), client.refusals(), client.loops()]),
    );
    const alive = servers.filter(({ isAlive }) => isAlive);
    if (flags.json) return writeView({ servers: alive, refusals, loops });
    await writeLine(tableText(SERVER_COLUMNS, alive));
    const counts = Map.groupBy(workers, ({ health }) => health);
    const text = [...counts].map(([health, { length }]) => `${length} ${health}`).join(", ");
    await writeLine(`Workers: ${text === "" ? "none" : text}.`);
    for (const server of alive) if (server.isDraining) await writeLine(drainText(server));
    if (loops.length > 0) await writeLine(loopsText(loops));
    if (refusals.length > 0) {
      await writeLine("\nRejected in the last day:");
      await writeLine(tableText(REFUSAL_COLUMNS, refusals));
    }
    for (const problem of clusterProblems(alive, loops)) note(`warning: ${problem}`);
  });
}

function stepDownCommand(): Command {
  return clientCommand("step-down", "Makes the leader step down.").action(
    async (flags: ClientFlags) => {
      const leader = await useClient(flags, (client) => client.stepDown());
      if (flags.json) return writeView(leader);
      await writeLine(`${printable(leader.name)} is now the leader, in term ${leader.term ?? 0}.`);
    },
  );
}

function drainCommand(): Command {
  return clientCommand(
    "drain",
    "Drains a server: its workers move to other servers and its readiness check fails.",
  )
    .argument("<server>", "name or id")
    .option(
      "--wait <duration>",
      "wait until the server is safe to stop; exit with 8 if it is not after this time",
      parseDuration,
    )
    .action(async (name: string, { wait, ...flags }: DrainFlags) => {
      const server = await useClient(flags, async (client) => {
        const draining = await client.drainServer(name);
        return wait === undefined ? draining : awaitDrained(client, draining.name, wait);
      });
      if (flags.json) return writeView(server);
      await writeLine(drainText(server));
      if (!server.isDrained) note("To wait until it is safe to stop, add --wait 2m.");
    });
}

function undrainCommand(): Command {
  return clientCommand("undrain", "Returns a drained server to service.")
    .argument("<server>", "name or id")
    .action(async (name: string, flags: ClientFlags) => {
      const server = await useClient(flags, (client) => client.undrainServer(name));
      if (flags.json) return writeView(server);
      await writeLine(`${printable(server.name)} takes workers again.`);
    });
}

const SERVER_COLUMNS: readonly Column<ServerView>[] = [
  { head: "SERVER", cell: ({ name }) => name },
  {
    head: "ROLE",
    cell: (server) =>
      drainState(server) ??
      (server.term === undefined ? "follower" : `leader, term ${server.term}`),
    style: ({ term }) => (term === undefined ? undefined : "green"),
  },
  { head: "GRPC", cell: ({ grpcAddress = "" }) => grpcAddress },
  { head: "HTTP", cell: ({ httpAddress = "" }) => httpAddress },
  { head: "VERSION", cell: ({ version }) => version },
  { head: "WORKERS", cell: ({ workerCount }) => String(workerCount), align: "right" },
  { head: "RENEWED", cell: ({ renewedAt }) => agoText(renewedAt) },
];

/** A refused worker chooses its name, and a long one would push all reasons off the screen. */
const NAME_CHARACTERS_MAX = 64;

const REFUSAL_COLUMNS: readonly Column<RefusalView>[] = [
  { head: "WHO", cell: ({ kind, name }) => `${kind} ${name.slice(0, NAME_CHARACTERS_MAX)}` },
  { head: "LAST", cell: ({ lastAt }) => agoText(lastAt) },
  { head: "TIMES", cell: ({ count }) => String(count), align: "right" },
  { head: "WHY", cell: ({ message }) => message },
];

function startCommand(): Command {
  const command = new Command("start")
    .description("Starts a local cluster in the background, or restarts its missing processes.")
    .option("--servers <n>", "number of servers", parseInteger(1, SERVERS_MAX), 3)
    .option("--workers <n>", "number of workers", parseInteger(0, WORKERS_MAX), 3)
    .option(
      "--tasks <file>",
      "a file with your own tasks for the workers; can be given several times",
      parseOneMore,
    )
    .option("--full", "run three PostgreSQL nodes with Patroni and etcd, for automatic failover")
    .option(
      "--full-if-installed",
      "the same if Patroni, etcd and PostgreSQL are installed, and DATABASE_URL is not set",
    )
    .option(
      "--installations <n>",
      "several installations of this size behind HAProxy or nginx, with a standby for the first",
      parseInteger(1, INSTALLATIONS.length),
      1,
    )
    .option("--free-ports", "use free ports instead of the defaults");
  return withDirectory(command).action(async (flags: StartFlags) => {
    const databaseUrl = process.env["DATABASE_URL"] || undefined;
    if (flags.full === true && databaseUrl !== undefined) {
      throw usageError(
        "--full starts databases of its own. Unset DATABASE_URL, or leave --full out.",
      );
    }
    if (flags.installations > 1 && (flags.full === true || databaseUrl !== undefined))
      throw usageError(
        "--installations starts databases of its own, so it takes neither --full nor DATABASE_URL.",
      );
    const startedAtMs = performance.now();
    const directory = await directoryOf(flags);
    const before = await readPlan(directory);
    const canBeFull = findPrograms() !== undefined;
    // A cluster that has had three nodes needs the programs again. On a single database, it would start without its jobs.
    const wasFull = before !== undefined && before.databases.length > 0;
    const mayBeFull =
      flags.fullIfInstalled && databaseUrl === undefined && flags.installations === 1;
    const isFull = flags.full ?? (mayBeFull === true && (canBeFull || wasFull));
    const usual = usualPlan({
      installationCount: flags.installations,
      serverCount: flags.servers,
      workerCount: flags.workers,
      databaseCount: isFull ? 3 : 0,
    });
    const plan = await nextPlan(before, usual, flags);
    // Checked before the stop, or a missing program would leave the user without any cluster.
    if (plan.databases.length > 0) await requirePrograms();
    if (plan.proxy) requireProxy();
    // The running processes have other names or ports than the new plan.
    if (before !== undefined && plan !== before) await stopWithSteps(directory);
    const steps = openSteps();
    try {
      const processes = await startCluster({
        directory,
        plan,
        databaseUrl,
        taskFiles: flags.tasks ?? [],
        onStep: (step) => steps.begin(step),
      });
      steps.end();
      const startMs = performance.now() - startedAtMs;
      const directoryOption =
        flags.directory === undefined ? "" : ` --directory ${flags.directory}`;
      process.stderr.write(
        forTerminal(
          clusterText({ plan, processes, directory, directoryOption, startMs, canBeFull, before }),
        ),
      );
    } finally {
      steps.end();
    }
  });
}

function stopCommand(): Command {
  return withDirectory(
    new Command("stop").description("Stops the local cluster. Its data is kept."),
  ).action(async (flags: DirectoryFlags) => {
    const count = await stopWithSteps(await directoryOf(flags));
    note(
      count === 0
        ? "No cluster runs here."
        : `Stopped ${countText(count, "process", "processes")}.`,
    );
  });
}

async function stopWithSteps(directory: string): Promise<number> {
  const steps = openSteps();
  const count = await stopCluster(directory, (step) => steps.begin(step));
  steps.end();
  return count;
}

function withDirectory(command: Command): Command {
  return command.option(
    "--directory <directory>",
    "directory for data and logs (default: .baton/cluster)",
  );
}

async function directoryOf({ directory }: DirectoryFlags): Promise<string> {
  return directory === undefined ? defaultClusterDirectory() : path.resolve(directory);
}
