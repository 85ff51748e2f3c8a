/** What every engine under measurement can do with workflows of steps that do nothing. */
import type { Numbers } from "../messages.ts";

/** A workflow. Its steps have numbers from 0 on. */
export type Shape =
  /** So many steps, one after another. */
  | { readonly kind: "chain"; readonly steps: number }
  /** The same, but each step calls a task or a service, which any worker may run. */
  | { readonly kind: "calls"; readonly steps: number }
  /** Step 0 in so many branches at once, and step 1 when all have ended. */
  | { readonly kind: "join"; readonly branches: number }
  /** Step 0, a wait, and step 1. */
  | { readonly kind: "wait"; readonly waitMs: number };

/** The shape that a command names by `branches`, `waitMs`, `calls` or `steps`. */
export function shapeOf({ branches, waitMs, calls, steps = 1 }: Numbers): Shape {
  if (branches !== undefined) return { kind: "join", branches };
  if (waitMs !== undefined) return { kind: "wait", waitMs };
  return calls === undefined ? { kind: "chain", steps } : { kind: "calls", steps: calls };
}

/** Starts one run with one call, and resolves when that is durable. */
export type Start = (
  shape: Shape,
  run: number,
  idempotencyKey: string | undefined,
) => Promise<void>;

/** Called by each step when it starts. @param run the number that its run was given */
export type Mark = (run: number) => void;

export interface WorkflowEngine {
  /** Makes workflows of this shape known. Called once for each, before it runs. */
  prepare?(shape: Shape): Promise<void>;
  /** For a library, which executes a run where it is started. Absent: the producer process starts runs. */
  readonly start?: Start;
  /** Whether all runs that were started have durably ended. Asked after their last steps have started. */
  isIdle(): Promise<boolean>;
  /** Replaces a tuned worker by one with default settings. Absent: nothing is tuned. */
  untune?(): Promise<void>;
  close(): Promise<void>;
}

/** What an engine gives to a workflow that is a function. */
export interface Durable {
  /** Runs a step and records its result. */
  readonly step: (name: string, work: () => Promise<void>) => PromiseLike<unknown>;
  /** Calls what marks the run, and waits for its result. Absent: the engine has no such calls. */
  readonly call?: (name: string, run: number) => PromiseLike<unknown>;
  readonly all: (steps: readonly PromiseLike<unknown>[]) => PromiseLike<unknown>;
  readonly sleep: (durationMs: number) => PromiseLike<unknown>;
}

/** The input of a workflow that is a function. */
export interface ShapedRun {
  readonly shape: Shape;
  readonly run: number;
}

/** The one workflow function of all engines that run functions. */
export async function runShape(
  { shape, run }: ShapedRun,
  durable: Durable,
  mark: Mark,
): Promise<void> {
  const step = (name: string) => durable.step(name, () => Promise.resolve(mark(run)));
  switch (shape.kind) {
    case "chain":
      for (let number = 0; number < shape.steps; number += 1) await step(`step${number}`);
      return;
    case "calls":
      for (let number = 0; number < shape.steps; number += 1)
        await durable.call?.(`call${number}`, run);
      return;
    case "join":
      await durable.all(Array.from({ length: shape.branches }, (_, n) => step(`branch${n}`)));
      await step("after");
      return;
    case "wait":
      await step("before");
      await durable.sleep(shape.waitMs);
      await step("after");
  }
}

/** How many steps one run has. */
export function stepCountOf(shape: Shape): number {
  switch (shape.kind) {
    case "chain":
    case "calls":
      return shape.steps;
    case "join":
      return shape.branches + 1;
    case "wait":
      return 2;
  }
}
