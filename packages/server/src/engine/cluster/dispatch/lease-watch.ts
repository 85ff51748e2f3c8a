/**
 * Measures for the reaper how long the leases of servers and workers have gone without renewal.
 *
 * The database's clock can jump forward by hours between two statements. By that clock every lease would expire at once, and healthy jobs
 * would run twice. So the duration is measured by this process's own clock (workers/domain/steady-clock.ts), between two reads that found
 * the same version of a row. The statement that ends a lease names that version. It changes nothing if the lease was renewed meanwhile,
 * even if this process was frozen in between.
 *
 * The time before the first read, such as after the crash of the only server, is known only from the database's clock. It counts for at
 * most half of a lease. The other half is always measured here, which gives every live server and worker time to renew. See ADR 9.
 */
import type { RunningLease } from "../../outcomes/store/overdue.ts";

export interface WatchedLease extends RunningLease {
  /** Milliseconds without renewal. */
  readonly silentMs: number;
}

export class LeaseWatch {
  readonly #now: () => number;
  /** When each lease was last renewed, by the monotonic clock. The key includes the row's version, so a renewal starts a new entry. */
  #renewedAtMs: ReadonlyMap<string, number> = new Map();

  constructor(now: () => number) {
    this.#now = now;
  }

  /** Reads the leases that may run out. Those that `read` does not return any more are forgotten. */
  async look(read: () => Promise<readonly RunningLease[]>): Promise<readonly WatchedLease[]> {
    const askedAtMs = this.#now();
    const leases = await read();
    const answeredAtMs = this.#now();
    const before = this.#renewedAtMs;
    const renewedAtMs = new Map<string, number>();
    this.#renewedAtMs = renewedAtMs;
    return leases.map((lease) => {
      const key = `${lease.kind} ${lease.id} ${lease.version}`;
      const atMs = before.get(key) ?? answeredAtMs - unseenMs(lease);
      renewedAtMs.set(key, atMs);
      // The silence counts from the end of the first read to the start of this one. So a slow database makes a lease longer, never shorter.
      return { ...lease, silentMs: Math.max(0, askedAtMs - atMs) };
    });
  }
}

/** How much of a lease had passed when it was first seen. */
function unseenMs({ clock_ms, lease_ms }: RunningLease): number {
  return Math.min(Math.max(0, clock_ms), lease_ms / 2);
}
