/**
 * Carries out the commands for the run of a graph: cancel, restart, and the repairs (retry, rerun, skip and redrive). Most come from
 * operators, but a parent run also cancels, retries and repeats its children. The section "Commands" of docs/workflow-reference.md is the
 * specification. The questions of a repair have been asked by now, and their answers arrive as instructions.
 */
import { RefusedChange, UnchangedRun, type RunEvent } from "../../runs/domain/decision.ts";
import { FINALLY, stepsFrom } from "../../runs/domain/program-graph.ts";
import { approvalOf } from "../../definitions/domain/program.ts";
import { initialState, startsAtMs, TOP, type Repair } from "../../runs/domain/run-state.ts";
import { forgetAnswers, forgetReactions, withoutGone } from "../../repair-rules/domain/survey.ts";
import { instruct } from "./graph-instructions.ts";
import type { Holds } from "./held-steps.ts";
import { isAll, scopeOf, stepsIn, undoneUnits } from "./repair-scope.ts";
import { forgetUndone, hasLeftovers, retryCompensations, skipCompensation } from "./compensate.ts";
import { stepAddressOf, renew, trackKeys } from "./keys.ts";
import { isOver } from "./readiness.ts";
import { isCompensation, isEnding, refusalOf, stepOf, willSucceed } from "./refusals.ts";
import { resetSteps } from "./reset-steps.ts";
import { abandonedSteps } from "./resolve.ts";
import type { GraphRun } from "./graph-run.ts";
import type { RunDraft } from "./run-draft.ts";
import { freeKey } from "./spent-keys.ts";

/** Deferred repairs are stored in the run's state, so their number must be bounded. */
const DEFERRED_MAX = 100;

/**
 * Stops the run's work, after which its compensations and `finally` steps run. `isForced` has three values.
 *
 * `true` is a forced cancel or a restart, and stops the compensations and `finally` steps too.
 *
 * `undefined` is a caller's ordinary cancel of one run. If the run is stopping already, it counts as a second cancel (`isCancelledAgain`),
 * which is passed on to the child runs. That ends a durable function which has caught the first cancel and gone on.
 *
 * `false` is a cancel that may arrive several times without anyone insisting, so it never counts as a second one. It comes from a bulk
 * cancel, an app event, a limit, a schedule, or a parent that stops or repeats this run.
 */
export function cancel(
  run: RunDraft,
  { reason, isForced }: Extract<RunEvent, { readonly kind: "cancelled" }>,
): void {
  const { state } = run;
  if (state.resolving !== undefined) {
    // The run has ended already, and is only undoing an unresolved step. Only a forced cancel stops that.
    if (isForced !== true) return;
    state.resolving.entries.length = 0;
    for (const step of run.runningSteps()) if (!run.cancelWork(step)) run.settle(step, "cancelled");
    return;
  }
  if (isForced === true) state.isForced = true;
  if (isForced === undefined && state.ending !== undefined) state.isCancelledAgain = true;
  // A repeat that the parent has ordered (`due`) is put off (`cancelled`) until the parent retries this run.
  state.repeat &&= "cancelled";
  // A deferred repair or a pending restart would revive the run that the operator has just cancelled.
  delete state.deferred;
  delete state.isRestarting;
  const error = { code: "run_cancelled", message: reason ?? "The run was cancelled." };
  run.stop({ state: "cancelled", error });
}

/** Cancels all work by force. {@link beginAgain} follows when that work has ended. */
export function restart(run: RunDraft): void {
  const { state } = run;
  // The effects of a run that has succeeded are wanted, so its restart must not list them as not compensated.
  if (state.undo !== undefined && state.isClosed === true && willSucceed(run)) state.undo.count = 0;
  // A restart with the latest version of the workflow has already replaced the state (see restart-run.ts). The undo log and the doubts are
  // gone, and only the list of unresolved steps is left. `beginAgain` rebuilds that list, and would lose its steps unless they are stored
  // as abandoned.
  if ((state.undo ?? state.doubts) === undefined) state.abandoned = state.unresolved ?? [];
  delete state.resolving;
  cancel(run, { kind: "cancelled", reason: "The run was restarted.", isForced: true });
  Object.assign(run.state, { isRestarting: true, signals: {}, signalIds: [] });
}

/**
 * Prepares a child run to begin again, because its parent has given it another input. {@link resetAll} follows when the child
 * has finished its compensations, so that it does not repeat an effect that it still has to undo.
 */
export function repeat(run: RunDraft): void {
  const { state } = run;
  delete state.resolving;
  delete state.isForced;
  if (state.isClosed !== true)
    cancel(run, { kind: "cancelled", reason: "The parent run repeats this run.", isForced: false });
  state.repeat = "due";
  run.touchAll();
  retryCompensations(run);
}

/** Resets all steps of a child run that has another input. Its effects are held, and the others of its steps keep their idempotency keys. */
export function resetAll(run: RunDraft): void {
  const { state } = run;
  if (run.facts.dialect.isRepairPlain) return beginAgain(run);
  delete state.repeat;
  delete state.deferred;
  delete state.executionsAtFailure;
  trackKeys(state);
  // Servers cache a large input by this count, and approval links from before it are void.
  state.executionsBefore = state.executions += 1;
  run.limitTime();
  // No operator is there to hear a refusal. So a step that cannot be kept is held, and the run asks when it comes to that step.
  const instructions = state.answers;
  apply(run, { kind: "retried", isAll: true, instructions }, { canRefuse: false });
}

/** Puts the run back into its initial state, for a restart, or for a repeat of a translated workflow. Buffered signals stay. */
export function beginAgain(run: RunDraft): void {
  const { state, program } = run;
  const { signals, signalIds, hasRows, hasTimers } = state;
  // The count goes up by one, so that every approval link from before the restart is out of date.
  const executions = state.executions + 1;
  const kept = { executions, executionsBefore: executions, signals, signalIds, hasRows, hasTimers };
  const fresh = { ...initialState(program, state), ...kept, ...keptEffects(run), isStarted: true };
  for (const name of Object.keys(state)) Reflect.deleteProperty(state, name);
  Object.assign(state, fresh);
  for (const step of program.steps.keys()) {
    if (run.steps.get(step) !== "pending") run.change(step, "pending");
  }
  run.limitTime();
  run.touchAll();
  keepDelay(run);
}

/**
 * What a run that begins again remembers of its effects. A restart only lists the steps that it has left unresolved. A child that its
 * parent repeats keeps its idempotency keys, so that services recognise its steps, and can still undo what it has done. It also keeps its
 * warnings, because they may be about this repetition.
 */
function keptEffects(run: RunDraft): object {
  if (run.state.isRestarting === true)
    return { abandoned: withoutGone(abandonedSteps(run), run.state) };
  forgetUndone(run);
  const { undo, jobIds, doubts, doubtRowCount, abandoned, spent } = run.state;
  const { warnings, warningTopics } = run.state;
  return {
    ...{ keys: trackKeys(run.state), undo, jobIds, doubts, doubtRowCount, abandoned, spent },
    ...{ warnings, warningTopics },
  };
}

/** A delayed run that was cancelled before its start goes back to waiting for it. */
function keepDelay({ state, facts, timers }: RunDraft): void {
  const dueMs = startsAtMs({ ...state, isStarted: false }, facts.startedMs);
  if (dueMs === undefined) return;
  delete state.isStarted;
  timers.push({ step: 0, what: "wake", dueMs });
}

/**
 * Applies a repair now, or defers it until the run has stopped its work.
 *
 * @returns the steps that have new idempotency keys
 * @throws RefusedChange, UnchangedRun
 */
export function repair(run: RunDraft, command: Repair): readonly number[] {
  const { state } = run;
  const refusal = refusalOf(run, command);
  if (refusal !== undefined) throw new RefusedChange(refusal);
  if (isUnchanged(run, command)) throw new UnchangedRun();
  run.limitTime();
  if (!waitsForEnd(run, command) && !waitsForFork(run, command))
    return apply(run, command, { canRefuse: state.plan === undefined });
  if ((state.deferred ??= []).push(command) > DEFERRED_MAX) {
    throw new RefusedChange(`${DEFERRED_MAX} commands are already waiting for the run to stop.`);
  }
  return [];
}

/**
 * Whether a repair is deferred because the run is ending and still has running steps. A retry that applied at once would miss the steps
 * whose jobs are being cancelled, because those still count as running. Their ends would then fail the run again. The repair of a step in
 * `finally` applies at once.
 */
export function waitsForEnd(run: GraphRun, command: Repair): boolean {
  const step = stepOf(command);
  const isLast = step !== undefined && run.isFinally(step) && !isCompensation(run, command);
  return isEnding(run) && run.runningSteps().length > 0 && !isLast;
}

/**
 * Applies the first deferred repair. It is dropped if the run would refuse it by now, or if it would change nothing.
 *
 * @returns whether there was a deferred repair
 */
export function applyDeferred(run: RunDraft): boolean {
  const command = run.state.deferred?.shift();
  if (command === undefined) return false;
  if (refusalOf(run, command) === undefined && !isUnchanged(run, command)) {
    run.limitTime();
    apply(run, command, { canRefuse: false });
  }
  return true;
}

/**
 * Whether a retry or redrive must wait for an `each` that is cancelling its items. The `each` fails only after that, and only a failed
 * step can be continued.
 */
export function waitsForFork(run: GraphRun, { kind }: Repair): boolean {
  if (kind !== "retried" && kind !== "redriven") return false;
  return run.runningSteps().some((step) => run.state.forks[step]?.isStopping === true);
}

/**
 * Whether a repair has nothing to do: the retry of a run that has succeeded, or the skip of a step that is skipped or whose success still
 * holds.
 */
function isUnchanged(run: RunDraft, command: Repair): boolean {
  if (command.kind === "retried") {
    const { isClosing, plan } = run.state;
    return isClosing === true && plan !== "revisited" && isOver(run, FINALLY) && willSucceed(run);
  }
  if (command.kind !== "skipped") return false;
  const state = run.steps.get(command.step);
  return state === "skipped" || (state === "succeeded" && !undoneUnits(run).includes(command.step));
}

/** Resets the steps of a repair that the run has accepted. @returns the steps that have new idempotency keys */
function apply(
  run: RunDraft,
  command: Repair,
  { canRefuse }: { readonly canRefuse: boolean },
): readonly number[] {
  const { state } = run;
  const step = stepOf(command);
  delete state.isForced;
  delete state.isCancelled;
  delete state.isCancelledAgain;
  // The run may take another path now. It asks again if it comes to a held step.
  for (const held of Object.values(state.held ?? {})) held.asks &&= "later";
  // While compensations are unfinished, a repair only finishes them. If it ran the steps again, it would charge before the first charge is
  // refunded.
  if (hasLeftovers(state)) {
    if (command.kind === "skipped") skipCompensation(run, command.step);
    else retryCompensations(run, command);
    resetSteps(run, { continued: stepsIn(run, true, ["cancelled"]) });
    return [];
  }
  const { repeated, holds, finish } = instruct(run, command, canRefuse);
  const repeatsMainStep = repeated.some((one) => !run.isFinally(one));
  const { isFinally, reset: undone, continued } = scopeOf(run, command, repeatsMainStep);
  // A repair of `finally` alone leaves the run at its end, so `finally` would run beside the repeated step, and not after it.
  if (isFinally && repeatsMainStep)
    throw new RefusedChange(
      'This repair names a step in finally, so no step before finally can run again. Answer "keep" for those steps, or retry the run.',
    );
  forgetAnswers(state);
  if (!isFinally) forgetReactions(state);
  // A stopped run starts no steps before `finally`, so the repair removes the stop. A command that names a step in `finally` leaves it in
  // place. Otherwise a rerun of the clean-up of a cancelled order would also start the steps that the cancel has prevented.
  if (!isFinally || step === undefined) {
    delete state.ending;
    delete state.failedAt?.[TOP];
  }
  if (!isFinally) leaveEnd(run, holds);
  if (!isFinally) keepDelay(run);
  const loops = command.kind === "skipped" ? run.loopsAround(command.step) : [];
  const advanced = loops.filter((loop) => (state.loops[loop]?.iteration ?? 0) > 1);
  const renewed = command.kind === "rerun" ? rerun(run, command.step, holds) : [];
  const reset = [...undone, ...repeated, ...(command.kind === "skipped" ? [command.step] : [])];
  const kept = command.kind === "redriven" ? { ...command, step: step ?? 0 } : undefined;
  // In a translated workflow, a redrive is the operator's permission to run its job again even if that is not idempotent.
  if (kept !== undefined && run.facts.dialect.isRepairPlain)
    freeKey(run, stepAddressOf(run, kept.step, kept.branch));
  resetSteps(run, { reset, continued, kept, holds, isRerun: isAll(command) });
  if (canRefuse && advanced.some((loop) => state.loops[loop] === undefined))
    throw new RefusedChange(
      "The step is in a loop that must start from its beginning, so the skip would apply to another iteration. Retry the run instead.",
    );
  const answered = finish();
  if (command.kind === "skipped") skipStep(run, command.step);
  if (command.kind === "rerun") {
    state.skips = (state.skips ?? []).filter((one) => one !== command.step);
    if (command.input === undefined) delete state.inputs[command.step];
    else state.inputs[command.step] = command.input;
  }
  return [...renewed, ...answered];
}

/** Resets a step and all later ones, and gives them new idempotency keys. Under the old keys, services would answer with the old results. */
function rerun(run: RunDraft, named: number, holds: Holds): readonly number[] {
  const seeds = [named, ...askAgain(run, named)];
  resetSteps(run, { reset: seeds, isRerun: true, holds });
  // A held step must keep its key, and a new key for a block is one for each step in it.
  const held = [...holds.keys()].filter((one) => run.state.held?.[one] !== undefined);
  const renewed = [...stepsFrom(run.program, seeds)].filter(
    (step) =>
      run.steps.get(step) === "pending" &&
      !held.some((one) => run.contains(step, one) || run.contains(one, step)),
  );
  for (const step of renewed) renew(run, "rerun", stepAddressOf(run, step));
  return renewed;
}

/** Marks a step as skipped by an operator. Reset the step first. */
function skipStep(run: RunDraft, step: number): void {
  const { state } = run;
  state.skips = [...(state.skips ?? []).filter((one) => one !== step), step];
  const { block } = run.stepAt(step);
  // In a block that has not started, the step stays pending, and only `skips` records the skip.
  if (block === undefined || run.steps.get(block) === "running") run.change(step, "skipped");
}

/**
 * Voids the links of the approvals that a rerun changes: those that depend on it, and those whose link it sends again.
 *
 * @returns those of them that must be decided again, because work that they have let through is repeated
 */
function askAgain(run: RunDraft, named: number): number[] {
  const { program } = run;
  const repeated = stepsFrom(program, [named]);
  const senders = [...repeated]
    .map((step) => JSON.stringify(run.stepAt(step).action))
    .filter((text) => /\blinks[.[]/.test(text));
  const again: number[] = [];
  for (const [number, step] of program.steps.entries()) {
    if (approvalOf(step) === undefined) continue;
    // Names of steps have no character that is special in a pattern.
    const reference = new RegExp(`\\blinks\\W+${step.name}(?![\\w-])`);
    if (!repeated.has(number) && !senders.some((text) => reference.test(text))) continue;
    run.voidLinks(number);
    // The rerun itself resets an approval that depends on it. What remains is an approval that was given, and whose link is sent again. It
    // is reset too if the rerun repeats a step after it. Otherwise a payment would be made a second time on the first approval.
    if (repeated.has(number) || run.steps.get(number) !== "succeeded") continue;
    if (!stepsFrom(program, [number]).isDisjointFrom(repeated)) again.push(number);
  }
  return again;
}

/** Lets `finally` and the compensations run again at the next end. */
function leaveEnd(run: RunDraft, holds: Holds): void {
  const { state } = run;
  const last = state.isClosing === true ? run.childrenOf(FINALLY) : [];
  resetSteps(run, { reset: [...last, ...run.graph.compensations.values()], isRerun: true, holds });
  delete state.isClosing;
  forgetUndone(run);
}
