import { BatonError } from "@baton/sdk";

/** Calls that may fail while a cluster is tortured, counted by error code. */
export class Failures {
  readonly counts = new Map<string, number>();

  /** The counts of all, by error code. */
  static sum(all: readonly Failures[]): ReadonlyMap<string, number> {
    const sums = new Map<string, number>();
    for (const [code, count] of all.flatMap(({ counts }) => [...counts]))
      sums.set(code, (sums.get(code) ?? 0) + count);
    return sums;
  }

  /** @returns undefined when the call failed */
  async tolerate<Result>(call: Promise<Result>): Promise<Result | undefined> {
    try {
      return await call;
    } catch (error) {
      const code = error instanceof BatonError ? error.code : String(error);
      this.counts.set(code, (this.counts.get(code) ?? 0) + 1);
      return undefined;
    }
  }
}
