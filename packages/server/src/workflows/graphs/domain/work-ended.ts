/** What the end of a job or a child run means for its step. */
import type { Ended } from "../../runs/domain/decision.ts";
import { errorOf, failAttempt, timeOut } from "./attempts.ts";
import { COMPENSATION_FAILED, compensationEnded, stopForLeftovers, succeed } from "./compensate.ts";
import { doubtEnded, lateEnded } from "./doubts.ts";
import { branchEnded } from "./fork.ts";
import type { RunDraft } from "./run-draft.ts";
import { settleKey } from "./spent-keys.ts";

export function workEnded(run: RunDraft, told: Ended): void {
  // For its parent, a child that is only in doubt has failed or was cancelled like any other.
  const code = told.state === "cancelled" ? "run_cancelled" : "run_failed";
  const hasLostCode = told.hasOnlyDoubts === true && told.error?.code === COMPENSATION_FAILED;
  const ended = hasLostCode ? { ...told, error: { ...told.error, code } } : told;
  const step = run.runningStep(ended.step);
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
    run.state.children = { ...run.state.children, [step]: { step: ended.step, isRequired: true } };
  }
  if (stopForLeftovers(run, step, ended, false)) return;
  if (ended.state === "cancelled" && run.isStopped(step)) run.settle(step, "cancelled");
  else failAttempt(run, step, errorOf(ended), output);
}
