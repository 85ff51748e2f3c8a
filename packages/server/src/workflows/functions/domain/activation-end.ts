/**
 * Decides what follows when an activation, the job that runs a durable function, has ended: the run waits, pauses, ends or begins a new
 * generation. docs/protocol.md lists the results of that job.
 *
 * A branch that returns without ending or suspending the run makes `isDue` start the next activation, because `seenRevision` is still 0.
 */
import { cutText, storableText } from "../../../base/cut-text.ts";
import { isJsonObject, readJson } from "../../../base/json/exact-json.ts";
import { NAME_CHARACTERS_MAX } from "../../../base/limits.ts";
import type { JobError } from "../../../engine/jobs/domain/job.ts";
import type { NextStep } from "../../../engine/jobs/domain/time-fit.ts";
import type { Ended } from "../../runs/domain/decision.ts";
import { hasReachedHeld, pauseFor } from "./held-steps.ts";
import { shortened, warn } from "../../runs/domain/unresolved.ts";
import type { WakeUp } from "./checked-record.ts";
import { abort, beginAgain, cancel, close, endAgain, fail, stop, stopAgain } from "./endings.ts";
import type { FunctionDraft } from "./function-draft.ts";
import { waitsOf, type Activation } from "./function-state.ts";
import { FAILURE, TOO_LARGE } from "./history.ts";
import { withoutOldAdvice } from "./older-form.ts";
import { moveChecked } from "./pins.ts";

/**
 * The intervals between the probes of a run that is paused for a mismatch. A worker that connects triggers a probe at once. But during a
 * rollout an old worker can take that probe, so later ones must follow.
 */
const PROBE_MS = { min: 1_000, max: 600_000 };
/** The longest linger. It equals the time for which a worker lets a function await something that is no step. */
const LINGER_MS_MAX = 60_000;
const STOP_PAUSED =
  "The run was stopped, and waits for code that can clean up. A cancel with force ends it without that.";
const BLOCKED = {
  code: "event_loop_blocked",
  message:
    "A step blocked the event loop for longer than its worker's lease. Move that work into a task with the option isolate, and run it with ctx.call.",
};

export function activationEnded(run: FunctionDraft, job: Activation, ended: Ended): void {
  const { state, attempt, result, error } = ended;
  run.own.job = undefined;
  if (run.own.move?.jobId === job.id) return moveChecked(run, run.own.move, ended);
  // If the run itself has stopped the job, the job's outcome is disregarded. Otherwise a cancelled job cancels its run.
  if (job.isStopping !== true && state === "cancelled")
    cancel(run, { kind: "cancelled", reason: "The job of its function was cancelled." });
  else if (job.isStopping !== true && job.isProbe === true)
    return probed(run, readJson(result ?? "null"));
  else if (job.isStopping !== true && state === "succeeded")
    return returned(run, readJson(result ?? "null"));
  const { ending } = run.state;
  // The run's first job was stopped before any attempt. No code has run, so there is nothing to clean up.
  if (ending !== undefined && job.isFirst && attempt === 0) return abort(run, ending);
  if (job.isStopping === true || state !== "dead") return;
  const hasFailed = run.facts.steps.has(FAILURE);
  const isBlocked = error?.code === BLOCKED.code;
  // A job dies when it has lost too many workers. If the run's revision has grown during this job, as it does with each checkpoint, the
  // function is probably not the cause, and it gets a new job. Otherwise a long function would fail only because several workers have
  // crashed under it. The same holds for a blocked event loop once the function has failed, so that its compensations can finish.
  const hasProgressed = run.facts.revision > job.revision + 1;
  if (hasProgressed && (error?.code === "lost_too_often" || (isBlocked && hasFailed))) return;
  if (run.own.undoing !== undefined) noteUndoProblem(run, error?.message);
  // `isRefused` says that the job has ended with a fatal error from its handler. A worker reports the function's own error that way, and
  // only after it has tried the compensations.
  else if (hasFailed && ended.isRefused === true) run.own.hasCleanedUp = true;
  if (hasFailed) return fail(run, error);
  // The job has died without a recorded failure, so no compensation has run. If there are steps, the function gets a chance to undo them.
  const end = run.facts.steps.size === 0 ? fail : failAfterCleanUp;
  end(run, isBlocked ? BLOCKED : error);
}

/** Keeps what the worker says about an undo, so that the step's entry can show it if no compensation has begun. */
function noteUndoProblem({ own }: FunctionDraft, problem: unknown): void {
  if (own.undoing !== undefined && typeof problem === "string")
    own.lastUndo = { step: own.undoing, problem: shortened(withoutOldAdvice(problem)) };
}

/**
 * Fails a run that cannot go on, because a decision about it has thrown or its history is full. One whose history is full can still clean
 * up, because an ending run has extra room.
 */
export function broken(run: FunctionDraft, error: JobError): void {
  if (error.code === TOO_LARGE.code) failAfterCleanUp(run, error);
  else fail(run, error);
}

/**
 * Fails a run for a reason that its code has not seen. The function is stopped, so that it can clean up and compensate. It gets only one
 * such chance: a run that is already ending fails at once, or it could start activations for ever.
 */
function failAfterCleanUp(run: FunctionDraft, error: JobError | undefined): void {
  if (run.state.ending !== undefined || run.own.undoing !== undefined) return fail(run, error);
  stop(run, { state: "failed", error });
  stopAgain(run);
}

/**
 * Handles a worker's report that a suspended function has gone on by itself, because it awaited something that is no step. A new activation
 * starts, and later ones linger long enough for that await. Otherwise each could suspend too early again.
 */
export function wokenByWorker(run: FunctionDraft, { awaitedMs }: WakeUp): void {
  const { own, state, facts } = run;
  const message = `The function awaits something that is no step beside a wait. Move it into a step: await ctx.step("name", () => …).`;
  if (awaitedMs > LINGER_MS_MAX)
    return failAfterCleanUp(run, { code: "function_stalled", message });
  own.lingerMs = Math.min(LINGER_MS_MAX, 2 * Math.max(0, awaitedMs) + 100);
  own.newsRevision = facts.revision;
  warn(state, message);
}

/** Takes the result of a probe. If the run was resumed meanwhile, the result does not matter. */
function probed(run: FunctionDraft, result: unknown): void {
  if (!run.facts.isMismatched) return;
  const { kind, accept } = isJsonObject(result) ? result : {};
  if (kind === "fits" || hasReachedHeld(run, accept)) run.isResumed = true;
  else planProbe(run);
}

function planProbe({ own, facts, timers }: FunctionDraft): void {
  const intervalMs = Math.min(PROBE_MS.max, 2 * (own.probe?.intervalMs ?? PROBE_MS.min / 2));
  own.probe = { intervalMs, dueMs: facts.nowMs + intervalMs };
  timers.push({ step: 0, what: "wake", dueMs: own.probe.dueMs });
}

function nextStepOf(given: unknown): NextStep | undefined {
  const { name, timeoutMs, codeVersion } = isJsonObject(given) ? given : {};
  if (typeof name !== "string" || typeof timeoutMs !== "number") return undefined;
  const storable = (text: string): string => storableText(cutText(text, NAME_CHARACTERS_MAX));
  return {
    name: storable(name),
    timeoutMs,
    codeVersion: typeof codeVersion === "string" ? storable(codeVersion) : "",
  };
}

/** Applies the result of an activation that has succeeded. A result that is malformed or makes no sense fails the run. */
function returned(run: FunctionDraft, given: unknown): void {
  const { own, state } = run;
  const result = isJsonObject(given) ? given : {};
  const { kind, revision, value = null, warning, unread } = result;
  const isUnsettled = result["isUnsettled"] === true;
  const closing = {
    isKept: true,
    unread: Array.isArray(unread) ? unread.map(String) : [],
    // Without `unread`, any message that a wait has received may be unread.
    isUnsure: state.mailbox !== undefined && (unread === undefined || result["isUnsure"] === true),
  };
  const hasReadAll = closing.unread.length === 0 && !closing.isUnsure;
  if (typeof warning === "string") warn(state, warning);
  own.isDurable ||= result["rules"] === "durable" || undefined;
  // A worker states no rules only while it has not adopted a history of the older form.
  const isRefused = kind === "mismatch" && result["rules"] === undefined;
  own.needsOlderForm = (own.isDurable !== true && (own.needsOlderForm ?? isRefused)) || undefined;
  own.cleanJobId = result["isClean"] === true ? own.jobId : undefined;
  if (kind === "held") {
    // `held`: the worker could not go on, as when the run is paused, the worker drains, or it had no time for a step. Only the last case
    // has `revision` and `nextStep`. The next job then goes to a worker that has time, unless there are unread records, which may cancel
    // that step.
    if (typeof revision === "number" && own.newsRevision <= revision)
      run.nextStep = nextStepOf(result["nextStep"]);
    return;
  }
  // A worker cannot have read the revision that this decision writes, or a later one. If such a number became `seenRevision`, the next
  // signals and results would not wake the function.
  if (kind === "suspended" && typeof revision === "number" && revision < run.facts.revision) {
    [own.seenRevision, own.probe] = [revision, undefined];
    own.hasCaught = result["hasCaught"] === true || undefined;
    own.keepsKeys = result["keepsKeys"] === true || undefined;
    // `newsRevision` is the latest revision with a record that the function must react to. If the worker had not read it, `isDue` starts
    // the next activation, with or without this return. The return only skips the tests below: that record may have ended the last wait,
    // and a healthy function would then fail as one that waits for nothing.
    if (own.newsRevision > revision) return;
    const waits = waitsOf(own);
    // A worker that does not know the second stop would let the function go on for ever. The server ends the run instead, unless a
    // compensation is under way.
    const ignoresSecondStop = state.isCancelledAgain === true && result["isUnwinding"] !== true;
    if (
      ignoresSecondStop &&
      state.ending &&
      waits.every(([, { name }]) => !name.endsWith(".compensate"))
    )
      return abort(run, state.ending);
    // Without a wait, nothing would ever wake the function, so that case fails below.
    if (waits.length > 0) return;
  } else if (own.undoing !== undefined) {
    noteUndoProblem(run, kind === "mismatch" ? value : warning);
    return endAgain(run);
  } else if (kind === "mismatch" && typeof value === "string") {
    // A stopped run pauses too, so that its compensations are not lost to a bad deployment.
    own.isStopPaused = state.ending !== undefined || undefined;
    run.pause = pauseFor(
      run,
      withoutOldAdvice(value),
      result["accept"],
      own.isStopPaused ? `${STOP_PAUSED} ` : "",
    );
    return planProbe(run);
  } else if (state.ending !== undefined) {
    if (kind === "stopped") own.hasCleanedUp = true;
    const { error } = state.ending;
    const errorWithWarning = error &&
      typeof warning === "string" && {
        ...error,
        message: `${error.message} ${warning.slice(0, 500)}`,
      };
    return abort(run, { ...state.ending, error: errorWithWarning || error });
  } else if (kind === "returned") {
    const output = JSON.stringify(value);
    close(run, { state: "succeeded", output, error: undefined }, isUnsettled);
    if (state.mailbox !== undefined && !hasReadAll) run.closing = closing;
    return;
  } else if (kind === "continued") {
    // An optimisation: if no effect or signal can be left over, the history is discarded without being read.
    const isClean = !isUnsettled && own.isRepaired !== true && hasReadAll;
    return beginAgain(run, JSON.stringify(value), isClean ? undefined : closing);
  }
  failAfterCleanUp(run, {
    code: "invalid_result",
    message: "The function's job has ended without a valid result. See docs/protocol.md.",
  });
}
