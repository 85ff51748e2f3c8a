/**
 * Tells a database that is down from one that is slow, so that callers hear of an outage within 2 s and still wait for locks
 * and standbys. The database is down when calls wait, no connection has had an answer, and for a second no new connection
 * gets one either. From then on calls fail at once, until a new connection works.
 */
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";

import { breakOff, bytesOf } from "./connection-watch.ts";
import {
  asConnectionError,
  databaseDown,
  hasNoTls,
  isCertificateError,
  isConnectionError,
  isFull,
} from "./errors.ts";
import { LoginClient, type Login } from "./login/client.ts";

/** Time without any answer after which a new connection is tried. */
const QUIET_MS = 300;
/** How long new connections must fail or stay silent. Their first byte takes two round trips. */
const PROBE_MS = 1_000;
/** Between connections that are refused. */
const PROBE_PAUSE_MS = 100;
/** How long a call waits to learn whether an outage is over. */
const RECHECK_MS = 200;
/** A timer that is later than this shows that the process was busy, and could not hear an answer. */
const LATE_MS = 200;

export interface OutageWatchOptions {
  readonly connection: Login;
  /** Sends a statement over a connection that is open already. A full pooler lets new ones wait, although the database is up. */
  readonly askElsewhere?: (() => Promise<unknown>) | undefined;
  /** Called when a new connection has failed. */
  readonly onMiss: () => void;
  /** Called when the database counts as down. Must break all connections off, so that no call goes on unheard. */
  readonly onDown: () => void;
}

export class OutageWatch {
  readonly #options: OutageWatchOptions;
  readonly #calls = new Set<(error: Error) => void>();
  #heardAtMs = 0;
  #isDown = false;
  #isWatching = false;
  #verdict: Promise<void> | undefined;
  #probe: Promise<void> | undefined;

  constructor(options: OutageWatchOptions) {
    this.#options = options;
  }

  /** Notes that a statement was answered. */
  heard(): void {
    this.#heardAtMs = performance.now();
    this.#isDown = false;
  }

  /**
   * Runs a call, unless the database is down, and stops waiting for it when the database goes down.
   *
   * @param call must send nothing once `requireAwaited` throws: its caller was told that it has failed
   */
  async guard<Result>(call: (requireAwaited: () => void) => Promise<Result>): Promise<Result> {
    if (this.#isDown) await Promise.race([this.#probeShared(), sleep(RECHECK_MS)]);
    if (this.#isDown) throw databaseDown();
    const { promise, resolve, reject } = Promise.withResolvers<Result>();
    this.#calls.add(reject);
    if (!this.#isWatching) void this.#watch();
    try {
      call(() => {
        if (!this.#calls.has(reject)) throw databaseDown();
      }).then(resolve, reject);
      return await promise;
    } catch (error) {
      if (!this.#isDown && isConnectionError(error)) void this.#judgeShared();
      throw error;
    } finally {
      this.#calls.delete(reject);
    }
  }

  async #watch(): Promise<void> {
    this.#isWatching = true;
    const startMs = performance.now();
    while (this.#calls.size > 0) {
      const leftMs = Math.max(startMs, this.#heardAtMs) + QUIET_MS - performance.now();
      await (leftMs > 0 ? sleep(leftMs, undefined, { ref: false }) : this.#judgeShared());
    }
    this.#isWatching = false;
  }

  #judgeShared(): Promise<void> {
    this.#verdict ??= this.#judge().finally(() => {
      this.#verdict = undefined;
    });
    return this.#verdict;
  }

  async #judge(): Promise<void> {
    const startMs = performance.now();
    for (;;) {
      await this.#probeShared();
      if (this.#heardAtMs >= startMs) return;
      if (performance.now() - startMs >= PROBE_MS - PROBE_PAUSE_MS) break;
      await sleep(PROBE_PAUSE_MS, undefined, { ref: false });
    }
    this.#isDown = true;
    for (const reject of this.#calls) reject(databaseDown());
    this.#calls.clear();
    this.#options.onDown();
  }

  #probeShared(): Promise<void> {
    this.#probe ??= isAnswering(this.#options)
      // Certificate files that cannot be read, for example; calls say so themselves.
      .catch(() => true)
      .then((isUp) => {
        this.#probe = undefined;
        return isUp ? this.heard() : this.#options.onMiss();
      });
    return this.#probe;
  }
}

/** Whether a new connection gets an answer. It may take any time as long as bytes arrive. */
async function isAnswering({ connection, askElsewhere }: OutageWatchOptions): Promise<boolean> {
  const client = new LoginClient(connection);
  client.on("error", () => undefined);
  const answer = client
    .connect()
    // A pooler accepts connections without its database.
    .then(
      () =>
        new Promise((resolve, reject) => {
          client.query("select").then(resolve, reject);
          askElsewhere?.().then(resolve, () => undefined);
        }),
    )
    .then(
      () => true,
      // A server that has too many connections is up, and so is one whose TLS is missing or not accepted.
      (error: unknown) =>
        !isConnectionError(asConnectionError(error)) ||
        isFull(error) ||
        hasNoTls(error) ||
        isCertificateError(error),
    );
  for (;;) {
    const [startMs, bytes] = [performance.now(), bytesOf(client).read];
    const silence = sleep(PROBE_MS, undefined, { ref: false }).then(() => nextTurn());
    const isUp = await Promise.race([answer, silence]);
    // A server that asks for the password is up. If the password command fails or hangs, that must not close the open connections.
    if (isUp === true || client.lacksPassword) {
      // Not awaited: on a dead connection, closing could hang.
      void client.end().catch(() => undefined);
      return true;
    }
    const wasBusy = performance.now() - startMs > PROBE_MS + LATE_MS;
    if (isUp === false || (!wasBusy && bytesOf(client).read === bytes)) break;
  }
  breakOff(client);
  return false;
}
