/**
 * Moves the workers of a server that is drained or stopping to the other servers.
 *
 * A load balancer needs time to notice that the server is not ready. Until then it would send each worker straight back, so the server
 * first serves on for the stop delay. The workers then leave in waves, because the other servers must register them all.
 *
 * A draining server takes back the workers that find no other server (drain-gate.ts). It asks them again after pauses that double, because
 * a load balancer may choose differently the next time, but each reconnection interrupts a worker's deliveries.
 */
import { setTimeout as sleep } from "node:timers/promises";

import type { ClosedReason, WorkerEndpoint } from "./worker-endpoint.ts";

const WAVE_INTERVAL_MS = 250;
const WAVE_SIZE_MIN = 25;
/** With the interval, any number of workers has left within 5 s. */
const WAVES_MAX = 20;
/** The SDKs count a stream of under a second as a failure, and then wait longer before they reconnect. */
const ASKING_PAUSE_MS_MIN = 2_000;
const ASKING_PAUSE_MS_MAX = 300_000;
/** A reaper counts at least half of a lease from its own start, so workers get 15 s or more beyond their usual time. */
const EXTRA_LEASE_MS_MIN = 30_000;

export interface DepartureOptions {
  readonly workerEndpoint: WorkerEndpoint;
  /** How long load balancers take to notice. */
  readonly stopDelayMs: number;
  /** Whether another server is alive and not draining. */
  readonly hasOthers: () => boolean;
}

export class WorkerDeparture {
  readonly #options: DepartureOptions;
  /** The drain in progress. `delayed` resolves when its stop delay is over. */
  #drain: { readonly ended: AbortController; readonly delayed: Promise<void> } | undefined;
  #shutdown: Promise<void> | undefined;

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

  /** Begins a drain, unless a drain or a shutdown has begun. */
  drain(): void {
    if (this.#drain !== undefined || this.#shutdown !== undefined) return;
    const drain = { ended: new AbortController(), delayed: pause(this.#options.stopDelayMs) };
    this.#drain = drain;
    void drain.delayed.then(() => this.#keepAsking(drain.ended.signal));
  }

  /** Ends a drain. A shutdown goes on. */
  undrain(): void {
    if (this.#shutdown !== undefined) return;
    this.#drain?.ended.abort();
    this.#drain = undefined;
    this.#options.workerEndpoint.setDraining(false);
  }

  /** Sends all workers away for good, and resolves when they are gone. The stop delay of a drain counts for the shutdown too. */
  shutDown(): Promise<void> {
    this.#drain?.ended.abort();
    this.#shutdown ??= this.#leave();
    return this.#shutdown;
  }

  async #leave(): Promise<void> {
    const { workerEndpoint: endpoint, stopDelayMs, hasOthers } = this.#options;
    await (this.#drain?.delayed ?? pause(stopDelayMs));
    endpoint.refuseNew("server_shutdown");
    // Without another server there is no registration to spread out, so all workers are disconnected at once.
    if (hasOthers()) await this.#sendInWaves("server_shutdown");
    endpoint.close("server_shutdown");
  }

  async #keepAsking(ended: AbortSignal): Promise<void> {
    const { workerEndpoint: endpoint, hasOthers } = this.#options;
    let pauseMs = ASKING_PAUSE_MS_MIN;
    let dueAtMs = 0;
    while (!ended.aborted) {
      // While no other server is in service, this one accepts and keeps all workers. Otherwise no job would run.
      endpoint.setDraining(hasOthers());
      if (!hasOthers()) [pauseMs, dueAtMs] = [ASKING_PAUSE_MS_MIN, 0];
      else if (performance.now() >= dueAtMs) {
        if (endpoint.movableCount === 0) pauseMs = ASKING_PAUSE_MS_MIN;
        await this.#sendInWaves("server_draining", ended);
        dueAtMs = performance.now() + pauseMs;
        pauseMs = Math.min(2 * pauseMs, ASKING_PAUSE_MS_MAX);
      }
      await pause(WAVE_INTERVAL_MS);
    }
  }

  /** Sends away the movable workers that are connected at the call. A worker that returns meanwhile is not sent away again. */
  async #sendInWaves(reason: ClosedReason, ended?: AbortSignal): Promise<void> {
    const endpoint = this.#options.workerEndpoint;
    const sessions = endpoint.movableSessions();
    const waveSize = Math.max(WAVE_SIZE_MIN, Math.ceil(sessions.length / WAVES_MAX));
    for (let start = 0; start < sessions.length; start += waveSize) {
      if (start > 0) await pause(WAVE_INTERVAL_MS);
      if (ended?.aborted === true) return;
      endpoint.dismiss(sessions.slice(start, start + waveSize), reason);
    }
  }
}

function pause(ms: number): Promise<void> {
  return sleep(ms, undefined, { ref: false });
}
