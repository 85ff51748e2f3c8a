/**
 * Opens and ends the waits of a durable function: calls, sleeps, signals, approvals, and steps that send to, ask or join another run. A
 * wait of the kind `step` is a step of the worker's own code that waits for its next attempt or, with `waitsFor`, for permits.
 *
 * A worker's request opens a wait in the same commit as its record, and each wait ends with one record that wakes the function. The order
 * of those records decides the function's races, so waits that end in one decision end in the order of their causes.
 */
import { hash } from "node:crypto";

import { readDecision, requireApprover } from "../../approvals/domain/approvers.ts";
import { isDuplicate, rejectionOf, remember } from "../../graphs/domain/wait.ts";
import { RefusedChange, type Ended, type RunEvent } from "../../runs/domain/decision.ts";
import { unpackStep } from "../../definitions/domain/program.ts";
import { warn } from "../../runs/domain/unresolved.ts";
import type { CheckedRecord, Request } from "./checked-record.ts";
import type { FunctionDraft } from "./function-draft.ts";
import {
  CLEAN_UP_STEP,
  FUNCTION_STEP,
  waitingApproval,
  WAITS_MAX,
  waitsOf,
} from "./function-state.ts";
import { compensationOf, type RecordedStep, type RecordHeader } from "./history.ts";
import { arrivalsOf, giveBack, handSignal, keepSignal, nextArrival } from "./signals.ts";
import { posted } from "./publish.ts";
import { approvedStep } from "../../definitions/domain/approval-signal.ts";

type Signalled = Extract<RunEvent, { readonly kind: "signalled" }>;

/** Applies the records of a checkpoint. */
export function checkpointed(run: FunctionDraft, records: readonly CheckedRecord[]): void {
  const addresses = new Map(waitsOf(run.own).map(([step, { name }]) => [name, step]));
  for (const checked of records) {
    const { record, request, returned = [], warning } = checked;
    const address = addresses.get(record.name);
    // The step is already in the queue of a limit, even if its wait is refused below. Only a run with `hasLimits` leaves its queues.
    // Without the flag, permits would be reserved for a step that has failed, while other steps wait for them.
    if (record.kind === "step" && request?.waitsFor !== undefined) run.own.hasLimits = true;
    // The step already waits, so the record can only cancel it. `sparesBegun` cancels a call only if no attempt of its job has begun. Any
    // other record is ignored, as a safeguard: `acceptedRecords` has already dropped the requests of a repeated checkpoint.
    if (address !== undefined) {
      if (checked.sparesBegun === true && record.kind === "task") run.withdrawn.push(address);
      else if (record.state === "cancelled") run.cancelWait(address);
    } else if (request === undefined) {
      run.append(posted(run, record));
    } else if (addresses.size >= WAITS_MAX) {
      const message = `A function can wait for at most ${WAITS_MAX} steps at a time.`;
      run.append({ ...record, state: "failed", error: { code: "resource_exhausted", message } });
    } else if (run.own.job?.isStopping !== true) {
      // A job that is being stopped opens no wait. The next activation asks again if the function still wants the step.
      addresses.set(record.name, openWait(run, checked, request));
    } else if (record.kind !== "step") continue;
    // In reverse, because each signal without an arrival goes to the front of the buffer.
    for (const signal of returned.toReversed()) giveBack(run, signal);
    if (warning !== undefined) warn(run.state, warning);
  }
  endReadyWaits(run);
}

/** Opens a wait: appends its record, and starts its job, child run, message or timer. @returns its step address */
function openWait(
  run: FunctionDraft,
  { record, idempotencyKey }: CheckedRecord,
  request: Request,
): number {
  const { own, state, facts } = run;
  const { name, kind, attempts, isUndoable, isIdempotent, isUndoneByKey, compensates } = record;
  const { job, delayMs, run: child, outgoing, forMs, untilMs, keyOnFailure, ...shown } = request;
  // A stop does not cancel the waits at the addresses of clean-up.
  const isCleanUp = state.ending !== undefined || compensates !== undefined || record.isCleanUp;
  const step = run.nextAddress(isCleanUp ? CLEAN_UP_STEP : FUNCTION_STEP);
  const dueMs = record.dueMs ?? (forMs === undefined ? untilMs : facts.nowMs + forMs);
  const isRecovery = compensates !== undefined && name !== compensationOf(compensates);
  // A call that a repair repeats, or that is recovered, continues its earlier job or child run. A second child run would repeat the steps
  // of the first. A new job would usually be harmless, because the worker sends the same key again. It could repeat the effect only if the
  // call had no key, so that its handler used the job's id, or a short key, which the worker may not compute again.
  const { id: earlierId, key } = run.earlierWork(isRecovery ? compensates : name, kind) ?? {
    id: undefined,
    key: idempotencyKey,
  };
  const workId = earlierId ?? (job === undefined ? undefined : facts.newId());
  run.forgetWork(name);
  const outgoingId = outgoing && facts.newId();
  if (outgoing && outgoingId) run.outgoing.push([outgoingId, outgoing]);
  own.waits[step] = {
    name,
    kind,
    attempts,
    isUndoable,
    isIdempotent,
    isUndoneByKey,
    key: isUndoable ? key : undefined,
    dueMs,
    workId,
    isAgain: earlierId !== undefined || undefined,
    sinceMs: facts.nowMs,
    outgoingId,
    keyOnFailure,
    ...shown,
  };
  run.append({ ...record, ...shown, dueMs, workId, key });
  if (job !== undefined) {
    const isAgain = earlierId !== undefined;
    run.jobs.push({
      id: workId,
      isAgain,
      idempotencyKey: key,
      step,
      branch: undefined,
      // A worker may state `idempotent: false` only in the record, and not in the request. The record also has false for a step that
      // merely has `compensate`, and such a job keeps the retries of its task.
      job: isIdempotent === false && !isUndoable ? { ...job, idempotent: false } : job,
      delayMs,
    });
  }
  if (child !== undefined) {
    const earlier =
      earlierId === undefined
        ? undefined
        : ({ childId: earlierId, order: "repeated", isRequired: true } as const);
    run.runs.push({ ...child, step, branch: undefined, earlier });
  }
  // A decision from before a repair applies only to an identical request. An approval of one amount must not approve another.
  const kept = kind === "approval" ? own.decisions?.find((one) => one.name === name) : undefined;
  if (kept !== undefined && kept.hash === hashOf(shown)) settleApproval(run, step, kept.decision);
  else if (dueMs !== undefined && dueMs > facts.nowMs)
    run.timers.push({ step, what: "wait", dueMs });
  return step;
}

/** Ends the waits that have a buffered signal or are overdue, in the order of those arrivals and due times. That order decides races. */
function endReadyWaits(run: FunctionDraft): void {
  const { nowMs } = run.facts;
  const ready = waitsOf(run.own).flatMap(([step, { kind, target = "", dueMs = Infinity }]) => {
    const [arrival] = kind === "signal" ? arrivalsOf(run, target) : [];
    if (arrival !== undefined) return { atMs: arrival, end: () => handSignal(run, step, target) };
    // A wait of length zero ends last, so that a race between it and a buffered signal goes to the signal.
    const atMs = dueMs < nowMs ? dueMs : Number.MAX_SAFE_INTEGER;
    return dueMs <= nowMs ? { atMs, end: () => waitOver(run, step) } : [];
  });
  for (const { end } of ready.toSorted((a, b) => a.atMs - b.atMs)) end();
}

/**
 * Handles a wait's timer. Timers that are overdue together fire in any order, so this first ends the waits that were due earlier. Otherwise
 * a sleep of two minutes could win a race against a sleep of one.
 */
export function timerDue(run: FunctionDraft, step: number): void {
  const { dueMs = 0 } = run.own.waits[step] ?? {};
  if (dueMs === 0) return;
  const due = waitsOf(run.own).filter(([, wait]) => (wait.dueMs ?? Infinity) <= dueMs);
  for (const [one] of due.toSorted(([, a], [, b]) => (a.dueMs ?? 0) - (b.dueMs ?? 0)))
    waitOver(run, one);
}

/** Lets these steps ask for their permits again. */
export function wakeLimitedSteps(run: FunctionDraft, names: readonly string[]): void {
  for (const [step, { name, kind, waitsFor }] of waitsOf(run.own))
    if (kind === "step" && waitsFor !== undefined && names.includes(name))
      run.settle(step, { state: "due" });
}

function waitOver(run: FunctionDraft, step: number): void {
  const wait = run.own.waits[step];
  // A timer can be left from an earlier wait at this address, so the time is checked. It gets one millisecond of slack, because a timer
  // keeps microseconds, and the time of a decision is in whole milliseconds.
  if (wait?.dueMs === undefined || wait.dueMs > run.facts.nowMs + 1) return;
  if (wait.kind === "step") return run.settle(step, { state: "due" });
  if (wait.kind === "sleep") return run.settle(step, { state: "succeeded" });
  const other = wait.kind === "approval" ? "the approval" : "the other run";
  const awaited = wait.kind === "signal" ? `signal ${JSON.stringify(wait.target)}` : other;
  const error = { code: "signal_timed_out", message: `Timed out waiting for ${awaited}.` };
  run.settle(step, { state: "failed", error });
}

/** Ends the wait of a call with the outcome of its job or child run. */
export function callEnded(
  run: FunctionDraft,
  { step, state, jobId, childId, result, error, cause, isInDoubt, isRefused, isAtMostOnce }: Ended,
): void {
  const wait = run.own.waits[step];
  const { workId } = wait ?? {};
  // `workId` is the job or child run for which this wait was opened. An address is used again only after the counter in `nextAddress` has
  // wrapped around, so this is a safeguard for endless functions, where a call could get the result of an old job. The ids cannot be
  // compared in two cases: a child that could not start has none, and a continued job (`isAgain`) gets a new id if its earlier attempt has
  // not stopped yet.
  if (workId !== undefined && wait?.isAgain !== true && workId !== (jobId ?? childId)) return;
  // The call may be recovered to get a result for its compensation, and the recovery then continues this job. That protects a call without
  // a key or with a short one (see `openWait`), which could otherwise charge a second time. Any other call gets its key again anyway.
  if (isInDoubt && wait?.isUndoable && jobId !== undefined) run.keepWork(wait);
  // `isRefused`: the job's last attempt has ended with a fatal error that rules out an effect, and none has timed out. An idempotent
  // handler thereby also answers for the earlier attempts under its key, so the step is not in doubt. That does not hold if the job or its
  // task has `idempotent: false` (`isAtMostOnce`). A step with `byKey` keeps its doubt too, because that compensation also guards against a
  // request that arrives late.
  const isAnswered =
    isRefused === true &&
    isAtMostOnce !== true &&
    wait?.isIdempotent === true &&
    wait.isUndoneByKey !== true;
  run.settle(step, {
    isInDoubt: isAnswered ? false : (jobId !== undefined && isInDoubt) || undefined,
    state: state === "dead" ? "failed" : state,
    output: result,
    // For an at-most-once job in doubt, `cause` is the handler's own error, which is the one that the function expects to catch.
    error: cause ?? error,
    workId: jobId ?? childId,
    ...(isAtMostOnce === true && { isIdempotent: false }),
  });
}

/** Hands a signal to a wait for it, or buffers it. A signal with an error fails a wait, and is not buffered. @throws RefusedChange */
export function signalled(run: FunctionDraft, event: Signalled): void {
  const { signal, payload, id, error } = event;
  const approved = approvedStep(signal);
  if (isDuplicate(run, signal, id)) return;
  remember(run, id);
  if (approved !== undefined) return decided(run, approved, event);
  const step = waitingFor(run, signal);
  if (step === undefined) return error === undefined ? keepSignal(run, signal, payload) : undefined;
  run.settle(
    step,
    error === undefined
      ? {
          state: "succeeded",
          output: JSON.stringify(payload),
          arrival: event.arrival ?? nextArrival(run),
        }
      : { state: "failed", error },
  );
}

/**
 * Applies a decision about an approval. It is refused if its link or page belongs to an earlier request of the same step, because the
 * approver has then not seen what is asked now.
 */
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
  settleApproval(run, step, { ...readDecision(payload), by: by?.name ?? "" });
}

/** Keeps the decision of an approval that a repair discards, so that the approver is not asked the same question again. */
export function keepDecision({ own }: FunctionDraft, step: RecordedStep): void {
  const { name, decision } = step;
  if (decision !== undefined) (own.decisions ??= []).push({ name, hash: hashOf(step), decision });
}

function hashOf({
  title,
  details,
  approvers,
}: Pick<RecordHeader, "title" | "details" | "approvers">): string {
  return hash("sha256", JSON.stringify([title, details, approvers]), "base64");
}

function settleApproval(
  run: FunctionDraft,
  step: number,
  decision: NonNullable<RecordHeader["decision"]>,
): void {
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
