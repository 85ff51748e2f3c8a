/**
 * Retries and time limits for the waits and child runs of workflows that were translated into steps. The engine retries and times
 * out jobs, but for these steps the run does it itself, with timers. They are set by the field `attempts` (`StepAttempts`), which is meant
 * only for translations. Interpreted runs do not use this file.
 *
 * All graphs use `failAttempt`, also for a job that has failed. A step without `attempts`, as every job step is, fails there at once.
 */
import type { JobError } from "../../../engine/jobs/domain/job.ts";
import { retryDelayMs } from "../../../engine/jobs/domain/retry.ts";
import type { Ended } from "../../runs/domain/decision.ts";
import type { RunDraft } from "./run-draft.ts";

/** Sets the timeout of the attempt that has just started, unless the step has ended in the same decision. */
export function limitAttempt(run: RunDraft, step: number): void {
  const timeoutMs = run.stepAt(step).attempts?.timeoutMs ?? 0;
  if (timeoutMs === 0 || run.steps.get(step) !== "running") return;
  const dueMs = run.facts.nowMs + timeoutMs;
  run.timers.push({ step: run.packed(step), what: "step_timeout", dueMs });
}

export function attemptTimedOut(run: RunDraft, step: number): void {
  const { attempts } = run.stepAt(step);
  const error = { code: "timed_out", message: `It took longer than ${attempts?.timeoutMs} ms.` };
  run.cancelWork(step);
  if (attempts?.retry.isTimeoutFatal === true) timeOut(run, step, error);
  else failAttempt(run, step, error);
}

/**
 * Stops the whole run after the timeout of a step or branch whose retry policy has `isTimeoutFatal`. That can also be a job which the
 * engine has timed out. That step or branch is marked as failed even if it is optional, so that a retry of the run repeats it.
 */
export function timeOut(run: RunDraft, step: number, error: JobError, branch = 0): void {
  const fork = run.state.forks[step];
  if (fork === undefined) {
    run.settle(step, "failed");
    run.keepError(step, error);
  } else {
    // `branchEnded` is not called for this branch. If it still counted as running, the stopped run would wait for its end for ever.
    fork.running -= 1;
    fork.failed.push(branch);
  }
  const { message } = run.failureOf(step, error);
  run.stop({ state: "failed", error: { code: "run_timed_out", message }, failed: step });
}

/** Fails a step, unless it has another attempt. During the backoff it stays `running`, so that the steps after it keep waiting. */
export function failAttempt(run: RunDraft, step: number, error: JobError, output?: string): void {
  const { state, facts } = run;
  const { action, attempts } = run.stepAt(step);
  const count = (state.retries?.[step]?.count ?? 0) + 1;
  const isLast = attempts === undefined || count >= attempts.count;
  // The dialect says which errors are final, such as a cancellation.
  // `isStopped` is for a child run that fails or times out after its parent was stopped; `workEnded` settles one that ends as cancelled. If
  // the step began a backoff all the same, the stopped run could not end before that was over.
  if (isLast || facts.dialect.isFinalError(error, action.kind === "run") || run.isStopped(step)) {
    return run.fail(step, error, output);
  }
  state.retries = { ...state.retries, [step]: { count, isDelayed: true } };
  run.keepError(step, error);
  // With a new execution, a late end or timeout of the failed attempt is ignored, and cannot end the next attempt.
  run.nextExecution(step);
  const dueMs = facts.nowMs + retryDelayMs(attempts.retry, count, 0);
  run.timers.push({ step: run.packed(step), what: "step_retry", dueMs });
}

/** The backoff is over: the step becomes pending, and starts like any other. */
export function nextAttempt(run: RunDraft, step: number): void {
  const retry = run.state.retries?.[step];
  if (retry !== undefined) retry.isDelayed = false;
  delete run.state.errors[step];
  run.change(step, "pending");
  run.touch(step);
}

export function errorOf({ state, error }: Ended): JobError {
  return error ?? { code: state, message: `Its work is ${state}.` };
}
