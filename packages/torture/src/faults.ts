/** The faults of processes, networks, clocks and disks, and the plan of their order, which follows from the seed alone. */
import { setTimeout as sleep } from "node:timers/promises";

import { PLATFORM } from "@baton/sdk/internal";

import type { DatabaseVictim } from "./database-victim.ts";
import type { OutageLog } from "./costs/outages.ts";
import { randomOf, shuffled } from "./random.ts";
import type { TcpProxy } from "./tcp-proxy.ts";

/** What may be hurt. */
export interface Victims {
  /** Names of processes that may be killed and halted. */
  readonly servers: readonly string[];
  readonly workers: readonly string[];
  /** In front of each server. */
  readonly serverProxies: readonly TcpProxy[];
  /** Absent: it is left alone. */
  readonly database: DatabaseVictim | undefined;
  /** Absent: the servers are the user's. */
  readonly cluster: OwnCluster | undefined;
  /** `signal`, `stop` and `restart` write to it. */
  readonly outages: OutageLog;
  signal(name: string, signal: NodeJS.Signals): Promise<void>;
  /** Asks a process to stop, and resolves when it is gone. */
  stop(name: string): Promise<void>;
  /** Starts these processes again, unless they run. @default all that were killed or stopped */
  restart(names?: readonly string[]): Promise<void>;
  /** Whether a fault has killed, stopped or halted this process, and is not over. */
  isHurt(name: string): boolean;
  /** Starts the database again, and the processes that have ended by themselves. Those that another fault has ended stay down. */
  recover(): Promise<void>;
  /** Sets a server's clock this number of seconds ahead of the real time. Absent: it cannot be set here. */
  readonly setClock: ((name: string, seconds: number) => Promise<void>) | undefined;
}

/** Servers that the torture has started, and may reach without their proxies. */
export interface OwnCluster {
  readonly directory: string;
  /** `http://host:port` of each server. */
  readonly origins: readonly string[];
  /** `host:port` of each server's gRPC. */
  readonly addresses: readonly string[];
  /** The HAProxy executable, or undefined if HAProxy is not installed. */
  readonly haproxy: string | undefined;
  /** The executable of another SDK's worker, if one takes part. */
  readonly program: string | undefined;
}

export interface Fault {
  readonly kind: string;
  /** Chooses the victim, modulo the number of candidates. */
  readonly index: number;
  readonly lastsMs: number;
  /** Before it begins. */
  readonly afterMs: number;
  /** A fault that needs a long preparation calls it when that is done, so that it is timed from then. */
  readonly onPrepared?: () => void;
}

/** What makes a kind of fault happen, and resolves when it is over. @returns what it has measured, if anything */
type Inflict = (fault: Fault) => Promise<string | void>;

/** What a fault hurts. Faults overlap only if they have no part in common. */
export type Part =
  | "servers"
  | "workers"
  | "database"
  | "network of the servers"
  | "network of the database"
  | "clocks of the servers";

export interface FaultKind {
  readonly parts: readonly Part[];
  readonly inflict: Inflict;
}

/** By name. */
export type Faults = ReadonlyMap<string, FaultKind>;
export type Kinds = readonly (readonly [name: string, kind: FaultKind])[];

/** Ends a fault that lasts. */
type End = () => unknown;

/** Above the leases of workers (7 s) and of servers. */
const LONG_HALT_MS = 10_000;
/** Below the leases of workers and of servers. */
const SHORT_HALT_MS_MAX = 2_000;
const DELAY_MS = 100;
/** Just above a worker's lease, a usual failover of a managed database, and the longest stall that must repeat no job. */
const STALLS_MS = [8_000, 30_000, 120_000];
/** Shorter stalls are always planned, and longer ones only in a torture that lasts as long. */
const USUAL_STALL_MS_MAX = 30_000;
/** For each statement, and for so long that leases must be renewed several times at that speed. */
const CRAWL = { roundTripMs: 2_000, lastsMs: 20_000 };
/** Servers with clocks that are minutes wrong are not let in. */
const CLOCK_STEP_S = 40;

/** The faults of processes, networks, clocks and disks that are possible here. @param durationMs of the torture */
export function possibleFaults(victims: Victims, durationMs: number): Kinds {
  const { servers, workers, serverProxies, database, outages } = victims;
  const cutOff = (proxy: TcpProxy): End =>
    outages.begin("cut off", { server: serverProxies.indexOf(proxy) });
  return [
    ...of("servers", processFaults(victims, "server", servers)),
    ...of("workers", processFaults(victims, "worker", workers)),
    ...of(
      "network of the servers",
      networkFaults("a server", (index) => pick(serverProxies, index), cutOff),
    ),
    ...of("clocks of the servers", servers.length > 0 ? clockFaults(victims) : []),
    ...(database === undefined
      ? []
      : [
          ...of("network of the database", databaseNetworkFaults(database.proxies, durationMs)),
          ...of("database", databaseFaults(victims, database)),
        ]),
  ];
}

/** Runs `work` while each statement through these proxies takes this much longer. */
export async function whileSlow<Result>(
  proxies: readonly TcpProxy[],
  roundTripMs: number,
  work: () => Promise<Result>,
): Promise<Result> {
  for (const proxy of proxies) proxy.delay(roundTripMs / 2);
  try {
    return await work();
  } finally {
    for (const proxy of proxies) proxy.delay(0);
  }
}

/** Holds back all statements through these proxies for this long. */
export async function stall(proxies: readonly TcpProxy[], stallMs: number): Promise<void> {
  await Promise.all(proxies.map((proxy) => lasting(stallMs, proxy.stall())));
}

/** An endless plan: each possible kind once before any comes again. */
export function* planFaults(seed: number, kinds: readonly string[]): Generator<Fault, never> {
  const random = randomOf(seed);
  for (;;) {
    for (const kind of shuffled(kinds, random)) {
      yield {
        kind,
        index: Math.floor(random() * 100),
        lastsMs: 500 + Math.floor(random() * 6_000),
        afterMs: 500 + Math.floor(random() * 2_500),
      };
    }
  }
}

type Inflicts = readonly (readonly [name: string, inflict: Inflict])[];

function of(part: Part, inflicts: Inflicts): Kinds {
  return inflicts.map(([name, inflict]) => [name, { parts: [part], inflict }]);
}

function processFaults(victims: Victims, what: string, names: readonly string[]): Inflicts {
  if (names.length === 0) return [];
  const toEach = async (chosen: readonly string[], signal: NodeJS.Signals): Promise<void> => {
    await Promise.all(chosen.map((name) => victims.signal(name, signal)));
  };
  const halt = async (chosen: readonly string[]): Promise<End> => {
    await toEach(chosen, "SIGSTOP");
    return () => toEach(chosen, "SIGCONT");
  };
  const some = [
    [`a ${what}`, (index: number) => pick(names, index)],
    [`all ${what}s`, () => names],
  ] as const;
  return some.flatMap(([whom, choose]): Inflicts => [
    [
      `kill ${whom}`,
      async ({ index, lastsMs }) => {
        await toEach(choose(index), "SIGKILL");
        await sleep(lastsMs);
        await victims.restart(choose(index));
      },
    ],
    [
      `stop ${whom}`,
      async ({ index }) => {
        await Promise.all(choose(index).map((name) => victims.stop(name)));
        await victims.restart(choose(index));
      },
    ],
    ...haltFaults(whom, (index) => halt(choose(index))),
  ]);
}

function haltFaults(whom: string, halt: (index: number) => Promise<End>): Inflicts {
  if (!PLATFORM.hasSignals) return [];
  return [
    [
      `halt ${whom} briefly`,
      ({ index, lastsMs }) => lasting(Math.min(lastsMs, SHORT_HALT_MS_MAX), halt(index)),
    ],
    [`halt ${whom} for longer than a lease`, ({ index }) => lasting(LONG_HALT_MS, halt(index))],
  ];
}

/** @param onCutOff is told when nothing passes a proxy any more, and what it returns when that is over */
function networkFaults(
  whom: string,
  choose: (index: number) => readonly TcpProxy[],
  onCutOff?: (proxy: TcpProxy) => End,
): Inflicts {
  const on =
    (hurt: (proxy: TcpProxy, lastsMs: number) => unknown): Inflict =>
    async ({ index, lastsMs }) => {
      await Promise.all(choose(index).map(async (proxy) => hurt(proxy, lastsMs)));
    };
  const cutOff = (begin: (proxy: TcpProxy) => End | Promise<End>): Inflict =>
    on(async (proxy, lastsMs) => {
      const onEnd = onCutOff?.(proxy);
      await lasting(lastsMs, begin(proxy));
      onEnd?.();
    });
  return [
    [`reset connections to ${whom}`, on((proxy) => proxy.cut())],
    [`reset connections to ${whom} in the middle of a message`, on((proxy) => proxy.cutMidway())],
    [`leave connections to ${whom} half open`, on((proxy) => proxy.abandon())],
    [`refuse connections to ${whom}`, cutOff((proxy) => proxy.refuse())],
    [`silence ${whom}`, cutOff((proxy) => proxy.silence())],
    [
      `slow ${whom}`,
      on((proxy, lastsMs) => whileSlow([proxy], 2 * DELAY_MS, () => sleep(lastsMs))),
    ],
  ];
}

function clockFaults({ servers, setClock }: Victims): Inflicts {
  if (setClock === undefined) return [];
  return [
    [
      "set the clock of a server",
      stepped((seconds, index) =>
        Promise.all(pick(servers, index).map((name) => setClock(name, seconds))),
      ),
    ],
  ];
}

function databaseNetworkFaults(proxies: readonly TcpProxy[], durationMs: number): Inflicts {
  const stallsMs = STALLS_MS.filter((ms) => ms <= Math.max(USUAL_STALL_MS_MAX, durationMs));
  return [
    ...networkFaults("the database", () => proxies),
    ...networkFaults("the database for one server", (index) => pick(proxies, index)),
    ...stallsMs.map(
      (ms) => [`stall the database for ${ms / 1_000} s`, () => stall(proxies, ms)] as const,
    ),
    [
      `slow the database to ${CRAWL.roundTripMs / 1_000} s for each statement`,
      () => whileSlow(proxies, CRAWL.roundTripMs, () => sleep(CRAWL.lastsMs)),
    ],
  ];
}

function databaseFaults(victims: Victims, database: DatabaseVictim): Inflicts {
  const { setClock, fillDisk, failWrites } = database;
  const thenRestart =
    (hurt: (fault: Fault) => Promise<unknown>): Inflict =>
    async (fault) => {
      await hurt(fault);
      await victims.recover();
    };
  const others: Readonly<Record<string, Inflict | undefined>> = {
    "end a connection of the database": async ({ index }) => {
      await database.signalBackend(index, "SIGTERM");
    },
    "kill a process of the database": thenRestart(({ index }) =>
      database.signalBackend(index, "SIGKILL"),
    ),
    "kill the database": thenRestart(({ lastsMs }) => database.kill().then(() => sleep(lastsMs))),
    "switch the database to a standby": () => database.start().then(() => database.switchOver()),
    "set the clock of the database": setClock && stepped(setClock),
    "fill the disk of the database":
      fillDisk && thenRestart(({ lastsMs }) => lasting(lastsMs, fillDisk())),
    "fail all writes to the disk of the database":
      failWrites && thenRestart(({ lastsMs }) => lasting(lastsMs, failWrites())),
  };
  return [
    ...haltFaults("the database", () => database.halt()),
    ...haltFaults("a process of the database", (index) => database.signalBackend(index, "SIGSTOP")),
    ...Object.entries(others).flatMap(([kind, inflict]): Inflicts =>
      inflict ? [[kind, inflict]] : [],
    ),
  ];
}

async function lasting(durationMs: number, begun: End | Promise<End>): Promise<void> {
  const end = await begun;
  await sleep(durationMs);
  await end();
}

/** Forward or back, and then to the real time again. */
function stepped(setClock: (seconds: number, index: number) => Promise<unknown>): Inflict {
  return async ({ index, lastsMs }) => {
    await setClock(index % 2 === 0 ? CLOCK_STEP_S : -CLOCK_STEP_S, index);
    await sleep(lastsMs);
    await setClock(0, index);
  };
}

function pick<Item>(items: readonly Item[], index: number): readonly Item[] {
  const start = items.length === 0 ? 0 : index % items.length;
  return items.slice(start, start + 1);
}
