/**
 * The clock by which a server measures the silence of workers and of other servers.
 *
 * While the database stalls, no lease can be renewed. While this server is frozen, it hears nothing. Silence during such a time says
 * nothing about the others, so this clock runs only while the server's own renewals succeed. With a slow database, each renewal advances
 * it by little more than one renewal interval, so leases stretch with the round trips.
 *
 * Only the reaper reads its time. The silence on a worker's stream is measured by the ordinary clock, but is acted on only while this clock
 * `isRunning`.
 *
 * After an outage, the other servers must reconnect to the database, and a load balancer that has dropped all servers needs several health
 * checks before it lets the workers back in. For a while, every lease is therefore longer by `graceMs`. The clock itself runs on, because
 * outages can follow each other without end, and the jobs of a dead worker would then never be taken back.
 */

/** How many renewal intervals the clock may advance after a renewal. The clock then stops until the next renewal. */
const STEP_INTERVALS_MAX = 1.5;
/** A gap between two renewals is an outage if it is also this many times as long as the gap before. A database that stays slow has none. */
const OUTAGE_TIMES = 3;
/** The time that workers get to return after an outage. HAProxy's default needs 4 s to let them in, and the readiness probe of Kubernetes 10 s. */
export const RETURN_MS = 30_000;

export interface RenewalTimes {
  readonly renewalIntervalMs: number;
  /** A shorter gap between two renewals is never an outage. */
  readonly trustedMs: number;
  readonly workerLeaseMs: number;
}

export class SteadyClock {
  readonly #now: () => number;
  readonly #times: RenewalTimes;
  /** The reading of this clock at the last renewal. */
  #readingMs = 0;
  #renewedAtMs: number;
  /** A slow start is no outage, so the first gap has no bound. */
  #lastGapMs = Number.POSITIVE_INFINITY;
  #recoveredAtMs = Number.NEGATIVE_INFINITY;

  /** @param now a monotonic clock. The server's start counts as its first renewal */
  constructor(now: () => number, times: RenewalTimes) {
    this.#now = now;
    this.#times = times;
    this.#renewedAtMs = now();
  }

  /** Milliseconds. Never goes back. */
  readonly read = (): number => {
    const endMs = Math.min(this.#now(), this.#stopsAtMs);
    return this.#readingMs + Math.max(0, endMs - this.#renewedAtMs);
  };

  /** Whether the server may act on silence now. */
  get isRunning(): boolean {
    return this.#now() < this.#stopsAtMs;
  }

  /** The silence that is tolerated beyond a lease. It is 0, except after an outage: for as long again, up to 30 s, and one lease more. */
  get graceMs(): number {
    return this.#now() < this.#recoveredAtMs ? RETURN_MS : 0;
  }

  /** Milliseconds since the database last confirmed a renewal. */
  get gapMs(): number {
    return this.#now() - this.#renewedAtMs;
  }

  /** Call it when the database has confirmed a renewal of this server's lease. */
  renewed(): void {
    const { trustedMs, workerLeaseMs } = this.#times;
    const { gapMs } = this;
    this.#readingMs = this.read();
    this.#renewedAtMs += gapMs;
    // The gap is compared with the one before, because with a database that stays slow every gap would count as an outage.
    if (gapMs > Math.max(trustedMs, OUTAGE_TIMES * this.#lastGapMs))
      this.#recoveredAtMs = Math.max(
        this.#recoveredAtMs,
        this.#renewedAtMs + Math.min(gapMs, RETURN_MS) + workerLeaseMs,
      );
    this.#lastGapMs = gapMs;
  }

  get #stopsAtMs(): number {
    return this.#renewedAtMs + STEP_INTERVALS_MAX * this.#times.renewalIntervalMs;
  }
}
