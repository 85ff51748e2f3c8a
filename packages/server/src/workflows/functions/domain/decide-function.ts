/**
 * Decides about the run of a durable function. It has no I/O: function-decider.ts calls `takeEvent` for each run event, then `isDue` and
 * `activate`, and writes the draft.
 *
 * The function runs as a job, an activation, whenever its history has new records. A run has at most one at a time, because two would run
 * the same steps. An activation that ends reports the last revision that it has read. If records have arrived since, the next one starts at
 * once, so no signal or result is overlooked.
 *
 * The runs of `durable` and of chats come here, and so do stored runs of the older form. Graphs have their own decider.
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

/** Room for the JSON around the output in the result of an activation. */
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

/** Whether the decision about an event must read the history: for repairs, undos, and an activation that has failed for good. */
export function needsHistory(own: FunctionState | undefined, event: RunEvent): boolean {
  if (isRepair(event) || event.kind === "resolved" || own?.undoing !== undefined) return true;
  return event.kind === "ended" && event.state === "dead" && event.jobId === own?.job?.id;
}

/** Applies one run event to the draft. @throws RefusedChange, UnchangedRun */
export function takeEvent(run: FunctionDraft, event: RunEvent): void {
  const { state } = run;
  if (state.isStarted !== true && !begin(run, event)) return;
  switch (event.kind) {
    case "started":
    case "handed":
    case "undone":
      return;
    case "woken":
      // Runs are woken for other reasons too, so a probe starts only when it is due. The extra millisecond covers the timer's rounding.
      return void (run.isProbing ||= (run.own.probe?.dueMs ?? 0) <= run.facts.nowMs + 1);
    case "resumed":
      // The function runs even without new records, because new code may no longer wait where the old code did. `isDue` turns this into a
      // probe only if the run is still paused for a mismatch.
      Object.assign(run.own, { probe: undefined, seenRevision: 0 });
      return void (run.isProbing = true);
    case "checkpointed":
      if (event.wakeUp !== undefined) wokenByWorker(run, event.wakeUp);
      return checkpointed(run, event.records);
    case "ended":
      return event.jobId !== undefined && event.jobId === run.own.job?.id
        ? activationEnded(run, run.own.job, event)
        : callEnded(run, event);
    case "due":
      return event.what === "run_timeout" ? timedOut(run) : timerDue(run, event.step);
    case "signalled":
      return signalled(run, event);
    case "broken":
      return broken(run, event.error);
    case "cancelled":
      return cancel(run, event);
    case "restarted":
      return restart(run, event.isLatest);
    case "continued":
    case "repeated":
      return retryForParent(run, event.kind === "repeated");
    case "resolved":
      return resolve(run, event);
    case "retried":
    case "redriven":
    case "rerun":
    case "skipped":
      return repair(run, event);
    case "commanded":
      throw new RefusedChange("The run has no interpreter.");
  }
}

/**
 * Completes a decision. If the run was aborted and its last call has ended, this ends or restarts it.
 *
 * @returns whether an activation must start
 */
export function isDue(run: FunctionDraft): boolean {
  const { state, own, facts } = run;
  if (state.isClosed === true || own.job !== undefined) return false;
  if (state.isForced === true && state.ending !== undefined) {
    // `isForced` says that the run is aborted, and `ending` is its outcome. Its remaining waits are cancelled calls, which may still
    // succeed. Ending now would leave their effects out of the unresolved steps.
    if (waitsOf(own).length > 0) return false;
    if (state.isRestarting === true)
      beginAgain(run, undefined, { isKept: own.restarted?.isKept ?? false });
    else if (own.undoing !== undefined) endAgain(run);
    else close(run, { state: state.ending.state, output: undefined, error: state.ending.error });
  }
  // A pause does not keep a stopped run from cleaning up and ending. The exception is `isStopPaused`: an activation has found a mismatch
  // after the stop, so the run waits for code that can clean up. Without it, that run would start one job after another.
  const canPause = state.ending === undefined || (own.isStopPaused === true && facts.isMismatched);
  const isPaused = facts.isPaused && canPause && !run.isResumed;
  // A wake-up or a resume asks for a probe, but only a run that is paused for a mismatch gets one. Otherwise a run that an operator has
  // paused would start jobs, and a resumed run would first get a job that starts no step.
  run.isProbing &&= isPaused && facts.isMismatched;
  // `isWaiting`: the run has no permit of its run limit yet. `run.pause`: this very decision pauses the run, which `facts` does not show.
  const mustWait = facts.isWaiting || (isPaused && !run.isProbing) || run.pause !== undefined;
  return (
    state.isStarted === true &&
    run.end === undefined &&
    !mustWait &&
    own.newsRevision > own.seenRevision
  );
}

/** Starts the job that runs the function. @param input of the run, as JSON text */
export function activate(run: FunctionDraft, input: string, generation: number): void {
  const { state, own, facts, program } = run;
  const { action } = program.steps[FUNCTION_STEP] ?? {};
  if (action?.kind !== "job") throw new Error("the program of a function has no job");
  // The worker of a first job need not read the history, and may use the new names of renamed steps.
  const isFirst = own.jobId === undefined && run.records.length === 0;
  const isClean = own.jobId !== undefined && own.jobId === own.cleanJobId;
  // New records may cancel the step that needed more time, so any worker may take the job then.
  const nextStep = run.records.length === 0 ? run.nextStep : undefined;
  const job = {
    id: facts.newId(),
    step: run.nextAddress(FUNCTION_STEP),
    revision: facts.revision,
    isFirst,
    isProbe: run.isProbing || undefined,
    ...(nextStep && { hasNextStep: true }),
  };
  // Only a `suspended` result sets `seenRevision` again. After any other end that leaves the run open, another activation follows.
  Object.assign(own, { job, jobId: job.id, seenRevision: 0 });
  const jobInput = {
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
    input: JSON.stringify(jobInput),
    ...(state.mapping && { mapping: currentMapping(state.mapping, input) }),
    ...(nextStep && { nextStep }),
    resultBytesMax: facts.payloadBytesMax + ENVELOPE_BYTES,
  };
  run.jobs.push({ id: job.id, step: job.step, branch: undefined, job: spec, delayMs: undefined });
  // The run's timeout counts from its first activation, and begins again after a repair or in a new generation.
  if (program.timeoutMs === undefined || state.timeoutAtMs !== undefined) return;
  state.timeoutAtMs = facts.nowMs + program.timeoutMs;
  run.timers.push({ step: 0, what: "run_timeout", dueMs: state.timeoutAtMs });
}

function timedOut(run: FunctionDraft): void {
  // `timeoutAtMs` is the current deadline, which a repair begins again. An operator's repair also deletes the old timer (`lockRevived`), so
  // this is only a second guard against a timer for an earlier deadline.
  if ((run.state.timeoutAtMs ?? Infinity) > run.facts.nowMs + 1) return;
  const message = `The run took longer than ${run.program.timeoutMs} ms.`;
  stop(run, { state: "failed", error: { code: "run_timed_out", message } });
}
