/** What a durable function waits for on the server: calls, timers, signals and approvals. */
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
import { compensationOf, type RecordedStep, type RecordHead } from "./history.ts";
import { arrivalsOf, giveBack, handSignal, keepSignal, nextArrival } from "./signals.ts";
import { posted } from "./publish.ts";
import { approvedStep } from "../../definitions/domain/approval-signal.ts";

type Signalled = Extract<RunEvent, { readonly kind: "signalled" }>;

/** Applies the records of a checkpoint. */
export function checkpointed(run: FunctionDraft, records: readonly CheckedRecord[]): void {
  const places = new Map(waitsOf(run.own).map(([step, { name }]) => [name, step]));
  for (const checked of records) {
    const { record, request, returned = [], warning } = checked;
    const place = places.get(record.name);
    // It is in a line, also if its wait is refused below.
    if (record.kind === "step" && request?.waitsFor !== undefined) run.own.hasLimits = true;
    if (place !== undefined) {
      if (checked.sparesBegun === true && record.kind === "task") run.withdrawn.push(place);
      else if (record.state === "cancelled") run.cancelWait(place);
    } else if (request === undefined) {
      run.append(posted(run, record));
    } else if (places.size >= WAITS_MAX) {
      const message = `A function can wait for at most ${WAITS_MAX} steps at a time.`;
      run.append({ ...record, state: "failed", error: { code: "resource_exhausted", message } });
    } else if (run.own.job?.isStopping !== true) {
      places.set(record.name, openWait(run, checked, request));
    } else if (record.kind !== "step") continue;
    for (const signal of returned.toReversed()) giveBack(run, signal);
    if (warning !== undefined) warn(run.state, warning);
  }
  endReadyWaits(run);
}

/** @returns its place */
function openWait(
  run: FunctionDraft,
  { record, idempotencyKey }: CheckedRecord,
  request: Request,
): number {
  const { own, state, facts } = run;
  const { name, kind, attempts, isUndoable, isIdempotent, isUndoneByKey, compensates } = record;
  const { job, delayMs, run: child, outgoing, forMs, untilMs, keyOnFailure, ...shown } = request;
  const isCleanUp = state.ending !== undefined || compensates !== undefined || record.isCleanUp;
  const step = run.nextPlace(isCleanUp ? CLEAN_UP_STEP : FUNCTION_STEP);
  const dueMs = record.dueMs ?? (forMs === undefined ? untilMs : facts.nowMs + forMs);
  const isRecovery = compensates !== undefined && name !== compensationOf(compensates);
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
      // Workers of 0.3 say so only in the record, where `compensate` alone also gives false.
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
  const kept = kind === "approval" ? own.decisions?.find((one) => one.name === name) : undefined;
  if (kept !== undefined && kept.hash === hashOf(shown)) settleApproval(run, step, kept.decision);
  else if (dueMs !== undefined && dueMs > facts.nowMs)
    run.timers.push({ step, what: "wait", dueMs });
  return step;
}

/** Ends the waits that have a buffered signal or are overdue, in the order in which those came: that decides races. */
function endReadyWaits(run: FunctionDraft): void {
  const { nowMs } = run.facts;
  const ready = waitsOf(run.own).flatMap(([step, { kind, target = "", dueMs = Infinity }]) => {
    const [arrival] = kind === "signal" ? arrivalsOf(run, target) : [];
    if (arrival !== undefined) return { atMs: arrival, end: () => handSignal(run, step, target) };
    const atMs = dueMs < nowMs ? dueMs : Number.MAX_SAFE_INTEGER;
    return dueMs <= nowMs ? { atMs, end: () => waitOver(run, step) } : [];
  });
  for (const { end } of ready.toSorted((a, b) => a.atMs - b.atMs)) end();
}

/** Timers that are overdue together come in any order, so earlier ones go first: they decide races. */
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
  // A timer keeps microseconds, and the time of a decision is in whole milliseconds.
  if (wait?.dueMs === undefined || wait.dueMs > run.facts.nowMs + 1) return;
  if (wait.kind === "step") return run.settle(step, { state: "due" });
  if (wait.kind === "sleep") return run.settle(step, { state: "succeeded" });
  const other = wait.kind === "approval" ? "the approval" : "the other run";
  const awaited = wait.kind === "signal" ? `signal ${JSON.stringify(wait.target)}` : other;
  const error = { code: "signal_timed_out", message: `Timed out waiting for ${awaited}.` };
  run.settle(step, { state: "failed", error });
}

export function callEnded(
  run: FunctionDraft,
  { step, state, jobId, childId, result, error, cause, isInDoubt, isRefused, isAtMostOnce }: Ended,
): void {
  const wait = run.own.waits[step];
  const { workId } = wait ?? {};
  // A child that cannot start has no id, and a job gets a new one if its earlier attempt has not stopped yet.
  if (workId !== undefined && wait?.isAgain !== true && workId !== (jobId ?? childId)) return;
  if (isInDoubt && wait?.isUndoable && jobId !== undefined) run.keepWork(wait);
  // A refusal under a key answers for the earlier attempts under that key. `byKey` also covers a request that arrives late.
  const isAnswered =
    isRefused === true &&
    isAtMostOnce !== true &&
    wait?.isIdempotent === true &&
    wait.isUndoneByKey !== true;
  run.settle(step, {
    isInDoubt: isAnswered ? false : (jobId !== undefined && isInDoubt) || undefined,
    state: state === "dead" ? "failed" : state,
    output: result,
    // The function catches the error of the handler.
    error: cause ?? error,
    workId: jobId ?? childId,
    ...(isAtMostOnce === true && { isIdempotent: false }),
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
  if (step === undefined) return error === undefined ? keepSignal(run, signal, payload) : undefined;
  run.settle(
    step,
    error === undefined
      ? {
          state: "succeeded",
          output: JSON.stringify(payload),
          arrival: happening.arrival ?? nextArrival(run),
        }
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
  settleApproval(run, step, { ...readDecision(payload), by: by?.name ?? "" });
}

/** Lets the decision of a discarded approval hold for the same request. */
export function keepDecision({ own }: FunctionDraft, step: RecordedStep): void {
  const { name, decision } = step;
  if (decision !== undefined) (own.decisions ??= []).push({ name, hash: hashOf(step), decision });
}

function hashOf({
  title,
  details,
  approvers,
}: Pick<RecordHead, "title" | "details" | "approvers">): string {
  return hash("sha256", JSON.stringify([title, details, approvers]), "base64");
}

function settleApproval(
  run: FunctionDraft,
  step: number,
  decision: NonNullable<RecordHead["decision"]>,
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
