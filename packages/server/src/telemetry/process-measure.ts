import { monitorEventLoopDelay } from "node:perf_hooks";

/** Interval of the samples. Each wakes the process: with 20 ms an idle server took half as much CPU again. */
const RESOLUTION_MS = 100;
/** Scrapes in between see the figures of the last window. */
const WINDOW_MS = 10_000;
const NANOSECONDS = 1e9;

export interface LoopLag {
  readonly median: number;
  readonly p99: number;
  readonly max: number;
}

/** Measures how long the event loop was blocked in the last seconds. */
export class ProcessMeasure {
  readonly #delays = monitorEventLoopDelay({ resolution: RESOLUTION_MS });
  readonly startedAtSeconds = Date.now() / 1_000 - process.uptime();
  #lag: LoopLag = { median: 0, p99: 0, max: 0 };
  #windowEndMs = 0;

  constructor() {
    this.#delays.enable();
  }

  /** In seconds. */
  lag(): LoopLag {
    const nowMs = performance.now();
    if (nowMs < this.#windowEndMs || this.#delays.count === 0) return this.#lag;
    const seconds = (nanoseconds: number): number =>
      Math.max(0, nanoseconds / NANOSECONDS - RESOLUTION_MS / 1_000);
    this.#lag = {
      median: seconds(this.#delays.percentile(50)),
      p99: seconds(this.#delays.percentile(99)),
      max: seconds(this.#delays.max),
    };
    this.#delays.reset();
    this.#windowEndMs = nowMs + WINDOW_MS;
    return this.#lag;
  }

  stop(): void {
    this.#delays.disable();
  }
}
