/**
 * Describes the steps of a graph as the effects that the rule of repairs judges: which have succeeded or are in doubt, which the repair
 * would run again, and which are reactions to the failure. A step that is missing here is never asked about. repair-rules/README.md
 * defines the terms.
 */
import { stepsFrom } from "../../runs/domain/program-graph.ts";
import type { Program } from "../../definitions/domain/program.ts";
import { dangerOf, needsNewKey, type Effect } from "../../repair-rules/domain/dangers.ts";
import { canAnswer, decisionsOf } from "../../repair-rules/domain/decisions.ts";
import type { Fate } from "../../repair-rules/domain/children.ts";
import type { Repair } from "../../runs/domain/run-state.ts";
import { scopeOf } from "./commands.ts";
import { keyOf, stepAddressOf } from "./keys.ts";
import { isEnding, stepOf } from "./refusals.ts";
import type { GraphRun } from "./graph-run.ts";
import { isKeySpent } from "./spent-keys.ts";

export interface GraphEffect extends Effect {
  readonly step: number;
  /** An `each`, a loop or a child run that has not succeeded, but may have done part of its work. */
  readonly isPartial: boolean;
  /** An unfinished `each` or loop with items or iterations that have succeeded. */
  readonly hasItemsDone: boolean;
  /** It belongs to the steps that a rerun repeats on purpose. */
  readonly isRerun: boolean;
}

/** The effects of a run, in the order of its steps. Call it before the repair changes the run. */
export function effectsOf(run: GraphRun, command: Repair): readonly GraphEffect[] {
  const { isFinally, reset, continued } = scopeOf(run, command);
  // A redrive that requires decisions names its step as a rerun does, so that step is no effect. That matters for a job in doubt that is
  // not idempotent, or whose run has a reaction. Its own step would be a question, and a redrive cannot answer, so it would be refused.
  const named = command.kind === "redriven" && !canAnswer(command) ? undefined : stepOf(command);
  const rerun = stepsFrom(run.program, command.kind === "rerun" ? [command.step] : []);
  const restarted = stepsFrom(run.program, named === undefined ? reset : [...reset, named]);
  const discarded = new Set([
    ...continued,
    ...stepsFrom(
      run.program,
      continued.flatMap((step) => run.graph.next[step] ?? []),
    ),
    ...restarted,
  ]);
  // A step after a reaction is a reaction too, such as a refund that follows an alert.
  const reactions = stepsFrom(
    run.program,
    [...discarded].filter((step) => step !== named && hasReacted(run, step)),
  );
  const undone = new Set(run.state.undo?.undone);
  // A redrive names its step, but only continues it.
  const isRestarted = (step: number): boolean => command.kind !== "redriven" && restarted.has(step);
  return run.program.steps.flatMap(({ action, compensates }, step): GraphEffect[] => {
    const isUndone = [step, ...run.blocksAround(step)].some((one) => undone.has(one));
    const isNamed = named !== undefined && step >= named && step < run.endOf(named);
    // Baton knows what a declared compensation has undone, and the operator has decided about the named step by naming it. If these counted
    // as effects, the repair could be refused until the operator answered questions that are settled already.
    if (compensates !== undefined || isUndone || isNamed || !isWork(run, step)) return [];
    // A repair of the main steps runs all of `finally` again at the next end. A step there may have released a lock that the run still
    // needs.
    const isCleanUp = !isFinally && run.isFinally(step);
    const isReaction = isCleanUp || reactions.has(step);
    const progress = progressOf(run, step, isReaction);
    if (progress === undefined) return [];
    const isOnce = action.kind === "job" && isKeySpent(run, stepAddressOf(run, step));
    const hasItemsDone = progress === "partial" && hasFinishedItems(run, step);
    const job = action.kind === "each" ? action.action : action;
    return [
      {
        ...{ step, isReaction, hasItemsDone, isRerun: rerun.has(step) },
        hasSucceeded: progress === "succeeded",
        isPartial: progress === "partial",
        isDiscarded: isCleanUp || discarded.has(step),
        // Baton continues only unfinished work by itself. A child run that has succeeded needs a question like any other effect, because
        // all steps of a child graph run again when the parent resets the child's step.
        isDeduplicated: progress === "partial",
        repeatsItems: hasItemsDone && isRestarted(step),
        isIdempotent: isOnce ? false : job.kind === "job" ? job.job.idempotent : undefined,
      },
    ];
  });
}

/**
 * What a repair and its decisions do with the failed and cancelled child runs of each step. Call it before the repair changes the run.
 *
 * @param childId set if this run is below the repaired one
 * @returns a function that gives undefined for a step whose children stay as they are
 */
export function fatesOf(
  run: GraphRun,
  repair: Repair,
  childId: string | undefined,
): (step: number) => Fate | undefined {
  const { isFinally, reset, continued } = scopeOf(run, repair);
  const { repeated, renewed } = answeredSteps(run, repair, childId);
  const skipped = repair.kind === "skipped" ? [repair.step] : [];
  const rerun = stepsFrom(run.program, repair.kind === "rerun" ? [repair.step] : []);
  const restarted = stepsFrom(run.program, [...reset, ...repeated, ...skipped]);
  const replacedBlocks = [...renewed, ...skipped];
  const [goesOn, undone] = [new Set(continued), new Set(run.state.undo?.undone)];
  return (owner) => {
    // An item that its owner has undone belongs to the compensation of its `each`. Any other child of a compensation has done its own work.
    const { compensates } = run.stepAt(owner);
    if (compensates !== undefined && run.state.undo?.renewed?.[compensates] !== false)
      return undefined;
    const step = compensates ?? owner;
    // A step that has succeeded is an effect itself, so its own question or warning covers its children. An undone step is no effect.
    const isUnfinished = ["failed", "cancelled", "ignored"].includes(run.steps.get(step));
    if (!isUnfinished && !undone.has(step)) return undefined;
    if (rerun.has(step) || replacedBlocks.some((one) => step >= one && step < run.endOf(one)))
      return "replaced";
    if (restarted.has(step) || (!isFinally && run.isFinally(step))) return "reset";
    return goesOn.has(step) ? "continued" : undefined;
  };
}

/** The steps that the decisions of a repair make start from their beginning, and the unfinished steps that get a new key. */
function answeredSteps(
  run: GraphRun,
  repair: Repair,
  childId: string | undefined,
): Readonly<Record<"repeated" | "renewed", readonly number[]>> {
  if (!canAnswer(repair)) return { repeated: [], renewed: [] };
  const decisionFor = decisionsOf(repair, childId);
  const effects = effectsOf(run, repair);
  const hasReaction = effects.some(({ isReaction }) => isReaction);
  const [repeated, renewed] = [new Array<number>(), new Array<number>()];
  for (const effect of effects) {
    const { step, hasSucceeded, isPartial, isReaction } = effect;
    // A pattern such as `*` answers only questions. A succeeded step can become one by a reaction in another run, which is not known yet.
    // So can an `each` or a loop with finished items, but only its full name counts here.
    const known = dangerOf(effect, hasReaction || hasSucceeded);
    const danger = known ?? (effect.hasItemsDone ? "maybe_reversed" : undefined);
    const name = run.stepAt(step).name;
    // An unfinished reaction cannot be kept, so its answer is known already. A dry run then lists no questions of a child that is replaced.
    const foreseen = isPartial && isReaction ? "again" : undefined;
    const answer =
      (danger && decisionFor({ name, isAsked: known !== undefined, hasSucceeded })?.answer) ??
      foreseen;
    if (answer === undefined || answer === "happened" || !(hasSucceeded || isPartial)) continue;
    repeated.push(step);
    if (isPartial && needsNewKey({ hasSucceeded, danger }, answer)) renewed.push(step);
  }
  return { repeated, renewed };
}

/** Whether a step has begun although, or because, a step before it has failed. */
function hasReacted(run: GraphRun, step: number): boolean {
  const { when, if: condition, action, reads = [] } = run.stepAt(step);
  if (["pending", "skipped", "blocked"].includes(run.steps.get(step))) return false;
  if (when === "failed" || when === "ended") return true;
  // A condition that reads a failed optional step is another way to write `when: failed`.
  const isConditional = condition !== undefined || action.kind === "switch";
  return isConditional && reads.some((read) => run.steps.get(read) === "ignored");
}

/**
 * Whether a step counts as one effect. Waits and blocks do not, but the steps in a block do. A loop that has ended runs again only as a
 * whole, so it counts instead of its steps.
 */
function isWork(run: GraphRun, step: number): boolean {
  const hasWork = (one: number): boolean =>
    ["job", "run", "each"].includes(run.stepAt(one).action.kind) ||
    run.childrenOf(one).some(hasWork);
  const isLoop = (one: number): boolean => run.stepAt(one).action.kind === "loop";
  const isInEndedLoop = run
    .blocksAround(step)
    .some((block) => isLoop(block) && run.state.loops[block] === undefined);
  return !isInEndedLoop && (isLoop(step) || run.childrenOf(step).length === 0) && hasWork(step);
}

/** How far a step has come. @returns undefined if it has had no effect */
function progressOf(
  run: GraphRun,
  step: number,
  isReaction: boolean,
): "succeeded" | "in_doubt" | "partial" | undefined {
  const { forks, children, jobIds = {} } = run.state;
  const state = run.steps.get(step);
  if (state === "succeeded") return "succeeded";
  // A repair of a run that is ending waits for the end, so the remaining reactions will have run by then. Other running steps are not
  // effects here: interrupted-steps.ts asks about those that a repair would stop.
  const willRun = state === "pending" && isEnding(run) && run.runningSteps().length > 0;
  if (state === "running" || willRun) return isReaction ? "in_doubt" : undefined;
  if (state !== "failed" && state !== "cancelled" && state !== "ignored") return undefined;
  if (run.stepAt(step).action.kind === "job") {
    const address = stepAddressOf(run, step);
    // The run remembers the job id, or the spent key, of a job that has ended without a clear result.
    return keyOf(run, address) in jobIds || isKeySpent(run, address) ? "in_doubt" : undefined;
  }
  const hasBegun =
    hasFinishedItems(run, step) ||
    (forks[step]?.started ?? 0) > 0 ||
    children?.[step] !== undefined;
  return hasBegun ? "partial" : undefined;
}

/** Whether an unfinished `each` or loop has items or iterations that have succeeded. */
function hasFinishedItems(run: GraphRun, step: number): boolean {
  const { state } = run;
  // The run forgets the progress of an optional step that has failed, so any of its items may have succeeded.
  if (run.steps.get(step) === "ignored") return run.stepAt(step).action.kind !== "run";
  const { started = 0, running = 0, failed = [], again = [] } = state.forks[step] ?? {};
  return (
    started > running + failed.length + again.length || (state.loops[step]?.iteration ?? 0) > 1
  );
}

/** Whether any run of a program can have a reaction. */
export function hasReactions({ steps, finallyFrom }: Program): boolean {
  return steps.some(
    ({ when, isOptional, compensates }, step) =>
      compensates === undefined &&
      (step >= finallyFrom || when !== undefined || isOptional === true),
  );
}
