/** Runs in thread.cjs, and renews the lease of a worker whose event loop is blocked. */
import type { RenewLeaseRequest } from "../../gen/baton/v1/worker.ts";
import { resolveConnection } from "../../transport/connection.ts";
import { systemClock } from "../clock.ts";
import { sharingKeyOf } from "./renewal-channel.ts";
import { Renewer } from "./renewer.ts";
import { processNow, readCell, writeCell } from "./thread-cells.ts";
import type { WatchedWorker } from "./thread-link.ts";

/** A main thread that has turned within this time renews its lease itself. */
const BLOCKED_MS_MIN = 500;

const renewers = new WeakMap<WatchedWorker, Renewer>();

/** Call it repeatedly while the worker is blocked. @param workers by id. An entry is replaced when its token changes */
export function renewWhileBlocked(
  workerId: string,
  workers: ReadonlyMap<string, WatchedWorker>,
): void {
  const worker = workers.get(workerId);
  if (worker === undefined) return;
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
