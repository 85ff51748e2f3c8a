/**
 * Derives the dependencies of each step, and finds cycles among them. The section "Dependencies" of docs/workflow-reference.md is the
 * specification.
 *
 * A step waits for the steps that it lists in `needs` and for those whose outputs it reads. Otherwise it could start with a missing
 * value. The order is derived, not stored, so it also applies to programs that an earlier release compiled.
 */
import type { Program, Step } from "./program.ts";

export interface Dependencies {
  readonly all: readonly number[];
  /** The `needs` of a step with `needsAny`. Once one of them has succeeded, the step no longer waits for the others. */
  readonly any: readonly number[];
}

type Ordered = Pick<Program, "steps" | "finallyFrom" | "dialect">;

export function dependenciesOf(program: Ordered): readonly Dependencies[] {
  // A translation states its order in full, and may refer to steps that come later.
  if (program.dialect !== undefined) return statedOrder(program);
  const { steps, finallyFrom } = program;
  const found = steps.map(() => ({ all: new Set<number>(), any: new Set<number>() }));
  for (const [reader, step] of steps.entries()) {
    const { needs = [], named = needs, reads = [], needsAny = false } = step;
    for (const read of new Set([...named, ...reads])) {
      // `finally` starts after all other steps anyway, and the undo log starts the compensations.
      if (read < finallyFrom !== reader < finallyFrom || step.compensates !== undefined) continue;
      // A block starts before its steps and ends after them. A dependency between the two would be a cycle.
      if (isInside(steps, read, reader) || isInside(steps, reader, read)) continue;
      // A dependency that crosses the boundary of a unit belongs to the whole unit, on either side.
      const from = unitOf(steps, reader, read);
      // `needsAny` chooses among the steps in `needs`, or among all reads if it lists none. The step still waits for its other reads, or it
      // could start without their outputs. A dependency that has moved to a unit around the step (`from !== reader`) is no alternative
      // either: the `needsAny` of one inner step must not let the whole unit start early.
      const isAny = needsAny && from === reader && (named.length === 0 || named.includes(read));
      found[from]?.[isAny ? "any" : "all"].add(unitOf(steps, read, reader));
    }
  }
  return found.map(({ all, any }) => ({ all: [...all.difference(any)], any: [...any] }));
}

/** Only what `needs` says. */
export function statedOrder({ steps }: Ordered): readonly Dependencies[] {
  return steps.map(({ needs = [], needsAny }) =>
    needsAny === true ? { all: [], any: needs } : { all: needs, any: [] },
  );
}

/** Whether `step` is in `block` at any depth. A step counts as inside itself. */
export function isInside(steps: readonly Step[], step: number, block: number): boolean {
  let at: number | undefined = step;
  while (at !== undefined && at > block) at = steps[at]?.block;
  return at === block;
}

/** The outermost unit around `step` that does not contain `other`, or else `step` itself. A unit is any block but a plain group. */
export function unitOf(steps: readonly Step[], step: number, other: number): number {
  let unit = step;
  for (let at = steps[step]?.block; at !== undefined; at = steps[at]?.block) {
    if (isInside(steps, other, at)) break;
    if (!isPlainGroup(steps[at])) unit = at;
  }
  return unit;
}

/** A plain group has no rules of its own, so the order of steps is the same as if it were not there. */
function isPlainGroup(step: Step | undefined): boolean {
  const { action, isOptional = false, needsAny = false, when = "succeeded" } = step ?? {};
  return action?.kind === "group" && !isOptional && !needsAny && when === "succeeded";
}

/** The cycles in which no step can start. In each list, a step waits for the next one, and the last for the first. */
export function cyclesOf(
  steps: readonly Step[],
  dependencies: readonly Dependencies[],
): readonly (readonly number[])[] {
  // This is a topological sort of events: event 2n is the start of step n, and 2n + 1 its end. Two events are needed for each step
  // because a block starts before its steps and ends after them.
  const before = dependencies.flatMap(({ all, any }, step) => [
    [...all, ...any].map((need) => 2 * need + 1),
    [2 * step],
  ]);
  for (const [step, { block }] of steps.entries()) {
    if (block === undefined) continue;
    before[2 * step]?.push(2 * block);
    before[2 * block + 1]?.push(2 * step + 1);
  }
  const after = before.map((): number[] => []);
  for (const [event, earlier] of before.entries())
    for (const one of earlier) after[one]?.push(event);
  const waiting = before.map(({ length }) => length);
  const ready = [...waiting.keys()].filter((event) => waiting[event] === 0);
  for (const event of ready) {
    for (const later of after[event] ?? []) {
      waiting[later] = (waiting[later] ?? 0) - 1;
      if (waiting[later] === 0) ready.push(later);
    }
  }
  // An event that the sort has not reached is in a cycle or waits for one. So following its unreached predecessors leads into a cycle.
  const seen = new Set<number>();
  return waiting.flatMap((count, event) => {
    const path: number[] = [];
    let at = count === 0 ? undefined : event;
    while (at !== undefined && !seen.has(at)) {
      seen.add(at);
      path.push(at);
      at = before[at]?.find((one) => waiting[one] !== 0);
    }
    const start = at === undefined ? -1 : path.indexOf(at);
    return start < 0 ? [] : [[...new Set(path.slice(start).map((one) => one >> 1))]];
  });
}
