/** How the run of a durable function stops, ends and begins again. */
import type { JobError } from "../../../engine/jobs/domain/job.ts";
import type { RunEvent, RunEnd } from "../../runs/domain/decision.ts";
import { unpackStep } from "../../definitions/domain/program.ts";
import { startsAtMs, type Ending } from "../../runs/domain/run-state.ts";
import { setUnresolved } from "../../runs/domain/unresolved.ts";
import type { Closing, FunctionDraft } from "./function-draft.ts";
import { CLEAN_UP_STEP, waitsOf } from "./function-state.ts";
import { OUTPUT, SECOND_STOP, STOP } from "./history.ts";

export function cancel(
  run: FunctionDraft,
  { reason, isForced }: Extract<RunEvent, { readonly kind: "cancelled" }>,
): void {
  const { state } = run;
  const error = { code: "run_cancelled", message: reason ?? "The run was cancelled." };
  delete state.isRestarting;
  if (isForced === true || state.isClosed === true || run.own.undoing !== undefined)
    return abort(run, state.ending ?? { state: "cancelled", error });
  // Ancestors and limits cancel repeatedly. Only a caller means it the second time.
  if (isForced === undefined && state.ending !== undefined) stopAgain(run);
  stop(run, { state: "cancelled", error });
}

/** @param isLatest the run had ended, and its state is new but for the part of its function */
export function restart(run: FunctionDraft, isLatest = false): void {
  const { state, own, facts } = run;
  const hasEnded = isLatest || (state.isClosed ?? own.undoing) !== undefined;
  const isKept = hasEnded && ((own.ended ?? state.ending)?.state ?? "succeeded") === "succeeded";
  own.restarted ??= { generation: facts.generation - 1, isKept };
  run.generation = own.restarted.generation;
  cancel(run, { kind: "cancelled", reason: "The run was restarted.", isForced: true });
  Object.assign(state, { isRestarting: true, signals: {}, signalIds: [] });
  own.arrivals = undefined;
}

/** Cancels what runs, and lets the function clean up. */
export function stop(run: FunctionDraft, ending: Ending): void {
  const { state, own } = run;
  if (state.ending !== undefined) return;
  if (state.isForced === true || own.jobId === undefined) return abort(run, ending);
  state.ending = ending;
  recordStop(run, ending);
  stopWork(run, (step) => !isCleanUp(step));
}

export function recordStop(run: FunctionDraft, ending: Ending): void {
  run.own.stop = ending;
  run.tell({ name: STOP, kind: "stop", state: "succeeded", error: ending.error });
}

/** Ends a function that has swallowed its stop, and those that it has called. Clean-up and compensations go on. */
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

/** @param isUnsettled the worker knows of effects that the function does not want */
export function close(run: FunctionDraft, end: RunEnd, isUnsettled = false): void {
  const { own, state } = run;
  const isKept = end.state === "succeeded";
  if (!isKept || isUnsettled || own.isRepaired || state.unresolvedCount) run.closing = { isKept };
  abandonWaits(run);
  state.isClosed = true;
  run.end = end;
}

/** Ends a run that was reopened for an unresolved step. */
export function endAgain(run: FunctionDraft): void {
  const { own, state, facts } = run;
  const { state: outcome = "failed", error } = own.ended ?? {};
  if (outcome === "succeeded") delete state.ending;
  if (own.undoing !== undefined) own.lastUndo ??= { step: own.undoing };
  own.undoing = undefined;
  run.isEndedAgain = true;
  close(run, { state: outcome, output: facts.steps.get(OUTPUT)?.output, error }, true);
}

/** Discards the history. @param input JSON text; absent for a restart @param closing absent: nothing is left in it */
export function beginAgain(run: FunctionDraft, input: string | undefined, closing?: Closing): void {
  const { own } = run;
  abandonWaits(run);
  revive(run);
  const discarded = run.records.splice(0);
  run.closing = closing && { ...closing, discarded };
  run.timers.length = 0;
  run.anew = { input };
  for (const name of [
    "jobId",
    "continued",
    "continuedJobs",
    "decisions",
    "isRepaired",
    "isDurable",
    "restarted",
  ] as const)
    own[name] = undefined;
}

/** Lets a run go on that has ended, with its whole time before it. */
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
  delete own.fromParent;
  delete own.lastUndo;
  delete own.hasCleanedUp;
  delete own.publishError;
  delete own.isStopPaused;
  own.epoch += 1;
  own.seenRevision = 0;
  // A delayed run that was cancelled before its start waits for it again.
  const dueMs = startsAtMs({ ...state, isStarted: false }, facts.startedMs);
  if (dueMs === undefined) return;
  delete state.isStarted;
  run.timers.push({ step: 0, what: "wake", dueMs });
}

/** What the function has left behind: waits that nothing awaits, and calls that a deployment has removed from its code. */
function abandonWaits(run: FunctionDraft): void {
  for (const [step] of waitsOf(run.own)) {
    run.cancelWait(step);
    run.settle(step, { state: "cancelled" });
  }
}
