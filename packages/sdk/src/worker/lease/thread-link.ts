/** A worker's link to the thread that renews its lease while a handler blocks the event loop. All workers of a process share one thread. */
import { existsSync } from "node:fs";
import { Worker as Thread } from "node:worker_threads";

import type { RenewLeaseRequest } from "../../gen/baton/v1/worker.ts";
import type { ConnectionOptions } from "../../transport/connection.ts";
import { messageOf } from "../job-error.ts";
import type { WorkerSettings } from "../options.ts";
import { makeCells, processNow, readCell, writeCell } from "./thread-cells.ts";
import { threadPath } from "./thread.cjs";

/** What the thread knows of one worker. */
export interface WatchedWorker {
  readonly leaseMs: number;
  readonly connection: ConnectionOptions;
  readonly cells: BigInt64Array;
  /** {@link processNow} when the main thread's `performance.now()` was 0. */
  readonly origin: number;
}

export interface ToThread {
  readonly workerId: string;
  /** Absent: the worker has stopped. */
  readonly worker: WatchedWorker | undefined;
}

/** The thread cannot call a token function, so it is given a fresh token at this interval. */
const TOKEN_INTERVAL_MS = 5_000;

let thread: Thread | undefined;
const links = new Set<ThreadLink>();

export class ThreadLink {
  readonly #settings: WorkerSettings;
  readonly #request: RenewLeaseRequest;
  /** Made for the first handler, so that an idle worker costs no thread. */
  #cells: BigInt64Array | undefined;
  #toldAt = 0;
  #hasFailed: boolean;

  constructor(settings: WorkerSettings, request: RenewLeaseRequest) {
    this.#settings = settings;
    this.#request = request;
    // A bundler has left the file behind, or the credentials are an object that no other thread can use.
    const hasFile = threadPath.endsWith("thread.cjs") && existsSync(threadPath);
    // On Deno, the thread's renewals do not arrive while the main thread is blocked.
    const isDeno = "deno" in process.versions;
    this.#hasFailed = isDeno || !hasFile || settings.connectionOptions.credentials !== undefined;
  }

  /** 0 if the thread has never renewed the lease. */
  get leaseEndsAt(): number {
    return this.#cells === undefined ? 0 : readCell(this.#cells, "threadLeaseEndsAt");
  }

  /** @param until 0: the worker runs nothing */
  cover(now: number, until: number, leaseEndsAt: number): void {
    if (this.#hasFailed) return;
    const isFirst = this.#cells === undefined;
    const cells = (this.#cells ??= makeCells());
    writeCell(cells, "mainLeaseEndsAt", leaseEndsAt);
    writeCell(cells, "coveredUntil", until);
    writeCell(cells, "lapAt", until === 0 ? 0 : now);
    const isTokenOld =
      this.#settings.connection.hasTokenFunction === true && now > this.#toldAt + TOKEN_INTERVAL_MS;
    if (isFirst || isTokenOld) this.#tell(cells, now);
  }

  close(): void {
    this.#hasFailed = true;
    if (!links.delete(this)) return;
    if (links.size > 0) return post({ workerId: this.#request.workerId, worker: undefined });
    void thread?.terminate();
    thread = undefined;
  }

  /** Gives up on the thread, and tells the user what that means. */
  fail(error: unknown): void {
    this.close();
    this.#settings.logger.warn(
      `cannot renew the lease from a thread, so a handler that blocks the event loop can lose its job: ${messageOf(error)}`,
    );
  }

  #tell(cells: BigInt64Array, now: number): void {
    const { connection: resolved, connectionOptions } = this.#settings;
    const { address, namespace } = resolved;
    const { apiKey, tls, token: given } = connectionOptions;
    const { workerId, leaseMs } = this.#request;
    this.#toldAt = now;
    let token;
    try {
      token = typeof given === "function" ? given() : given;
    } catch {
      // For example while its file is replaced. The thread keeps the last token until the next try.
      return;
    }
    const connection = { address, namespace, apiKey, tls, token };
    const origin = processNow() - performance.now();
    try {
      thread ??= startThread();
      links.add(this);
      post({ workerId, worker: { leaseMs, connection, cells, origin } });
    } catch (error) {
      this.fail(error);
    }
  }
}

function post(message: ToThread): void {
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread, not a window
  thread?.postMessage(message);
}

function startThread(): Thread {
  // The application's preloaded modules, such as tracing, must not start a second time.
  const { NODE_OPTIONS: _preloads, ...env } = process.env;
  const started = new Thread(threadPath, { workerData: "baton leases", execArgv: [], env });
  started.on("error", (error) => {
    if (thread === started) for (const link of links) link.fail(error);
  });
  started.unref();
  return started;
}
