import { BatonError } from "@baton/sdk";

/** Calls that may fail while a cluster is tortured, counted by error code. */
export class Failures {
  readonly counts = new Map<string, number>();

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
