/** Workflows and runs as messages. */
import type {
  Run as RunMessage,
  RunLogLine as RunLogLineMessage,
  RunStep as RunStepMessage,
  Workflow as WorkflowMessage,
} from "@baton/sdk/contract";
import type {
  RunLogLine,
  RunSummary,
  RunView,
  StepView,
  WorkflowView,
} from "../../domain/workflow/run-view.ts";
import { jobErrorMessage } from "./job-message.ts";

export function workflowMessage(workflow: WorkflowView): WorkflowMessage {
  const { name, version, createdAt, definition } = workflow;
  return { name, version, createdAt, definition: JSON.stringify(definition) };
}

/** A run with its steps. */
export function runMessage(run: RunView): RunMessage {
  return {
    ...runEntryMessage(run),
    startsAt: run.startsAt,
    input: run.input,
    output: run.output ?? (run.state === "succeeded" ? "null" : ""),
    variables: JSON.stringify(run.variables),
    steps: run.steps.map(stepMessage),
  };
}

/** A run in a list. */
export function runEntryMessage(run: RunSummary): RunMessage {
  const { pause } = run;
  return {
    id: run.id,
    workflow: run.workflow,
    workflowVersion: run.workflowVersion,
    state: run.state,
    startedAt: run.startedAt,
    finishedAt: run.finishedAt,
    error: jobErrorMessage(run.error),
    parentId: run.parentId ?? "",
    correlationId: run.correlationId ?? "",
    tags: [...run.tags],
    pause: pause && { at: pause.at, by: pause.by, reason: pause.reason ?? "" },
    limitKey: run.limitKey ?? "",
    isWaiting: run.isWaiting,
    generation: run.generation,
    startsAt: undefined,
    input: "",
    output: "",
    variables: "",
    steps: [],
  };
}

export function runLogLineMessage({ step, branch, jobId, ...line }: RunLogLine): RunLogLineMessage {
  return { step, branch, jobId, line: { ...line, fields: Buffer.from(line.fields ?? "") } };
}

function stepMessage(step: StepView): RunStepMessage {
  return {
    name: step.name,
    kind: step.kind,
    needs: [...step.needs],
    block: step.block ?? "",
    case: step.case ?? "",
    isFinally: step.isFinally,
    compensates: step.compensates ?? "",
    state: step.state,
    startedAt: step.startedAt,
    finishedAt: step.finishedAt,
    task: step.task ?? "",
    jobId: step.jobId ?? "",
    childId: step.childId ?? "",
    error: jobErrorMessage(step.error),
    iteration: step.iteration,
    branches: step.branches,
  };
}
