import { performance } from "node:perf_hooks";

const LAP_MS = 250;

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
    return performance.eventLoopUtilization().active - this.#activeMs;
  }

  /** Cheap to call often. */
  start(): void {
    if (this.#isWatching) return;
    this.#isWatching = true;
    this.#activeMs = performance.eventLoopUtilization().active;
    setTimeout(() => {
      const goesOn = this.#onLap();
      this.#isWatching = false;
      if (goesOn) this.start();
    }, LAP_MS).unref();
  }
}
