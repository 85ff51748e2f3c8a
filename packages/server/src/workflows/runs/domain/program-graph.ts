/** What follows from a program's steps, computed once for each program. */
import type { Program } from "../../definitions/domain/program.ts";
import { hasEnded, TOP, type StepState, type StepStates } from "./run-state.ts";
import {
  cyclesOf,
  dependenciesOf,
  isInside,
  statedOrder,
  type Dependencies,
} from "../../definitions/domain/step-order.ts";

/** The block of the steps in `finally`. */
export const FINALLY = -2;

export interface ProgramGraph {
  readonly dependencies: readonly Dependencies[];
  /** Steps with a dependency that their `needs` lacks. */
  readonly derived: readonly number[];
  /** The steps that depend on a step. */
  readonly next: readonly (readonly number[])[];
  /** The steps that refer to a step's output. `TOP`: the run's output does. */
  readonly readers: readonly (readonly number[])[];
  /** The steps directly in each block, and in `TOP` and `FINALLY`. */
  readonly children: ReadonlyMap<number, readonly number[]>;
  /** The number behind a block's last step. */
  readonly end: readonly number[];
  /** The step that undoes a step. */
  readonly compensations: ReadonlyMap<number, number>;
}

const graphs = new WeakMap<Program, ProgramGraph>();

export function graphOf(program: Program): ProgramGraph {
  const known = graphs.get(program);
  if (known !== undefined) return known;
  const graph = build(program);
  graphs.set(program, graph);
  return graph;
}

/** These steps, the steps in them, and all that depend on any of them, however indirectly. */
export function stepsFrom(program: Program, firsts: Iterable<number>): ReadonlySet<number> {
  const { next, children } = graphOf(program);
  // It grows while it is walked.
  const found = new Set(firsts);
  for (const step of found) {
    for (const inner of children.get(step) ?? []) found.add(inner);
    for (let at: number | undefined = step; at !== undefined; at = program.steps[at]?.block) {
      for (const later of next[at] ?? []) found.add(later);
    }
  }
  return found;
}

function build(program: Program): ProgramGraph {
  const { steps, finallyFrom, outputReads } = program;
  const dependencies = orderOf(program);
  const next = steps.map((): number[] => []);
  const readers = steps.map((): number[] => []);
  const children = new Map<number, number[]>();
  const compensations = new Map<number, number>();
  const end = steps.map((_step, number) => number + 1);
  steps.forEach(({ reads = [], mayRead = [], block, compensates }, number) => {
    const { all = [], any = [] } = dependencies[number] ?? {};
    for (const need of [...all, ...any]) next[need]?.push(number);
    for (const read of [...reads, ...mayRead]) readers[read]?.push(number);
    const parent = block ?? (number < finallyFrom ? TOP : FINALLY);
    if (compensates !== undefined) compensations.set(compensates, number);
    else if (children.has(parent)) children.get(parent)?.push(number);
    else children.set(parent, [number]);
  });
  for (const read of outputReads) readers[read]?.push(TOP);
  // From the last step on, so that a block inside of a block has its end first.
  for (let number = steps.length - 1; number >= 0; number -= 1) {
    const block = steps[number]?.block;
    if (block !== undefined) end[block] = Math.max(end[block] ?? 0, end[number] ?? 0);
  }
  const derived = [...steps.keys()].filter((number) => {
    const { all = [], any = [] } = dependencies[number] ?? {};
    return !new Set(steps[number]?.needs).isSupersetOf(new Set([...all, ...any]));
  });
  return { dependencies, derived, next, readers, children, end, compensations };
}

/** A program of 0.1.0 can have cycles that its compiler did not see. It gets the best order that has none. */
function orderOf(program: Program): readonly Dependencies[] {
  const { steps } = program;
  const strict = dependenciesOf(program);
  if (cyclesOf(steps, strict).length === 0) return strict;
  // Its `needs` also has the blocks whose steps it reads.
  const loosened = steps.map(({ needs = [], ...step }) => ({
    ...step,
    needs: needs.filter(
      (need) => !step.reads?.some((one) => one !== need && isInside(steps, one, need)),
    ),
  }));
  const loose = dependenciesOf({ ...program, steps: loosened });
  return cyclesOf(steps, loose).length === 0 ? loose : statedOrder(program);
}

/** The state of a step, where those in a block that ended without starting share its fate. */
export function shownState(program: Program, states: StepStates, step: number): StepState {
  const own = states.get(step);
  const block = own === "pending" ? program.steps[step]?.block : undefined;
  if (block === undefined || program.dialect !== undefined) return own;
  const outer = shownState(program, states, block);
  if (!hasEnded(outer)) return "pending";
  return outer === "failed" || outer === "blocked" ? "blocked" : "skipped";
}
