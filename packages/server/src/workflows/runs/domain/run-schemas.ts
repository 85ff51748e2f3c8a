/**
 * The public schemas of workflows, runs and steps. The REST JSON follows from them, so a change here changes the API. run-view.ts has
 * their types.
 */
import { ANSWERS, DANGERS } from "@baton/sdk/internal";
import { Type } from "typebox";

import {
  instant,
  jsonText,
  optional,
  refTo,
  resource,
  withDefault,
  type View,
} from "../../../base/schema.ts";
import { JobError } from "../../../engine/jobs/domain/job-view.ts";
import { RETRY_ACTIONS } from "./retry-plan.ts";
import { STEP_STATES } from "./run-state.ts";
import { RUN_ACTIVITIES, RUN_STATES } from "./shown-states.ts";
import { UNRESOLVED_REASONS } from "./unresolved.ts";

/** The kinds of steps, for display. */
export const STEP_KINDS = [
  "job",
  "run",
  "each",
  "group",
  "switch",
  "loop",
  "wait",
  "approval",
  "set",
  "end",
  "pass",
  "step",
] as const;

export const Workflow = resource(
  {
    name: Type.String(),
    version: Type.Integer(),
    createdAt: instant(),
    definition: Type.Unknown({ description: "As it was sent." }),
  },
  { $id: "Workflow" },
);
export const WorkflowPage = resource(
  { items: Type.Array(refTo(Workflow)), nextCursor: optional(Type.String()) },
  { $id: "WorkflowPage" },
);

export const RunStateSchema = Type.Enum(RUN_STATES, { type: "string" });
export const RunActivity = Type.Enum(RUN_ACTIVITIES, {
  type: "string",
  description: "Of a run in the state running. active: it or a run below it has a job that is due.",
});
const summary = {
  id: Type.String({ format: "uuid" }),
  workflow: Type.String(),
  workflowVersion: optional(
    Type.Integer({ description: "null: the definition was sent with the run." }),
  ),
  state: RunStateSchema,
  activity: optional(RunActivity),
  startedAt: instant(),
  finishedAt: optional(instant()),
  error: optional(JobError),
  parentId: optional(Type.String({ description: "The parent run." })),
  correlationId: optional(Type.String()),
  tags: Type.Array(Type.String()),
  limitKey: optional(Type.String()),
  isWaiting: Type.Boolean({ description: "Whether the run is blocked by its concurrency limit." }),
  generation: Type.Integer({
    description: "Starts at 1 and increases with each restart or continueAsNew.",
  }),
  unresolvedCount: Type.Integer({ description: "How many steps are unresolved." }),
  pinnedVersion: optional(
    Type.String({
      description: "The code version that it is pinned to. Lists have it only for unfinished runs.",
    }),
  ),
  pause: optional(resource({ at: instant(), by: Type.String(), reason: optional(Type.String()) })),
};
export const RunEntry = resource(summary, { $id: "RunEntry" });
export const RunPage = resource(
  { items: Type.Array(refTo(RunEntry)), nextCursor: optional(Type.String()) },
  { $id: "RunPage" },
);

export const StepApprovers = resource(
  {
    names: withDefault(Type.Array(Type.String()), []),
    roles: withDefault(Type.Array(Type.String()), []),
  },
  { description: "Of an approval that names who may decide." },
);

export const requestFields = {
  title: optional(Type.String({ description: "What an approval asks." })),
  details: optional(Type.String({ description: "What its approvers should know, as JSON text." })),
};

export const RunStep = resource(
  {
    name: Type.String(),
    kind: Type.Enum(STEP_KINDS, { type: "string" }),
    needs: Type.Array(Type.String()),
    block: optional(Type.String({ description: "The enclosing step." })),
    case: optional(Type.String()),
    isFinally: Type.Boolean(),
    compensates: optional(
      Type.String({ description: "Of a compensation: the step that it undoes." }),
    ),
    state: Type.Enum(STEP_STATES, { type: "string" }),
    startedAt: optional(instant()),
    finishedAt: optional(instant()),
    task: optional(Type.String()),
    jobId: optional(Type.String({ description: "Its latest job." })),
    attempt: optional(
      Type.Integer({ description: "The job's latest attempt; 0 before the first." }),
    ),
    jobStartedAt: optional(instant("When that attempt began. Before it, the job waited.")),
    action: optional(
      Type.String({
        description: "Of these steps of a function: reply, publish, send, ask, join.",
      }),
    ),
    signal: optional(Type.String({ description: "The awaited signal." })),
    dueAt: optional(instant("When the wait expires.")),
    waitsFor: optional(Type.String({ description: "The limits or the run that it waits for." })),
    childId: optional(Type.String({ description: "Its latest child run." })),
    error: optional(JobError),
    output: Type.Optional(
      Type.Unknown({
        description:
          "The payload of the signal that it waited for. In a function, any output of at most 2 KiB.",
      }),
    ),
    outputBytes: optional(
      Type.Integer({
        description: "The size of such an output that is too large. getStep returns it.",
      }),
    ),
    progress: jsonText("Of a step of a function: what its latest attempt has last reported."),
    iteration: optional(Type.Integer()),
    approvers: optional(StepApprovers),
    ...requestFields,
    execution: optional(
      Type.Integer({ description: "Of an approval that waits: send it with the decision." }),
    ),
    decision: optional(
      resource(
        {
          isApproved: Type.Boolean(),
          by: Type.String({ description: "The name of an identity, or `approval link`." }),
          at: instant(),
          comment: Type.String(),
        },
        { description: "Of an approval whose latest request was decided." },
      ),
    ),
    branches: optional(
      resource({
        count: Type.Integer(),
        started: Type.Integer(),
        running: Type.Integer(),
        failed: Type.Integer(),
        failures: Type.Array(
          resource({
            branch: Type.Integer({ description: "Zero-based item index." }),
            jobId: optional(Type.String()),
            childId: optional(Type.String({ description: "Its run." })),
          }),
          { description: "The first 20 that failed." },
        ),
      }),
    ),
  },
  { $id: "RunStep" },
);
export const WorkflowWithSteps = resource(
  {
    ...Workflow.properties,
    steps: Type.Array(refTo(RunStep), { description: "The steps in their initial state." }),
  },
  { $id: "WorkflowDetails" },
);
const Remarks = Type.Array(
  resource({
    line: Type.Integer({ description: "From 1; 0 where it has no place." }),
    column: Type.Integer(),
    message: Type.String(),
  }),
);

export const WorkflowCheck = resource(
  {
    problems: Remarks,
    warnings: Remarks,
    definition: optional(Type.String({ description: "As JSON text, if there are no problems." })),
    steps: Type.Array(refTo(RunStep), { description: "The steps in their initial state." }),
  },
  { $id: "WorkflowCheck" },
);

export const Run = resource(
  {
    ...summary,
    startsAt: optional(instant("When the first steps of a delayed run start; unset from then on.")),
    input: jsonText("Any JSON.", { default: null }),
    output: jsonText("Of a run that succeeded.", { default: null }),
    variables: Type.Record(Type.String(), Type.Unknown()),
    steps: Type.Array(refTo(RunStep), { description: "In the order of the definition." }),
    stepCount: Type.Integer({
      description: "Of all steps, also those outside the requested range.",
    }),
    unresolved: Type.Array(
      resource({
        step: Type.String(),
        reason: Type.Enum(UNRESOLVED_REASONS, {
          type: "string",
          description:
            "in_doubt: it began and has no result. not_run: a stopped function asked for it outside of ctx.cleanup.",
        }),
        idempotencyKey: optional(Type.String()),
        message: optional(
          Type.String({ description: "The error of the step or of its compensation." }),
        ),
        advice: optional(
          Type.String({
            description: "Which declaration would have settled it. Only the first 100 have it.",
          }),
        ),
        canUndo: Type.Boolean({ description: "false: it can only be dismissed." }),
      }),
      { description: "The first 1,000 steps whose effects may remain. Undo or dismiss each." },
    ),
    warnings: Type.Array(Type.String()),
    codeVersions: Type.Array(Type.String(), {
      description: "Of a function: the code versions that have added to its history, oldest first.",
    }),
    uniqueKey: optional(Type.String({ description: "The key by which messages can address it." })),
    unreadCount: optional(Type.Integer({ description: "Its unread messages, if it has any." })),
    oldestGeneration: optional(
      Type.Integer({
        description: "Of a function: the oldest of its earlier generations that can be read.",
      }),
    ),
    currentGeneration: optional(
      Type.Integer({
        description: "Set only if this is an earlier generation: the one that the run is in.",
      }),
    ),
  },
  { $id: "Run" },
);

export const RepairQuestion = resource({
  step: Type.String({
    description: "Its name, or STEP@RUN for a step of another run of the tree.",
  }),
  danger: Type.Enum(DANGERS, { type: "string" }),
  hasSucceeded: Type.Boolean({ description: "false: it is in doubt, or is running." }),
  isDiscarded: Type.Boolean({ description: "The repair resets it even if no answer says so." }),
  isRequired: Type.Boolean({
    description:
      "false: the repair needs no answer, but takes one if the effect was changed by hand.",
  }),
  idempotencyKey: optional(Type.String({ description: "The key under which it ran." })),
  answers: Type.Array(Type.Enum(ANSWERS, { type: "string" }), {
    description: "The answers that the repair can carry out.",
  }),
  answer: optional(
    Type.Enum(ANSWERS, {
      type: "string",
      description:
        "From the decisions of this call, from a dismissal, or from the step of a rerun.",
    }),
  ),
  result: optional(
    Type.Enum(["optional", "required"], {
      type: "string",
      description: "Whether the answer happened comes with a result. Absent: it takes none.",
    }),
  ),
});
export type RepairQuestionView = View<typeof RepairQuestion>;

export const RetryPlan = resource(
  {
    steps: Type.Array(
      resource({
        step: Type.String(),
        action: Type.Enum(RETRY_ACTIONS, {
          type: "string",
          description:
            "redeliver: it gets the signal, decision or value that it had. decide: the retry needs a decision about it. keep: it has happened.",
        }),
        idempotencyKey: optional(Type.String()),
        isNewKey: Type.Boolean({ description: "Its effect was undone, so it takes effect again." }),
        danger: optional(
          Type.Enum(DANGERS, { type: "string", description: "Why it needs a decision." }),
        ),
        hasSucceeded: optional(
          Type.Boolean({ description: "Of a step that needs a decision. false: it is in doubt." }),
        ),
      }),
      { description: "The first 1,000." },
    ),
    stepCount: Type.Integer({ description: "Of all planned steps." }),
    questions: Type.Array(RepairQuestion, {
      description: "The first 1,000 effects of the tree of runs, whether or not they have answers.",
    }),
    questionCount: Type.Integer({ description: "Of all effects." }),
    questionsId: Type.String({
      description: "Send it with the repair, so that the answers apply only to these questions.",
    }),
    summary: Type.String({ description: "One sentence on what runs with the given answers." }),
    isKnown: Type.Boolean({
      description:
        "false for executions of Conductor: the retry would be accepted, but its steps are not listed.",
    }),
    warnings: Type.Array(Type.String(), {
      description: "The warnings that the repair adds to the run.",
    }),
    repairCount: Type.Integer({
      description:
        "How many repairs the run has accepted. Send it with the repair, so that the repair applies at most once.",
    }),
  },
  { $id: "RetryPlan" },
);

export const RunLogEntry = resource(
  {
    step: Type.String(),
    branch: optional(Type.Integer()),
    jobId: Type.String(),
    attempt: Type.Integer(),
    at: instant(),
    level: Type.String(),
    message: Type.String(),
    fields: jsonText("An object; absent when there are none."),
  },
  { $id: "RunLogLine" },
);
export const RunLogPage = resource(
  { items: Type.Array(refTo(RunLogEntry)), nextCursor: optional(Type.String()) },
  { $id: "RunLogPage" },
);
