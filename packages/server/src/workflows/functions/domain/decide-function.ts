/**
 * Decides about the run of a durable function. Pure: the caller writes the draft.
 *
 * The function runs as a job, an activation, whenever its history has new records. It has at most one at a time. An activation that
 * ends reports the last revision that it has read, so records that arrive meanwhile start the next one.
 */
import { readJson } from "../../../base/json/exact-json.ts";
import { withoutReferences } from "../../../base/secret-text.ts";
import { begin } from "../../graphs/domain/begin.ts";
import { RefusedChange, type RunEvent } from "../../runs/domain/decision.ts";
import { activationEnded, broken, wokenByWorker } from "./activation-end.ts";
import { beginAgain, cancel, close, endAgain, restart, stop } from "./endings.ts";
import type { FunctionDraft } from "./function-draft.ts";
import { FUNCTION_STEP, waitsOf, type FunctionState } from "./function-state.ts";
import { repair, resolve, retryForParent } from "./repairs.ts";
import { callEnded, checkpointed, signalled, timerDue } from "./waits.ts";
import { currentMapping } from "../../../engine/deployments/domain/templates.ts";

/** Of the JSON around the output in the result of an activation. */
const ENVELOPE_BYTES = 128;

const REPAIRS: ReadonlySet<RunEvent["kind"]> = new Set([
  "retried",
  "continued",
  "repeated",
  "redriven",
  "rerun",
  "skipped",
]);

export function isRepair({ kind }: RunEvent): boolean {
  return REPAIRS.has(kind);
}

export function needsHistory(own: FunctionState | undefined, happening: RunEvent): boolean {
  if (isRepair(happening) || happening.kind === "resolved" || own?.undoing !== undefined)
    return true;
  return (
    happening.kind === "ended" && happening.state === "dead" && happening.jobId === own?.job?.id
  );
}

/** @throws RefusedChange, UnchangedRun */
export function takeEvent(run: FunctionDraft, happening: RunEvent): void {
  const { state } = run;
  if (state.isStarted !== true && !begin(run, happening)) return;
  switch (happening.kind) {
    case "started":
    case "handed":
    case "undone":
      return;
    case "woken":
      return void (run.isProbing ||= (run.own.probe?.dueMs ?? 0) <= run.facts.nowMs + 1);
    case "resumed":
      // New code may no longer wait where the old one did.
      Object.assign(run.own, { probe: undefined, seenRevision: 0 });
      return void (run.isProbing = true);
    case "checkpointed":
      if (happening.wakeUp !== undefined) wokenByWorker(run, happening.wakeUp);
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
      return broken(run, happening.error);
    case "cancelled":
      return cancel(run, happening);
    case "restarted":
      return restart(run, happening.isLatest);
    case "continued":
    case "repeated":
      return retryForParent(run, happening.kind === "repeated");
    case "resolved":
      return resolve(run, happening);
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
    if (state.isRestarting === true)
      beginAgain(run, undefined, { isKept: own.restarted?.isKept ?? false });
    else if (own.undoing !== undefined) endAgain(run);
    else close(run, { state: state.ending.state, output: undefined, error: state.ending.error });
  }
  // A run that is stopped ends although it is paused.
  const canPause = state.ending === undefined || (own.isStopPaused === true && facts.isMismatched);
  const isPaused = facts.isPaused && canPause && !run.isResumed;
  run.isProbing &&= isPaused && facts.isMismatched;
  const isHeld = facts.isWaiting || (isPaused && !run.isProbing) || run.pause !== undefined;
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
  const isClean = own.jobId !== undefined && own.jobId === own.cleanJobId;
  const nextStep = run.records.length === 0 ? run.nextStep : undefined;
  const job = {
    id: facts.newId(),
    step: run.nextPlace(FUNCTION_STEP),
    revision: facts.revision,
    isFirst,
    isProbe: run.isProbing || undefined,
    ...(nextStep && { hasNextStep: true }),
  };
  Object.assign(own, { job, jobId: job.id, seenRevision: 0 });
  const told = {
    input: withoutReferences(readJson(input), input),
    generation,
    epoch: own.epoch,
    revision: isFirst ? facts.revision : undefined,
    isProbe: job.isProbe,
    isClean: isClean || undefined,
    undo: own.undoing,
    lingerMs: own.lingerMs,
    isEnding: state.ending !== undefined || undefined,
  };
  const spec = {
    ...action.job,
    input: JSON.stringify(told),
    ...(state.mapping && { mapping: currentMapping(state.mapping, input) }),
    ...(nextStep && { nextStep }),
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
