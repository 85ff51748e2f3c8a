/**
 * Keeps a worker's lease, and tells the worker when the lease has expired. See ADR 35.
 *
 * Heartbeats on the stream normally renew the lease. When less than half of it is left while the worker holds attempts, a thread
 * does so through any server. An expired lease is only a suspicion: the worker starts nothing, but its attempts last until a server
 * says that they are stale.
 */
import { ORPHANED_MS, WORKER_LEASE_MS_DEFAULT } from "../../base/limits.ts";
import type { Welcome } from "../../gen/baton/v1/worker.ts";
import { systemClock, type Clock } from "../clock.ts";
import type { WorkerSettings } from "../options.ts";
import { Lease } from "./lease.ts";
import { StartGate } from "./start-gate.ts";
import { makeCells, readCell, writeCell } from "./thread-cells.ts";
import { ThreadLink } from "./thread-link.ts";

export interface LeaseKeeperOptions {
  readonly settings: WorkerSettings;
  readonly clock: Clock;
  readonly workerId: string;
  /** Whether the worker has attempts, or outcomes that no server has acknowledged. */
  readonly isHolding: () => boolean;
  /** `host:port` of the server that the stream has reached last. */
  readonly streamServer: () => string | undefined;
  readonly onExpired: () => void;
  /** The event loop was blocked, so the thread has sealed the gate. Called repeatedly, until the next connection. */
  readonly onSealed: () => void;
  /** No server has answered for {@link ORPHANED_MS}. */
  readonly onOrphaned: () => void;
}

export class LeaseKeeper {
  /** The whole lease. 0 until a server has named the default. It never changes after that: a shorter one would end before what was granted. */
  leaseMs: number;
  /** The start gate of the current connection. */
  gate = new StartGate();
  readonly #options: LeaseKeeperOptions;
  /** The lease that answers on the stream have granted, without the renewals by the thread. */
  readonly #lease = new Lease();
  readonly #cells = makeCells();
  readonly #thread: ThreadLink | undefined;
  #connection = 0;
  /** Only a worker that a server has welcomed has a lease to renew. */
  #canRenew = false;
  #answeredAt: number;
  /** An idle worker lets its lease run down. When a job arrives, the heartbeat that follows gets time to renew it. */
  #renewsFrom = 0;
  /** The thread can record a renewal just after this thread has seen the lease end. Only the stream may restore such a lease. */
  #hasLapsed = false;
  #isExpiryTold = false;
  #isClosed = false;
  #cancelTimer: (() => void) | undefined;

  constructor(options: LeaseKeeperOptions) {
    const { settings, clock, workerId, onSealed } = options;
    this.#options = options;
    this.leaseMs = settings.leaseMs ?? 0;
    this.#answeredAt = clock.now();
    const onPulse = (): void => {
      this.#tellThread();
      if (this.gate.isSealed) onSealed();
    };
    // The thread reads the process's clock, so a worker with a simulated clock gets no thread.
    this.#thread = clock === systemClock ? new ThreadLink(settings, workerId, onPulse) : undefined;
  }

  /** Whether no server can have given this worker's attempts to another worker. */
  get isValid(): boolean {
    const now = this.#options.clock.now();
    return !this.#lease.isOver(now) || this.#remainingMs(now) > 0;
  }

  /** Milliseconds since any server last answered, with or without a lease. */
  get outageMs(): number {
    const answeredAt = Math.max(this.#answeredAt, readCell(this.#cells, "answeredAt"));
    return this.#options.clock.now() - answeredAt;
  }

  /** Whether no server answers at all. During an outage of the database, servers answer at least once in half a lease. */
  get isOutOfContact(): boolean {
    return !this.isValid && this.outageMs >= (3 / 4) * this.leaseMs;
  }

  /** Call it before the worker connects. Resolves when the lease can be renewed outside the stream. */
  prepare(): Promise<void> | undefined {
    return this.#thread?.open();
  }

  /** Call it for each new connection, before its hello. */
  connect(connection: number): void {
    this.#connection = connection;
    this.gate = new StartGate();
    this.#tellThread();
  }

  welcome({ defaultLeaseMs = WORKER_LEASE_MS_DEFAULT }: Welcome): void {
    this.leaseMs ||= defaultLeaseMs;
    this.#canRenew = true;
    this.#tellThread();
  }

  /** The stream has answered something that was sent at `sentAt`: the lease lasts `leaseMs` from there. */
  confirm(sentAt: number, leaseMs: number): void {
    // A suspended process can read an answer before its timers run. Its handlers must still learn of the gap.
    this.check();
    this.#answeredAt = this.#options.clock.now();
    if (leaseMs > 0) this.#lease.renew(sentAt, leaseMs);
    writeCell(this.#cells, "streamLeaseEndsAt", this.#lease.expiresAt);
    if (!this.#lease.isOver(this.#answeredAt)) this.#isExpiryTold = this.#hasLapsed = false;
    if (this.#cancelTimer === undefined) this.watch();
    else this.#look();
  }

  /** Gives up a lease of which less than this is left. Only for a worker that holds nothing. */
  requireAtLeast(leaseMsMin: number): void {
    if (this.#remainingMs(this.#options.clock.now()) >= leaseMsMin) return;
    this.#lease.end();
    this.#hasLapsed = true;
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

  /** If the event loop blocks from now on, the thread renews the lease until this instant. */
  coverBlockUntil(until: number): void {
    writeCell(this.#cells, "coveredUntil", until);
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    this.#thread?.close();
  }

  #remainingMs(now: number): number {
    const byThread = this.#hasLapsed ? 0 : readCell(this.#cells, "threadLeaseEndsAt") - now;
    const remainingMs = Math.max(this.#lease.remainingMs(now), byThread);
    if (remainingMs === 0) this.#hasLapsed = true;
    return remainingMs;
  }

  #tellThread(): void {
    if (!this.#canRenew) return;
    const { clock, isHolding, streamServer } = this.#options;
    const { leaseMs, gate } = this;
    const isRunningOut = isHolding() && this.#lease.remainingMs(clock.now()) < (2 / 3) * leaseMs;
    const stream = { connection: this.#connection, gate: gate.cell, avoidedServer: streamServer() };
    this.#thread?.tell({ ...stream, leaseMs, cells: this.#cells }, isRunningOut);
  }

  /** Acts on what is left of the lease, and plans the next look. A worker that holds nothing has nothing to lose. */
  #look(): void {
    const { clock, isHolding, onOrphaned } = this.#options;
    this.check();
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    const isWatching = !this.#isClosed && isHolding();
    writeCell(this.#cells, "renewsFrom", isWatching ? this.#renewsFrom : 0);
    if (!isWatching) return;
    const remainingMs = this.#remainingMs(clock.now());
    if (remainingMs === 0 && this.outageMs >= ORPHANED_MS) return onOrphaned();
    this.#cancelTimer = clock.after(remainingMs || ORPHANED_MS - this.outageMs, () => this.#look());
  }
}
