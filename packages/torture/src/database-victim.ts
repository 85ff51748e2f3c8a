/** The PostgreSQL of a cluster under torture: all that can be done to it. */
import { copyFile, mkdir, rm } from "node:fs/promises";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import { OUTBOX_SQL } from "@baton/sdk";
import {
  childrenOf,
  commandLine,
  makeSynchronous,
  promote,
  REPLICATION_SETTINGS,
  startEmbeddedPostgres,
  startStandby,
  type EmbeddedPostgres,
  type EmbeddedPostgresOptions,
} from "@baton/server/internal";
import type pg from "pg";

import { applicationTransaction } from "./application-transaction.ts";
import { damageRows } from "./damage.ts";
import { aFakeClock, fakeTimeLibrary } from "./fake-clock.ts";
import { aSmallDisk, canFailWrites, failWrites } from "./full-disk.ts";
import { aTcpProxy, type TcpProxy } from "./tcp-proxy.ts";

export interface DatabaseVictim {
  /** One for each server, between it and the database. */
  readonly proxies: readonly TcpProxy[];
  /** Through each proxy. */
  readonly urls: readonly string[];
  /** Starts it, unless it runs. */
  start(): Promise<void>;
  kill(): Promise<void>;
  /** Gives it a synchronous standby, kills it, and promotes the standby. Servers may connect while it is still read-only. */
  switchOver(): Promise<void>;
  /** Halts it with all its processes. @returns lets them go on */
  halt(): Promise<() => void>;
  /** Sends a signal to one of the processes that serve connections. @returns a function that sends SIGCONT to that process */
  signalBackend(index: number, signal: NodeJS.Signals): Promise<() => void>;
  /** Makes every change of these jobs, runs and schedules fail. @returns what repairs them */
  damage(ids: readonly string[]): Promise<() => Promise<void>>;
  /** Runs a transaction as an application that shares this database would. The database has the outbox. */
  transaction<Result>(
    end: "commit" | "rollback",
    work: (tx: pg.Client) => Promise<Result>,
  ): Promise<Result>;
  /** Absent: it cannot be set here. */
  readonly setClock: ((seconds: number) => Promise<void>) | undefined;
  /** Absent: it has no disk of its own. */
  readonly fillDisk: (() => Promise<() => Promise<void>>) | undefined;
  /** Absent: not possible here. */
  readonly failWrites: (() => Promise<() => Promise<void>>) | undefined;
}

interface Stage {
  after(cleanUp: () => unknown): void;
}

const CONNECT_MS_MAX = 60_000;
const POLL_MS = 200;

export async function aDatabaseVictim(
  stage: Stage,
  directory: string,
  serverCount: number,
): Promise<DatabaseVictim> {
  await mkdir(path.join(directory, "logs"), { recursive: true });
  const disk = await aSmallDisk(path.join(directory, "data"));
  stage.after(() => disk?.remove());
  const library = fakeTimeLibrary();
  const clock =
    library === undefined ? undefined : await aFakeClock(library, directory, "database");
  const optionsAfter = (switchCount: number): EmbeddedPostgresOptions => ({
    dataDirectory: path.join(directory, "data", String(switchCount)),
    settings: REPLICATION_SETTINGS,
    ...(clock && { environment: clock.environment }),
  });
  let switchCount = 0;
  let postgres = await startEmbeddedPostgres(optionsAfter(0));
  let standby: Promise<EmbeddedPostgres> | undefined;
  stage.after(async () => {
    await postgres.stop();
    await (await standby?.catch(() => undefined))?.stop();
    // The log is saved, because the disk of the database is unmounted next.
    await copyFile(postgres.logFile, path.join(directory, "logs", "postgres.log"));
  });
  await applicationTransaction(postgres, "commit", (tx) => tx.query(OUTBOX_SQL));
  const proxies = await Promise.all(
    Array.from({ length: serverCount }, () => aTcpProxy(stage, socketOf(postgres))),
  );
  const { user, password, database } = postgres.connection;
  return {
    proxies,
    urls: proxies.map(
      ({ address }) => `postgres://${user}:${String(password)}@${address}/${database}`,
    ),
    start: async () => {
      postgres = await startEmbeddedPostgres(optionsAfter(switchCount));
    },
    kill: async () => {
      sendSignal([postgres.pid], "SIGKILL");
      await postgres.exited;
    },
    switchOver: async () => {
      const { dataDirectory } = optionsAfter(switchCount);
      standby = startStandby(postgres, dataDirectory, optionsAfter(switchCount + 1));
      const next = await standby;
      await makeSynchronous(postgres);
      // All at one instant, as when its machine fails.
      sendSignal(await haltAll(postgres), "SIGKILL");
      [postgres, standby, switchCount] = [next, undefined, switchCount + 1];
      for (const proxy of proxies) proxy.moveTo(socketOf(next));
      await rm(dataDirectory, { recursive: true });
      await promote(next);
    },
    halt: async () => {
      const pids = await haltAll(postgres);
      return () => sendSignal(pids, "SIGCONT");
    },
    signalBackend: async (index, signal) => {
      const pids = await backendsOf(postgres);
      const chosen = pids.slice(index % pids.length, (index % pids.length) + 1);
      sendSignal(chosen, signal);
      return () => sendSignal(chosen, "SIGCONT");
    },
    damage: (ids) => damageRows(postgres, ids),
    transaction: (end, work) => applicationTransaction(postgres, end, work),
    setClock: clock?.set,
    fillDisk: disk?.fill,
    failWrites: (await canFailWrites()) ? () => failWrites(postgres.pid) : undefined,
  };
}

function socketOf({ connection }: EmbeddedPostgres): string {
  return `${connection.host}/.s.PGSQL.${connection.port}`;
}

/** @returns its processes */
async function haltAll({ pid }: EmbeddedPostgres): Promise<readonly number[]> {
  sendSignal([pid], "SIGSTOP");
  const children = await childrenOf(pid);
  sendSignal(children, "SIGSTOP");
  return [...children, pid];
}

/** Waits until a server is connected: a fault without a victim would prove nothing. */
async function backendsOf({ pid, connection }: EmbeddedPostgres): Promise<readonly number[]> {
  // As in "postgres: baton: baton baton [local] idle".
  const mark = ` ${connection.user} ${connection.database} [local]`;
  for (const deadlineMs = performance.now() + CONNECT_MS_MAX; performance.now() < deadlineMs;) {
    const children = await childrenOf(pid);
    const titles = await Promise.all(children.map((one) => commandLine(one)));
    const backends = children.filter((_, index) => titles[index]?.join(" ").includes(mark));
    if (backends.length > 0) return backends;
    await sleep(POLL_MS);
  }
  throw new Error(`No server has connected to the database for ${CONNECT_MS_MAX / 1_000} s.`);
}

export function sendSignal(pids: readonly number[], signal: NodeJS.Signals): void {
  for (const pid of pids) {
    try {
      process.kill(pid, signal);
    } catch {
      // It has ended meanwhile.
    }
  }
}
