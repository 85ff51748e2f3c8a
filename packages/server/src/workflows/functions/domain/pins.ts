/**
 * Keeps the run of a function on one code version, and moves it to another.
 *
 * A move is checked by a probe on a worker of the target version. The probe is the run's only job, and the pin changes in the
 * transaction that ends it. So the old version cannot add records between the check and the move.
 *
 * Only the runs of a function with `pin: true` are pinned. The decider calls this file for all others too, and it pins none of them.
 */
import { isJsonObject, readJson } from "../../../base/json/exact-json.ts";
import { cutText, storableText } from "../../../base/cut-text.ts";
import { REASON_CHARACTERS_MAX } from "../../../base/limits.ts";
import { withCodeVersions } from "../../../engine/jobs/domain/code-versions.ts";
import type { JobTarget } from "../../../engine/jobs/domain/job-target.ts";
import type { Ended } from "../../runs/domain/decision.ts";
import type { FunctionDraft } from "./function-draft.ts";
import type { Move } from "./function-state.ts";
import { withoutOldAdvice } from "./older-form.ts";

/** The deadline of a check. The run does nothing else meanwhile. It is below the default timeout of a client's call. */
export const CHECK_MS_MAX = 20_000;
const CHECK_OPTIONS = { maxAttempts: 1, deadlineMs: CHECK_MS_MAX, cancelGraceMs: 1_000 };

/** Updates the pin and the move after the events of a decision. @returns whether the check of a move must start */
export function updatePin(run: FunctionDraft): boolean {
  const { own, state, program } = run;
  // A new generation has an empty history, so any version can begin it, and is then pinned.
  if (run.anew !== undefined) own.pin = undefined;
  own.awaitsPin = (program.isPinned === true && own.pin === undefined) || undefined;
  const { move, job } = own;
  if (move === undefined || move.end !== undefined) return false;
  // `move.jobId` is the check's job, once that has started. An abort (`isForced`) drops it, so `moveChecked` never gets its end. A run that
  // is aborted, has ended (`isClosed`) or has lost its pin has nothing left to move. Without this refusal, the operator would get no
  // result, and a check could start on a run that must run no more code.
  const isInterrupted = move.jobId !== undefined && move.jobId !== job?.id;
  if (isInterrupted || own.pin === undefined || (state.isClosed ?? state.isForced) === true) {
    move.end = { refusal: "The run was stopped or restarted during the check." };
    return false;
  }
  // The run can have only one job, so the job that waits for the old version is cancelled. Another one follows the check.
  if (job !== undefined && move.jobId === undefined && job.isStopping !== true) {
    job.isStopping = true;
    run.stopped.push(job.step);
  }
  return job === undefined;
}

/**
 * Starts the check of a move as a probe. A check must leave no trace if it fails or is a dry run. So this restores what `activate` changes:
 * the latest job, the revision that the function has seen, and the run's timeout.
 */
export function startCheck(run: FunctionDraft, activate: () => void): void {
  const { own, state, timers } = run;
  const [{ jobId, seenRevision, move }, { timeoutAtMs }, timerCount] = [own, state, timers.length];
  run.isProbing = true;
  activate();
  if (move !== undefined) move.jobId = own.jobId;
  Object.assign(own, { jobId, seenRevision });
  Object.assign(state, { timeoutAtMs });
  timers.length = timerCount;
}

/** Sends the function's job of this decision, if it has one, to the workers of its version. */
export function routeJob({ own, jobs }: FunctionDraft, workflow: string): void {
  const { job, move } = own;
  const isCheck = move !== undefined && move.jobId === job?.id;
  const pin = isCheck ? move.to : own.pin;
  const index = pin === undefined ? -1 : jobs.findIndex(({ id }) => id === job?.id);
  const started = jobs[index];
  if (pin === undefined || started === undefined) return;
  const spec: JobTarget = {
    ...started.job,
    ...(isCheck && CHECK_OPTIONS),
    queue: pin.queue,
    requires: withCodeVersions(started.job.requires, { [workflow]: pin.version }),
  };
  jobs[index] = { ...started, job: spec };
}

/** Takes the end of the job that has checked a move. */
export function moveChecked(run: FunctionDraft, move: Move, ended: Ended): void {
  const refusal = refusalOf(move, ended);
  move.end = { refusal: refusal && storableText(cutText(refusal, REASON_CHARACTERS_MAX)) };
  const isMoved = refusal === undefined && !move.isDryRun;
  // The function runs at once on its new version, which may no longer wait where the old one did.
  if (isMoved) Object.assign(run.own, { pin: move.to, seenRevision: 0 });
  if (!run.facts.isMismatched) return;
  if (isMoved) run.isResumed = true;
  // The run stays paused. The check may have cancelled its regular probe, and without a new one no further probe would be planned.
  else run.isProbing = true;
}

/** Why the run cannot move. Undefined if the target version fits its history. */
function refusalOf({ to }: Move, { state, result, error }: Ended): string | undefined {
  const version = JSON.stringify(to.version);
  if (state === "cancelled") return "The check was cancelled. Repeat the move.";
  const answer = readJson(result ?? "null");
  const { kind, value } = isJsonObject(answer) ? answer : {};
  if (kind === "fits") return undefined;
  if (kind === "mismatch" && typeof value === "string")
    return `The code version ${version} does not fit. ${withoutOldAdvice(value)}`;
  return `No worker of the code version ${version} has completed the check: ${error?.code ?? "invalid_result"}. It needs a free slot, and the labels that the run requires.`;
}
