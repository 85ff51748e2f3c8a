/** The steps from which the repair of a graph starts. reset-steps.ts finds the steps after them. */
import { isDone, TOP, type Repair, type StepState } from "../../runs/domain/run-state.ts";
import type { GraphRun } from "./graph-run.ts";
import { isTolerated, stepOf } from "./refusals.ts";

export interface RepairScope {
  /** The repair concerns only steps in `finally`, so the run keeps the outcome of its other steps. */
  readonly isFinally: boolean;
  /** The steps that start from their beginning: the `end` steps that have run, and the steps that were undone. */
  readonly reset: readonly number[];
  /** The failed and cancelled steps. They go on where they stopped. */
  readonly continued: readonly number[];
}

/**
 * The steps from which a repair starts, apart from the step that a rerun or skip names.
 *
 * @param repeatsMainStep an answer repeats a step before `finally`
 */
export function scopeOf(run: GraphRun, command: Repair, repeatsMainStep = false): RepairScope {
  if (isAll(command)) return { isFinally: false, reset: run.childrenOf(TOP), continued: [] };
  const step = stepOf(command);
  const isFinally =
    step === undefined ? !hasMainWork(run) && !repeatsMainStep : run.isFinally(step);
  const guards = guardsIn(run, isFinally);
  const unfinished = stepsIn(
    run,
    isFinally,
    step === undefined ? ["failed", "cancelled"] : ["cancelled"],
  ).filter((one) => !isTolerated(run, one));
  return {
    isFinally,
    reset: isFinally ? guards : [...guards, ...undoneUnits(run)],
    continued: command.kind === "redriven" ? [...unfinished, step ?? 0] : unfinished,
  };
}

/** See `Retry.isAll`. */
export function isAll(command: Repair): boolean {
  return command.kind === "retried" && command.isAll === true;
}

/** The steps of which a compensation has undone at least one execution. */
export function undoneSteps(run: GraphRun): readonly number[] {
  const { undone = [], renewed } = run.state.undo ?? {};
  // The log also lists a step whose entries an operator has all dismissed. Its effect stays, so it has kept its key. The items of an `each`
  // with `steps` renew their keys in their own runs.
  const isDismissed = (step: number): boolean =>
    renewed?.[step] === false &&
    run.steps.get(step) === "succeeded" &&
    !hasUndoableItems(run, step);
  return undone.filter((step) => !isDismissed(step));
}

/** Whether a step is an `each` whose items undo their own steps. */
export function hasUndoableItems(run: GraphRun, step: number): boolean {
  const { action } = run.stepAt(step);
  return (
    action.kind === "each" && action.action.kind === "run" && action.action.isUndoable === true
  );
}

/**
 * The steps that must run again because they were undone. For a step in a loop that is its outermost loop, which cannot go on from its
 * middle.
 */
export function undoneUnits(run: GraphRun): readonly number[] {
  return undoneSteps(run).map((step) => run.loopsAround(step).at(-1) ?? step);
}

/** The steps before `finally`, or those in it, that have one of these states. */
export function stepsIn(run: GraphRun, isFinally: boolean, states: readonly StepState[]): number[] {
  return [...run.program.steps.keys()].filter(
    (step) =>
      run.isFinally(step) === isFinally &&
      run.stepAt(step).compensates === undefined &&
      states.includes(run.steps.get(step)),
  );
}

/** Whether a retry has anything to do before `finally`. */
function hasMainWork(run: GraphRun): boolean {
  return (
    guardsIn(run, false).length > 0 ||
    run.state.undo?.undone !== undefined ||
    !run.childrenOf(TOP).every((step) => isDone(run.steps.get(step)))
  );
}

/** The `end` steps that have run. */
function guardsIn(run: GraphRun, isFinally: boolean): number[] {
  return stepsIn(run, isFinally, ["succeeded"]).filter(
    (step) => run.stepAt(step).action.kind === "end",
  );
}
