/** Counts the passes of background loops by name, for the metrics. */

export interface LoopCounts {
  passCount: number;
  failedCount: number;
  seconds: number;
  /** Age of the oldest item that waits for the loop. */
  lagMs: number;
}

export class LoopTally {
  readonly byName = new Map<string, LoopCounts>();

  /** For loops that read a stream: the age of the oldest item that waits, or 0. */
  lags(name: string, lagMs: number): void {
    const counts = this.byName.get(name);
    if (counts !== undefined) counts.lagMs = Math.max(0, lagMs);
  }

  /** @returns the pass, counted */
  measured<Result>(name: string, pass: () => Promise<Result>): () => Promise<Result> {
    const counts = { passCount: 0, failedCount: 0, seconds: 0, lagMs: 0 };
    this.byName.set(name, counts);
    return async () => {
      const startMs = performance.now();
      try {
        return await pass();
      } catch (error) {
        counts.failedCount += 1;
        throw error;
      } finally {
        counts.passCount += 1;
        counts.seconds += (performance.now() - startMs) / 1_000;
      }
    };
  }
}
