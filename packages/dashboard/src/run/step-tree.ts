/** The steps of a run by name and by the block that they are in. */
import type { RunStep } from "../gen/api.ts";

export interface StepTree {
  readonly steps: readonly RunStep[];
  readonly byName: ReadonlyMap<string, RunStep>;
  /** Steps of each block in the order of the definition; undefined: those that are in none. */
  readonly inside: ReadonlyMap<string | undefined, readonly RunStep[]>;
  /** How many blocks are around a step. */
  readonly depths: ReadonlyMap<string, number>;
}

export function stepTree(given: readonly RunStep[]): StepTree {
  const steps = given.toSorted((one, other) => phaseOf(one) - phaseOf(other));
  const byName = new Map(steps.map((step) => [step.name, step]));
  const inside = Map.groupBy(steps, ({ block }) => block ?? undefined);
  const depths = new Map<string, number>();
  for (const step of steps) {
    const block = step.block ?? undefined;
    // A block comes before the steps in it.
    depths.set(step.name, block === undefined ? 0 : (depths.get(block) ?? 0) + 1);
  }
  return { steps, byName, inside, depths };
}

/** In the order in which they run: 0 for ordinary steps, 1 for compensations, 2 for `finally`. */
export function phaseOf({ isFinally, compensates }: RunStep): number {
  return compensates === null ? (isFinally ? 2 : 0) : 1;
}

/** Steps that contain others. */
export function isBlock({ kind }: RunStep): boolean {
  return kind === "group" || kind === "switch" || kind === "loop";
}

/** A step that waits for people or for a time does no work. */
export function shownState(step: RunStep): string {
  const isHeld = step.kind === "step" && (step.dueAt ?? step.waitsFor) !== null;
  return step.state === "running" && (isWait(step) || isHeld) ? "waiting" : step.state;
}

/** Steps that only wait: for a time, for a signal, or for people. */
export function isWait({ kind }: RunStep): boolean {
  return kind === "wait" || kind === "approval";
}
