/** What the end of a job or a child run means for its step. */
import type { Ended } from "../../runs/domain/decision.ts";
import { errorOf, failAttempt, timeOut } from "./attempts.ts";
import { COMPENSATION_FAILED, compensationEnded, stopForLeftovers, succeed } from "./compensate.ts";
import { doubtEnded, lateEnded } from "./doubts.ts";
import { branchEnded } from "./fork.ts";
import type { RunDraft } from "./run-draft.ts";
import { settleKey } from "./spent-keys.ts";

export function workEnded(run: RunDraft, reported: Ended): void {
  // A child that has only steps in doubt counts as an ordinary failure or cancel. Schema 0139 gave such a child the code
  // `compensation_failed`, which would stop this run, so that code is replaced.
  const code = reported.state === "cancelled" ? "run_cancelled" : "run_failed";
  const hasLostCode =
    reported.hasOnlyDoubts === true && reported.error?.code === COMPENSATION_FAILED;
  const ended = hasLostCode ? { ...reported, error: { ...reported.error, code } } : reported;
  const step = run.runningStep(ended.step);
  // The step was reset or has ended since this work started. The end must not count for its current execution.
  if (step === undefined) return lateEnded(run, ended);
  const { dialect } = run.facts;
  const { action, compensates } = run.stepAt(step);
  if (ended.isInDoubt === true && ended.state === "dead") run.noteFailure(step, ended);
  if (compensates !== undefined) return compensationEnded(run, step, ended);
  settleKey(run, step, ended);
  doubtEnded(run, step, ended);
  if (dialect.isRunTimeout(ended.error)) return timeOut(run, step, errorOf(ended), ended.branch);
  const output = dialect.outputOf(ended, run.stepAt(step));
  if (action.kind === "each") return branchEnded(run, step, action, ended, output);
  if (ended.state === "succeeded") return succeed(run, step, output);
  if (ended.childId !== undefined && !dialect.isRepairPlain) {
    // A retry of the run will continue this child, instead of starting a new one that repeats its succeeded steps.
    run.state.children = { ...run.state.children, [step]: { step: ended.step, isRequired: true } };
  }
  if (stopForLeftovers(run, step, ended, false)) return;
  if (ended.state === "cancelled" && run.isStopped(step)) run.settle(step, "cancelled");
  else failAttempt(run, step, errorOf(ended), output);
}
