/** Workflows and runs as REST shows and takes them. */
import { Type } from "@fastify/type-provider-typebox";
import { STEP_STATES } from "../../domain/workflow/run-state.ts";
import {
  RUN_STATES,
  STEP_KINDS,
  type RunLogLine as LogLineView,
  type RunSummary,
  type RunView,
  type StepView,
  type WorkflowDetails as WorkflowDetailsView,
  type WorkflowView,
} from "../../domain/workflow/run-view.ts";
import { NotifyNames } from "./channels.ts";
import { Instant, instantJson, withJsonMembers } from "./job-json.ts";
import { optional, orNull, refTo } from "./optional.ts";

const JobError = Type.Object({ code: Type.String(), message: Type.String() });

/** Steps are checked by the operation, which tells everything that is wrong with them at once. */
export const WorkflowBody = Type.Object(
  {
    name: optional(Type.String({ description: "Must equal the name in the path." })),
    description: optional(Type.String()),
    inputSchema: Type.Optional(Type.Unknown({ description: "JSON Schema of the input." })),
    variables: Type.Optional(Type.Unknown({ description: "Initial values, by name." })),
    steps: Type.Unknown({ description: "By name. See docs/workflows.md." }),
    finally: Type.Optional(
      Type.Unknown({
        description: "Cleanup steps that run last, also after a failure or cancellation.",
      }),
    ),
    output: Type.Optional(Type.Unknown({ description: "Default: the output of the last step." })),
    timeoutMs: optional(Type.Integer({ description: "Run timeout in milliseconds." })),
    notify: NotifyNames,
    failFast: optional(Type.Boolean({ description: "The first failure stops all other steps." })),
    limit: Type.Optional(
      Type.Unknown({
        description:
          "At most `count` of its runs run at the same time; with a `key`, such as `${input.customer}`, at most `count` for each value. " +
          "`whenFull` says what happens to others.",
      }),
    ),
    onFailure: optional(Type.String({ description: "The workflow that runs after a failure." })),
  },
  { additionalProperties: false },
);

export const Workflow = Type.Object(
  {
    name: Type.String(),
    version: Type.Integer(),
    createdAt: Instant,
    definition: Type.Unknown({ description: "As it was sent." }),
  },
  { $id: "Workflow" },
);
export const WorkflowPage = Type.Object(
  { items: Type.Array(refTo(Workflow)), nextCursor: orNull(Type.String()) },
  { $id: "WorkflowPage" },
);

export const RunState = Type.Enum(RUN_STATES, { type: "string" });
const summary = {
  id: Type.String({ format: "uuid" }),
  workflow: Type.String(),
  workflowVersion: orNull(
    Type.Integer({ description: "null: the definition was sent with the run." }),
  ),
  state: RunState,
  startedAt: Instant,
  finishedAt: orNull(Instant),
  error: orNull(JobError),
  parentId: orNull(Type.String({ description: "The parent run." })),
  correlationId: orNull(Type.String()),
  tags: Type.Array(Type.String()),
  limitKey: orNull(Type.String()),
  isWaiting: Type.Boolean({ description: "Whether the run is blocked by its concurrency limit." }),
  generation: Type.Integer({ description: "Starts at 1 and increases with each restart." }),
  pause: orNull(Type.Object({ at: Instant, by: Type.String(), reason: orNull(Type.String()) })),
};
export const RunEntry = Type.Object(summary, { $id: "RunEntry" });
export const RunPage = Type.Object(
  { items: Type.Array(refTo(RunEntry)), nextCursor: orNull(Type.String()) },
  { $id: "RunPage" },
);

export const RunStep = Type.Object(
  {
    name: Type.String(),
    kind: Type.Enum(STEP_KINDS, { type: "string" }),
    needs: Type.Array(Type.String()),
    block: orNull(Type.String({ description: "The enclosing step." })),
    case: orNull(Type.String()),
    isFinally: Type.Boolean(),
    compensates: orNull(
      Type.String({ description: "Of a compensation: the step that it undoes." }),
    ),
    state: Type.Enum(STEP_STATES, { type: "string" }),
    startedAt: orNull(Instant),
    finishedAt: orNull(Instant),
    task: orNull(Type.String()),
    jobId: orNull(Type.String({ description: "Its latest job." })),
    attempt: orNull(Type.Integer({ description: "The job's latest attempt; 0 before the first." })),
    jobStartedAt: orNull(
      Type.String({
        format: "date-time",
        description: "When that attempt began. Before it, the job waited.",
      }),
    ),
    signal: orNull(Type.String({ description: "The awaited signal." })),
    dueAt: orNull(Type.String({ format: "date-time", description: "When the wait expires." })),
    childId: orNull(Type.String({ description: "Its latest child run." })),
    error: orNull(JobError),
    iteration: orNull(Type.Integer()),
    approvers: orNull(
      Type.Object(
        { names: Type.Array(Type.String()), roles: Type.Array(Type.String()) },
        { description: "Of an approval that names who may decide." },
      ),
    ),
    decision: orNull(
      Type.Object(
        {
          isApproved: Type.Boolean(),
          by: Type.String({ description: "The name of an identity, or `approval link`." }),
          at: Instant,
          comment: Type.String(),
        },
        { description: "Of an approval whose latest request was decided." },
      ),
    ),
    branches: orNull(
      Type.Object({
        count: Type.Integer(),
        started: Type.Integer(),
        running: Type.Integer(),
        failed: Type.Integer(),
        failures: Type.Array(
          Type.Object({
            branch: Type.Integer({ description: "Zero-based item index." }),
            jobId: orNull(Type.String()),
            childId: orNull(Type.String({ description: "Its run." })),
          }),
          { description: "The first 20 that failed." },
        ),
      }),
    ),
  },
  { $id: "RunStep" },
);
export const WorkflowDetails = Type.Object(
  {
    ...Workflow.properties,
    steps: Type.Array(refTo(RunStep), { description: "The steps in their initial state." }),
  },
  { $id: "WorkflowDetails" },
);
export const Run = Type.Object(
  {
    ...summary,
    startsAt: orNull(
      Type.String({
        format: "date-time",
        description: "When the first steps of a delayed run start; unset from then on.",
      }),
    ),
    input: Type.Unknown(),
    output: Type.Unknown(),
    variables: Type.Record(Type.String(), Type.Unknown()),
    steps: Type.Array(refTo(RunStep), { description: "In the order of the definition." }),
  },
  { $id: "Run" },
);

export const RunLogLine = Type.Object(
  {
    step: Type.String(),
    branch: orNull(Type.Integer()),
    jobId: Type.String(),
    attempt: Type.Integer(),
    at: Instant,
    level: Type.String(),
    message: Type.String(),
    fields: Type.Optional(Type.Unknown()),
  },
  { $id: "RunLogLine" },
);
export const RunLogPage = Type.Object(
  { items: Type.Array(refTo(RunLogLine)), nextCursor: orNull(Type.String()) },
  { $id: "RunLogPage" },
);

export function runLogLineJson({ fields, at, branch, ...line }: LogLineView): string {
  return withJsonMembers({ ...line, at: at.toISOString(), branch: branch ?? null }, { fields });
}

export function workflowJson({ name, version, createdAt, definition }: WorkflowView): object {
  return { name, version, createdAt: createdAt.toISOString(), definition };
}

export function runEntryJson(run: RunSummary): object {
  const { pause } = run;
  return {
    id: run.id,
    workflow: run.workflow,
    workflowVersion: run.workflowVersion ?? null,
    state: run.state,
    startedAt: run.startedAt.toISOString(),
    finishedAt: instantJson(run.finishedAt),
    error: run.error ?? null,
    parentId: run.parentId ?? null,
    correlationId: run.correlationId ?? null,
    tags: run.tags,
    limitKey: run.limitKey ?? null,
    isWaiting: run.isWaiting,
    generation: run.generation,
    pause: pause
      ? { at: pause.at.toISOString(), by: pause.by, reason: pause.reason ?? null }
      : null,
  };
}

export function workflowDetailsJson({ steps, ...workflow }: WorkflowDetailsView): object {
  return { ...workflowJson(workflow), steps: steps.map(stepJson) };
}

/** Text: the input and the output are sent as they came. */
export function runJson(run: RunView): string {
  const { variables, steps, input, output = "null" } = run;
  const members = {
    ...runEntryJson(run),
    startsAt: instantJson(run.startsAt),
    variables,
    steps: steps.map(stepJson),
  };
  return withJsonMembers(members, { input, output });
}

function stepJson(step: StepView): object {
  return {
    ...step,
    block: step.block ?? null,
    case: step.case ?? null,
    compensates: step.compensates ?? null,
    startedAt: instantJson(step.startedAt),
    finishedAt: instantJson(step.finishedAt),
    task: step.task ?? null,
    jobId: step.jobId ?? null,
    attempt: step.attempt ?? null,
    jobStartedAt: instantJson(step.jobStartedAt),
    signal: step.signal ?? null,
    dueAt: instantJson(step.dueAt),
    childId: step.childId ?? null,
    error: step.error ?? null,
    iteration: step.iteration ?? null,
    approvers: step.approvers ? { names: [], roles: [], ...step.approvers } : null,
    decision: step.decision ? { ...step.decision, at: instantJson(step.decision.at) } : null,
    branches: step.branches
      ? {
          ...step.branches,
          failures: step.branches.failures.map(({ branch, jobId, childId }) => ({
            branch,
            jobId: jobId ?? null,
            childId: childId ?? null,
          })),
        }
      : null,
  };
}
