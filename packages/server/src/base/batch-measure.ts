import { Histogram } from "@baton/sdk/metrics";

export const STATEMENT_SECONDS = [0.001, 0.002, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 5];

/** Sizes and durations of batches, for the metrics. */
export class BatchMeasure {
  readonly rows = new Histogram([1, 2, 5, 10, 20, 50, 100, 200, 500, 1_000, 2_000]);
  readonly seconds = new Histogram(STATEMENT_SECONDS);

  add(rows: number, tookMs: number): void {
    this.rows.observe(rows);
    this.seconds.observe(tookMs / 1_000);
  }
}
