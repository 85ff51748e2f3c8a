/** Counts the calls of all APIs by method, for the metrics. A REST route counts under its pattern, so ids in paths add no entries. */
import { Histogram } from "@baton/sdk/metrics";

const SECONDS_BOUNDS = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 10];

export interface MethodTally {
  /** By status: `OK` or the code of the error. */
  readonly byStatus: Map<string, number>;
  readonly seconds: Histogram;
}

export class CallTally {
  readonly #byMethod = new Map<string, MethodTally>();

  get byMethod(): ReadonlyMap<string, MethodTally> {
    return this.#byMethod;
  }

  /** Counts the calls of all methods that ended with one of these statuses. Without arguments, it counts all calls. */
  countOf(...statuses: readonly string[]): number {
    let count = 0;
    for (const { byStatus } of this.#byMethod.values()) {
      for (const [status, own] of byStatus) {
        if (statuses.length === 0 || statuses.includes(status)) count += own;
      }
    }
    return count;
  }

  /** @param tookMs absent for streams, which last as long as a client listens */
  count(method: string, status: string, tookMs?: number, calls = 1): void {
    let tally = this.#byMethod.get(method);
    if (tally === undefined) {
      tally = { byStatus: new Map(), seconds: new Histogram(SECONDS_BOUNDS) };
      this.#byMethod.set(method, tally);
    }
    tally.byStatus.set(status, (tally.byStatus.get(status) ?? 0) + calls);
    if (tookMs !== undefined) tally.seconds.observe(tookMs / 1_000, calls);
  }
}
