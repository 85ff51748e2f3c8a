/**
 * How the run of a durable function stops, ends and begins again. There are three stages:
 * - `stop` cancels the ordinary work and records `(stop)`. The function runs again, to clean up and to compensate.
 * - `abort` cancels everything, including clean-up, and no more code runs. The run only waits for its calls to end (see `isDue`).
 * - `close` ends the run.
 */
import type { JobError } from "../../../engine/jobs/domain/job.ts";
import type { RunEvent, RunEnd } from "../../runs/domain/decision.ts";
import { unpackStep } from "../../definitions/domain/program.ts";
import { forgetAnswers, forgetReactions } from "../../repair-rules/domain/survey.ts";
import { startsAtMs, type Ending } from "../../runs/domain/run-state.ts";
import { setUnresolved, withdrawWarnings } from "../../runs/domain/unresolved.ts";
import type { Closing, FunctionDraft } from "./function-draft.ts";
import { CLEAN_UP_STEP, waitsOf } from "./function-state.ts";
import { OUTPUT, SECOND_STOP, STOP } from "./history.ts";
import { NOT_RUN } from "./ledger.ts";

/** Cancels a run. It is a stop, unless it is forced or the function has already ended. */
export function cancel(
  run: FunctionDraft,
  { reason, isForced }: Extract<RunEvent, { readonly kind: "cancelled" }>,
): void {
  const { state } = run;
  const error = { code: "run_cancelled", message: reason ?? "The run was cancelled." };
  // A cancel overrides a restart that still waits for calls to end.
  delete state.isRestarting;
  // A failed child that its parent has reopened can be cancelled before the parent's retry arrives. It then ends with its old failure.
  if (state.isClosed === true) run.isEndedAgain = true;
  if (isForced === true || state.isClosed === true || run.own.undoing !== undefined)
    return abort(run, state.ending ?? { state: "cancelled", error });
  // `isForced` is false for cancels that can be repeated unintentionally: those of ancestors, limits, app events and bulk calls. It is
  // undefined if a caller cancels this one run, or if the parent passes on such a second cancel. Only then does a repeat ask for the second
  // stop. Otherwise one cancel of a parent could cut off a child that has caught its stop in order to finish its work.
  if (isForced === undefined && state.ending !== undefined) stopAgain(run);
  stop(run, { state: "cancelled", error });
}

/**
 * Aborts a run, so that `isDue` begins its next generation once its calls have ended. No compensations run.
 *
 * @param isLatest the run had ended, and restarts with the latest definition. Of its state, only `function` is left from before.
 */
export function restart(run: FunctionDraft, isLatest = false): void {
  const { state, own, facts } = run;
  const hasEnded = isLatest || (state.isClosed ?? own.undoing) !== undefined;
  // The effects of a generation that has succeeded are wanted. Those of any other generation are listed as unresolved.
  const isKept = hasEnded && ((own.ended ?? state.ending)?.state ?? "succeeded") === "succeeded";
  // The row already counts the next generation, but the keys of the discarded steps contain the previous one. With the row's number, the
  // unresolved steps would show keys that no service has seen. A second restart before the calls have ended keeps the first one's values.
  own.restarted ??= { generation: facts.generation - 1, isKept };
  run.generation = own.restarted.generation;
  own.firstGeneration = facts.generation;
  own.firstInput = undefined;
  forgetReactions(state);
  cancel(run, { kind: "cancelled", reason: "The run was restarted.", isForced: true });
  Object.assign(state, { isRestarting: true, signals: {}, signalIds: [] });
  own.arrivals = undefined;
}

/** Cancels the function's job and its waits outside of clean-up, and lets a new activation clean up. The first stop decides the outcome. */
export function stop(run: FunctionDraft, ending: Ending): void {
  const { state, own } = run;
  if (state.ending !== undefined) return;
  // A function that has never had a job has nothing to clean up.
  if (state.isForced === true || own.jobId === undefined) return abort(run, ending);
  state.ending = ending;
  recordStop(run, ending);
  stopWork(run, (step) => !isCleanUp(step));
}

export function recordStop(run: FunctionDraft, ending: Ending): void {
  run.own.stop = ending;
  run.tell({ name: STOP, kind: "stop", state: "succeeded", error: ending.error });
}

/**
 * The second stop. It ends a function that has caught its stop and gone on, and the runs that it has called. Clean-up and compensations go
 * on.
 */
export function stopAgain(run: FunctionDraft): void {
  const { state, own } = run;
  if (state.isForced === true) return;
  if (state.isCancelledAgain !== true)
    run.tell({ name: SECOND_STOP, kind: "stop", state: "succeeded" });
  state.isCancelledAgain = true;
  for (const [step] of waitsOf(own)) if (!isCleanUp(step)) run.cancelWait(step);
}

function isCleanUp(step: number): boolean {
  return unpackStep(step).step === CLEAN_UP_STEP;
}

/** Cancels everything. The run ends when its calls have, and no longer waits for the code of its steps. */
export function abort(run: FunctionDraft, ending: Ending): void {
  run.state.ending = ending;
  run.state.isForced = true;
  delete run.state.isClosed;
  stopWork(run, () => true);
  run.own.job = undefined;
}

export function fail(run: FunctionDraft, error: JobError | undefined): void {
  abort(run, { state: "failed", error });
}

function stopWork(run: FunctionDraft, isStopped: (step: number) => boolean): void {
  const { job } = run.own;
  for (const [step] of waitsOf(run.own))
    if (isStopped(step)) run.cancelWait(step, run.state.ending?.error);
  if (job === undefined || job.isStopping === true) return;
  job.isStopping = true;
  run.stopped.push(job.step);
}

/**
 * Ends the run. The history is searched for unresolved steps only if there can be any, so an ordinary success does not read it.
 *
 * @param isUnsettled the worker knows of effects that the function may not want
 */
export function close(run: FunctionDraft, end: RunEnd, isUnsettled = false): void {
  const { own, state } = run;
  const isKept = end.state === "succeeded";
  if (!isKept || isUnsettled || own.isRepaired || state.unresolvedCount) run.closing = { isKept };
  abandonWaits(run);
  state.isClosed = true;
  run.end = end;
}

/** Ends a run that was reopened for an unresolved step, with the outcome and output that it had before. */
export function endAgain(run: FunctionDraft): void {
  const { own, state, facts } = run;
  const { state: outcome = "failed", error } = own.ended ?? {};
  if (outcome === "succeeded") delete state.ending;
  if (own.undoing !== undefined) own.lastUndo ??= { step: own.undoing };
  own.undoing = undefined;
  run.isEndedAgain = true;
  close(run, { state: outcome, output: facts.steps.get(OUTPUT)?.output, error }, true);
}

/**
 * Discards the history, and begins the next generation.
 *
 * @param input the JSON text from `continueAsNew`; absent for a restart
 * @param closing absent if the history has no unresolved steps or unread signals
 */
export function beginAgain(run: FunctionDraft, input: string | undefined, closing?: Closing): void {
  const { own } = run;
  abandonWaits(run);
  revive(run);
  // These records belong to the old history, so they must not begin the new one. The archive and `listUnresolved` still need them.
  const discarded = run.records.splice(0);
  run.closing = closing && { ...closing, discarded };
  run.timers.length = 0;
  run.anew = { input, discarded };
  // The names of the next generation stand for other effects. `listUnresolved` needs the answers first, and then forgets them.
  if (closing === undefined) forgetAnswers(run.state);
  for (const name of [
    "jobId",
    "continued",
    "continuedJobs",
    "decisions",
    "isRepaired",
    "isDurable",
    "needsOlderForm",
    "restarted",
  ] as const)
    own[name] = undefined;
}

/** Lets a run go on that has ended, for a repair or a new generation. Its timeout begins again. */
export function revive(run: FunctionDraft): void {
  const { state, own, facts } = run;
  for (const name of [
    "ending",
    "isClosed",
    "isForced",
    "isCancelled",
    "isCancelledAgain",
    "isRestarting",
    "timeoutAtMs",
  ] as const)
    delete state[name];
  Object.assign(own, { stop: undefined, ended: undefined, undoing: undefined, isRepaired: true });
  setUnresolved(state, own.carried ?? []);
  delete own.asked;
  withdrawWarnings(state, NOT_RUN);
  delete own.dismissed;
  delete own.lastUndo;
  delete own.hasCleanedUp;
  delete own.publishError;
  delete own.isStopPaused;
  // A worker that has kept the suspended function must not continue it, because records that it has delivered are discarded.
  own.epoch += 1;
  own.seenRevision = 0;
  // A delayed run that was cancelled before its start waits for it again.
  const dueMs = startsAtMs({ ...state, isStarted: false }, facts.startedMs);
  if (dueMs === undefined) return;
  delete state.isStarted;
  run.timers.push({ step: 0, what: "wake", dueMs });
}

/**
 * Ends the waits that the function has left behind: those that nothing awaits, and calls that a deployment has removed from its code. Their
 * jobs and child runs are cancelled, and the run does not wait for them.
 */
function abandonWaits(run: FunctionDraft): void {
  for (const [step] of waitsOf(run.own)) {
    run.cancelWait(step);
    run.settle(step, { state: "cancelled" });
  }
}
