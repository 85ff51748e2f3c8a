/** What `baton torture` attacks: a cluster of its own, or its own workers and their connections to existing servers. */
import { chmod, mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import { PLATFORM } from "@baton/sdk/internal";

import { pidInBackground, stopInBackground } from "../cli/cluster/background-process.ts";
import { addressOf, onFreePorts, usualPlan } from "../cli/cluster/cluster-plan.ts";
import { startCluster, stopCluster } from "../cli/cluster/local-cluster.ts";
import { aDatabaseVictim, type DatabaseVictim } from "./database-victim.ts";
import { aFakeClock, fakeTimeLibrary, type FakeClock } from "./fake-clock.ts";
import type { Victims } from "./faults.ts";
import type { Halt } from "./handler-times.ts";
import { aTcpProxy } from "./tcp-proxy.ts";

export interface TortureSite {
  readonly victims: Victims;
  /** Of the proxies in front of the servers. */
  readonly address: string;
  /** What handlers write down. */
  readonly journals: string;
  /** Times in which processes were halted. */
  readonly halts: readonly Halt[];
  /** Faults that cannot be made here, and why. */
  readonly impossible: readonly string[];
  /** Logs of all processes. */
  readonly logs: string;
  /** @param keepsLogs for a look at what went wrong */
  stop(keepsLogs: boolean): Promise<void>;
}

const SERVER_COUNT = 3;
const WORKER_COUNT = 3;
/** Jobs that sleep until they are cancelled hold many. */
export const SLOTS = 200;
export const TASK_FILE = path.join(
  import.meta.dirname,
  `torture-tasks${path.extname(import.meta.filename)}`,
);
const STOP_MS_MAX = 60_000;
const START_FAILURES_MAX = 10;
const START_AGAIN_MS = 1_000;

/** @param address `host:port` of gRPC, several separated by commas. Absent: a cluster of its own */
export function openTortureSite(address: string | undefined): Promise<TortureSite> {
  return inTemporaryPlace((place) => open(place, address));
}

/** Gives a site its directory, and cleans up after it. */
export async function inTemporaryPlace<Site>(
  openIn: (place: Place) => Promise<Site>,
): Promise<Site & Pick<TortureSite, "stop" | "journals">> {
  const directory = await mkdtemp(path.join(tmpdir(), "baton-torture-"));
  // As root, PostgreSQL's account must be able to pass.
  await chmod(directory, 0o711);
  const journals = path.join(directory, "journals");
  await mkdir(journals);
  const cleanUps: (() => unknown)[] = [];
  const stage = { after: (cleanUp: () => unknown): void => void cleanUps.push(cleanUp) };
  const stop = async (keepsLogs: boolean): Promise<void> => {
    for (const cleanUp of cleanUps.splice(0).reverse()) await cleanUp();
    if (!keepsLogs) await rm(directory, { recursive: true, force: true });
  };
  try {
    return { ...(await openIn({ directory, journals, stage })), journals, stop };
  } catch (error) {
    await stop(true);
    throw error;
  }
}

export interface Place {
  readonly directory: string;
  readonly journals: string;
  readonly stage: { after(cleanUp: () => unknown): void };
}

async function open(
  { directory, journals, stage }: Place,
  address: string | undefined,
): Promise<Omit<TortureSite, "stop" | "journals">> {
  const isOwn = address === undefined;
  const plan = await onFreePorts(
    usualPlan({
      serverCount: isOwn ? SERVER_COUNT : 0,
      workerCount: WORKER_COUNT,
      databaseCount: 0,
    }),
  );
  const servers = plan.servers.map(({ name }) => name);
  const database = isOwn ? await aDatabaseVictim(stage, directory, servers.length) : undefined;
  const targets = (address ?? addressOf(plan)).split(",");
  const serverProxies = await Promise.all(targets.map((target) => aTcpProxy(stage, target)));
  const proxied = serverProxies.map((proxy) => proxy.address).join(",");
  const clocks = await clocksOf(servers, directory);
  const startOnce = async (): Promise<void> => {
    await database?.start();
    await startCluster({
      directory,
      plan,
      databaseUrl: database?.urls[0] ?? "",
      taskFiles: [TASK_FILE],
      slots: SLOTS,
      address: proxied,
      environmentOf: (name) => {
        const url = database?.urls[servers.indexOf(name)];
        return {
          BATON_TORTURE_JOURNALS: journals,
          ...(url !== undefined && { DATABASE_URL: url }),
          ...clocks.get(name)?.environment,
        };
      },
      onStep: () => undefined,
    });
  };
  // A port may be taken for a moment by a connection that goes out: the system chooses any that is free.
  const start = async (): Promise<void> => {
    for (let failureCount = 0; ; failureCount += 1) {
      try {
        return await startOnce();
      } catch (error) {
        if (failureCount === START_FAILURES_MAX) throw error;
        await sleep(START_AGAIN_MS);
      }
    }
  };
  stage.after(() => stopCluster(directory, () => undefined));
  await start();
  const halts: Halt[] = [];
  const haltedAtMs = new Map<number, number>();
  return {
    victims: {
      servers,
      workers: plan.workers.map(({ name }) => name),
      serverProxies,
      database,
      signal: async (name, signal) => {
        const pid = await pidInBackground(directory, name);
        if (pid === undefined) return;
        process.kill(pid, signal);
        if (signal === "SIGSTOP") haltedAtMs.set(pid, Date.now());
        const fromMs = haltedAtMs.get(pid);
        if (signal === "SIGCONT" && fromMs !== undefined) {
          halts.push({ pid, fromMs, toMs: Date.now() });
        }
      },
      stop: async (name) => void (await stopInBackground(directory, name, STOP_MS_MAX)),
      restart: start,
      setClock:
        clocks.size === 0 ? undefined : async (name, seconds) => clocks.get(name)?.set(seconds),
    },
    address: proxied,
    halts,
    impossible: [
      ...(PLATFORM.hasSignals ? [] : ["halting and draining workers, as Windows has no signals"]),
      ...(database === undefined ? [] : impossibleAt(database)),
    ],
    logs: path.join(directory, "logs"),
  };
}

function impossibleAt({ setClock, fillDisk, failWrites }: DatabaseVictim): readonly string[] {
  const hasDiskFault = fillDisk !== undefined || failWrites !== undefined;
  return [
    ...(setClock === undefined ? ["setting clocks, as libfaketime is not installed"] : []),
    ...(hasDiskFault ? [] : ["a full disk, as prlimit is not installed"]),
  ];
}

/** None where libfaketime is missing. */
async function clocksOf(
  names: readonly string[],
  directory: string,
): Promise<ReadonlyMap<string, FakeClock>> {
  const library = fakeTimeLibrary();
  if (library === undefined) return new Map();
  return new Map(
    await Promise.all(
      names.map(async (name) => [name, await aFakeClock(library, directory, name)] as const),
    ),
  );
}
