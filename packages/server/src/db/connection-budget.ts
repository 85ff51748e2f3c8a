/**
 * Shares the connections that a server can have among its pools. When PostgreSQL or a pooler refuses one, the budget shrinks to
 * those that are open, and pools above their new share close some: so no pool starves another.
 */
import type pg from "pg";

import { READ_CONNECTIONS_MAX } from "../base/limits.ts";

/** Two for the engine, and one each for lists, leases and notifications. Vacuum borrows one of the engine's. */
export const CONNECTIONS_MIN = 5;
/** A budget that has shrunk is restored after this time at the earliest. */
const SHRUNK_MS_MIN = 60_000;
/** It also stays small for this many times as long as the refusal took: behind PgBouncer, finding the limit again stalls a call. */
const SHRUNK_TIMES = 120;

export type Share = "engine" | "reads" | "leases";

/** Beside the engine's pool: lists, and one each for leases, notifications and vacuum. */
export function connectionsWanted(engineMax: number): number {
  return engineMax + READ_CONNECTIONS_MAX + 3;
}

/** Where connections are scarce, half stay free: for the application, and for the server that replaces this one. */
export function connectionsTaken(wantedCount: number, freeCount: number): number {
  return freeCount >= wantedCount
    ? wantedCount
    : Math.max(CONNECTIONS_MIN, Math.floor(freeCount / 2));
}

export class ConnectionBudget {
  readonly #engineMax: number;
  #countMax: number;
  readonly #onShrunk: (count: number) => void;
  readonly #pools = new Map<Share, pg.Pool>();
  #count: number;
  /** Connections outside the pools. */
  #singleCount = 0;
  #restoring: NodeJS.Timeout | undefined;

  constructor(engineMax: number, count: number, onShrunk: (count: number) => void) {
    this.#engineMax = engineMax;
    this.#countMax = count;
    this.#count = count;
    this.#onShrunk = onShrunk;
  }

  get count(): number {
    return this.#count;
  }

  /** Lowers the budget for good. */
  limitTo(count: number): void {
    this.#countMax = Math.min(this.#countMax, count);
    this.#count = Math.min(this.#count, count);
    void this.#resize();
  }

  add(share: Share, pool: pg.Pool): void {
    this.#pools.set(share, pool);
    // If the pool closed its last idle connection, another client of a full database could take the free slot.
    pool.options.min = 1;
    void this.#resize();
  }

  /** Makes room for a connection outside the pools. @returns what gives the room back */
  async borrow(): Promise<() => void> {
    this.#singleCount += 1;
    await this.#resize();
    return () => {
      this.#singleCount -= 1;
      void this.#resize();
    };
  }

  /** Notes that a further connection was refused. */
  shrink(tookMs: number): void {
    const pooledCount = this.#pools.values().reduce((sum, pool) => sum + pool.totalCount, 0);
    const openCount = pooledCount + this.#singleCount;
    const count = Math.max(CONNECTIONS_MIN, Math.min(this.#count - 1, openCount));
    if (count === this.#count) return;
    this.#count = count;
    this.#onShrunk(count);
    void this.#resize();
    clearTimeout(this.#restoring);
    const restore = (): void => {
      this.#count = this.#countMax;
      void this.#resize();
    };
    this.#restoring = setTimeout(restore, Math.max(SHRUNK_MS_MIN, tookMs * SHRUNK_TIMES)).unref();
  }

  async #resize(): Promise<void> {
    // One connection is for leases, and at least one stays reserved for use outside the pools.
    const rest = this.#count - 1 - Math.max(1, this.#singleCount);
    const spare = Math.max(1, Math.floor(rest / 3), rest - this.#engineMax);
    const reads = Math.min(READ_CONNECTIONS_MAX, spare);
    const engine = Math.max(1, Math.min(this.#engineMax, rest - reads));
    const sizes = { engine, reads, leases: 1 };
    await Promise.all(Array.from(this.#pools, ([share, pool]) => resize(pool, sizes[share])));
  }
}

async function resize(pool: pg.Pool, size: number): Promise<void> {
  pool.options.max = size;
  const isTooLarge = (): boolean => pool.totalCount > pool.options.max && !pool.ending;
  while (isTooLarge()) {
    // The pool has no call to close a connection. It closes one that is taken out and released with `true`.
    const client = await pool.connect().catch(() => undefined);
    client?.release(isTooLarge());
  }
}
