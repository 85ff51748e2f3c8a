/** A worker's link to the thread that renews its lease while a handler blocks the event loop. All workers of a process share one thread. */
import { withCurrentCredentials } from "../../transport/connection.ts";
import { messageOf } from "../job-error.ts";
import type { WorkerSettings } from "../options.ts";
import { isThreadPossible, postToThread, releaseThread, useThread } from "./shared-thread.ts";
import { makeCells, processNow, readCell, writeCell } from "./thread-cells.ts";

/** The thread cannot call a token function, so it is given a fresh token at this interval. */
const TOKEN_INTERVAL_MS = 5_000;

export class ThreadLink {
  readonly #settings: WorkerSettings;
  readonly #workerId: string;
  /** Absent until a server has offered `RenewLease`. */
  #leaseMs: number | undefined;
  /** The memory that is shared with the thread. It is created when the worker's first handler starts. */
  #cells: BigInt64Array | undefined;
  #toldAt = 0;
  #isOpen = false;

  constructor(settings: WorkerSettings, workerId: string) {
    this.#settings = settings;
    this.#workerId = workerId;
  }

  /** Resolves when the thread is ready, or has failed. Undefined if this worker can have no thread. */
  open(): Promise<void> | undefined {
    // The option `credentials` is an object that no other thread can use.
    if (!isThreadPossible() || this.#settings.connectionOptions.credentials !== undefined)
      return undefined;
    try {
      const ready = useThread(this);
      this.#isOpen = true;
      return ready;
    } catch (error) {
      this.fail(error);
      return undefined;
    }
  }

  /** Call it when a server has offered `RenewLease`. Until then, the thread does not renew this worker's lease. */
  enable(leaseMs: number): void {
    this.#leaseMs = leaseMs;
  }

  /** 0 if the thread has never renewed the lease. */
  get leaseEndsAt(): number {
    return this.#cells === undefined ? 0 : readCell(this.#cells, "threadLeaseEndsAt");
  }

  /** @param until 0: the worker runs nothing */
  cover(now: number, until: number, leaseEndsAt: number): void {
    if (!this.#isOpen || this.#leaseMs === undefined) return;
    const isFirst = this.#cells === undefined;
    const cells = (this.#cells ??= makeCells());
    writeCell(cells, "mainLeaseEndsAt", leaseEndsAt);
    writeCell(cells, "coveredUntil", until);
    writeCell(cells, "lapAt", until === 0 ? 0 : now);
    const { token, gatewayHeaders } = this.#settings.connectionOptions;
    const hasFunction = typeof token === "function" || typeof gatewayHeaders === "function";
    const isTokenOld = hasFunction && now > this.#toldAt + TOKEN_INTERVAL_MS;
    if (isFirst || isTokenOld) this.#tell(cells, this.#leaseMs, now);
  }

  close(): void {
    this.#isOpen = false;
    if (this.#cells !== undefined) postToThread({ workerId: this.#workerId, worker: undefined });
    releaseThread(this);
  }

  /** Gives up on the thread, and tells the user what that means. */
  fail(error: unknown): void {
    this.close();
    this.#settings.logger.warn(
      `cannot renew the lease from a thread, so a handler that blocks the event loop can lose its job: ${messageOf(error)}`,
    );
  }

  #tell(cells: BigInt64Array, leaseMs: number, now: number): void {
    const { connection: resolved, connectionOptions } = this.#settings;
    const { address, namespace } = resolved;
    this.#toldAt = now;
    let current;
    try {
      current = withCurrentCredentials(connectionOptions);
    } catch {
      // For example while its file is replaced. The thread keeps the last token until the next try.
      return;
    }
    const { apiKey, tls, token, proxy, gatewayHeaders } = current;
    const connection = { address, namespace, apiKey, tls, token, proxy, gatewayHeaders };
    const origin = processNow() - performance.now();
    try {
      postToThread({ workerId: this.#workerId, worker: { leaseMs, connection, cells, origin } });
    } catch (error) {
      this.fail(error);
    }
  }
}
