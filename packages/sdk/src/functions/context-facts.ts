/** What the SDK's own libraries know of a function beyond its `ctx`. */
import type { Replay } from "./core/replay.ts";

export interface ContextFacts {
  readonly replay: Replay;
  readonly isDurable: boolean;
  /** Each gets the result of the function, and can throw. */
  readonly resultChecks: ((result: unknown) => void)[];
}

export const contextFacts = new WeakMap<object, ContextFacts>();
