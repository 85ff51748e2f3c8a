/**
 * Says which repairs the run of a graph refuses in its present state, whatever the operator decides. Most refusals prevent a step from
 * running again while its earlier effect is neither known nor undone. Each function returns the message, or undefined if the repair may go
 * ahead.
 */
import { FINALLY } from "../../runs/domain/program-graph.ts";
import { unpackStep } from "../../definitions/domain/program.ts";
import { TOP, type Repair } from "../../runs/domain/run-state.ts";
import { hasBegun } from "./block.ts";
import { hasLeftovers, stepWithLeftovers } from "./compensate.ts";
import { isUnchosen } from "./reset-steps.ts";
import type { GraphRun } from "./graph-run.ts";
import { spentRefusal, spentText } from "./spent-keys.ts";

/** Why the run refuses a repair. */
export function refusalOf(run: GraphRun, command: Repair): string | undefined {
  const { state, facts } = run;
  if (state.isRestarting === true || state.repeat === "due") return "The run is restarting.";
  if (state.resolving !== undefined) return "The run is undoing a step. Wait for its end.";
  const step = stepOf(command);
  if (step === undefined) {
    // This run has undone its own steps, but a child run still has leftovers (`stepWithLeftovers`). A retry would run the undone steps
    // again, such as a charge, before that child has finished its compensations. The reset step normally finds the same child again, and
    // fails once more if its compensation does. Only if it starts another child, as when its workflow's name has changed, would the old
    // child's effects be repeated.
    const risky = hasUndone(run) && !hasLeftovers(state) ? stepWithLeftovers(run) : undefined;
    if (risky === undefined || facts.areChildrenUndone === true) return doubtRefusal(run);
    return `A child run of step ${run.stepAt(risky).name} has unfinished compensations. Retry that run first.`;
  }
  const { name, action } = run.stepAt(step);
  // `isRepairPlain` marks a translated workflow. It accepts more commands, so some refusals in this file leave it out.
  const hasInput = command.kind === "rerun" && command.input !== undefined;
  const takesInput = ["job", "run", "each"].includes(action.kind) && !isCompensation(run, command);
  if (hasInput && !takesInput && !facts.dialect.isRepairPlain)
    return `Step ${name} takes no other input.`;
  if (isCompensation(run, command)) {
    return state.undo?.failed[step] === undefined ? `Step ${name} has not failed.` : undefined;
  }
  // A rerun, skip or redrive is refused while compensations are unfinished or still to come, because it would not do what the operator has
  // asked for. With leftovers, `apply` in commands.ts only works on the compensations, so a rerun would be confirmed and never happen. In a
  // run that is about to compensate, a rerun or skip would be deferred, and then also repeat all steps that were undone meanwhile.
  const isBusy = isEnding(run) && run.runningSteps().length > 0;
  if (hasLeftovers(state) || (isBusy && (state.undo?.count ?? 0) > 0 && !willSucceed(run))) {
    return "The run's compensations are not complete. Wait for its end, and retry it if they fail.";
  }
  if (command.kind === "redriven") return redriveRefusal(run, step, command);
  if (command.kind === "skipped" && action.kind === "end" && !facts.dialect.isRepairPlain) {
    return `Step ${name} ends the run, and cannot be skipped.`;
  }
  return unreachableRefusal(run, step);
}

/**
 * Refuses a retry that has to repeat a step or compensation that is in doubt and not idempotent. A retry names no step, so it is no
 * permission to charge a second time. `spendKey` and `retryCompensations` would prevent that charge anyway. But without this refusal the
 * retry would be accepted, would repeat the undone steps, and would then fail at the same step again.
 */
function doubtRefusal(run: GraphRun): string | undefined {
  const { state, steps, program } = run;
  if (state.undo !== undefined && hasLeftovers(state)) {
    const { failed, doubted = {}, count, again } = state.undo;
    const [step] = Object.keys(failed).map(Number);
    const entries = Object.values(failed).flat();
    const hasOthers = count + again.length > 0 || entries.some((entry) => !(entry in doubted));
    // The retry goes ahead if any other compensation can run. It is refused only if every compensation that is left is in doubt.
    return step === undefined || hasOthers ? undefined : spentText(run, { step, path: [] });
  }
  // The repair of any other graph asks about such a step.
  if (state.spent === undefined || !run.facts.dialect.isRepairPlain) return undefined;
  return [...program.steps.keys()]
    .filter((step) => ["failed", "cancelled"].includes(steps.get(step)) && !isTolerated(run, step))
    .map((step) => spentRefusal(run, step))
    .find(Boolean);
}

/**
 * A redrive names a dead job. It is accepted only while that job is still the reason why its step has failed, so an old job cannot repeat
 * newer work.
 */
function redriveRefusal(
  run: GraphRun,
  step: number,
  command: Extract<Repair, { readonly kind: "redriven" }>,
): string | undefined {
  const { state, steps, facts } = run;
  const hasFailed =
    steps.get(step) === "failed" &&
    state.forks[step]?.failed.includes(command.branch ?? 0) !== false;
  if (run.packed(step) !== command.step || !hasFailed || isTolerated(run, step)) {
    const advice = ["succeeded", "running"].includes(steps.get(step))
      ? "It has been started again since, and a rerun would repeat its effect."
      : "Rerun the step instead.";
    return `Step ${run.stepAt(step).name} is not failed because of this job. ${advice}`;
  }
  if (run.isFinally(step) || facts.dialect.isRepairPlain) return undefined;
  // The operator has asked for one job, but going on would also repeat the undone steps, such as a refunded charge.
  if (hasUndone(run)) return "The run has undone its steps. Retry it instead.";
  return state.ending?.state === "cancelled"
    ? "The run was cancelled. Retry it instead."
    : undefined;
}

/** Refuses the rerun or skip of a step that the run would not come to, such as one in a case that was not chosen. */
function unreachableRefusal(run: GraphRun, step: number): string | undefined {
  const isIn = `Step ${run.stepAt(step).name} is in`;
  if (run.steps.get(step) === "skipped" && isUnchosen(run, step))
    return `${isIn} a case that was not chosen.`;
  for (const block of run.blocksAround(step)) {
    const { name, action } = run.stepAt(block);
    const state = run.steps.get(block);
    const isLoop = action.kind === "loop";
    if (isLoop && hasUndone(run) && !run.isFinally(step)) {
      return `${isIn} the loop ${name}, which may have to begin again because steps were undone.`;
    }
    if (state === "running" || hasBegun(run, block)) continue;
    const hasEnded = isLoop && (state === "succeeded" || state === "ignored");
    return hasEnded
      ? `${isIn} the loop ${name}, which has ended.`
      : `${isIn} ${name}, which has not run.`;
  }
  return undefined;
}

function hasUndone({ state }: GraphRun): boolean {
  return (state.undo?.undone ?? []).length > 0;
}

/** Whether the run has stopped its ordinary work: its outcome is decided, or its compensations or `finally` steps have begun. */
export function isEnding({ state }: GraphRun): boolean {
  return state.ending !== undefined || state.isClosing === true || state.undo?.undone !== undefined;
}

/** Whether the run succeeds if no further step fails. */
export function willSucceed(run: GraphRun): boolean {
  if (run.state.ending !== undefined) return run.state.ending.state === "succeeded";
  if (run.state.undo?.undone !== undefined) return false;
  const steps = [...run.childrenOf(TOP), ...run.childrenOf(FINALLY)];
  return steps.every((step) => run.steps.get(step) !== "failed");
}

/** The step that a repair names. A retry names none. */
export function stepOf(command: Repair): number | undefined {
  if (command.kind === "retried") return undefined;
  return command.kind === "redriven" ? unpackStep(command.step).step : command.step;
}

/** Whether a repair names a compensation. */
export function isCompensation(run: GraphRun, command: Repair): boolean {
  const step = stepOf(command);
  return step !== undefined && run.stepAt(step).compensates !== undefined;
}

/**
 * Whether a step is in an optional block whose failure the run has ignored. A retry leaves such a step alone, because the run has gone on
 * without it.
 */
export function isTolerated(run: GraphRun, step: number): boolean {
  return run.blocksAround(step).some((block) => run.steps.get(block) === "ignored");
}
