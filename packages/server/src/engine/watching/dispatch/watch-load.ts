/**
 * Bounds the load that watches put on the database.
 *
 * A client that awaits every job of a bulk opens thousands of watches. They use the same pool as leases and outcomes. If all their reads
 * waited in that pool's queue, no worker could connect, so the watched jobs would never end.
 */
import { Semaphore } from "@baton/sdk/internal";

import { DATABASE_WAIT_MS_MAX } from "../../../base/limits.ts";
import { TokenBuckets } from "../../../base/token-bucket.ts";
import { databaseTimedOut } from "../../../db/retry.ts";

/** Enough to keep a pool of the default size busy. Other work waits for a connection behind at most this many reads. */
const READS_MAX = 16;
/** Up to this many watches poll at the usual interval. More of them share the same number of polls. */
const POLLS_PER_INTERVAL_MAX = 1_000;
/** Explaining why a job waits takes milliseconds on the small pool for lists, which the dashboard needs too. */
const EXPLANATIONS = { perSecond: 50, burst: 100 };

/** The time between two polls of one watch. Hints wake a watch at once, whatever this time is. */
export function pollIntervalMs(usualMs: number, watchCount: number): number {
  return usualMs * Math.max(1, watchCount / POLLS_PER_INTERVAL_MAX);
}

/** Runs the reads of watches in their order of arrival, a few at a time. */
export class WatchReads {
  readonly #semaphore = new Semaphore(READS_MAX);
  readonly #explanations = new TokenBuckets(1);

  /** Whether a watch may read the wait reasons of its job now. If not, it asks again at its next poll. */
  mayExplain(): boolean {
    return this.#explanations.take("all", EXPLANATIONS, performance.now());
  }

  /** @throws AppError unavailable if the read has waited for as long as a caller waits for the database */
  run<Result>(read: () => Promise<Result>): Promise<Result> {
    const queuedAtMs = performance.now();
    return this.#semaphore.during(1, () => {
      // While the database hangs, clients give up and watch again. If their old reads still ran, this queue would grow without end.
      if (performance.now() - queuedAtMs > DATABASE_WAIT_MS_MAX) throw databaseTimedOut();
      return read();
    });
  }
}
