/** What a module hands over to the server. main.ts lists the modules, and app/start-app.ts runs them. */
import type { DuePass } from "../base/due-service.ts";
import type { LoopOptions } from "../base/loop.ts";
import type { Declarations } from "../base/operation.ts";
import type { Scope } from "../base/scope.ts";
import type { Prune } from "./background/dispatch/pruner.ts";
import type { Eraser } from "./changes/transactions/change-bulk.ts";
import type { RiskSource } from "./risks/dispatch/risk-reader.ts";
import type { JobOwners } from "./jobs/transactions/job-owner.ts";
import type { ManifestSections } from "./deployments/dispatch/section.ts";

export interface Module {
  readonly operations: Provided;
  /** Loops that run at intervals. Their names appear in log lines and metrics. */
  readonly loops?: Readonly<Record<string, Loop>>;
  /** By name: passes that run when something is due, or a write says that it may be. They rest as in {@link unlessIdle}. */
  readonly due?: Readonly<Record<string, DuePass>>;
  /** What reacts to the ends of the module's jobs. */
  readonly owners?: JobOwners;
  /** Carries out erasures. One module has it. */
  readonly eraser?: Eraser;
  /** The sections of a worker's manifest that this module stores, such as tasks or schedules. */
  readonly declares?: ManifestSections;
  /** Finds its work that needs a person. */
  readonly risks?: readonly RiskSource[];
  /** Deletes the module's history when its retention is over. */
  readonly prune?: Prune;
  /** Wraps each operation of a caller, outside its pipeline. One module at most has it. */
  readonly around?: (wrapped: Wrapped, call: Call) => Call;
  /** Called when the clock of a test database has jumped, and when an idle server finds work. */
  readonly wake?: () => void;
  /** Finishes what was accepted. Modules stop in reverse order, while passes of loops may still run. */
  readonly stop?: () => Promise<void>;
  /** Called in reverse order, after all loops have ended. */
  readonly close?: () => Promise<void>;
}

/** What `Module.around` learns about the operation that it wraps, and about its caller. */
export interface Wrapped {
  readonly name: string;
  readonly scope: () => Scope;
  /** Whether the namespace exists for the caller, who may call the operation with some arguments. */
  readonly isPermitted: () => boolean;
}

/** @returns a promise or a stream */
export type Call = (given: readonly unknown[]) => unknown;

export interface Loop {
  readonly intervalMs: LoopOptions["intervalMs"];
  /** See `LoopOptions.restTimes`. */
  readonly restTimes?: number | undefined;
  readonly rest?: LoopOptions["rest"];
  /** The loop has a single pass, which lasts until the server stops. So it is never reported as overdue. */
  readonly isEndless?: true;
  /** See `Idleness.resting`. A pass that returns true has more to do. */
  readonly restsWhileIdle?: boolean;
  readonly pass: () => Promise<unknown>;
}

/** A loop that runs at this interval, also while the cluster is idle. */
export function every(
  intervalMs: Loop["intervalMs"],
  pass: Loop["pass"],
  restTimes?: number,
): Loop {
  return { intervalMs, pass, restTimes };
}

/**
 * A loop that rests while the cluster is idle. The query in app/store/activity.ts must see this loop's pending work, or the cluster would
 * count as idle and the work would wait.
 */
export function unlessIdle(...loop: Parameters<typeof every>): Loop {
  return { ...every(...loop), restsWhileIdle: true };
}

/** Declarations, and the dependencies that their handlers need. */
export interface Provided {
  readonly declarations: Declarations<never>;
  readonly dependencies: object;
}

/** Does not compile when a handler needs a dependency that is missing. */
export function provide<Dependencies extends object>(
  declarations: Declarations<NoInfer<Dependencies> & Scope>,
  dependencies: Dependencies,
): Provided {
  return { declarations, dependencies };
}
