/** What a durable function waits for on the server: calls, timers, signals and approvals. */
import { approvedStep } from "../approval-link.ts";
import { readDecision, requireApprover } from "../approvers.ts";
import { buffer, bufferOf, handed, isDuplicate, rejectionOf, remember } from "../decider/wait.ts";
import { RefusedChange, type Ended, type Happening } from "../decision.ts";
import { unpackStep } from "../program.ts";
import type { CheckedRecord, Request } from "./checked-record.ts";
import type { FunctionDraft } from "./function-draft.ts";
import {
  CLEAN_UP_STEP,
  FUNCTION_STEP,
  waitingApproval,
  WAITS_MAX,
  waitsOf,
} from "./function-state.ts";
import type { NewRecord } from "./history.ts";

type Signalled = Extract<Happening, { readonly kind: "signalled" }>;

/** Applies the records of a checkpoint. */
export function checkpointed(run: FunctionDraft, records: readonly CheckedRecord[]): void {
  const places = new Map(waitsOf(run.own).map(([step, { name }]) => [name, step]));
  for (const { record, request, returned = [] } of records) {
    const place = places.get(record.name);
    if (place !== undefined) {
      if (record.state === "cancelled") run.cancelWait(place);
    } else if (request === undefined) {
      run.append(record);
    } else if (places.size >= WAITS_MAX) {
      const message = `A function can wait for at most ${WAITS_MAX} steps at a time.`;
      run.append({ ...record, state: "failed", error: { code: "resource_exhausted", message } });
    } else if (run.own.job?.isStopping !== true) {
      places.set(record.name, openWait(run, record, request));
    }
    for (const { name, payload } of returned.toReversed()) giveBack(run, name, payload);
  }
}

/** @returns its place */
function openWait(run: FunctionDraft, record: NewRecord, request: Request): number {
  const { own, state, facts } = run;
  const { name, kind, attempts } = record;
  const { job, delayMs, run: child, forMs, untilMs, ...shown } = request;
  const isCleanUp = state.ending !== undefined || record.compensates !== undefined;
  const step = run.nextPlace(isCleanUp ? CLEAN_UP_STEP : FUNCTION_STEP);
  const dueMs = forMs === undefined ? untilMs : facts.nowMs + forMs;
  const workId = job === undefined ? undefined : facts.newId();
  own.waits[step] = { name, kind, attempts, dueMs, workId, sinceMs: facts.nowMs, ...shown };
  run.append({ ...record, ...shown, dueMs, workId });
  if (job !== undefined) run.jobs.push({ id: workId, step, branch: undefined, job, delayMs });
  if (child !== undefined) {
    const [, childId] = own.continued?.find(([one]) => one === name) ?? [];
    own.continued &&= own.continued.filter(([one]) => one !== name);
    const earlier =
      childId === undefined
        ? undefined
        : ({ childId, order: "continued", isRequired: true } as const);
    run.runs.push({ ...child, step, branch: undefined, earlier });
  }
  const buffered = kind === "signal" ? handed(run, shown.target ?? "") : undefined;
  if (buffered !== undefined)
    run.settle(step, { state: "succeeded", output: JSON.stringify(buffered.payload) });
  else if (dueMs !== undefined && dueMs > facts.nowMs)
    run.timers.push({ step, what: "wait", dueMs });
  else waitOver(run, step);
  return step;
}

/** Timers that are overdue together come in any order, so earlier ones go first: they decide races. */
export function timerDue(run: FunctionDraft, step: number): void {
  const { dueMs = 0 } = run.own.waits[step] ?? {};
  if (dueMs === 0) return;
  const due = waitsOf(run.own).filter(([, wait]) => (wait.dueMs ?? Infinity) <= dueMs);
  for (const [one] of due.toSorted(([, a], [, b]) => (a.dueMs ?? 0) - (b.dueMs ?? 0)))
    waitOver(run, one);
}

function waitOver(run: FunctionDraft, step: number): void {
  const wait = run.own.waits[step];
  // A timer keeps microseconds, and the time of a decision is in whole milliseconds.
  if (wait?.dueMs === undefined || wait.dueMs > run.facts.nowMs + 1) return;
  if (wait.kind === "step") return run.settle(step, { state: "due" });
  if (wait.kind === "sleep") return run.settle(step, { state: "succeeded" });
  const awaited = wait.kind === "signal" ? `signal ${JSON.stringify(wait.target)}` : "the approval";
  const error = { code: "signal_timed_out", message: `Timed out waiting for ${awaited}.` };
  run.settle(step, { state: "failed", error });
}

export function callEnded(
  run: FunctionDraft,
  { step, state, jobId, childId, result, error }: Ended,
): void {
  const { workId } = run.own.waits[step] ?? {};
  // A child that cannot start has no id.
  if (workId !== undefined && workId !== (jobId ?? childId)) return;
  run.settle(step, {
    state: state === "dead" ? "failed" : state,
    output: result,
    error,
    workId: jobId ?? childId,
  });
}

/** @throws RefusedChange */
export function signalled(run: FunctionDraft, happening: Signalled): void {
  const { signal, payload, id, error } = happening;
  const approved = approvedStep(signal);
  if (isDuplicate(run, signal, id)) return;
  remember(run, id);
  if (approved !== undefined) return decided(run, approved, happening);
  const step = waitingFor(run, signal);
  if (step === undefined) return error === undefined ? buffer(run, signal, payload) : undefined;
  run.settle(
    step,
    error === undefined
      ? { state: "succeeded", output: JSON.stringify(payload) }
      : { state: "failed", error },
  );
}

function decided(
  run: FunctionDraft,
  name: string,
  { payload, error, by, execution, executions }: Signalled,
): void {
  const [step, wait] = waitingApproval(run.own, name) ?? [];
  const asked = unpackStep(step ?? 0).execution;
  if (step === undefined || wait === undefined || (executions ?? asked) !== asked)
    throw new RefusedChange(`Step ${name} is not awaiting approval.`);
  if ((execution ?? asked) !== asked)
    throw new RefusedChange(
      "The step has made another request since. Reload it before you decide.",
    );
  requireApprover(name, wait.approvers, by);
  if (error !== undefined) return run.settle(step, { state: "failed", error });
  const decision = { ...readDecision(payload), by: by?.name ?? "" };
  const { isApproved, comment } = decision;
  const output = JSON.stringify({ by: decision.by, comment });
  run.settle(
    step,
    isApproved
      ? { state: "succeeded", output, decision }
      : { state: "failed", error: rejectionOf(comment), decision },
  );
}

function waitingFor({ own }: FunctionDraft, signal: string): number | undefined {
  return waitsOf(own).find(([, { kind, target }]) => kind === "signal" && target === signal)?.[0];
}

/** It was accepted once, so the limits of the buffer do not apply. */
function giveBack(run: FunctionDraft, signal: string, payload: unknown): void {
  const step = waitingFor(run, signal);
  if (step !== undefined)
    return run.settle(step, { state: "succeeded", output: JSON.stringify(payload) });
  const { state } = run;
  state.signals = { ...state.signals, [signal]: [payload, ...bufferOf(state, signal)] };
}
