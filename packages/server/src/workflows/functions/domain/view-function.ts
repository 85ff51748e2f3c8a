/** The steps of a durable function as callers see them. */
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

/** The kind of their steps does not say what they do. */
const ACTIONS: ReadonlySet<RecordKind> = new Set(["reply", "publish", "send", "ask", "join"]);

/** @param task of the function */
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

function stateOf({ state }: RecordedStep, isLive: boolean): StepState {
  if (state === "succeeded" || state === "failed" || state === "skipped") return state;
  return state === "cancelled" || !isLive ? "cancelled" : "running";
}

/** The attempts of a step's code, also those before a repair. @param records of that step @param isOpen it has not ended */
export function attemptsIn(
  records: readonly StepRecord[],
  isOpen: boolean,
): readonly AttemptView[] {
  const attempts: AttemptView[] = [];
  let running: AttemptView | undefined;
  for (const { state, attempts: attempt = 0, atMs, durationMs = 0, error, waitsFor } of records) {
    if (waitsFor !== undefined) continue;
    const own = { attempt, startedAt: new Date(atMs - durationMs) };
    const finishedAt = new Date(atMs);
    const isEnd = state === "waiting" || state === "succeeded" || state === "failed";
    const isAttempt = isEnd || state === "running";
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
