import { performance } from "node:perf_hooks";

const LAP_MS = 250;
/** Bun and Deno always report an event loop utilization of zero. CPU time is used there instead, which misses a blocking system call. */
const HAS_UTILIZATION = !("bun" in process.versions || "deno" in process.versions);

function activeMs(): number {
  if (HAS_UTILIZATION) return performance.eventLoopUtilization().active;
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

/** Measures how long the event loop was blocked. A process that is suspended while it waits for events is not blocked. */
export class BlockWatch {
  readonly #onLap: () => boolean;
  #activeMs = 0;
  #isWatching = false;

  /** @param onLap called four times a second while the event loop turns; returns whether to go on */
  constructor(onLap: () => boolean) {
    this.#onLap = onLap;
  }

  /** How long the event loop has been busy since the last lap, in milliseconds. */
  get blockedMs(): number {
    return activeMs() - this.#activeMs;
  }

  /** Cheap to call often. */
  start(): void {
    if (this.#isWatching) return;
    this.#isWatching = true;
    this.#activeMs = activeMs();
    setTimeout(() => {
      const goesOn = this.#onLap();
      this.#isWatching = false;
      if (goesOn) this.start();
    }, LAP_MS).unref();
  }
}
