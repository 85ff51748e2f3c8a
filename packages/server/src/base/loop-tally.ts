/** Counts the passes of background loops by name, for the metrics. */

export interface LoopCounts {
  passCount: number;
  failedCount: number;
  seconds: number;
}

export class LoopTally {
  readonly byName = new Map<string, LoopCounts>();

  /** @returns the pass, counted */
  measured<Result>(name: string, pass: () => Promise<Result>): () => Promise<Result> {
    const counts = { passCount: 0, failedCount: 0, seconds: 0 };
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
