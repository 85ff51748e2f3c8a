/**
 * Finds the steps of a graph that have reacted to a failure, such as a refund under `when: failed`. A repair that overlooked one would keep the
 * refunded charge, or send it again under its old key. repair-rules/README.md defines the term.
 */
import type { Program } from "../../definitions/domain/program.ts";
import type { GraphRun } from "./graph-run.ts";

/**
 * The steps that have reacted, the steps inside them, and the steps that depend on them, such as a refund that follows an alert. A step that
 * only needs the block around a reaction would have run without that reaction too, so it is ordinary work.
 *
 * @param begun steps that have begun
 */
export function reactionsAmong(run: GraphRun, begun: readonly number[]): ReadonlySet<number> {
  const hasFailed = (step: number): boolean => run.steps.get(step) === "ignored";
  return withFollowers(
    run,
    begun.filter((step) => isAfterFailure(run, step, hasFailed)),
  );
}

/**
 * The steps that may have reacted in a loop, and that cannot be asked about by themselves. A loop forgets its earlier iterations, and once it has ended,
 * it also forgets which iteration was its last. So the plan does not know which keys such a reaction has reversed.
 */
export function forgottenReactionsIn(run: GraphRun, loop: number): readonly number[] {
  const inside = run.stepsIn(loop);
  const iteration = run.state.loops[loop]?.iteration;
  // The steps of a loop that has ended still have the states of its last iteration.
  const last = iteration === undefined ? inside.filter((step) => hasStarted(run, step)) : [];
  // Without a repair, which has asked or warned already, an iteration survives a failure only in an optional step or block.
  const isOptional = (step: number): boolean => run.stepAt(step).isOptional === true;
  const earlier =
    iteration !== 1 && inside.some(isOptional)
      ? inside.filter((step) => isAfterFailure(run, step, isOptional))
      : [];
  const reactions = reactionsAmong(run, last).union(withFollowers(run, earlier));
  return inside.filter((step) => reactions.has(step) && startsWork(run, step));
}

/**
 * Whether a run of a program may have reacted to the failure of one of its steps. A search can leave all other runs unread.
 *
 * @param hasFailedStep the run's state shows such a failure. Otherwise only an iteration that a loop has forgotten can have had one.
 */
export function mayReactToFailure(
  { steps, finallyFrom }: Program,
  hasFailedStep: boolean,
): boolean {
  const canReact = steps.some(
    ({ when, if: condition, action, compensates }, step) =>
      compensates === undefined &&
      (step >= finallyFrom || (when ?? condition) !== undefined || action.kind === "switch"),
  );
  const canForget =
    steps.some(({ action }) => action.kind === "loop") &&
    steps.some(({ isOptional }) => isOptional === true);
  return canReact && (hasFailedStep || canForget);
}

/** Whether any run of a program can have a reaction. */
export function hasReactions({ steps, finallyFrom }: Program): boolean {
  return steps.some(
    ({ when, isOptional, compensates }, step) =>
      compensates === undefined &&
      (step >= finallyFrom || when !== undefined || isOptional === true),
  );
}

export function hasStarted(run: GraphRun, step: number): boolean {
  return !["pending", "skipped", "blocked"].includes(run.steps.get(step));
}

/** Whether a step starts jobs or child runs. Waits and blocks do not. */
export function startsWork(run: GraphRun, step: number): boolean {
  return ["job", "run", "each"].includes(run.stepAt(step).action.kind);
}

/** Whether a step runs although, or because, a step before it has failed. */
function isAfterFailure(
  run: GraphRun,
  step: number,
  hasFailed: (optionalStep: number) => boolean,
): boolean {
  const { when, if: condition, action, reads = [] } = run.stepAt(step);
  if (when === "failed" || when === "ended") return true;
  // A condition that reads a failed optional step is another way to write `when: failed`.
  return (condition !== undefined || action.kind === "switch") && reads.some(hasFailed);
}

function withFollowers(run: GraphRun, steps: readonly number[]): ReadonlySet<number> {
  // The loop also visits the steps that it adds to the set.
  const found = new Set(steps);
  for (const step of found)
    for (const later of [...run.childrenOf(step), ...(run.graph.next[step] ?? [])])
      found.add(later);
  return found;
}
