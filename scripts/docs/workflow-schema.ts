/** The JSON Schema of workflow files. The server checks more, such as references and which fields go together. */
import { z } from "zod";

import type {
  STEP_FIELDS,
  WORKFLOW_FIELDS,
} from "../../packages/server/src/workflows/domain/read-definition.ts";

const text = (description: string): z.ZodType => z.string().describe(description);
const flag = (description: string): z.ZodType => z.boolean().describe(description);
const count = (description: string): z.ZodType => z.int().describe(description);
const template = (description: string): z.ZodType => z.unknown().describe(description);
const object = (description: string): z.ZodType => z.looseObject({}).describe(description);
const texts = (description: string): z.ZodType => z.array(z.string()).describe(description);
const closed = (fields: z.ZodRawShape, description: string): z.ZodType =>
  z.strictObject(fields).partial().describe(description);
const labels = z.record(z.string(), z.string());
const translated = z
  .unknown()
  .meta({ description: "Only for translated workflows.", deprecated: true });

const Steps: z.ZodType = z.lazy(() => z.record(z.string(), Step));

/** A field that the reader gains does not compile until it is here. */
const STEP: Readonly<Record<(typeof STEP_FIELDS)[number], z.ZodType>> = {
  task: text("Runs a job of this task."),
  script: text("JavaScript that computes the output; it sees input."),
  jq: text("A jq filter that is applied to input."),
  http: object("The input of the built-in task http."),
  container: object("The input of the built-in task container."),
  workflow: text("Starts a run of this workflow."),
  steps: Steps,
  switch: template("The value that selects one of the cases."),
  cases: z.record(z.string(), Steps).describe("Steps by value; default for all others."),
  loop: closed(
    {
      items: template("A list with one iteration for each item."),
      while: text("An expression."),
      iterationsMax: count("Default: 1,000."),
      keptMax: count("Iterations whose outputs are kept."),
      outputs: translated,
    },
    "Repeats steps.",
  ),
  wait: closed(
    {
      forMs: count("A duration."),
      until: text("RFC 3339 with an offset, or a template."),
      signal: text("The name of a signal."),
    },
    "Waits for a time or a signal.",
  ),
  approval: closed(
    {
      timeoutMs: count("Until the step fails."),
      approvers: closed({ names: texts("People."), roles: texts("Roles.") }, "Who may decide."),
      title: z.string().describe("What approvers are asked. A template."),
      details: z.unknown().describe("What approvers should know. A template."),
    },
    "Waits until a person decides.",
  ),
  set: object("Sets variables of the run."),
  end: closed(
    {
      state: z.enum(["succeeded", "failed", "cancelled"]),
      output: template("Of the run."),
      reason: z.string(),
    },
    "Ends the run.",
  ),
  pass: template("Gives this output."),
  needs: z.union([z.string(), z.array(z.string())]).describe("Steps that must end first."),
  needsAny: flag("Starts when the first of needs has succeeded."),
  when: z.enum(["succeeded", "ended", "failed"]).describe("How the steps before it must end."),
  if: text("An expression; the step is skipped when it is false."),
  optional: flag("Its failure does not fail the run."),
  compensate: z.lazy(() => Step),
  input: template("Of the job or workflow."),
  workflowVersion: count("Default: the latest."),
  detached: flag("Nothing waits for the end of the workflow."),
  each: template("A list; the step runs once for each item."),
  parallelMax: count("Branches that run at the same time."),
  failuresMax: count("Branches that may fail."),
  queue: text("Of the job."),
  priority: count("-100 to 100, higher first."),
  maxAttempts: count("Failed attempts until the step fails."),
  retry: closed(
    {
      strategy: z.enum(["fixed", "linear", "exponential"]),
      baseMs: count("First delay."),
      maxMs: count("Longest delay."),
      jitter: z.enum(["full", "none"]),
      isTimeoutFatal: translated,
    },
    "Delays between attempts.",
  ),
  attemptTimeoutMs: count("Time limit of one attempt."),
  queueTimeoutMs: count("Time limit until the first attempt starts."),
  deadlineMs: count("Time limit of the job, retries included."),
  heartbeatTimeoutMs: count("Longest time between two heartbeats."),
  cancelGraceMs: count("How long a handler may take to stop."),
  delayMs: count("Delay before the job may start."),
  tags: texts("Of the job."),
  requires: labels.describe("Labels that the worker must have."),
  prefers: labels.describe("Labels of preferred workers."),
  slots: count("Slots that the job takes."),
  workflowVersionFrom: translated,
  compute: translated,
  onDemand: translated,
  setFrom: translated,
  definition: translated,
  definitionFrom: translated,
  optionalIf: translated,
  outputAs: translated,
  attempts: translated,
  queues: translated,
  optionsFrom: translated,
  permissive: translated,
};
const Step: z.ZodType = z.strictObject(STEP).partial();

const WORKFLOW: Readonly<Record<(typeof WORKFLOW_FIELDS)[number], z.ZodType>> = {
  name: z.string(),
  description: z.string(),
  inputSchema: template("JSON Schema of the input."),
  variables: object("Their values at the start."),
  steps: Steps,
  function: object(
    "Of a durable function, in place of steps: the task whose jobs run it. The SDK writes it.",
  ),
  finally: Steps,
  output: template("Default: the output of the last step."),
  timeoutMs: count("Time limit of a run."),
  failFast: flag("The first failure stops all other steps."),
  limit: closed(
    {
      count: z.int(),
      key: text("A template."),
      whenFull: z.enum(["wait", "refuse", "drop", "replace"]),
    },
    "How many runs run at the same time.",
  ),
  notify: texts("Channels that are told when a run fails."),
  onFailure: text("A workflow that is started when a run fails."),
  onFailureInput: translated,
  onFailureCompute: translated,
  dialect: translated,
  origin: translated,
};

export const WorkflowFile = z
  .strictObject(WORKFLOW)
  .partial()
  .extend({ name: z.string(), steps: Steps });
