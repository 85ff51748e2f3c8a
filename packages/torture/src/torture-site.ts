/** What `baton torture` attacks: a cluster of its own, or its own workers and their connections to existing servers. */
import { chmod, mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import { PLATFORM } from "@baton/sdk/internal";
import {
  addressOf,
  onFreePorts,
  startCluster,
  stopInBackground,
  usualPlan,
} from "@baton/server/internal";

import { aDatabaseVictim, type DatabaseVictim } from "./database-victim.ts";
import { aFakeClock, fakeTimeLibrary, type FakeClock } from "./fake-clock.ts";
import type { Victims } from "./faults.ts";
import { HAPROXY, haproxyProgram, STOP_DELAY_MS } from "./herd/haproxy.ts";
import { OutageLog } from "./costs/outages.ts";
import { aTcpProxy } from "./tcp-proxy.ts";
import { VictimProcesses } from "./hurting/victim-processes.ts";

export interface TortureSite {
  readonly victims: Victims;
  /** Of the proxies in front of the servers. */
  readonly address: string;
  /** What handlers write down. */
  readonly journals: string;
  /** The processes of the worker program, if one takes part. */
  readonly programPids: ReadonlySet<number>;
  /** Faults that cannot be made here, and why. */
  readonly impossible: readonly string[];
  /** Logs of all processes. */
  readonly logs: string;
  /** @param keepsLogs for a look at what went wrong */
  stop(keepsLogs: boolean): Promise<void>;
}

const SERVER_COUNT = 3;
const WORKER_COUNT = 3;
/** The slots of each worker. Many are taken by jobs that sleep until they are cancelled. */
export const SLOTS = 200;
export const TASK_FILE = path.join(
  import.meta.dirname,
  `torture-tasks${path.extname(import.meta.filename)}`,
);
/** In the end nothing is left to finish, so the stop delay of a server is not waited for. */
const CLEAN_UP_MS_MAX = 5_000;
/** Above the longest fault. */
const START_MS_MAX = 180_000;
/** Without faults, a start that keeps failing is a mistake, such as a wrong address. */
const FIRST_START_MS_MAX = 30_000;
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
  // Under root, PostgreSQL runs as another user, who must be able to enter this directory.
  await chmod(directory, 0o711);
  const journals = path.join(directory, "journals");
  await mkdir(journals);
  const cleanUps: (() => unknown)[] = [];
  const stage = { after: (cleanUp: () => unknown): void => void cleanUps.push(cleanUp) };
  const cleanUpAll = async (keepsLogs: boolean): Promise<void> => {
    for (const cleanUp of cleanUps.splice(0).reverse()) await cleanUp();
    if (!keepsLogs) await rm(directory, { recursive: true, force: true });
  };
  // A signal and the end of the run can both stop the site. The second must wait for the first, or the process would exit midway.
  let stopping: Promise<void> | undefined;
  const stop = (keepsLogs: boolean): Promise<void> => (stopping ??= cleanUpAll(keepsLogs));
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
  // The worker of another SDK, which test/README.md describes. It is the last of the workers.
  const program = process.env["BATON_TORTURE_WORKER_PROGRAM"] || undefined;
  const plan = await onFreePorts(
    usualPlan({
      serverCount: isOwn ? SERVER_COUNT : 0,
      workerCount: program === undefined ? WORKER_COUNT : WORKER_COUNT + 1,
      databaseCount: 0,
    }),
  );
  const servers = plan.servers.map(({ name }) => name);
  const database = isOwn ? await aDatabaseVictim(stage, directory, servers.length) : undefined;
  const targets = (address ?? addressOf(plan)).split(",");
  const serverProxies = await Promise.all(targets.map((target) => aTcpProxy(stage, target)));
  const proxied = serverProxies.map((proxy) => proxy.address).join(",");
  const clocks = await clocksOf(servers, directory);
  const workers = plan.workers.map(({ name }) => name);
  const programName = workers[WORKER_COUNT];
  const programPids = new Set<number>();
  const start = (names: readonly string[], waitMsMax: number = START_MS_MAX): Promise<void> =>
    patiently(waitMsMax, async () => {
      const started = await startCluster({
        directory,
        plan: {
          ...plan,
          servers: plan.servers.filter(({ name }) => names.includes(name)),
          workers: plan.workers.filter(({ name }) => names.includes(name)),
        },
        databaseUrl: database?.urls[0] ?? "",
        taskFiles: [TASK_FILE],
        slots: SLOTS,
        address: proxied,
        environmentOf: (name) => {
          const url = database?.urls[servers.indexOf(name)];
          return {
            BATON_TORTURE_JOURNALS: journals,
            ...(url !== undefined && { DATABASE_URL: url }),
            // The others stop at once, so that both kinds of stop are tested.
            ...(name === servers[0] && { BATON_STOP_DELAY_MS: String(STOP_DELAY_MS) }),
            ...clocks.get(name)?.environment,
          };
        },
        programOf: (name) => (name === programName ? program : undefined),
        onStep: () => undefined,
      });
      for (const { name, pid } of started)
        if (name === programName && pid !== undefined) programPids.add(pid);
    });
  stage.after(async () => {
    for (const names of [[HAPROXY, ...workers], servers])
      await Promise.all(names.map((name) => stopInBackground(directory, name, CLEAN_UP_MS_MAX)));
  });
  await start([...servers, ...workers], FIRST_START_MS_MAX);
  const outages = new OutageLog(targets.length);
  const processes = new VictimProcesses({ directory, servers, workers, outages, start });
  const haproxy = haproxyProgram();
  const origins = plan.servers.map(({ httpPort }) => `http://127.0.0.1:${httpPort}`);
  return {
    victims: {
      servers,
      workers,
      serverProxies,
      database,
      cluster: isOwn ? { directory, origins, addresses: targets, haproxy, program } : undefined,
      outages,
      signal: (name, signal) => processes.signal(name, signal),
      stop: (name) => processes.stop(name),
      restart: (names) => processes.restart(names),
      isHurt: (name) => processes.isHurt(name),
      recover: async () => {
        await patiently(START_MS_MAX, async () => database?.start());
        await processes.restartCrashed();
      },
      setClock:
        clocks.size === 0 ? undefined : async (name, seconds) => clocks.get(name)?.set(seconds),
    },
    address: proxied,
    programPids,
    impossible: [
      ...(PLATFORM.hasSignals ? [] : ["halting and draining workers, as Windows has no signals"]),
      ...(database === undefined ? [] : impossibleAt(database)),
      ...(isOwn && haproxy === undefined
        ? ["faults behind HAProxy, as haproxy is not installed"]
        : []),
    ],
    logs: path.join(directory, "logs"),
  };
}

/** A start can fail while another fault keeps the database or all servers down, or while an outgoing connection has its port. */
async function patiently(waitMsMax: number, start: () => Promise<unknown>): Promise<void> {
  const endMs = performance.now() + waitMsMax;
  for (;;) {
    try {
      return void (await start());
    } catch (error) {
      if (performance.now() > endMs) throw error;
      await sleep(START_AGAIN_MS);
    }
  }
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
