/** Measures background loops by name, for the metrics and for `baton cluster status`. */
import { cutText } from "./cut-text.ts";
import { reasonOf } from "./error-reason.ts";
import { SLOW_POLL_MS } from "./limits.ts";

/** A loop with more lag is stalled. Twice the longest rest between passes. */
export const STALLED_MS = 120_000;

const ERROR_CHARACTERS_MAX = 500;

/** Since the start of the server. */
export interface LoopMetrics {
  readonly name: string;
  readonly passCount: number;
  readonly failedCount: number;
  readonly seconds: number;
  /** How long its oldest due item has waited, or its next successful pass is overdue. */
  readonly lagMs: number;
  /** Of the latest pass, if that failed. */
  readonly error?: string | undefined;
}

interface Counts {
  passCount: number;
  failedCount: number;
  seconds: number;
  error: string | undefined;
  itemLagMs: number;
  /** When the next pass should have succeeded. */
  expectedMs: number;
}

export class LoopTally {
  readonly #byName = new Map<string, Counts>();
  readonly #now: () => number;

  constructor(now: () => number = () => performance.now()) {
    this.#now = now;
  }

  figures(): readonly LoopMetrics[] {
    return Array.from(this.#byName, ([name, { itemLagMs, expectedMs, ...counts }]) => ({
      name,
      ...counts,
      lagMs: Math.round(Math.max(0, itemLagMs, this.#now() - expectedMs)),
    }));
  }

  get isAnyStalled(): boolean {
    return this.figures().some(({ lagMs }) => lagMs > STALLED_MS);
  }

  /** Notes how long the oldest due item of a loop has waited; 0 or less without one. */
  lags(name: string, lagMs: number): void {
    const counts = this.#byName.get(name);
    if (counts !== undefined) counts.itemLagMs = lagMs;
  }

  /** @param intervalMs the longest regular wait between passes @returns the pass, measured */
  measured<Result>(
    name: string,
    pass: () => Promise<Result>,
    intervalMs: number = SLOW_POLL_MS,
  ): () => Promise<Result> {
    const expectedMs = this.#now() + intervalMs;
    const counts: Counts = {
      passCount: 0,
      failedCount: 0,
      seconds: 0,
      error: undefined,
      itemLagMs: 0,
      expectedMs,
    };
    this.#byName.set(name, counts);
    return async () => {
      const startMs = this.#now();
      try {
        const result = await pass();
        counts.error = undefined;
        counts.expectedMs = this.#now() + intervalMs;
        return result;
      } catch (error) {
        counts.failedCount += 1;
        counts.error = cutText(reasonOf(error), ERROR_CHARACTERS_MAX);
        throw error;
      } finally {
        counts.passCount += 1;
        counts.seconds += (this.#now() - startMs) / 1_000;
      }
    };
  }
}
