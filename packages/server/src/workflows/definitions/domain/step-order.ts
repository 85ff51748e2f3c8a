/**
 * What each step waits for: the section "Dependencies" of docs/workflow-reference.md. It is derived from what steps name and read,
 * so it also holds for programs that an earlier version compiled.
 */
import type { Program, Step } from "./program.ts";

export interface Dependencies {
  readonly all: readonly number[];
  /** Of a step with `needsAny`: the first of them that succeeds replaces the others. */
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
      if (read < finallyFrom !== reader < finallyFrom || step.compensates !== undefined) continue;
      if (isInside(steps, read, reader) || isInside(steps, reader, read)) continue;
      const from = unitOf(steps, reader, read);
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

/** A step is inside of itself. */
export function isInside(steps: readonly Step[], step: number, block: number): boolean {
  let at: number | undefined = step;
  while (at !== undefined && at > block) at = steps[at]?.block;
  return at === block;
}

/** The outermost block around a step that is a unit and does not contain the other step; else the step itself. */
export function unitOf(steps: readonly Step[], step: number, other: number): number {
  let unit = step;
  for (let at = steps[step]?.block; at !== undefined; at = steps[at]?.block) {
    if (isInside(steps, other, at)) break;
    if (!isPlainGroup(steps[at])) unit = at;
  }
  return unit;
}

function isPlainGroup(step: Step | undefined): boolean {
  const { action, isOptional = false, needsAny = false, when = "succeeded" } = step ?? {};
  return action?.kind === "group" && !isOptional && !needsAny && when === "succeeded";
}

/** The cycles in which no step can start, each as the steps that wait for each other in turn. */
export function cyclesOf(
  steps: readonly Step[],
  dependencies: readonly Dependencies[],
): readonly (readonly number[])[] {
  // Event 2n is the start of step n, and 2n + 1 its end.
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
  // What is left is in a cycle or behind one, so a walk along what it waits for comes back.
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
