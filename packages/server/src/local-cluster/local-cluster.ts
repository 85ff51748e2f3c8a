/**
 * A cluster on one machine: servers and workers in the background, on a PostgreSQL that none of them owns. A start begins only what
 * does not run, so it is also how to bring a killed process back.
 */
import { mkdir, readFile, writeFile } from "node:fs/promises";
import path from "node:path";

import { createClient, type Home } from "@baton/sdk";

import { socketUrlOf } from "../db/embedded/answering.ts";
import { defaultDataDirectory } from "../db/embedded/data-directory.ts";
import { startEmbeddedPostgres } from "../db/embedded/embedded.ts";
import { countText } from "../base/count-text.ts";
import { CliError } from "../base/shell/cli-error.ts";
import {
  logFileOf,
  pidInBackground,
  startInBackground,
  stopInBackground,
  type BackgroundProgram,
} from "./background-process.ts";
import {
  addressOf,
  ClusterPlan,
  installationsOf,
  type ClusterServer,
  type ClusterWorker,
} from "./cluster-plan.ts";
import type { ClusterProcess } from "./cluster-process.ts";
import {
  startDatabaseCluster,
  stopDatabaseCluster,
  stopPostgres,
  type DatabaseCluster,
} from "./database-cluster.ts";
import { startInstallationDatabases, stopInstallationDatabases } from "./local-installations.ts";
import { startProxy } from "./local-proxy.ts";
import { isServing, requirePortsOf, untilReady } from "./readiness.ts";

export interface StartClusterOptions {
  readonly directory: string;
  readonly plan: ClusterPlan;
  /** The user's own PostgreSQL. Absent: an embedded one. */
  readonly databaseUrl: string | undefined;
  readonly taskFiles: readonly string[];
  /** Where workers connect. @default all servers of the plan */
  readonly address?: string | undefined;
  /** Slots of each worker. @default 10 */
  readonly slots?: number | undefined;
  /** Variables of a server or worker, besides those of this process. */
  readonly environmentOf?: ((name: string) => Readonly<Record<string, string>>) | undefined;
  /** A program that replaces `baton worker` for this worker. It gets the flags `--name`, `--address` and `--slots`. */
  readonly programOf?: ((name: string) => string | undefined) | undefined;
  readonly onStep: (step: string) => void;
}

/** How long workers get to finish their jobs before they are killed. */
const DRAIN_MS_MAX = 15_000;
/** Above all deadlines inside of a server. */
const SERVER_STOP_MS_MAX = 60_000;

/** Below the data directory of `baton dev`, whose jobs it does not share. */
export async function defaultClusterDirectory(): Promise<string> {
  return path.join(await defaultDataDirectory(), "cluster");
}

/** The plan of a cluster that was started before. */
export async function readPlan(directory: string): Promise<ClusterPlan | undefined> {
  const text = await readFile(planFileOf(directory), "utf8").catch(() => undefined);
  return text === undefined ? undefined : ClusterPlan.parse(JSON.parse(text));
}

/**
 * Starts what does not run, and waits until all is ready.
 *
 * @throws AppError address_in_use, and those of a PostgreSQL that does not start
 * @throws CliError start_failed with the end of the log
 */
export async function startCluster(
  options: StartClusterOptions,
): Promise<readonly ClusterProcess[]> {
  const { directory, plan, onStep } = options;
  await mkdir(path.join(directory, "logs"), { recursive: true });
  await writeFile(planFileOf(directory), `${JSON.stringify(plan, undefined, 2)}\n`);
  const database = await startDatabase(options);
  const environmentOf = ({ name, installation }: ClusterWorker): NodeJS.ProcessEnv => ({
    ...process.env,
    DATABASE_URL: database.url,
    ...(installation !== undefined && database.environmentOf?.(installation)),
    ...options.environmentOf?.(name),
  });

  onStep(`starting ${countText(plan.servers.length, "server")}`);
  const [first, ...others] = plan.servers;
  const servers = [
    // It migrates the schema, for which the others would only wait.
    ...(first === undefined ? [] : [await startServer(directory, first, environmentOf(first))]),
    ...(await Promise.all(
      others.map((server) => startServer(directory, server, environmentOf(server))),
    )),
  ];
  const proxies = plan.proxy
    ? [await startProxy(directory, plan.proxy, plan.servers, await homesOf(plan))]
    : [];
  onStep(`starting ${countText(plan.workers.length, "worker")}`);
  const workers = await Promise.all(
    plan.workers.map((worker) => startWorker(worker, options, environmentOf(worker))),
  );
  return [...database.processes, ...servers, ...proxies, ...workers];
}

/** Without those of installations that only an earlier plan had. */
async function homesOf(plan: ClusterPlan): Promise<readonly Home[]> {
  const client = createClient({ address: addressOf({ servers: plan.servers.slice(0, 1) }) });
  const homes = await client.homes.list().finally(() => client.close());
  return homes.filter(({ installation }) => installationsOf(plan).includes(installation));
}

/** Stops workers, servers and PostgreSQL, in this order. @returns how many processes ran */
export async function stopCluster(
  directory: string,
  onStep: (step: string) => void,
): Promise<number> {
  const plan = await readPlan(directory);
  if (plan === undefined) return 0;
  onStep("stopping the workers");
  const stopAll = async (names: readonly { name: string }[], waitMsMax: number): Promise<number> =>
    (
      await Promise.all(names.map(({ name }) => stopInBackground(directory, name, waitMsMax)))
    ).filter(Boolean).length;
  const workerCount = await stopAll(plan.workers, DRAIN_MS_MAX);
  onStep("stopping the servers");
  const serverCount = await stopAll(
    [...(plan.proxy ? [plan.proxy] : []), ...plan.servers],
    SERVER_STOP_MS_MAX,
  );
  onStep("stopping PostgreSQL");
  if (plan.proxy) return workerCount + serverCount + (await stopInstallationDatabases(directory));
  const databaseCount =
    plan.databases.length > 0
      ? await stopDatabaseCluster(directory, plan.databases)
      : await stopPostgres(path.join(directory, "data", "postgres"));
  return workerCount + serverCount + databaseCount;
}

async function startDatabase({
  directory,
  plan,
  databaseUrl,
  onStep,
}: StartClusterOptions): Promise<DatabaseCluster> {
  if (databaseUrl !== undefined) return { url: databaseUrl, processes: [] };
  if (plan.databases.length > 0) {
    onStep("starting PostgreSQL with Patroni and etcd");
    return startDatabaseCluster(directory, plan.databases);
  }
  onStep("starting PostgreSQL");
  if (plan.proxy) return startInstallationDatabases(directory, plan);
  const postgres = await startEmbeddedPostgres({ dataDirectory: path.join(directory, "data") });
  const { connection, pid, logFile } = postgres;
  return {
    url: socketUrlOf(connection),
    processes: [{ name: "postgres", pid, places: [], logFile, isOld: postgres.isAdopted }],
  };
}

async function startServer(
  directory: string,
  { name, httpPort, grpcPort, metricsPort }: ClusterServer,
  environment: NodeJS.ProcessEnv,
): Promise<ClusterProcess> {
  const places = [
    `http://127.0.0.1:${httpPort}/ui/`,
    `gRPC 127.0.0.1:${grpcPort}`,
    `metrics :${metricsPort}`,
  ];
  const logFile = logFileOf(directory, name);
  const before = await pidInBackground(directory, name);
  if (before !== undefined) {
    // The server may still be starting. `/ready` cannot tell, because it also fails for a running server that was drained.
    const running = { pid: before, logFile, ended: new Promise<never>(() => undefined) };
    // The front page: `/health` answers already while the server migrates.
    await untilReady(running, name, async () => {
      // The server is not a child of this process, so its exit must be polled.
      if ((await pidInBackground(directory, name)) === undefined)
        throw new CliError("start_failed", `${name} has ended. Its log is ${logFile}.`, {
          name,
          logFile,
        });
      return isServing(`http://127.0.0.1:${httpPort}/`);
    });
    return { name, pid: before, places, logFile, isOld: true };
  }
  await requirePortsOf({ name, httpPort, grpcPort });
  const started = await startInBackground(directory, {
    name,
    ...batonProgram([
      "server",
      `--server-name=${name}`,
      `--http-port=${httpPort}`,
      `--grpc-port=${grpcPort}`,
      `--metrics-port=${metricsPort}`,
    ]),
    environment,
  });
  await untilReady(started, name, () => isServing(`http://127.0.0.1:${httpPort}/ready`));
  return { name, pid: started.pid, places, logFile, isOld: false };
}

async function startWorker(
  { name, metricsPort }: ClusterWorker,
  options: StartClusterOptions,
  environment: NodeJS.ProcessEnv,
): Promise<ClusterProcess> {
  const { directory, taskFiles, slots, address = addressOf(options.plan) } = options;
  const places = [`metrics :${metricsPort}`];
  const logFile = logFileOf(directory, name);
  const before = await pidInBackground(directory, name);
  if (before !== undefined) return { name, pid: before, places, logFile, isOld: true };
  const program = options.programOf?.(name);
  const flags = [
    `--name=${name}`,
    `--address=${address}`,
    ...(slots === undefined ? [] : [`--slots=${slots}`]),
  ];
  const tasks = ["--built-in", ...taskFiles.map((file) => `--tasks=${file}`)];
  const started = await startInBackground(directory, {
    name,
    ...(program === undefined
      ? batonProgram(["worker", ...flags, `--metrics-port=${metricsPort}`, ...tasks])
      : { program, arguments: flags }),
    environment,
  });
  const client = createClient({ address, namespace: environment["BATON_NAMESPACE"] || undefined });
  try {
    await untilReady(started, name, async () =>
      (await client.workers()).some(
        (worker) => worker.pid === started.pid && worker.state === "active",
      ),
    );
  } finally {
    client.close();
  }
  return { name, pid: started.pid, places, logFile, isOld: false };
}

/** This command with other arguments. */
function batonProgram(words: readonly string[]): Pick<BackgroundProgram, "program" | "arguments"> {
  const file = process.argv[1];
  if (file === undefined) throw new Error("This process was not started from a file.");
  // Of this process's own options only those that say where modules are: a debugger's port is taken, for example.
  const options = process.execArgv.filter((option) => option.startsWith("--conditions"));
  return { program: process.execPath, arguments: [...options, file, ...words] };
}

function planFileOf(directory: string): string {
  return path.join(directory, "cluster.json");
}
