/** What operators do to a run: the section "Commands" of docs/workflow-reference.md. */
import { RefusedChange, UnchangedRun, type Happening } from "../decision.ts";
import { FINALLY } from "../program-graph.ts";
import { unpackStep } from "../program.ts";
import { initialState, TOP, type Repair, type StepState } from "../run-state.ts";
import { hasBegun } from "./block.ts";
import {
  hasLeftovers,
  retryCompensations,
  skipCompensation,
  stepWithLeftovers,
} from "./compensate.ts";
import { isOver } from "./readiness.ts";
import { isUnchosen, resetSteps } from "./reset-steps.ts";
import type { RunDraft } from "./run-draft.ts";

const DEFERRED_MAX = 100;

export function cancel(
  run: RunDraft,
  { reason, isForced }: Extract<Happening, { readonly kind: "cancelled" }>,
): void {
  const { state } = run;
  if (isForced ?? state.isCancelled === true) state.isForced = true;
  // Others cancel as often as they like: only people mean it the second time.
  if (isForced === undefined) state.isCancelled = true;
  delete state.deferred;
  delete state.isRestarting;
  const error = { code: "run_cancelled", message: reason ?? "The run was cancelled." };
  run.stop({ state: "cancelled", error });
}

/** Cancels all work. {@link beginAgain} follows when that has ended. */
export function restart(run: RunDraft): void {
  cancel(run, { kind: "cancelled", reason: "The run was restarted.", isForced: true });
  Object.assign(run.state, { isRestarting: true, signals: {}, signalIds: [] });
}

export function beginAgain(run: RunDraft): void {
  const { state, program } = run;
  const { executions, signals, signalIds, hasRows, hasTimers } = state;
  const kept = { executions, executionsBefore: executions, signals, signalIds, hasRows, hasTimers };
  const fresh = { ...initialState(program, state), ...kept, isStarted: true };
  for (const name of Object.keys(state)) Reflect.deleteProperty(state, name);
  Object.assign(state, fresh);
  for (const step of program.steps.keys()) {
    if (run.steps.get(step) !== "pending") run.change(step, "pending");
  }
  run.limitTime();
  run.touchAll();
}

/** Takes a command now, or when the run has stopped its work. @throws RefusedChange, UnchangedRun */
export function repair(run: RunDraft, command: Repair): void {
  const { state } = run;
  const refusal = refusalOf(run, command);
  if (refusal !== undefined) throw new RefusedChange(refusal);
  if (isUnchanged(run, command)) throw new UnchangedRun();
  run.limitTime();
  const step = stepOf(command);
  const isLast = step !== undefined && run.isFinally(step) && !isCompensation(run, command);
  const isLate = isEnding(run) && run.runningSteps().length > 0 && !isLast;
  if (!isLate && !waitsForFork(run, command)) return apply(run, command);
  if ((state.deferred ??= []).push(command) > DEFERRED_MAX) {
    throw new RefusedChange(`${DEFERRED_MAX} commands are already waiting for the run to stop.`);
  }
}

/** Retries a run for its parent. One that cannot go on ends again as it did. */
export function retryForParent(run: RunDraft): void {
  const command = { kind: "retried" } as const;
  if (refusalOf(run, command) === undefined && !isUnchanged(run, command)) repair(run, command);
}

/** Applies the first deferred command, unless the run has overtaken it. @returns whether there was one */
export function applyDeferred(run: RunDraft): boolean {
  const command = run.state.deferred?.shift();
  if (command === undefined) return false;
  if (refusalOf(run, command) === undefined && !isUnchanged(run, command)) {
    run.limitTime();
    apply(run, command);
  }
  return true;
}

export function isEnding({ state }: RunDraft): boolean {
  return state.ending !== undefined || state.isClosing === true || state.undo?.undone !== undefined;
}

/** An `each` that cancels its items fails afterwards, and only then can it be continued. */
export function waitsForFork(run: RunDraft, { kind }: Repair): boolean {
  if (kind !== "retried" && kind !== "redriven") return false;
  return run.runningSteps().some((step) => run.state.forks[step]?.isStopping === true);
}

export function willSucceed(run: RunDraft): boolean {
  if (run.state.ending !== undefined) return run.state.ending.state === "succeeded";
  const steps = [...run.childrenOf(TOP), ...run.childrenOf(FINALLY)];
  return steps.every((step) => run.steps.get(step) !== "failed");
}

function stepOf(command: Repair): number | undefined {
  if (command.kind === "retried") return undefined;
  return command.kind === "redriven" ? unpackStep(command.step).step : command.step;
}

function isCompensation(run: RunDraft, command: Repair): boolean {
  const step = stepOf(command);
  return step !== undefined && run.stepAt(step).compensates !== undefined;
}

function refusalOf(run: RunDraft, command: Repair): string | undefined {
  const { state, steps } = run;
  if (state.isRestarting === true) return "The run is restarting.";
  const step = stepOf(command);
  // Resetting the undone steps could replace that child, and repeat what it has not undone.
  const isAfterUndo = (state.undo?.undone ?? []).length > 0 && !hasLeftovers(state);
  const risky =
    isAfterUndo && (command.kind === "retried" || command.kind === "redriven")
      ? stepWithLeftovers(run)
      : undefined;
  if (risky !== undefined) {
    return `A child run of step ${run.stepAt(risky).name} has compensations left over. Retry that run, then rerun the step.`;
  }
  if (step === undefined) return undefined;
  const { name, action } = run.stepAt(step);
  const input = command.kind === "rerun" ? command.input : undefined;
  const takesInput = ["job", "run", "each"].includes(action.kind) && !isCompensation(run, command);
  if (input !== undefined && !takesInput && !run.facts.dialect.isRepairPlain)
    return `Step ${name} takes no other input.`;
  if (isCompensation(run, command)) {
    return state.undo?.failed[step] === undefined ? `Step ${name} has not failed.` : undefined;
  }
  const isBusy = isEnding(run) && run.runningSteps().length > 0;
  if (hasLeftovers(state) || (isBusy && (state.undo?.count ?? 0) > 0 && !willSucceed(run))) {
    return "The run's compensations are not complete. Wait for its end, and retry it if they fail.";
  }
  const blocks = run.blocksAround(step);
  if (command.kind === "redriven") {
    const fork = state.forks[step];
    const isCurrent =
      run.packed(step) === command.step && fork?.failed.includes(command.branch ?? 0) !== false;
    if (!isCurrent || steps.get(step) !== "failed" || isTolerated(run, step)) {
      return `Step ${name} is not failed because of this job. Rerun the step instead.`;
    }
    const isCancelled = state.ending?.state === "cancelled" && !run.isFinally(step);
    return isCancelled && !run.facts.dialect.isRepairPlain
      ? "The run was cancelled. Retry it instead."
      : undefined;
  }
  if (command.kind === "skipped" && action.kind === "end" && !run.facts.dialect.isRepairPlain) {
    return `Step ${name} ends the run, and cannot be skipped.`;
  }
  if (steps.get(step) === "skipped" && isUnchosen(run, step))
    return `Step ${name} is in a case that was not chosen.`;
  const hasUndone = (state.undo?.undone ?? []).length > 0 && !run.isFinally(step);
  for (const block of blocks) {
    const outer = run.stepAt(block);
    const isLoop = outer.action.kind === "loop";
    if (isLoop && hasUndone)
      return `Step ${name} is in the loop ${outer.name}. Retry the run first.`;
    if (steps.get(block) === "running" || hasBegun(run, block)) continue;
    const hasEnded = isLoop && ["succeeded", "ignored"].includes(steps.get(block));
    return `Step ${name} is in ${hasEnded ? `the loop ${outer.name}, which has ended` : `${outer.name}, which has not run`}.`;
  }
  return undefined;
}

function isUnchanged(run: RunDraft, command: Repair): boolean {
  if (command.kind === "retried") {
    return run.state.isClosing === true && isOver(run, FINALLY) && willSucceed(run);
  }
  if (command.kind !== "skipped") return false;
  const state = run.steps.get(command.step);
  return state === "skipped" || (state === "succeeded" && !undoneUnits(run).includes(command.step));
}

function apply(run: RunDraft, command: Repair): void {
  const { state } = run;
  const step = stepOf(command);
  delete state.isForced;
  delete state.isCancelled;
  if (hasLeftovers(state)) {
    if (command.kind === "skipped") skipCompensation(run, command.step);
    else retryCompensations(run);
    return resetSteps(run, { continued: stepsIn(run, true, ["cancelled"]) });
  }
  const isFinally = step === undefined ? !hasMainWork(run) : run.isFinally(step);
  const guards = guardsIn(run, isFinally);
  const reset = isFinally ? guards : [...guards, ...undoneUnits(run)];
  const unfinished = stepsIn(
    run,
    isFinally,
    step === undefined ? ["failed", "cancelled"] : ["cancelled"],
  );
  const continued = unfinished.filter((one) => !isTolerated(run, one));
  if (!isFinally || step === undefined) delete state.ending;
  if (!isFinally) leaveEnd(run);
  if (command.kind === "rerun") resetSteps(run, { reset: [command.step], isRerun: true });
  if (command.kind === "skipped") reset.push(command.step);
  const kept = command.kind === "redriven" ? { ...command, step: step ?? 0 } : undefined;
  resetSteps(run, { reset, continued: kept ? [...continued, kept.step] : continued, kept });
  if (command.kind !== "rerun" && command.kind !== "skipped") return;
  state.skips = (state.skips ?? []).filter((one) => one !== command.step);
  if (command.kind === "rerun") {
    if (command.input === undefined) delete state.inputs[command.step];
    else state.inputs[command.step] = command.input;
    return;
  }
  state.skips.push(command.step);
  const { block } = run.stepAt(command.step);
  if (block === undefined || run.steps.get(block) === "running")
    run.change(command.step, "skipped");
}

/** Whether a retry has anything to do before `finally`. */
function hasMainWork(run: RunDraft): boolean {
  const { undo } = run.state;
  const isDone = (step: number): boolean =>
    ["succeeded", "skipped", "ignored"].includes(run.steps.get(step));
  return (
    guardsIn(run, false).length > 0 ||
    (undo?.undone ?? []).length > 0 ||
    !run.childrenOf(TOP).every(isDone)
  );
}

/** Lets `finally` and the compensations run again at the next end. */
function leaveEnd(run: RunDraft): void {
  const { state } = run;
  const last = state.isClosing === true ? run.childrenOf(FINALLY) : [];
  resetSteps(run, { reset: [...last, ...run.graph.compensations.values()], isRerun: true });
  delete state.isClosing;
  delete state.undo?.undone;
}

/** What is reset because steps were undone. */
function undoneUnits(run: RunDraft): readonly number[] {
  const isLoop = (block: number): boolean => run.stepAt(block).action.kind === "loop";
  return (run.state.undo?.undone ?? []).map(
    (step) => run.blocksAround(step).findLast(isLoop) ?? step,
  );
}

/** The `end` steps that have run. */
function guardsIn(run: RunDraft, isFinally: boolean): number[] {
  return stepsIn(run, isFinally, ["succeeded"]).filter(
    (step) => run.stepAt(step).action.kind === "end",
  );
}

/** The steps before `finally`, or those in it, that have one of these states. */
function stepsIn(run: RunDraft, isFinally: boolean, states: readonly StepState[]): number[] {
  return [...run.program.steps.keys()].filter(
    (step) =>
      run.isFinally(step) === isFinally &&
      run.stepAt(step).compensates === undefined &&
      states.includes(run.steps.get(step)),
  );
}

function isTolerated(run: RunDraft, step: number): boolean {
  return run.blocksAround(step).some((block) => run.steps.get(block) === "ignored");
}
