/**
 * Keeps a worker's lease, and tells the worker when the lease has expired. See ADR 35.
 *
 * Heartbeats on the stream normally renew the lease. When less than half of it is left while the worker holds attempts, `RenewLease`
 * does so through any server. An expired lease is only a suspicion: the worker starts nothing, but its attempts last until a server
 * says that they are stale.
 */
import { ORPHANED_MS, WORKER_LEASE_MS_DEFAULT } from "../../base/limits.ts";
import type { RenewLeaseRequest, Welcome } from "../../gen/baton/v1/worker.ts";
import { systemClock, type Clock } from "../clock.ts";
import type { WorkerSettings } from "../options.ts";
import { Lease } from "./lease.ts";
import { sharingKeyOf } from "./renewal-channel.ts";
import { Renewer } from "./renewer.ts";
import { ThreadLink } from "./thread-link.ts";

export interface LeaseKeeperOptions {
  readonly settings: WorkerSettings;
  readonly clock: Clock;
  readonly random: () => number;
  readonly workerId: string;
  /** Whether the worker has attempts, or outcomes that no server has acknowledged. */
  readonly isHolding: () => boolean;
  /** `host:port` of the server that the stream has reached last. */
  readonly streamServer: () => string | undefined;
  readonly onExpired: () => void;
  /** No server has answered for {@link ORPHANED_MS}. */
  readonly onOrphaned: () => void;
}

export class LeaseKeeper {
  /** The whole lease. 0 until a server has named the default. It never changes after that: a shorter one would end before what was granted. */
  leaseMs: number;
  readonly #options: LeaseKeeperOptions;
  readonly #lease = new Lease();
  /** What the stream alone has granted. Renewals go on, on the connection that works, until the stream takes over again. */
  readonly #streamLease = new Lease();
  readonly #renewer: Renewer;
  readonly #thread: ThreadLink | undefined;
  /** Only a worker that a server has welcomed has a lease to renew. */
  #canRenew = false;
  #answeredAt: number;
  /** An idle worker lets its lease run down. When a job arrives, the heartbeat that follows gets time to renew it. */
  #renewsFrom = 0;
  #isExpiryTold = false;
  #isClosed = false;
  #cancelTimer: (() => void) | undefined;

  constructor(options: LeaseKeeperOptions) {
    const { settings, clock, random, streamServer } = options;
    const { address, namespace } = settings.connection;
    this.#options = options;
    this.leaseMs = settings.leaseMs ?? 0;
    this.#answeredAt = clock.now();
    // The thread reads the process's clock, so a worker with a simulated clock gets no thread.
    this.#thread = clock === systemClock ? new ThreadLink(settings, options.workerId) : undefined;
    this.#renewer = new Renewer({
      clock,
      random,
      connection: () => settings.connection,
      sharingKey: sharingKeyOf({ ...settings.connectionOptions, address, namespace }),
      request: () => this.#request(),
      avoidedServer: streamServer,
      onAnswer: (sentAt, leaseMs) => {
        // After an expiry, the worker's jobs may have been reclaimed and its row attached anew. Only the stream can tell.
        this.#extend(sentAt, this.isValid ? leaseMs : 0);
      },
    });
  }

  /** Whether no server can have given this worker's attempts to another worker. */
  get isValid(): boolean {
    const now = this.#options.clock.now();
    return !this.#lease.isOver(now) || this.#remainingMs(now) > 0;
  }

  /** Milliseconds since any server last answered, with or without a lease. */
  get outageMs(): number {
    return this.#options.clock.now() - this.#answeredAt;
  }

  /** Whether no server answers at all. During an outage of the database, servers answer at least once in half a lease. */
  get isOutOfContact(): boolean {
    return !this.isValid && this.outageMs >= (3 / 4) * this.leaseMs;
  }

  /** Call it before the worker connects. Resolves when a blocked event loop can no longer cost the worker its lease. */
  prepare(): Promise<void> | undefined {
    return this.#thread?.open();
  }

  welcome({ defaultLeaseMs = WORKER_LEASE_MS_DEFAULT }: Welcome): void {
    this.leaseMs ||= defaultLeaseMs;
    this.#canRenew = true;
    this.#thread?.enable(this.leaseMs);
  }

  /** The stream has answered something that was sent at `sentAt`: the lease lasts `leaseMs` from there. */
  confirm(sentAt: number, leaseMs: number): void {
    this.#streamLease.renew(sentAt, leaseMs);
    this.#extend(sentAt, leaseMs);
  }

  #extend(sentAt: number, leaseMs: number): void {
    // A suspended process can read an answer before its timers run. Its handlers must still learn of the gap.
    this.check();
    this.#answeredAt = this.#options.clock.now();
    if (leaseMs > 0) this.#lease.renew(sentAt, leaseMs);
    if (this.isValid) this.#isExpiryTold = false;
    if (this.#cancelTimer === undefined) this.watch();
    else this.#look();
  }

  /** Gives up a lease of which less than this is left. Only for a worker that holds nothing. */
  requireAtLeast(leaseMsMin: number): void {
    if (this.#lease.remainingMs(this.#options.clock.now()) < leaseMsMin) this.#lease.end();
  }

  /** Call it when the worker has been given attempts. Cheap to call often. */
  watch(): void {
    if (this.#cancelTimer !== undefined) return;
    this.#renewsFrom = this.#options.clock.now() + this.leaseMs / 4;
    this.#look();
  }

  /** Reports an expiry now, if there is one. After a suspension of the process, its timer may be late. */
  check(): void {
    if (this.#isExpiryTold || this.#cancelTimer === undefined || this.isValid) return;
    this.#isExpiryTold = true;
    this.#options.onExpired();
  }

  /** The event loop is turning. If it blocks from now on, the thread renews the lease until this instant. */
  coverBlockUntil(until: number): void {
    this.#thread?.cover(this.#options.clock.now(), until, this.#lease.expiresAt);
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    this.#renewer.stop();
    this.#thread?.close();
  }

  #remainingMs(now: number): number {
    const byThread = (this.#thread?.leaseEndsAt ?? 0) - now;
    return Math.max(this.#lease.remainingMs(now), byThread);
  }

  #request(): RenewLeaseRequest | undefined {
    const { clock, isHolding, workerId } = this.#options;
    const isNeeded = isHolding() && this.#streamLease.remainingMs(clock.now()) <= this.leaseMs / 2;
    return isNeeded ? { workerId, leaseMs: this.leaseMs } : undefined;
  }

  /** Acts on what is left of the lease, and plans the next look. A worker that holds nothing has nothing to lose. */
  #look(): void {
    const { clock, isHolding, onOrphaned } = this.#options;
    this.check();
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    if (this.#isClosed || !isHolding()) return;
    const now = clock.now();
    const remainingMs = this.#remainingMs(now);
    const spareMs = remainingMs - this.leaseMs / 2;
    if (spareMs <= 0 && this.#canRenew) this.#renewer.start(Math.max(0, this.#renewsFrom - now));
    if (remainingMs === 0 && this.outageMs >= ORPHANED_MS) return onOrphaned();
    const delayMs = spareMs > 0 ? spareMs : remainingMs || ORPHANED_MS - this.outageMs;
    this.#cancelTimer = clock.after(delayMs, () => this.#look());
  }
}
