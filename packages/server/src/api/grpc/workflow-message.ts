/** Workflows and runs as messages. */
import {
  Run as RunMessage,
  type RunLogLine as RunLogLineMessage,
  type Workflow as WorkflowMessage,
} from "@baton/sdk/contract";
import { unescapeOpaque } from "@baton/sdk/internal";
import type {
  RunLogLine,
  RunSummary,
  RunView,
  WorkflowView,
} from "../../workflows/runs/domain/run-view.ts";
import { toMessage } from "./serve.ts";

export function workflowMessage(workflow: WorkflowView): WorkflowMessage {
  const { name, version, createdAt, definition } = workflow;
  return { name, version, createdAt, definition: unescapeOpaque(JSON.stringify(definition)) };
}

/** A run with its steps. */
export function runMessage(run: RunView): RunMessage {
  const output = run.output ?? (run.state === "succeeded" ? "null" : "");
  const steps = run.steps.map((step) => ({
    ...step,
    progress: step.progress === undefined ? undefined : Buffer.from(step.progress),
  }));
  return toMessage(RunMessage, { ...run, output, steps, variables: JSON.stringify(run.variables) });
}

/** A run in a list. */
export function runEntryMessage(run: RunSummary): RunMessage {
  return toMessage(RunMessage, { ...run, input: "", output: "", variables: "", steps: [] });
}

export function runLogLineMessage({ step, branch, jobId, ...line }: RunLogLine): RunLogLineMessage {
  return { step, branch, jobId, line: { ...line, fields: Buffer.from(line.fields ?? "") } };
}
