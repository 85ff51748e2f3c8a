/** What the SDK's own libraries know of a function beyond its `ctx`. */
import { trusted } from "../base/trusted.ts";
import type { Replay } from "./core/replay.ts";

export interface ContextFacts {
  readonly replay: Replay;
  /** Each gets the result of the function, and can throw. */
  readonly resultChecks: ((result: unknown) => void)[];
}

/** The key of these facts in `ctx`. A WeakMap instead would keep each run in memory until a full garbage collection. */
export const FACTS = Symbol("facts");

export function factsOf(ctx: object): ContextFacts | undefined {
  return trusted(Reflect.get(ctx, FACTS));
}
