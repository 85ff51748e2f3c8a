/**
 * Runs the steps that wait for a time, a signal or an approval. A signal that arrives before its step waits is buffered in the run's state.
 * A decision about an approval is a signal too, but is never buffered: it counts only for the request that is waiting at that moment.
 *
 * Functions and interpreters use the buffer and the duplicate check of this file too.
 */
import { storableText } from "../../../base/cut-text.ts";
import type { ExpressionContext } from "../../../base/expression/evaluate-expression.ts";
import { RUN_SIGNALS_CHARACTERS_MAX } from "../../../base/limits.ts";
import type { JobError } from "../../../engine/jobs/domain/job.ts";
import { readDecision, requireApprover } from "../../approvals/domain/approvers.ts";
import { RefusedChange, type RunEvent } from "../../runs/domain/decision.ts";
import { approvalOf, type WaitAction } from "../../definitions/domain/program.ts";
import {
  isLinkVoid,
  requestOf,
  type ApprovalRequest,
  type RunState,
} from "../../runs/domain/run-state.ts";
import { readsLocalTimes } from "../../definitions/domain/program.ts";
import { readUntil } from "../../definitions/domain/read-until.ts";
import { StepProblem } from "../../definitions/domain/step-problem.ts";
import { failAttempt } from "./attempts.ts";
import { succeed } from "./compensate.ts";
import { keepReceived, receivedBefore, type Received } from "./received.ts";
import type { RunDraft } from "./run-draft.ts";
import { asText } from "./run-values.ts";
import { approvedStep } from "../../definitions/domain/approval-signal.ts";

/** The most buffered signals of one name, and the number of signal ids that a run has in its state to detect duplicates. */
export const KEPT_SIGNALS_MAX = 100;

/** Title and details are stored in the run's state, which each decision writes. */
const REQUEST_CHARACTERS_MAX = 16_384;

export function startWait(
  run: RunDraft,
  step: number,
  action: WaitAction,
  context: ExpressionContext,
): void {
  const { signal } = action;
  const dueMs = dueOf(run, action, context);
  if (action.request !== undefined) keepRequest(run, step, action.request, context);
  const before = signal === undefined ? undefined : receivedBefore(run, step);
  const request = requestOf(run.state, step);
  // A wait that a repair has reset gets its earlier signal again, because the sender will not repeat it. An earlier approval counts only if
  // the title and details are unchanged. Otherwise an approval of 100 could release a payment of 1,000.
  if (before !== undefined && JSON.stringify(before.request) === JSON.stringify(request))
    return receive(run, step, before);
  const buffered = signal === undefined || action.isApproval ? undefined : handed(run, signal);
  if (buffered !== undefined)
    return receive(run, step, { payload: JSON.stringify(buffered.payload) });
  // The signals for an item of `each` are sent to its parent, so the item registers its wait there. Otherwise the signal would stay in the
  // parent's buffer, and the item would never get it.
  if (signal !== undefined && run.program.isPart === true)
    run.awaited.push({ step: run.packed(step), signal });
  if (dueMs === undefined) return;
  if (dueMs > run.facts.nowMs) run.timers.push({ step: run.packed(step), what: "wait", dueMs });
  else waitOver(run, step);
}

/** @throws StepProblem */
function keepRequest(
  run: RunDraft,
  step: number,
  request: NonNullable<WaitAction["request"]>,
  context: ExpressionContext,
): void {
  const { values, state } = run;
  const title = request.title && asText(values.fill(request.title, context));
  const details =
    request.details === undefined ? undefined : values.write(values.fill(request.details, context));
  const kept = { ...checkedRequest(title, details), execution: state.open[step] ?? 0 };
  state.requests = { ...state.requests, [step]: kept };
}

/** Checks the size of a request. It is never shortened, because approvers would decide without seeing all of it. @throws StepProblem */
export function checkedRequest(
  title: string | undefined,
  details: string | undefined,
): ApprovalRequest {
  const characters = (title?.length ?? 0) + (details?.length ?? 0);
  if (characters > REQUEST_CHARACTERS_MAX) {
    const message = `The title and details of an approval must have at most ${REQUEST_CHARACTERS_MAX} characters, got ${characters}.`;
    throw new StepProblem("payload_too_large", message);
  }
  return { title: title && storableText(title), details };
}

function dueOf(
  run: RunDraft,
  { forMs, until }: WaitAction,
  context: ExpressionContext,
): number | undefined {
  if (forMs !== undefined) return run.facts.nowMs + forMs;
  if (until === undefined) return undefined;
  const text = asText(run.values.fill(until, context));
  const read = readUntil(text);
  if (read.ms === undefined) {
    const message = `until must be an instant, got ${JSON.stringify(text)}${read.hint}`;
    throw new StepProblem("not_an_instant", message);
  }
  if (read.problem === undefined || readsLocalTimes(run.program)) return read.ms;
  throw new StepProblem("not_an_instant", `until ${read.problem}, got ${JSON.stringify(text)}`);
}

/** The time of a wait is over. A sleep succeeds. A wait for a signal fails, except in a translated workflow (`isTimeoutSuccess`). */
export function waitOver(run: RunDraft, step: number): void {
  const { action } = run.stepAt(step);
  const signal = action.kind === "wait" ? action.signal : undefined;
  if (signal === undefined || run.facts.dialect.isTimeoutSuccess)
    return succeed(run, step, undefined);
  const message = `Timed out waiting for signal ${JSON.stringify(signal)}.`;
  run.fail(step, { code: "signal_timed_out", message });
}

/** The first step that waits for a signal. */
function waitingFor(run: RunDraft, signal: string): number | undefined {
  return run.runningSteps().find((step) => {
    const { action } = run.stepAt(step);
    return action.kind === "wait" && action.signal === signal;
  });
}

/** Gives a signal to the first step that waits for it, or else buffers it. @throws RefusedChange */
export function signalled(
  run: RunDraft,
  {
    signal,
    payload,
    id,
    error,
    by,
    execution,
    executions = Infinity,
  }: Extract<RunEvent, { readonly kind: "signalled" }>,
): void {
  const approved = approvedStep(signal);
  if (isDuplicate(run, signal, id)) return;
  const waiting = waitingFor(run, signal);
  if (
    approved !== undefined &&
    (waiting === undefined || isLinkVoid(run.state, waiting, executions))
  ) {
    // Without a waiting step, the decision would be confirmed to the approver and buffered, although `startWait` takes no approval from the
    // buffer. A void link is from before a reset, restart or new iteration (`executions` is the run's count when the link was made), and
    // would decide a request that its holder has not seen. `findApproval` refuses most such links, but takes no lock. Only this check
    // catches a reset of the step since then.
    throw new RefusedChange(`Step ${approved} is not awaiting approval.`);
  }
  // The sender names the execution that it has seen waiting. The step may have asked something else since.
  if (execution !== undefined && run.state.open[waiting ?? -1] !== execution)
    throw new RefusedChange(
      "The step has made another request since. Reload it before you decide.",
    );
  remember(run, id);
  if (waiting === undefined) {
    // A signal with an error, which only a compatibility API sends, is meant to fail a step that waits at this moment. It is dropped, so that
    // it cannot fail a later one.
    return error === undefined ? buffer(run, signal, payload) : undefined;
  }
  const step = run.stepAt(waiting);
  const approval = approvalOf(step);
  requireApprover(step.name, approval?.approvers, by);
  if (error !== undefined) return failAttempt(run, waiting, error, JSON.stringify(payload));
  const decision = approval && readDecision(payload);
  const request = requestOf(run.state, waiting);
  const recorded = decision && by && { ...decision, by: by.name, ...(request && { request }) };
  if (decision?.isApproved !== false)
    return receive(run, waiting, { payload: JSON.stringify(payload), request, decision: recorded });
  run.fail(waiting, rejectionOf(decision.comment));
  if (recorded) run.record(waiting, recorded);
}

function receive(run: RunDraft, step: number, received: Received): void {
  keepReceived(run, step, received);
  succeed(run, step, received.payload);
  if (received.decision) run.record(step, received.decision);
}

/** Whether the run has received a signal with this id before. @throws RefusedChange if the duplicate is a decision about an approval */
export function isDuplicate(
  { state }: Pick<RunDraft, "state">,
  signal: string,
  id: string | undefined,
): boolean {
  if (id === undefined || !state.signalIds.includes(id)) return false;
  if (approvedStep(signal) === undefined) return true;
  throw new RefusedChange("This decision has already been recorded.");
}

/** The error of an approval that was rejected. */
export function rejectionOf(comment: string): JobError {
  return { code: "rejected", message: `It was rejected${comment === "" ? "." : `: ${comment}`}` };
}

/** Records the id of a signal for deduplication. */
export function remember({ state }: Pick<RunDraft, "state">, id: string | undefined): void {
  if (id !== undefined && state.signalIds.push(id) > KEPT_SIGNALS_MAX) state.signalIds.shift();
}

/** The buffered payloads of a signal. */
export function bufferOf({ signals }: RunState, signal: string): unknown[] {
  return Object.hasOwn(signals, signal) ? (signals[signal] ?? []) : [];
}

/** @throws RefusedChange */
export function buffer({ state }: Pick<RunDraft, "state">, signal: string, payload: unknown): void {
  const kept = bufferOf(state, signal);
  if (kept.length >= KEPT_SIGNALS_MAX) {
    throw new RefusedChange(
      `${KEPT_SIGNALS_MAX} signals ${JSON.stringify(signal)} are already buffered.`,
    );
  }
  state.signals = { ...state.signals, [signal]: [...kept, payload] };
  if (JSON.stringify(state.signals).length > RUN_SIGNALS_CHARACTERS_MAX) {
    const most = `at most ${RUN_SIGNALS_CHARACTERS_MAX} characters`;
    throw new RefusedChange(`Buffered signals must have ${most} together, in names and payloads.`);
  }
}

/** Takes the first signal of a name out of the buffer. */
export function handed(
  { state }: Pick<RunDraft, "state">,
  signal: string,
): { readonly payload: unknown } | undefined {
  const kept = bufferOf(state, signal);
  if (kept.length <= 1) delete state.signals[signal];
  return kept.length === 0 ? undefined : { payload: kept.shift() };
}
