/** A function's code under the rules of its run, as its context and its execution see it. */
import { AsyncLocalStorage } from "node:async_hooks";

import type { PlannedUndo, PlanRequest } from "../gen/baton/v1/function.ts";
import type { ContextFacts } from "./context-facts.ts";
import type { Changes } from "./core/cursor.ts";
import type { Replay } from "./core/replay.ts";
import type { Intent } from "./core/scheduler.ts";
import type { Step, StepSpec } from "./core/step.ts";
import type { FunctionEnd } from "./core/undoing.ts";
import type { Waiter } from "./waiter.ts";
import type { RaceBranch } from "./workflow-context.ts";

/** What `ctx` needs. */
export interface Steps {
  readonly replay: Replay;
  readonly isDurable: boolean;
  create(spec: StepSpec): Promise<never>;
  race(name: string, branches: Branches, keep: readonly unknown[]): Promise<unknown>;
  /** @returns a function that throws a stop which has come since this call, for code that no step would tell of it */
  watchForStop(): () => void;
  continueAsNew(input: unknown): void;
}

export type Branches = readonly (readonly [key: string, branch: RaceBranch])[];

/** A function with its input. */
export interface FunctionBody extends Changes {
  /** The same in all its runs. */
  readonly identity: object;
  readonly run: (steps: Steps) => Promise<unknown>;
}

export interface Program {
  readonly replay: Replay;
  /** See `StepRecord`. */
  readonly rules: string;
  readonly end: FunctionEnd | undefined;
  /** Why the run must pause, unless the code still moves. */
  readonly departure?: string | undefined;
  readonly isEnding: boolean;
  /** Steps have failed, and the code has received each failure and goes on. */
  readonly hasCaught?: boolean;
  /** It waits for something that no record brings. */
  readonly awaitsOther: boolean;
  /** It needs the server's plan. */
  readonly planRequest?: PlanRequest | undefined;
  /** Does the next thing. @returns when the code has reacted; undefined if only steps can go on */
  advance(): Promise<unknown> | undefined;
  intentOf(step: Step): Intent;
  planned?(plan: readonly PlannedUndo[]): void;
  /** It has awaited something that is no step for too long. */
  stall(message: string): void;
  /** Other runs may wait for what it holds, so it must not be kept. */
  readonly isSharing?: boolean;
  /** It will never go on. @param messageBytes what its messages take in memory */
  abandon?(messageBytes?: number): void;
  /** Frees what abandoned replays hold, if it may wait for that. @param isAll also of other functions @returns whether it has moved */
  unblock?(isAll?: boolean): Promise<boolean>;
  /** An attempt may have a result that no record gets. */
  keepResult?(step: Step, result: Promise<unknown>): void;
  /** For `workflows.check`: what may not be intended, although the run goes on. */
  warnings?(): Promise<readonly string[]>;
}

export interface ProgramOptions {
  /** The beginning of its steps' idempotency keys. */
  readonly keyPrefix: string;
  /** See `History.hasOtherCode`. */
  readonly isCodeChanged: (discarded?: string) => boolean | undefined;
  /** The run has ended, and only this step is undone. */
  readonly undo?: string | undefined;
  /** Is woken when the code moves. */
  readonly waiter: Waiter;
  /** Replaces the code of steps, in tests. */
  readonly intercept?: ((spec: StepSpec, name: string) => StepSpec) | undefined;
}

/** A branch of a race that was given as a function. */
export interface Branch {
  readonly steps: Step[];
  isLost: boolean;
}

/** Where in a function code runs, also after its awaits. */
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
