/**
 * Decides about the run of a durable function. Pure: the caller writes the draft.
 *
 * The function runs as a job, an activation, whenever its history has new records. It has at most one at a time. An activation that
 * ends reports the last revision that it has read, so records that arrive meanwhile start the next one.
 */
import { isJsonObject, readJson } from "../../../base/json/exact-json.ts";
import { withoutReferences } from "../../../base/secret-text.ts";
import { begin } from "../decider/begin.ts";
import { RefusedChange, type Ended, type Happening } from "../decision.ts";
import { abort, beginAgain, cancel, close, fail, stop } from "./endings.ts";
import type { FunctionDraft } from "./function-draft.ts";
import { FUNCTION_STEP, waitsOf, type Activation } from "./function-state.ts";
import { repair, retryForParent } from "./repairs.ts";
import { callEnded, checkpointed, signalled, timerDue } from "./waits.ts";

/** Of the JSON around the output in the result of an activation. */
const ENVELOPE_BYTES = 64;

/** @throws RefusedChange, UnchangedRun */
export function takeHappening(run: FunctionDraft, happening: Happening): void {
  const { state } = run;
  if (state.isStarted !== true && !begin(run, happening)) return;
  switch (happening.kind) {
    case "started":
    case "woken":
    case "resumed":
    case "handed":
    case "undone":
    case "repeated":
    case "resolved":
      return;
    case "checkpointed":
      return checkpointed(run, happening.records);
    case "ended":
      return happening.jobId !== undefined && happening.jobId === run.own.job?.id
        ? activationEnded(run, run.own.job, happening)
        : callEnded(run, happening);
    case "due":
      return happening.what === "run_timeout" ? timedOut(run) : timerDue(run, happening.step);
    case "signalled":
      return signalled(run, happening);
    case "broken":
      return fail(run, happening.error);
    case "cancelled":
      return cancel(run, happening);
    case "restarted":
      cancel(run, { kind: "cancelled", reason: "The run was restarted.", isForced: true });
      return void Object.assign(state, { isRestarting: true, signals: {}, signalIds: [] });
    case "continued":
      return retryForParent(run);
    case "retried":
    case "redriven":
    case "rerun":
    case "skipped":
      return repair(run, happening);
    case "commanded":
      throw new RefusedChange("The run has no interpreter.");
  }
}

/** Ends a run whose work has stopped. @returns whether the function must run */
export function isDue(run: FunctionDraft): boolean {
  const { state, own, facts } = run;
  if (state.isClosed === true || own.job !== undefined) return false;
  if (state.isForced === true && state.ending !== undefined) {
    if (waitsOf(own).length > 0) return false;
    if (state.isRestarting === true) beginAgain(run, undefined);
    else close(run, { state: state.ending.state, output: undefined, error: state.ending.error });
  }
  const isHeld =
    facts.isWaiting || (facts.isPaused && state.ending === undefined) || run.pause !== undefined;
  return (
    state.isStarted === true &&
    run.end === undefined &&
    !isHeld &&
    own.newsRevision > own.seenRevision
  );
}

/** Starts the job that runs the function. @param input of the run, as JSON text */
export function activate(run: FunctionDraft, input: string, generation: number): void {
  const { state, own, facts, program } = run;
  const { action } = program.steps[FUNCTION_STEP] ?? {};
  if (action?.kind !== "job") throw new Error("the program of a function has no job");
  const isFirst = own.jobId === undefined && run.records.length === 0;
  const job = {
    id: facts.newId(),
    step: run.nextPlace(FUNCTION_STEP),
    revision: facts.revision,
    isFirst,
  };
  Object.assign(own, { job, jobId: job.id, seenRevision: 0 });
  const told = {
    input: withoutReferences(readJson(input), input),
    generation,
    epoch: own.epoch,
    revision: isFirst ? facts.revision : undefined,
  };
  const spec = {
    ...action.job,
    input: JSON.stringify(told),
    resultBytesMax: facts.payloadBytesMax + ENVELOPE_BYTES,
  };
  run.jobs.push({ id: job.id, step: job.step, branch: undefined, job: spec, delayMs: undefined });
  if (program.timeoutMs === undefined || state.timeoutAtMs !== undefined) return;
  state.timeoutAtMs = facts.nowMs + program.timeoutMs;
  run.timers.push({ step: 0, what: "run_timeout", dueMs: state.timeoutAtMs });
}

function timedOut(run: FunctionDraft): void {
  if ((run.state.timeoutAtMs ?? Infinity) > run.facts.nowMs + 1) return;
  const message = `The run took longer than ${run.program.timeoutMs} ms.`;
  stop(run, { state: "failed", error: { code: "run_timed_out", message } });
}

function activationEnded(
  run: FunctionDraft,
  job: Activation,
  { state, attempt, result, error }: Ended,
): void {
  run.own.job = undefined;
  if (job.isStopping !== true && state === "cancelled")
    cancel(run, { kind: "cancelled", reason: "The job of its function was cancelled." });
  else if (job.isStopping !== true && state === "succeeded")
    return returned(run, readJson(result ?? "null"));
  const { ending } = run.state;
  // No code has run, so there is nothing to clean up.
  if (ending !== undefined && job.isFirst && attempt === 0) return abort(run, ending);
  if (job.isStopping === true || state !== "dead") return;
  // Lost workers count against a job. A function that makes progress in between is not their cause.
  const hasProgressed = run.facts.revision > job.revision + 1;
  if (error?.code !== "lost_too_often" || !hasProgressed) fail(run, error);
}

/** @param result of an activation, see docs/protocol.md */
function returned(run: FunctionDraft, result: unknown): void {
  const { own, state } = run;
  const { kind, revision, value = null } = isJsonObject(result) ? result : {};
  if (kind === "held") return;
  if (kind === "suspended" && typeof revision === "number" && revision < run.facts.revision) {
    own.seenRevision = revision;
    if (own.newsRevision > revision || waitsOf(own).length > 0) return;
  } else if (kind === "mismatch" && typeof value === "string") {
    // A run that is stopped ends although it is paused.
    if (state.ending !== undefined) return fail(run, { code: "history_mismatch", message: value });
    return void (run.pause = value);
  } else if (state.ending !== undefined) {
    return abort(run, state.ending);
  } else if (kind === "returned") {
    return close(run, { state: "succeeded", output: JSON.stringify(value), error: undefined });
  } else if (kind === "continued") {
    return beginAgain(run, JSON.stringify(value));
  }
  fail(run, {
    code: "invalid_result",
    message: "The function's job has ended without a valid result. See docs/protocol.md.",
  });
}
