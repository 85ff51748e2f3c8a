/** Converts the wire messages of workflows and runs to the SDK's views. */
import { BatonError } from "../base/errors.ts";
import { toView } from "../base/view.ts";
import type * as wire from "../gen/baton/v1/workflow.ts";
import {
  oneOf,
  parseTrusted,
  present,
  toAttempt,
  toJobError,
  toLogLine,
  type ParseJson,
} from "../jobs/from-wire.ts";
import type {
  Run,
  RunActivity,
  RunLogLine,
  RunState,
  RunStep,
  RunSummary,
  StepDetails,
  StepState,
  WorkflowView,
} from "./workflow-views.ts";

const RUN_STATES: readonly RunState[] = ["running", "succeeded", "failed", "cancelled"];
const ACTIVITIES: readonly RunActivity[] = ["active", "waiting", "paused", "stopping"];
const STEP_STATES: readonly StepState[] = [
  "pending",
  "running",
  "succeeded",
  "failed",
  "ignored",
  "skipped",
  "blocked",
  "cancelled",
];

export function toWorkflowView(
  workflow: wire.Workflow | undefined,
  parse?: ParseJson,
): WorkflowView {
  const { name = "", version = 0, createdAt = new Date(0), definition = "" } = workflow ?? {};
  return { name, version, createdAt, definition: parseTrusted(definition, "definition", parse) };
}

export function toRunSummary(run: wire.Run): RunSummary {
  const { pause } = run;
  return {
    id: run.id,
    workflow: run.workflow,
    workflowVersion: run.workflowVersion,
    state: oneOf(RUN_STATES, run.state, "run state"),
    activity: ACTIVITIES.find((one) => one === run.activity),
    startedAt: run.startedAt ?? new Date(0),
    finishedAt: run.finishedAt,
    error: toJobError(run.error),
    parentId: present(run.parentId),
    correlationId: present(run.correlationId),
    tags: run.tags,
    limitKey: present(run.limitKey),
    isWaiting: run.isWaiting,
    generation: run.generation,
    unresolvedCount: run.unresolvedCount,
    pinnedVersion: run.pinnedVersion,
    pause: pause && { ...toView(pause, "reason"), at: pause.at ?? new Date(0) },
  };
}

/** @typeParam Output what the caller knows of the run's output; trusted, not checked */
export function toRun<Output>(run: wire.Run, parse?: ParseJson): Run<Output> {
  return {
    ...toRunSummary(run),
    startsAt: run.startsAt,
    input: parseTrusted(run.input, "input", parse),
    output: run.output === "" ? undefined : parseTrusted<Output>(run.output, "output", parse),
    variables: parseTrusted(run.variables, "variables", parse),
    steps: run.steps.map((step) => toRunStep(step, parse)),
    stepCount: run.stepCount,
    unresolved: run.unresolved.map((step) => toView(step)),
    warnings: run.warnings,
    uniqueKey: run.uniqueKey,
    unreadCount: run.unreadCount,
    codeVersions: run.codeVersions,
    oldestGeneration: run.oldestGeneration,
    currentGeneration: run.currentGeneration,
  };
}

export function toRunLogLine(
  { step, branch, jobId, line }: wire.RunLogLine,
  parse?: ParseJson,
): RunLogLine {
  if (line === undefined)
    throw new BatonError("internal", "the server sent a log line without text");
  return { ...toLogLine(line, parse), step, branch, jobId };
}

export function toStepDetails<Output>(
  step: wire.StepDetails,
  parse?: ParseJson,
): StepDetails<Output> {
  const output = step.output.toString();
  return {
    name: step.name,
    state: oneOf(STEP_STATES, step.state, "step state"),
    error: toJobError(step.error),
    attempts: step.attempts.map(toAttempt),
    output: output === "" ? undefined : parseTrusted<Output>(output, "output", parse),
  };
}

function toRunStep(step: wire.RunStep, parse: ParseJson | undefined): RunStep {
  return {
    ...toView(step, "block", "case", "compensates", "task", "jobId", "childId"),
    progress: step.progress && parseTrusted(step.progress, "progress", parse),
    state: oneOf(STEP_STATES, step.state, "step state"),
    error: toJobError(step.error),
  };
}
