/**
 * The only caller of `RenewLease`. It runs in the thread, and renews the lease of a worker whose stream does not, for whatever reason. If
 * the reason is a blocked event loop, it also returns the jobs that the worker has not begun.
 */
import type { MessagePort } from "node:worker_threads";

import type { RenewLeaseRequest, SealedStream } from "../../gen/baton/v1/worker.ts";
import { resolveConnection, type Connection } from "../../transport/connection.ts";
import { systemClock } from "../clock.ts";
import { sharingKeyOf } from "./renewal-channel.ts";
import { Renewer } from "./renewer.ts";
import type { ToThread, WatchedWorker } from "./shared-thread.ts";
import { StartGate } from "./start-gate.ts";
import { processNow, readCell, writeCell } from "./thread-cells.ts";

/** How often the thread looks at the leases, and asks the main thread for a sign of life. */
const LOOK_INTERVAL_MS = 500;
/** After a block of this length, unbegun jobs go to other workers. It costs the worker a new connection, so short blocks are left alone. */
const SEAL_AFTER_MS = 1_500;

/** Watches the workers that the main thread names. Its first question tells the main thread that it is ready. */
export function watchWorkers(port: MessagePort): void {
  const leases = new Map<string, WatchedLease>();
  let askedAt: number | undefined;
  const blockedMs = (): number => (askedAt === undefined ? 0 : Math.round(processNow() - askedAt));
  port.on("message", (message: ToThread) => {
    if (message === "alive") return void (askedAt = undefined);
    const { workerId, worker } = message;
    const known = leases.get(workerId);
    if (worker === undefined) {
      known?.close();
      leases.delete(workerId);
    } else if (known === undefined)
      leases.set(workerId, new WatchedLease(workerId, worker, blockedMs));
    else known.update(worker);
  });
  const look = (): void => {
    for (const lease of leases.values()) lease.look();
    if (askedAt === undefined) port.postMessage("alive?");
    askedAt ??= processNow();
    setTimeout(look, LOOK_INTERVAL_MS);
  };
  look();
}

/**
 * Watches a worker that cannot use the thread, in its own event loop. That does not help during a block. But without it, a frozen server
 * would cost the worker its jobs.
 */
export function watchWithoutThread(
  workerId: string,
  worker: WatchedWorker,
  connection: Connection,
  onPulse: () => void,
): Pick<WatchedLease, "update" | "close"> {
  const lease = new WatchedLease(workerId, worker, () => 0, connection);
  const timer = setTimeout(() => {
    timer.refresh();
    onPulse();
    lease.look();
  }, LOOK_INTERVAL_MS).unref();
  return {
    update: (next) => lease.update(next),
    close: () => {
      clearTimeout(timer);
      lease.close();
    },
  };
}

class WatchedLease {
  readonly #workerId: string;
  readonly #blockedMs: () => number;
  readonly #renewer: Renewer;
  #worker: WatchedWorker;
  #connection: Connection | undefined;
  #sealed: { readonly stream: SealedStream; readonly at: number } | undefined;

  /** @param own the worker's own connection, in place of one from its options */
  constructor(workerId: string, worker: WatchedWorker, blockedMs: () => number, own?: Connection) {
    this.#workerId = workerId;
    this.#worker = worker;
    this.#blockedMs = blockedMs;
    this.#renewer = new Renewer({
      clock: { ...systemClock, now: () => this.#now() },
      random: Math.random,
      connection: () => own ?? (this.#connection ??= this.#resolve()),
      sharingKey: () =>
        own ? workerId : sharingKeyOf(this.#worker.options, this.#worker.environment),
      avoidedServer: () => this.#worker.avoidedServer,
      request: () => this.#request(),
      onAnswer: (sentAt, leaseMs) => this.#onAnswer(sentAt, leaseMs),
    });
  }

  update(worker: WatchedWorker): void {
    if (worker.connection !== this.#worker.connection) this.#sealed = undefined;
    if (JSON.stringify(worker.options) !== JSON.stringify(this.#worker.options))
      this.#connection = undefined;
    this.#worker = worker;
  }

  look(): void {
    if (this.#sealed === undefined && this.#blockedMs() >= SEAL_AFTER_MS) {
      const { connection, gate } = this.#worker;
      const begunSerial = new StartGate(gate).seal();
      this.#sealed = { stream: { connection, begunSerial }, at: this.#now() };
      // The next call may be planned for much later.
      this.#renewer.stop();
    }
    const dueInMs = this.#dueInMs();
    if (dueInMs < LOOK_INTERVAL_MS) this.#renewer.start(Math.max(0, Math.ceil(dueInMs)));
  }

  close(): void {
    this.#renewer.stop();
  }

  #now(): number {
    return processNow() - this.#worker.origin;
  }

  /** The workers of a process can have been created under different environments, and a thread has its own copy. */
  #resolve(): Connection {
    process.env = this.#worker.environment;
    return resolveConnection(this.#worker.options);
  }

  #dueInMs(): number {
    const { cells, leaseMs } = this.#worker;
    const now = this.#now();
    // The seal is repeated for a while, because the server may have been leasing a further job when it first heard of it.
    if (this.#sealed !== undefined && now < this.#sealed.at + leaseMs / 2) return 0;
    const halfGoneAt = readCell(cells, "streamLeaseEndsAt") - leaseMs / 2;
    const renewsFrom = readCell(cells, "renewsFrom");
    if (renewsFrom > 0 && this.#blockedMs() < LOOK_INTERVAL_MS)
      return Math.max(halfGoneAt, renewsFrom) - now;
    // The first handler of an idle worker can block before `renewsFrom` is set.
    return now < readCell(cells, "coveredUntil") ? halfGoneAt - now : Infinity;
  }

  #request(): RenewLeaseRequest | undefined {
    // A timer can fire a millisecond early.
    if (this.#dueInMs() > 2) return undefined;
    const [workerId, blockedMs, sealed] = [this.#workerId, this.#blockedMs(), this.#sealed?.stream];
    return { workerId, leaseMs: this.#worker.leaseMs, blockedMs, sealed };
  }

  #onAnswer(sentAt: number, leaseMs: number): void {
    const { cells } = this.#worker;
    const now = this.#now();
    writeCell(cells, "answeredAt", now);
    const renewedUntil = readCell(cells, "threadLeaseEndsAt");
    // After an expiry, the worker's jobs may have been reclaimed and its row attached anew. Only the stream can tell.
    if (leaseMs > 0 && now < Math.max(readCell(cells, "streamLeaseEndsAt"), renewedUntil))
      writeCell(cells, "threadLeaseEndsAt", Math.max(renewedUntil, sentAt + leaseMs));
  }
}
