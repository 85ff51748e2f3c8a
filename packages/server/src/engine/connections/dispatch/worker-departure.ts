/**
 * Moves the workers of a server that is drained or stopping to the other servers.
 *
 * A load balancer needs time to notice that the server is not ready. Until then it would send each worker straight back, so the server
 * first serves on for the stop delay. The workers then leave in waves, because the other servers must register them all.
 */
import { setTimeout as sleep } from "node:timers/promises";

import type { ClosedReason, WorkerEndpoint } from "./worker-endpoint.ts";

const WAVE_INTERVAL_MS = 250;
const WAVE_SIZE_MIN = 25;
/** With the interval, any number of workers has left within 5 s. */
const WAVES_MAX = 20;
/** A reaper counts at least half of a lease from its own start, so workers get 15 s or more beyond their usual time. */
const EXTRA_LEASE_MS_MIN = 30_000;

export interface DepartureOptions {
  readonly workerEndpoint: WorkerEndpoint;
  /** How long load balancers take to notice. */
  readonly stopDelayMs: number;
  readonly hasOthers: () => boolean;
}

export class WorkerDeparture {
  readonly #options: DepartureOptions;
  #current: { readonly cancelled: AbortController; readonly done: Promise<void> } | undefined;
  /** A shutdown has begun, so the departure can no longer be cancelled. */
  #isFinal = false;

  constructor(options: DepartureOptions) {
    this.#options = options;
  }

  /**
   * The extra time for workers that have found no other server when this one stops. If the only server restarts behind a load balancer,
   * they cannot return before its health checks pass again. A stop delay is the operator's statement that there is a load balancer.
   */
  get extraLeaseMs(): number {
    const { stopDelayMs } = this.#options;
    return stopDelayMs === 0 ? 0 : Math.max(EXTRA_LEASE_MS_MIN, 2 * stopDelayMs);
  }

  /** Begins to move the workers, unless that has begun. Resolves when all are gone, or the drain was taken back. */
  begin(reason: "server_draining" | "server_shutdown"): Promise<void> {
    this.#isFinal ||= reason === "server_shutdown";
    if (this.#current === undefined) {
      const cancelled = new AbortController();
      this.#current = { cancelled, done: this.#run(reason, cancelled.signal) };
    }
    return this.#current.done;
  }

  /** Takes a drain back. A shutdown goes on. */
  cancel(): void {
    if (this.#isFinal) return;
    this.#current?.cancelled.abort();
    this.#current = undefined;
    this.#options.workerEndpoint.reopen("server_draining");
  }

  async #run(reason: ClosedReason, signal: AbortSignal): Promise<void> {
    const { workerEndpoint: endpoint, stopDelayMs, hasOthers } = this.#options;
    const hasWaited = (ms: number): Promise<boolean> =>
      sleep(ms, true, { signal, ref: false }).catch(() => false);
    if (!(await hasWaited(stopDelayMs))) return;
    endpoint.refuseNew(reason);
    // Without another server there is no registration to spread out, so all workers are disconnected at once.
    const waveSize = hasOthers()
      ? Math.max(WAVE_SIZE_MIN, Math.ceil(endpoint.movableCount / WAVES_MAX))
      : Infinity;
    while (endpoint.movableCount > waveSize) {
      endpoint.sendAway(reason, waveSize);
      if (!(await hasWaited(WAVE_INTERVAL_MS))) return;
    }
    endpoint.close(reason);
  }
}
