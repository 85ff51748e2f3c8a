/** Which repairs a run refuses, and why. */
import { FINALLY } from "../../runs/domain/program-graph.ts";
import { unpackStep } from "../../definitions/domain/program.ts";
import { TOP, type Repair } from "../../runs/domain/run-state.ts";
import { hasBegun } from "./block.ts";
import { hasLeftovers, stepWithLeftovers } from "./compensate.ts";
import { isUnchosen } from "./reset-steps.ts";
import type { GraphRun } from "./graph-run.ts";
import type { RunDraft } from "./run-draft.ts";
import { spentRefusal, spentText } from "./spent-keys.ts";

/** @param decided the steps about which the operator has decided, or is being asked */
export function refusalOf(
  run: RunDraft,
  command: Repair,
  decided?: ReadonlySet<number>,
): string | undefined {
  const { state, facts } = run;
  if (state.isRestarting === true || state.repeat === "due") return "The run is restarting.";
  if (state.resolving !== undefined) return "The run is undoing a step. Wait for its end.";
  const step = stepOf(command);
  if (step === undefined) {
    // Resetting the undone steps could replace that child, and repeat what it has not undone.
    const risky = hasUndone(run) && !hasLeftovers(state) ? stepWithLeftovers(run) : undefined;
    if (risky === undefined) return doubtRefusal(run, decided);
    return `A child run of step ${run.stepAt(risky).name} has unfinished compensations. Retry that run, then rerun the step.`;
  }
  const { name, action } = run.stepAt(step);
  const hasInput = command.kind === "rerun" && command.input !== undefined;
  const takesInput = ["job", "run", "each"].includes(action.kind) && !isCompensation(run, command);
  if (hasInput && !takesInput && !facts.dialect.isRepairPlain)
    return `Step ${name} takes no other input.`;
  if (isCompensation(run, command)) {
    return state.undo?.failed[step] === undefined ? `Step ${name} has not failed.` : undefined;
  }
  const isBusy = isEnding(run) && run.runningSteps().length > 0;
  if (hasLeftovers(state) || (isBusy && (state.undo?.count ?? 0) > 0 && !willSucceed(run))) {
    return "The run's compensations are not complete. Wait for its end, and retry it if they fail.";
  }
  if (command.kind === "redriven") return redriveRefusal(run, step, command);
  if (command.kind === "skipped" && action.kind === "end" && !facts.dialect.isRepairPlain) {
    return `Step ${name} ends the run, and cannot be skipped.`;
  }
  return placeRefusal(run, step);
}

/** A retry names no step, so it does not by itself decide about one that is in doubt and not idempotent. */
function doubtRefusal(run: RunDraft, decided: ReadonlySet<number> | undefined): string | undefined {
  const { state, steps, program } = run;
  if (state.undo !== undefined && hasLeftovers(state)) {
    const { failed, doubted = {}, count, again } = state.undo;
    const [step] = Object.keys(failed).map(Number);
    const entries = Object.values(failed).flat();
    const hasOthers = count + again.length > 0 || entries.some((entry) => !(entry in doubted));
    return step === undefined || hasOthers ? undefined : spentText(run, { step, path: [] });
  }
  if (state.spent === undefined) return undefined;
  return [...program.steps.keys()]
    .filter((step) => ["failed", "cancelled"].includes(steps.get(step)) && !isTolerated(run, step))
    .filter((step) => decided?.has(step) !== true || state.forks[step] !== undefined)
    .map((step) => spentRefusal(run, step))
    .find(Boolean);
}

function redriveRefusal(
  run: RunDraft,
  step: number,
  command: Extract<Repair, { readonly kind: "redriven" }>,
): string | undefined {
  const { state, steps, facts } = run;
  const hasFailed =
    steps.get(step) === "failed" &&
    state.forks[step]?.failed.includes(command.branch ?? 0) !== false;
  if (run.packed(step) !== command.step || !hasFailed || isTolerated(run, step)) {
    return `Step ${run.stepAt(step).name} is not failed because of this job. Rerun the step instead.`;
  }
  if (run.isFinally(step) || facts.dialect.isRepairPlain) return undefined;
  if (hasUndone(run)) return "The run has undone its steps. Retry it instead.";
  return state.ending?.state === "cancelled"
    ? "The run was cancelled. Retry it instead."
    : undefined;
}

/** A step cannot be repaired where the run does not get to it. */
function placeRefusal(run: RunDraft, step: number): string | undefined {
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

function hasUndone({ state }: RunDraft): boolean {
  return (state.undo?.undone ?? []).length > 0;
}

export function isEnding({ state }: GraphRun): boolean {
  return state.ending !== undefined || state.isClosing === true || state.undo?.undone !== undefined;
}

export function willSucceed(run: RunDraft): boolean {
  if (run.state.ending !== undefined) return run.state.ending.state === "succeeded";
  if (run.state.undo?.undone !== undefined) return false;
  const steps = [...run.childrenOf(TOP), ...run.childrenOf(FINALLY)];
  return steps.every((step) => run.steps.get(step) !== "failed");
}

export function stepOf(command: Repair): number | undefined {
  if (command.kind === "retried") return undefined;
  return command.kind === "redriven" ? unpackStep(command.step).step : command.step;
}

export function isCompensation(run: GraphRun, command: Repair): boolean {
  const step = stepOf(command);
  return step !== undefined && run.stepAt(step).compensates !== undefined;
}

export function isTolerated(run: GraphRun, step: number): boolean {
  return run.blocksAround(step).some((block) => run.steps.get(block) === "ignored");
}
