/** Retries and time limits of steps that are no jobs: see `StepAttempts`. */
import type { JobError } from "../../../engine/jobs/domain/job.ts";
import { retryDelayMs } from "../../../engine/jobs/domain/retry.ts";
import type { Ended } from "../../runs/domain/decision.ts";
import type { RunDraft } from "./run-draft.ts";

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

/** The run times out with a step or branch. That runs again after a retry, also if it is optional. */
export function timeOut(run: RunDraft, step: number, error: JobError, branch = 0): void {
  const fork = run.state.forks[step];
  if (fork === undefined) {
    run.settle(step, "failed");
    run.keepError(step, error);
  } else {
    fork.running -= 1;
    fork.failed.push(branch);
  }
  const { message } = run.failureOf(step, error);
  run.stop({ state: "failed", error: { code: "run_timed_out", message }, failed: step });
}

/** Fails a step, unless it has another attempt. It counts as running until that starts. */
export function failAttempt(run: RunDraft, step: number, error: JobError, output?: string): void {
  const { state, facts } = run;
  const { action, attempts } = run.stepAt(step);
  const count = (state.retries?.[step]?.count ?? 0) + 1;
  const isLast = attempts === undefined || count >= attempts.count;
  if (isLast || facts.dialect.isFinalError(error, action.kind === "run") || run.isStopped(step)) {
    return run.fail(step, error, output);
  }
  state.retries = { ...state.retries, [step]: { count, isDelayed: true } };
  run.keepError(step, error);
  run.nextExecution(step);
  const dueMs = facts.nowMs + retryDelayMs(attempts.retry, count, 0);
  run.timers.push({ step: run.packed(step), what: "step_retry", dueMs });
}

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
