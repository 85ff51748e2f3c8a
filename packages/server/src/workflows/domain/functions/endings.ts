/** How the run of a durable function stops, ends and begins again. */
import type { JobError } from "../../../engine/domain/job.ts";
import type { Happening, RunEnd } from "../decision.ts";
import { unpackStep } from "../program.ts";
import { startsAtMs, type Ending } from "../run-state.ts";
import type { FunctionDraft } from "./function-draft.ts";
import { CLEAN_UP_STEP, waitsOf } from "./function-state.ts";
import { STOP } from "./history.ts";

export function cancel(
  run: FunctionDraft,
  { reason, isForced }: Extract<Happening, { readonly kind: "cancelled" }>,
): void {
  const { state } = run;
  const error = { code: "run_cancelled", message: reason ?? "The run was cancelled." };
  const isFinal = (isForced ?? state.isCancelled) === true || state.isClosed === true;
  // Ancestors and limits cancel repeatedly. Only a caller's second cancellation forces the end.
  if (isForced === undefined) state.isCancelled = true;
  delete state.isRestarting;
  if (isFinal) abort(run, state.ending ?? { state: "cancelled", error });
  else stop(run, { state: "cancelled", error });
}

/** Cancels what runs, and lets the function clean up. */
export function stop(run: FunctionDraft, ending: Ending): void {
  const { state, own } = run;
  if (state.ending !== undefined) return;
  if (state.isForced === true || own.jobId === undefined) return abort(run, ending);
  state.ending = ending;
  run.tell({ name: STOP, kind: "stop", state: "succeeded", error: ending.error });
  stopWork(run, (step) => unpackStep(step).step !== CLEAN_UP_STEP);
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

export function close(run: FunctionDraft, end: RunEnd): void {
  abandonWaits(run);
  run.state.isClosed = true;
  run.end = end;
}

/** Discards the history. @param input JSON text; absent for a restart */
export function beginAgain(run: FunctionDraft, input: string | undefined): void {
  abandonWaits(run);
  revive(run);
  run.records.length = 0;
  run.timers.length = 0;
  run.anew = { input };
  run.own.jobId = undefined;
  run.own.continued = undefined;
}

/** Lets a run go on that has ended, with its whole time before it. */
export function revive(run: FunctionDraft): void {
  const { state, own, facts } = run;
  for (const name of [
    "ending",
    "isClosed",
    "isForced",
    "isCancelled",
    "isRestarting",
    "timeoutAtMs",
  ] as const)
    delete state[name];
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
