/**
 * Finds connections that are dead although nothing has closed them: a firewall forgot them, or the host behind them
 * vanished. TCP needs up to a quarter of an hour to notice while data is unacknowledged.
 *
 * A statement without an answer may also be a long one. So PostgreSQL is asked, over a new connection, which of its
 * backends are at work. When ours is not, its answer will never come, and the connection is closed. Connections that were
 * idle meanwhile are probably dead too: they are replaced before their next use.
 */
import net from "node:net";
import { setTimeout as sleep } from "node:timers/promises";

import type pg from "pg";

import { asConnectionError } from "./errors.ts";
import { LoginClient, type Login } from "./login/client.ts";

/** A statement that has no answer after this time is looked up, and again after each further such time. */
const SILENCE_MS = 2_000;
/** A new connection that does not answer within this time says nothing about the others. */
const LOOK_MS_MAX = 3_000;
/** Large statements take time to arrive: slower networks than this one are not supported. */
const SENT_BYTES_PER_MS_MIN = 1_000;

type Client = Pick<pg.Client, "connection">;

/** For the answer to one statement. */
interface Wait {
  isOver: boolean;
  /** What the connection had written before the statement. */
  readonly writtenBytes: number;
}

export interface ConnectionWatchOptions {
  readonly connection: Login;
  /** A statement that has no answer after this time is given up, whatever PostgreSQL says of it. */
  readonly answerMsMax: number;
  /** Called before PostgreSQL is asked about a statement without an answer. */
  readonly onSilence?: () => Promise<void> | undefined;
}

export class ConnectionWatch {
  readonly #options: ConnectionWatchOptions;
  readonly #pids = new WeakMap<Client, number>();
  readonly #usedAtMs = new WeakMap<Client, number>();
  #deathSeenAtMs = Number.NEGATIVE_INFINITY;
  #look: Promise<ReadonlySet<number> | undefined> | undefined;

  constructor(options: ConnectionWatchOptions) {
    this.#options = options;
  }

  /** @param pid as the backend itself names it: a pooler in between tells the client another one */
  add(client: Client, pid: number): void {
    this.#pids.set(client, pid);
  }

  /** Notes that a connection worked until now. */
  used(client: Client): void {
    this.#usedAtMs.set(client, performance.now());
  }

  /** Whether another connection died since this one was last used. */
  isSuspect(client: Client): boolean {
    const usedAtMs = this.#usedAtMs.get(client);
    return usedAtMs !== undefined && usedAtMs < this.#deathSeenAtMs;
  }

  /** Runs a statement, and closes its connection when no answer will come. */
  async answer<Result>(client: Client, ask: () => Promise<Result>): Promise<Result> {
    const wait = { isOver: false, writtenBytes: bytesOf(client).written };
    const silenceMs = Math.min(SILENCE_MS, this.#options.answerMsMax);
    const timer = setTimeout(() => void this.#watch(client, wait, silenceMs), silenceMs);
    try {
      return await ask();
    } finally {
      clearTimeout(timer);
      wait.isOver = true;
    }
  }

  async #watch(client: Client, wait: Wait, silenceMs: number): Promise<void> {
    const sentAtMs = performance.now() - silenceMs;
    const arrivalMs = (bytesOf(client).written - wait.writtenBytes) / SENT_BYTES_PER_MS_MIN;
    for (;;) {
      await this.#options.onSilence?.();
      const receivedBytes = bytesOf(client).read;
      const working = await this.#workingPids();
      if (wait.isOver) return;
      const silentMs = performance.now() - sentAtMs;
      const isDead =
        working !== undefined &&
        !working.has(this.#pids.get(client) ?? 0) &&
        bytesOf(client).read === receivedBytes &&
        silentMs > arrivalMs;
      if (isDead) this.#deathSeenAtMs = performance.now();
      if (isDead || silentMs >= this.#options.answerMsMax) {
        breakOff(client);
        return;
      }
      await sleep(silenceMs, undefined, { ref: false });
      if (wait.isOver) return;
    }
  }

  /** Backends that work, or did a moment ago. `undefined`: no new connection could be made. */
  #workingPids(): Promise<ReadonlySet<number> | undefined> {
    this.#look ??= this.#lookOnce()
      .catch(() => undefined)
      .finally(() => {
        this.#look = undefined;
      });
    return this.#look;
  }

  async #lookOnce(): Promise<ReadonlySet<number>> {
    await this.#options.connection.currentPassword?.get();
    const client = new LoginClient({
      ...this.#options.connection,
      connectionTimeoutMillis: LOOK_MS_MAX,
      query_timeout: LOOK_MS_MAX,
    });
    client.on("error", () => undefined);
    try {
      await client.connect();
      // The state is null where this role may not see it.
      const { rows } = await client.query<{ pid: number }>(
        `select pid
           from pg_stat_activity
          where datname = current_database()
            and (state is null
                 or state not like 'idle%'
                 or state_change > clock_timestamp() - $1::integer * interval '1 ms')`,
        [SILENCE_MS],
      );
      return new Set(rows.map((row) => row.pid));
    } finally {
      // Not awaited: on a dead connection, closing could hang.
      void client.end().catch(() => undefined);
    }
  }
}

/** Runs a short statement, and closes its connection when it has no answer in time. */
export async function answerWithin<Result>(
  client: Client,
  answerMsMax: number,
  ask: () => Promise<Result>,
): Promise<Result> {
  const timer = setTimeout(() => breakOff(client), answerMsMax);
  try {
    return await ask();
  } finally {
    clearTimeout(timer);
  }
}

/** Closes a connection without a goodbye. The call that waits for its answer hears that it is broken. */
export function breakOff(client: Client): void {
  client.connection.stream.destroy(
    asConnectionError(new Error("Connection terminated: timed out")),
  );
}

/** What a connection has received and sent. */
export function bytesOf(client: Client): { readonly read: number; readonly written: number } {
  const { stream } = client.connection;
  return stream instanceof net.Socket
    ? { read: stream.bytesRead, written: stream.bytesWritten }
    : { read: 0, written: 0 };
}
