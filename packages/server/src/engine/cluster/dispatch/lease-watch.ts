/**
 * Measures how long leases have not been renewed.
 *
 * The database's clock can be set forward by hours from one statement to the next: by it, every lease would be over at once.
 * So the duration is measured by this process's own clock (workers/domain/steady-clock.ts), between two looks that found the same version of a row.
 * A server that acts on it names that version in the statement, which changes nothing when the lease was renewed meanwhile, even
 * if this process was halted in between.
 *
 * What happened before the first look, such as the crash of the only server, is known from the database's clock alone. That
 * counts for half of a lease at most: the other half is always measured here, time enough to renew for everything that lives.
 */
import type { RunningLease } from "../../outcomes/store/overdue.ts";

export interface WatchedLease extends RunningLease {
  /** Milliseconds without renewal. */
  readonly silentMs: number;
}

export class LeaseWatch {
  readonly #now: () => number;
  /** When each lease was last renewed, by the monotonic clock. The key names the version of its row, too. */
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
      // From an answer to a later question: a slow database makes a lease longer, never shorter.
      return { ...lease, silentMs: Math.max(0, askedAtMs - atMs) };
    });
  }
}

/** How much of a lease had passed when it was first seen. */
function unseenMs({ clock_ms, lease_ms }: RunningLease): number {
  return Math.min(Math.max(0, clock_ms), lease_ms / 2);
}
