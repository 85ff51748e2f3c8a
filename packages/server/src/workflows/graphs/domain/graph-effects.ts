/**
 * Describes the steps of a graph as the effects that the rule of repairs judges: which have succeeded or are in doubt, which the repair
 * would run again, and which are reactions to the failure. A step that is missing here is never asked about. repair-rules/README.md
 * defines the terms.
 */
import { stepsFrom } from "../../runs/domain/program-graph.ts";
import { dangerOf, type Effect } from "../../repair-rules/domain/dangers.ts";
import type { DecisionFor } from "../../repair-rules/domain/decisions.ts";
import type { RetryDecision } from "../../runs/domain/retry-plan.ts";
import type { Repair, StepAddress } from "../../runs/domain/run-state.ts";
import { isAll, scopeOf } from "./commands.ts";
import { keyOf, stepAddressOf } from "./keys.ts";
import { isEnding, stepOf } from "./refusals.ts";
import type { GraphRun } from "./graph-run.ts";
import { forgottenReactionsIn, hasStarted, reactionsAmong, startsWork } from "./reactions.ts";
import { mayListChange, restartedBy } from "./restarted-steps.ts";
import { isKeySpent } from "./spent-keys.ts";

export interface GraphEffect extends Effect {
  readonly step: number;
  /** The step's address before the repair. A repair can take a loop back to its first iteration, and the address would then name another key. */
  readonly address: StepAddress;
  /** An `each`, a loop or a child run that has not succeeded, but may have done part of its work. */
  readonly isPartial: boolean;
  /** An unfinished `each` or loop with items or iterations that have succeeded, or an `each` with a job in doubt. */
  readonly hasItemEffects: boolean;
  /** A rerun repeats the step on purpose, or a skip leaves the step out. The step then needs no question, but can still be a reaction. */
  readonly isSettled: boolean;
  /** The step had begun, and an operator has skipped it or answered `happened`. The step counts as succeeded, because its effect may hold. */
  readonly isSkipped: boolean;
  /** For a loop that starts from its beginning: see {@link forgottenReactionsIn}. */
  readonly forgottenReactions: readonly number[];
}

/** A step that may have reversed the other effects, or undefined if the run has no reaction. */
export function reactionOf(effects: readonly GraphEffect[]): number | undefined {
  return reactionsOf(effects)[0];
}

export function reactionsOf(effects: readonly GraphEffect[]): readonly number[] {
  return [
    ...effects.filter(({ isReaction }) => isReaction).map(({ step }) => step),
    ...effects.flatMap(({ forgottenReactions }) => forgottenReactions),
  ];
}

/** The effects of a run, in the order of its steps. Call it before the repair changes the run. */
export function effectsOf(run: GraphRun, command: Repair): readonly GraphEffect[] {
  const { isFinally, continued } = scopeOf(run, command);
  // A redrive names its step as a rerun does, so that step is no effect. Otherwise a job in doubt that is not idempotent would be a question,
  // and its redrive, which takes no answers, would always be refused.
  const named = stepOf(command);
  const rerun = stepsFrom(run.program, command.kind === "rerun" ? [command.step] : []);
  const restarted = restartedBy(run, command);
  const discarded = restarted.union(new Set(continued));
  const reactions = reactionsAmong(
    run,
    [...discarded].filter(
      (step) => step !== named && (hasStarted(run, step) || isSkippedEffect(run, step)),
    ),
  );
  const undone = new Set(run.state.undo?.undone);
  const reopenedLoops = new Set([...undone].flatMap((step) => run.loopsAround(step)));
  // A skip outlasts a reset, but not the new beginning of its run or of a loop around it.
  const losesSkip = (step: number): boolean =>
    isAll(command) || run.loopsAround(step).some((loop) => restarted.has(loop));
  return run.program.steps.flatMap(({ action, compensates }, step): GraphEffect[] => {
    const isUndone = wasUndone(run, undone, step);
    // Baton knows what a declared compensation has undone. If such a step counted as an effect, the repair would be refused until the
    // operator had answered a question that is settled already. But no compensation runs for an item in doubt.
    const hasDoubt = hasItemInDoubt(run, step);
    if (compensates !== undefined || (isUndone && !hasDoubt)) return [];
    const isSkipped = isSkippedEffect(run, step);
    if (!isSkipped && !isWork(run, step)) return [];
    // A repair of the main steps runs all of `finally` again at the next end. A step there may have released a lock that the run still
    // needs.
    const isCleanUp = !isFinally && run.isFinally(step);
    const isReaction = isCleanUp || reactions.has(step);
    // The operator has decided about the named step by naming it. A reaction inside that step may still have reversed earlier steps.
    const isNamed = isNamedStep(run, command, named, step);
    const startsAgain = action.kind === "loop" && restarted.has(step) && !isSkipped;
    const forgottenReactions = startsAgain ? forgottenReactionsIn(run, step) : [];
    if (isNamed && !isReaction && forgottenReactions.length === 0) return [];
    // A loop with an undone step must start again, even if it has succeeded. Such a loop counts as unfinished. Otherwise
    // `happened` would keep the loop without its undone steps, and `again` would give new keys to the steps whose effects still hold.
    const isReopened = reopenedLoops.has(step) && run.steps.get(step) === "succeeded";
    const own = isUndone || isReopened ? "partial" : progressOf(run, step, isReaction);
    const progress = isSkipped ? "succeeded" : own;
    if (progress === undefined) return [];
    const address = stepAddressOf(run, step);
    const isOnce = action.kind === "job" && isKeySpent(run, address);
    const hasItemsDone =
      progress === "partial" && !isUndone && (isReopened || hasFinishedItems(run, step));
    const hasItemEffects = hasItemsDone || (progress === "partial" && hasDoubt);
    const hasOtherList =
      (hasItemEffects || progress === "succeeded") &&
      !isSkipped &&
      mayListChange(run, command, step, restarted);
    const job = action.kind === "each" ? action.action : action;
    return [
      {
        ...{ step, address, isReaction, hasItemEffects, isSettled: isNamed || rerun.has(step) },
        hasSucceeded: progress === "succeeded",
        isSkipped,
        forgottenReactions,
        isPartial: progress === "partial",
        isDiscarded: isCleanUp || (isSkipped ? losesSkip(step) : discarded.has(step)),
        // Baton continues only unfinished work by itself. A child run that has succeeded needs a question like any other effect, because
        // all steps of a child graph run again when the parent resets the child's step.
        isDeduplicated: progress === "partial",
        repeatsItems:
          (hasItemsDone || hasOtherList) && progress === "partial" && restarted.has(step),
        hasOtherList,
        isIdempotent: isOnce ? false : job.kind === "job" ? job.job.idempotent : undefined,
      },
    ];
  });
}

/** Whether a step is the named one, or inside it. A redrive names only one item, so an `each` with finished items stays an effect. */
function isNamedStep(
  run: GraphRun,
  { kind }: Repair,
  named: number | undefined,
  step: number,
): boolean {
  if (named === undefined || !run.contains(named, step)) return false;
  return kind !== "redriven" || !hasFinishedItems(run, step);
}

/**
 * Whether a reaction in another run can have reversed an effect. An unfinished step counts only for the effects of its items, because the plan
 * asks about the steps of its failed child runs one by one.
 */
export function canBeReversed({ isPartial, hasItemEffects }: GraphEffect): boolean {
  return !isPartial || hasItemEffects;
}

/**
 * The operator's decision about an effect, if the plan asks about that effect.
 *
 * An unfinished step that only a reaction in another run puts in question starts again only by its full name. If a pattern such as `*`
 * restarted the step, the answers about its failed items would be ignored.
 *
 * @param hasOwnReaction the run of the effect has a reaction
 */
export function decisionAbout(
  effect: GraphEffect,
  name: string,
  hasOwnReaction: boolean,
  decisionFor: DecisionFor,
): RetryDecision | undefined {
  const { hasSucceeded, isPartial } = effect;
  const found = decisionFor({ name, isAsked: true, hasSucceeded });
  const isForeseen = !isPartial || dangerOf(effect, hasOwnReaction) !== undefined;
  if (isForeseen || found?.answer === "happened") return found;
  return decisionFor({ name, isAsked: false, hasSucceeded });
}

/**
 * Whether a compensation has undone the latest execution of a step. In a loop, the undone execution can be that of an earlier iteration, while
 * the latest one is in doubt or is in a block that has not ended.
 */
function wasUndone(run: GraphRun, undone: ReadonlySet<number>, step: number): boolean {
  const isInUndoneBlock = run
    .blocksAround(step)
    .filter((block) => undone.has(block))
    .some((block) => run.steps.get(block) === "succeeded" || run.loopsAround(block).length === 0);
  return isInUndoneBlock || (undone.has(step) && progressOf(run, step, false) !== "in_doubt");
}

/**
 * Whether a step counts as one effect. Waits and blocks do not, but the steps in a block do. A loop that has ended runs again only as a
 * whole, so it counts instead of its steps.
 */
function isWork(run: GraphRun, step: number): boolean {
  const hasWork = (one: number): boolean =>
    startsWork(run, one) || run.childrenOf(one).some(hasWork);
  const isWhole = run.stepAt(step).action.kind === "loop" || run.childrenOf(step).length === 0;
  return isWhole && hasWork(step) && !isInEndedLoop(run, step);
}

function isInEndedLoop(run: GraphRun, step: number): boolean {
  return run.loopsAround(step).some((loop) => run.state.loops[loop] === undefined);
}

/** How far a step has come. @returns undefined if it has had no effect */
function progressOf(
  run: GraphRun,
  step: number,
  isReaction: boolean,
): "succeeded" | "in_doubt" | "partial" | undefined {
  const { forks, children } = run.state;
  const state = run.steps.get(step);
  if (state === "succeeded") return "succeeded";
  // A repair of a run that is ending waits for the end, so the remaining reactions will have run by then. Other running steps are not
  // effects here: interrupted-steps.ts asks about those that a repair would stop.
  const willRun = state === "pending" && isEnding(run) && run.runningSteps().length > 0;
  if (state === "running" || willRun) return isReaction ? "in_doubt" : undefined;
  if (state !== "failed" && state !== "cancelled" && state !== "ignored") return undefined;
  if (run.stepAt(step).action.kind === "job")
    return isInDoubt(run, stepAddressOf(run, step)) ? "in_doubt" : undefined;
  // The run forgets the child of an optional step that has failed. That child may have refunded before its failure.
  const hasBegun =
    (state === "ignored" && isReaction) ||
    hasFinishedItems(run, step) ||
    (forks[step]?.started ?? 0) > 0 ||
    children?.[step] !== undefined;
  return hasBegun ? "partial" : undefined;
}

/** The run remembers the job id, or the spent key, of a job that has ended without a clear result. */
function isInDoubt(run: GraphRun, address: StepAddress): boolean {
  const { jobIds } = run.state;
  return (jobIds !== undefined && keyOf(run, address) in jobIds) || isKeySpent(run, address);
}

function isSkippedEffect(run: GraphRun, step: number): boolean {
  const { skips, skippedEffects } = run.state;
  if (skips?.includes(step) !== true || isInEndedLoop(run, step)) return false;
  return skippedEffects?.includes(step) === true || isInDoubt(run, stepAddressOf(run, step));
}

/** Records whether a step has had effects, before a skip resets the step and so forgets its progress. */
export function noteSkippedEffect(run: GraphRun, step: number): void {
  const { state } = run;
  if (state.skips?.includes(step) === true) return;
  const undone = new Set(state.undo?.undone);
  const hasEffect = (one: number): boolean =>
    isWork(run, one) &&
    !undone.has(one) &&
    (run.steps.get(one) === "running" || progressOf(run, one, false) !== undefined);
  const others = (state.skippedEffects ?? []).filter((one) => one !== step);
  state.skippedEffects = [step, ...run.stepsIn(step)].some(hasEffect) ? [...others, step] : others;
}

function hasItemInDoubt(run: GraphRun, step: number): boolean {
  if (run.stepAt(step).action.kind !== "each") return false;
  // An `each` that has succeeded in spite of failed items has forgotten them. If it has a compensation, their doubts are left.
  if (Object.values(run.state.doubts ?? {}).some((doubt) => doubt.step === step)) return true;
  const { failed = [], again = [] } = run.state.forks[step] ?? {};
  return [...failed, ...again].some((branch) => isInDoubt(run, stepAddressOf(run, step, branch)));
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
