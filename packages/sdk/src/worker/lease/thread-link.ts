/** A worker's link to the thread that renews its lease. All workers of a process share one thread. */
import { withCurrentCredentials, type ConnectionOptions } from "../../transport/connection.ts";
import { messageOf } from "../job-error.ts";
import type { WorkerSettings } from "../options.ts";
import { watchWithoutThread } from "./renew-leases.ts";
import { postToThread, releaseThread, useThread, type WatchedWorker } from "./shared-thread.ts";
import { processNow } from "./thread-cells.ts";

/** The thread cannot call a token function, so it is given a fresh token at this interval. */
const TOKEN_INTERVAL_MS = 5_000;

export type ThreadNews = Pick<
  WatchedWorker,
  "leaseMs" | "avoidedServer" | "connection" | "gate" | "cells"
>;

export class ThreadLink {
  readonly #settings: WorkerSettings;
  readonly #workerId: string;
  readonly #onPulse: () => void;
  readonly #environment = Object.fromEntries(
    Object.entries(process.env).filter(([name]) =>
      /^BATON_|^NODE_EXTRA_CA_CERTS$|proxy$/i.test(name),
    ),
  );
  #options: ConnectionOptions | undefined;
  #optionsAt = -Infinity;
  #told = "";
  #isOpen = false;
  #hasFailed = false;
  #withoutThread: ReturnType<typeof watchWithoutThread> | undefined;

  constructor(settings: WorkerSettings, workerId: string, onPulse: () => void) {
    this.#settings = settings;
    this.#workerId = workerId;
    this.#onPulse = onPulse;
  }

  /** Resolves when the thread is ready, or has failed. Undefined if this worker can have no thread. */
  open(): Promise<void> | undefined {
    const { connectionOptions, logger } = this.#settings;
    if ("deno" in process.versions)
      logger.warn(
        "on Deno, a handler that blocks the event loop for longer than the lease loses its job; isolate such tasks",
      );
    try {
      if (connectionOptions.credentials !== undefined)
        throw new Error(
          "no other thread can use the option credentials; use the option tls instead",
        );
      const ready = useThread(this);
      this.#isOpen = true;
      return ready;
    } catch (error) {
      this.fail(error);
      return undefined;
    }
  }

  pulse(): void {
    this.#onPulse();
  }

  /** Tells the thread what has changed. @param needsToken the thread is about to call a server */
  tell(news: ThreadNews, needsToken: boolean): void {
    const origin = processNow() - performance.now();
    if (this.#hasFailed) {
      const worker = { ...news, options: {}, environment: {}, origin };
      this.#withoutThread ??= watchWithoutThread(
        this.#workerId,
        worker,
        this.#settings.connection,
        this.#onPulse,
      );
      this.#withoutThread.update(worker);
    }
    if (!this.#isOpen) return;
    if (needsToken || performance.now() > this.#optionsAt + TOKEN_INTERVAL_MS) this.#readOptions();
    const [options, environment] = [this.#options, this.#environment];
    const told = JSON.stringify([options, news.connection, news.avoidedServer]);
    if (options === undefined || told === this.#told) return;
    this.#told = told;
    try {
      postToThread({ workerId: this.#workerId, worker: { ...news, options, environment, origin } });
    } catch (error) {
      this.fail(error);
    }
  }

  close(): void {
    this.#isOpen = this.#hasFailed = false;
    this.#withoutThread?.close();
    postToThread({ workerId: this.#workerId });
    releaseThread(this);
  }

  /** Gives up on the thread, and tells the user what that means. */
  fail(error: unknown): void {
    this.close();
    this.#hasFailed = true;
    this.#settings.logger.warn(
      "cannot renew the lease from a thread, so this worker's jobs run again elsewhere if its event loop is blocked " +
        `for longer than the lease: ${messageOf(error)}`,
    );
    // The pulse tells the news again, from which the watch without a thread begins.
    this.#onPulse();
  }

  #readOptions(): void {
    const { connection, connectionOptions } = this.#settings;
    const { address, namespace } = connection;
    try {
      const { apiKey, tls, token, proxy, gatewayHeaders } =
        withCurrentCredentials(connectionOptions);
      this.#options = { address, namespace, apiKey, tls, token, proxy, gatewayHeaders };
      this.#optionsAt = performance.now();
    } catch {
      // For example while its file is replaced. The thread keeps the last token until the next try.
    }
  }
}
