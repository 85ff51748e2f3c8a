/** A function's code, as its context and its execution see it. */
import { AsyncLocalStorage } from "node:async_hooks";

import type { LargeIntegers } from "../values/large-integers.ts";
import type { ContextFacts } from "./context-facts.ts";
import type { Changes } from "./core/cursor.ts";
import type { Replay } from "./core/replay.ts";
import type { Step, StepSpec } from "./core/step.ts";
import type { Waiter } from "./waiter.ts";
import type { RaceBranch } from "./workflow-context.ts";

/** What `ctx` needs. */
export interface Steps {
  readonly replay: Replay;
  readonly largeIntegers: LargeIntegers;
  create(spec: StepSpec): Promise<never>;
  race(name: string, branches: Branches, keep: readonly unknown[]): Promise<unknown>;
  /**
   * For code that awaits no step which a stop would reject.
   * @returns a function that throws `Cancelled` if a stop has come since this call
   */
  watchForStop(): () => void;
  continueAsNew(input: unknown): void;
}

export type Branches = readonly (readonly [key: string, branch: RaceBranch])[];

/** A function with its input. */
export interface FunctionBody extends Changes {
  /** Identifies the function: it is the same object in all its runs. */
  readonly identity: object;
  readonly largeIntegers: LargeIntegers;
  readonly run: (steps: Steps) => Promise<unknown>;
}

export interface ProgramOptions {
  /** The beginning of its steps' idempotency keys. */
  readonly keyPrefix: string;
  /** See `History.hasOtherCode`. */
  readonly isCodeChanged: (discarded?: string) => boolean | undefined;
  /** The run has ended, and only this step is undone. */
  readonly undo?: string | undefined;
  /** Is woken when the code creates a step or ends. */
  readonly waiter: Waiter;
  /** Replaces the code of steps, in tests. */
  readonly intercept?: ((spec: StepSpec, name: string) => StepSpec) | undefined;
}

/** A branch of a race that was given as a function. */
export interface Branch {
  readonly steps: Step[];
  isLost: boolean;
}

/** The async context of a function's code: which step, clean-up or race branches it runs in. */
export interface Scope {
  /** Absent inside a step. */
  readonly facts?: ContextFacts | undefined;
  /** Inside the code of this step. */
  readonly step?: Step;
  /** Inside `ctx.cleanup`. */
  readonly isCleanUp?: boolean | undefined;
  readonly branches?: readonly Branch[];
}

export const currentScope = new AsyncLocalStorage<Scope>();

/** Runs code whose steps neither a stop nor a race cancels. */
export function asCleanUp<Result>(run: () => Result): Result {
  return currentScope.run({ ...currentScope.getStore(), isCleanUp: true, branches: [] }, run);
}
