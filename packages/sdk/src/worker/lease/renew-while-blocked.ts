/** Runs in thread.cjs, and renews the lease of a worker whose event loop is blocked. */
import type { MessagePort } from "node:worker_threads";

import type { RenewLeaseRequest } from "../../gen/baton/v1/worker.ts";
import { resolveConnection } from "../../transport/connection.ts";
import { systemClock } from "../clock.ts";
import { sharingKeyOf } from "./renewal-channel.ts";
import { Renewer } from "./renewer.ts";
import type { ToThread, WatchedWorker } from "./shared-thread.ts";
import { processNow, readCell, writeCell } from "./thread-cells.ts";

/** A main thread that has turned within this time renews its lease itself. */
const BLOCKED_MS_MIN = 500;
/** How often the thread checks whether a main thread is blocked. */
const LOOK_INTERVAL_MS = 500;

const renewers = new WeakMap<WatchedWorker, Renewer>();

/** Watches the workers that the main thread names, and tells the main thread that it is ready. */
export function watchWorkers(port: MessagePort): void {
  const workers = new Map<string, WatchedWorker>();
  port.on("message", ({ workerId, worker }: ToThread) => {
    if (worker === undefined) workers.delete(workerId);
    else workers.set(workerId, worker);
  });
  const look = (): void => {
    for (const [workerId, worker] of workers) {
      const lapAt = readCell(worker.cells, "lapAt");
      const isBlocked = lapAt !== 0 && processNow() - worker.origin - lapAt >= BLOCKED_MS_MIN;
      if (isBlocked) renewWhileBlocked(workerId, worker, workers);
    }
    setTimeout(look, LOOK_INTERVAL_MS);
  };
  look();
  port.postMessage("ready");
}

/** Call it repeatedly while the worker is blocked. @param workers by id. An entry is replaced when its token changes */
function renewWhileBlocked(
  workerId: string,
  worker: WatchedWorker,
  workers: ReadonlyMap<string, WatchedWorker>,
): void {
  const { cells, leaseMs, origin } = worker;
  const now = (): number => processNow() - origin;
  const remainingMs = (): number =>
    Math.max(readCell(cells, "mainLeaseEndsAt"), readCell(cells, "threadLeaseEndsAt")) - now();
  const request = (): RenewLeaseRequest | undefined => {
    const blockedMs = Math.round(now() - readCell(cells, "lapAt"));
    const isBlocked = blockedMs >= BLOCKED_MS_MIN && now() < readCell(cells, "coveredUntil");
    const isRunningOut = readCell(cells, "mainLeaseEndsAt") - now() <= leaseMs / 2;
    const isNeeded = isBlocked && isRunningOut && workers.get(workerId) === worker;
    return isNeeded ? { workerId, leaseMs, blockedMs } : undefined;
  };
  const renewer =
    renewers.get(worker) ??
    new Renewer({
      connection: () => resolveConnection(worker.connection),
      sharingKey: sharingKeyOf(worker.connection),
      clock: { ...systemClock, now },
      random: Math.random,
      request,
      onAnswer: (sentAt, grantedMs) => {
        // As in the main thread, only a lease without a gap is extended.
        if (grantedMs > 0 && remainingMs() > 0)
          writeCell(cells, "threadLeaseEndsAt", sentAt + grantedMs);
      },
    });
  renewers.set(worker, renewer);
  renewer.start();
}
