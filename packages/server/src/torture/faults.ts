/** What is done to a system under torture: from a seed alone. */
import { setTimeout as sleep } from "node:timers/promises";

import { PLATFORM } from "@baton/sdk/internal";

import type { DatabaseVictim } from "./database-victim.ts";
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
  signal(name: string, signal: NodeJS.Signals): Promise<void>;
  /** Asks a process to stop, and resolves when it is gone. */
  stop(name: string): Promise<void>;
  /** Starts again what does not run. */
  restart(): Promise<void>;
  /** Sets a server's clock this number of seconds ahead of the real time. Absent: it cannot be set here. */
  readonly setClock: ((name: string, seconds: number) => Promise<void>) | undefined;
}

export interface Fault {
  readonly kind: string;
  /** Of the victim; counted again from the first when there are fewer. */
  readonly index: number;
  readonly lastsMs: number;
  /** Before it begins. */
  readonly afterMs: number;
}

/** What makes a kind of fault happen, and resolves when it is over. */
type Inflict = (fault: Fault) => Promise<void>;

/** By name. */
export type Faults = ReadonlyMap<string, Inflict>;

/** Ends a fault that lasts. */
type End = () => unknown;

/** Above the leases of workers (7 s) and of servers. */
const LONG_HALT_MS = 10_000;
/** Below both. */
const SHORT_HALT_MS_MAX = 2_000;
const DELAY_MS = 100;
/** Servers with clocks that are minutes wrong are not let in. */
const CLOCK_STEP_S = 40;

/** All kinds that are possible here. */
export function possibleFaults(victims: Victims): Faults {
  const { servers, workers, serverProxies, database } = victims;
  return new Map([
    ...processFaults(victims, "server", servers),
    ...processFaults(victims, "worker", workers),
    ...networkFaults("a server", (index) => pick(serverProxies, index)),
    ...(servers.length > 0 ? clockFaults(victims) : []),
    ...(database === undefined ? [] : databaseFaults(victims, database)),
  ]);
}

/** An endless plan: each possible kind once before any comes again. */
export function* planFaults(seed: number, kinds: readonly string[]): Generator<Fault> {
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

type Kinds = readonly (readonly [string, Inflict])[];

function processFaults(victims: Victims, what: string, names: readonly string[]): Kinds {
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
  return some.flatMap(([whom, choose]): Kinds => [
    [
      `kill ${whom}`,
      async ({ index, lastsMs }) => {
        await toEach(choose(index), "SIGKILL");
        await sleep(lastsMs);
        await victims.restart();
      },
    ],
    [
      `stop ${whom}`,
      async ({ index }) => {
        await Promise.all(choose(index).map((name) => victims.stop(name)));
        await victims.restart();
      },
    ],
    ...haltFaults(whom, (index) => halt(choose(index))),
  ]);
}

function haltFaults(whom: string, halt: (index: number) => Promise<End>): Kinds {
  if (!PLATFORM.hasSignals) return [];
  return [
    [
      `halt ${whom} briefly`,
      ({ index, lastsMs }) => lasting(Math.min(lastsMs, SHORT_HALT_MS_MAX), halt(index)),
    ],
    [`halt ${whom} for longer than a lease`, ({ index }) => lasting(LONG_HALT_MS, halt(index))],
  ];
}

function networkFaults(whom: string, choose: (index: number) => readonly TcpProxy[]): Kinds {
  const on =
    (hurt: (proxy: TcpProxy, lastsMs: number) => unknown): Inflict =>
    async ({ index, lastsMs }) => {
      await Promise.all(choose(index).map(async (proxy) => hurt(proxy, lastsMs)));
    };
  return [
    [`reset connections to ${whom}`, on((proxy) => proxy.cut())],
    [`reset connections to ${whom} in the middle of a message`, on((proxy) => proxy.cutMidway())],
    [`leave connections to ${whom} half open`, on((proxy) => proxy.abandon())],
    [`refuse connections to ${whom}`, on((proxy, lastsMs) => lasting(lastsMs, proxy.refuse()))],
    [`silence ${whom}`, on((proxy, lastsMs) => lasting(lastsMs, proxy.silence()))],
    [
      `slow ${whom}`,
      on(async (proxy, lastsMs) => {
        proxy.delay(DELAY_MS);
        await sleep(lastsMs);
        proxy.delay(0);
      }),
    ],
  ];
}

function clockFaults({ servers, setClock }: Victims): Kinds {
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

function databaseFaults(victims: Victims, database: DatabaseVictim): Kinds {
  const { proxies, setClock, fillDisk, failWrites } = database;
  const thenRestart =
    (hurt: (fault: Fault) => Promise<unknown>): Inflict =>
    async (fault) => {
      await hurt(fault);
      await victims.restart();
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
    ...networkFaults("the database", () => proxies),
    ...networkFaults("the database for one server", (index) => pick(proxies, index)),
    ...haltFaults("the database", () => database.halt()),
    ...haltFaults("a process of the database", (index) => database.signalBackend(index, "SIGSTOP")),
    ...Object.entries(others).flatMap(([kind, inflict]): Kinds =>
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
