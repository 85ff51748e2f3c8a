/**
 * Turns the history of a durable function into what the API and the dashboard show: its steps, the attempts of one step, and its failures
 * and approvals. The views have the same shape as those of a graph. No decision depends on them.
 */
import { readJson } from "../../../base/json/exact-json.ts";
import type { AttemptView } from "../../../engine/jobs/domain/job-view.ts";
import { unpackStep, FUNCTION_NAME } from "../../definitions/domain/program.ts";
import type { RunHistoryEntryView } from "../../runs/domain/run-history.ts";
import type { StepState } from "../../runs/domain/run-state.ts";
import type { RunSummary, StepKind, StepView } from "../../runs/domain/run-view.ts";
import type { StepJob } from "../../graphs/domain/view-steps.ts";
import { waitsOf, type FunctionState } from "./function-state.ts";
import {
  isMarker,
  isFinal,
  stepsOf,
  type RecordedStep,
  type RecordKind,
  type StepRecord,
} from "./history.ts";

/** The kind of graph step that each kind of record is shown as. Undefined ones are not shown. */
const KINDS: Readonly<Record<RecordKind, StepKind | undefined>> = {
  step: "step",
  task: "job",
  workflow: "run",
  sleep: "wait",
  signal: "wait",
  approval: "approval",
  race: "pass",
  now: "pass",
  random: "pass",
  uuid: "pass",
  reply: "pass",
  publish: "pass",
  send: "wait",
  ask: "wait",
  join: "wait",
  stop: undefined,
  failure: undefined,
};

/** These are shown as a plain `pass` or `wait`, so the view names what they do in `action`. */
const ACTIONS: ReadonlySet<RecordKind> = new Set(["reply", "publish", "send", "ask", "join"]);

/**
 * The steps of a run, after a first entry for the function's own job. A step `needs` the step whose result made the code create it.
 *
 * @param task the task of the function's own jobs
 */
export function viewFunction(
  run: Pick<RunSummary, "state" | "error">,
  task: string | undefined,
  own: FunctionState | undefined,
  { records, jobs }: { readonly records: readonly StepRecord[]; readonly jobs: readonly StepJob[] },
): readonly StepView[] {
  const jobsById = new Map(jobs.map((job) => [job.id, job]));
  const steps = [...stepsOf(records).values()].filter(
    ({ kind, name }) => KINDS[kind] !== undefined && !isMarker(name),
  );
  const names = new Map(steps.map(({ number, name }) => [number, name]));
  const waits = new Map(waitsOf(own).map(([step, wait]) => [wait.name, { step, ...wait }]));
  const whole: StepView = {
    ...{ name: FUNCTION_NAME, kind: "job", needs: [], isFinally: false, task, jobId: own?.jobId },
    state: run.state === "running" && own?.job === undefined ? "pending" : run.state,
    error: run.error,
  };
  const views = steps.map((step): StepView => {
    const { name, kind, target, atMs, decision, dueMs } = step;
    const wait = waits.get(name);
    const workId = step.workId ?? wait?.workId;
    const job = jobsById.get(workId ?? "");
    const before = names.get(step.after ?? 0);
    return {
      name,
      kind: KINDS[kind] ?? "pass",
      action: ACTIONS.has(kind) ? kind : undefined,
      needs: before === undefined ? [] : [before],
      isFinally: step.compensates !== undefined,
      compensates: step.compensates,
      state: stateOf(step, run.state === "running"),
      startedAt: new Date(step.startedMs),
      finishedAt: isFinal(step) ? new Date(atMs) : undefined,
      task: kind === "task" ? target : undefined,
      jobId: kind === "task" ? workId : undefined,
      childId: kind === "workflow" ? workId : undefined,
      attempt: job?.attempt ?? step.attempts,
      jobStartedAt: job?.startedAt,
      signal: kind === "signal" ? target : undefined,
      waitsFor: wait?.waitsFor,
      dueAt: wait?.dueMs !== undefined && dueMs !== undefined ? new Date(dueMs) : undefined,
      error: step.error,
      output: step.output === undefined ? undefined : readJson(step.output),
      outputBytes: step.outputBytes,
      approvers: step.approvers,
      title: step.title,
      details: step.details,
      execution:
        kind === "approval" && wait !== undefined ? unpackStep(wait.step).execution : undefined,
      decision: decision && { ...decision, at: new Date(atMs) },
    };
  });
  return [whole, ...views];
}

/** A step that has no final record when its run has ended is shown as cancelled, because it would otherwise seem to run for ever. */
function stateOf({ state }: RecordedStep, isLive: boolean): StepState {
  if (state === "succeeded" || state === "failed" || state === "skipped") return state;
  return state === "cancelled" || !isLive ? "cancelled" : "running";
}

/**
 * The attempts of a step's code, including those before a repair.
 *
 * @param records the records of that step
 * @param isOpen the step has not ended
 */
export function attemptsIn(
  records: readonly StepRecord[],
  isOpen: boolean,
): readonly AttemptView[] {
  const attempts: AttemptView[] = [];
  let running: AttemptView | undefined;
  for (const { state, attempts: attempt = 0, atMs, durationMs = 0, error, waitsFor } of records) {
    // Waiting for permits is no attempt.
    if (waitsFor !== undefined) continue;
    const own = { attempt, startedAt: new Date(atMs - durationMs) };
    const finishedAt = new Date(atMs);
    // `waiting` ends an attempt that is followed by another: a retry if it has an error, and otherwise a snooze.
    const isEnd = state === "waiting" || state === "succeeded" || state === "failed";
    const isAttempt = isEnd || state === "running";
    // The running attempt has no record of its end, and would otherwise be missing from the list. If another attempt follows, its worker
    // was lost. If any other record follows, it was cancelled.
    if (running !== undefined && (!isAttempt || running.attempt !== attempt))
      attempts.push({ ...running, finishedAt, outcome: isAttempt ? "lost" : "cancelled" });
    running = state === "running" ? own : undefined;
    const retried = error === undefined ? "snoozed" : "retry";
    if (isEnd)
      attempts.push({ ...own, finishedAt, error, outcome: state === "waiting" ? retried : state });
  }
  if (running !== undefined) attempts.push(isOpen ? running : { ...running, outcome: "cancelled" });
  return attempts;
}

/** The failures and decisions in a history, also those that a repair has discarded. */
export function incidentsIn(records: readonly StepRecord[]): readonly RunHistoryEntryView[] {
  const asked = new Map<string, StepRecord>();
  return records.flatMap((record): RunHistoryEntryView[] => {
    const { name, kind, state, decision, error, workId } = record;
    const entry = { at: new Date(record.atMs), step: name, isEdited: false };
    // The record of a decision lacks the title and details, which are in the request before it.
    if (state === "waiting") asked.set(name, record);
    if (decision !== undefined) {
      const { title, details } = asked.get(name) ?? {};
      const { isApproved, by, comment } = decision;
      return [
        {
          ...entry,
          title,
          details,
          kind: isApproved ? "approved" : "rejected",
          by,
          comment: comment || undefined,
        },
      ];
    }
    if (state !== "failed" || (isMarker(name) && KINDS[kind] !== undefined)) return [];
    return [
      {
        ...entry,
        kind: "failed",
        jobId: kind === "task" ? workId : undefined,
        reason: error?.message,
      },
    ];
  });
}
