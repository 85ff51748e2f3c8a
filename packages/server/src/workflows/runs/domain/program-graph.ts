/**
 * The graph of a program: dependencies, readers and blocks of each step. Decisions need them all the time, so they are computed once for
 * each program in memory.
 */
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
  /** The steps that depend on a step. */
  readonly next: readonly (readonly number[])[];
  /** The steps that refer to a step's output. `TOP`: the run's output does. */
  readonly readers: readonly (readonly number[])[];
  /** The steps directly in each block, and in `TOP` and `FINALLY`. */
  readonly children: ReadonlyMap<number, readonly number[]>;
  /** For each step, the first number after it and all steps in it. */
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
  // The loop also visits the steps that it adds to the set.
  const found = new Set(firsts);
  for (const step of found) {
    for (const inner of children.get(step) ?? []) found.add(inner);
    // A step that depends on a block depends on every step in it, so the blocks around `step` are searched too. Otherwise the rerun of a
    // step in a group would not renew the idempotency keys of the steps after that group, and services would answer with old results.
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
  return { dependencies, next, readers, children, end, compensations };
}

/**
 * The dependencies of a program. One that 0.1.0 compiled can have cycles under the current rules, and its runs would hang. Such a program
 * gets a looser order without cycles, or as a last resort only the order of its stored `needs`.
 */
function orderOf(program: Program): readonly Dependencies[] {
  const { steps } = program;
  const strict = dependenciesOf(program);
  if (cyclesOf(steps, strict).length === 0) return strict;
  // The stored `needs` also lists a whole block if the step reads a step inside it. Without those entries, the cycle may be gone.
  const loosened = steps.map(({ needs = [], ...step }) => ({
    ...step,
    needs: needs.filter(
      (need) => !step.reads?.some((one) => one !== need && isInside(steps, one, need)),
    ),
  }));
  const loose = dependenciesOf({ ...program, steps: loosened });
  return cyclesOf(steps, loose).length === 0 ? loose : statedOrder(program);
}

/**
 * The state of a step for display. A step stays `pending` if its block ends without starting it, and is then shown as blocked or skipped.
 */
export function shownState(program: Program, states: StepStates, step: number): StepState {
  const own = states.get(step);
  const block = own === "pending" ? program.steps[step]?.block : undefined;
  if (block === undefined || program.dialect !== undefined) return own;
  const outer = shownState(program, states, block);
  if (!hasEnded(outer)) return "pending";
  return outer === "failed" || outer === "blocked" ? "blocked" : "skipped";
}
