/**
 * The fields of a definition, as people write them in JSON or YAML. `read-definition.ts` checks which of them go together, and
 * `compile-workflow.ts` makes a program.
 *
 * Never reorder the fields. A definition is stored with its fields in this order, and is compared with stored versions as text. With
 * another order, an unchanged definition would be saved as a new version.
 */
import { JOB_OPTIONS, optionsAt } from "@baton/sdk/internal";
import { z } from "zod";

import * as limits from "../../../base/limits.ts";
import { checkWorkName } from "../../../base/names.ts";
import { mustBe } from "../../../base/shape/read-shape.ts";
import * as shape from "../../../base/shape/shapes.ts";
import { INSTANT_EXAMPLES } from "../../../base/time/instant.ts";
import { optionShapes } from "../../../engine/jobs/domain/option-shapes.ts";
import { WHEN_FULL } from "../../../engine/limits/domain/when-full.ts";
import { COMPUTATION_NAMES, KEY_ON_FAILURE, STEP_CONDITIONS, SYSTEM_TYPES } from "./program.ts";
import { readUntil } from "./read-until.ts";

const { anyObject, anything, fields, flag, integer, needsOneOf, oneOf, optional, text } = shape;

const ITERATIONS_MAX = 100_000;
const KEPT_ITERATIONS_MAX = 100;
const BRANCHES_MAX = 100_000;

/** Unlike zod's own inference, this allows types that contain themselves. */
type Given<Shape> = { readonly [Name in keyof Shape]?: z.output<Shape[Name]> | undefined };

export interface WorkflowDefinition extends Given<typeof WORKFLOW_FIELDS> {
  readonly name: string;
  readonly steps: StepDefinitions;
}

export type StepDefinitions = Readonly<Record<string, StepDefinition>>;

/** Has exactly one member that says what the step does. */
export interface StepDefinition extends Given<typeof STEP_FIELDS> {}

// Placeholders that give the nested fields their position and type. `read-definition.ts` replaces them with schemas that bound the depth.
const NestedSteps: z.ZodType<StepDefinitions> = z.never();
const NestedCases: z.ZodType<Readonly<Record<string, StepDefinitions>>> = z.never();
const NestedStep: z.ZodType<StepDefinition> = z.never();
const NestedWorkflow: z.ZodType<WorkflowDefinition> = z.never();

const Loop = fields(
  optional({
    items: anything.describe("A list with one iteration for each item."),
    while: text.describe("An expression."),
    iterationsMax: integer(1, ITERATIONS_MAX).describe("Default: 1,000."),
    keptMax: integer(0, KEPT_ITERATIONS_MAX).describe(
      "Iterations whose outputs are kept. Default: 1.",
    ),
    /**
     * A template of what is kept of each iteration. The output of the loop is then an object of these by the numbers of their
     * iterations, with `iteration`, the last number; of a loop over a list also with `loopItem` and `loopIndex`.
     */
    outputs: translated(anything),
  }),
  needsOneOf(["items", "while"], "must have items or while"),
);

/**
 * The `until` of a wait. A text that is no instant is reported, but stays in the definition that was read. Earlier releases stored such
 * workflows, and `storedBefore` must still recognise one when its worker sends it again.
 */
const WaitEnd = text.superRefine((until, context) => {
  const read = until.includes("${") ? undefined : readUntil(until);
  if (read === undefined || read.ms !== undefined) return;
  shape.refuseAt(context, [], mustBe(`an instant such as ${INSTANT_EXAMPLES}`, until) + read.hint);
});

const Wait = fields(
  optional({
    forMs: integer(0, limits.DELAY_MS_MAX).describe("A duration."),
    until: WaitEnd.describe("RFC 3339 with an offset, or a template."),
    signal: text.describe("The name of a signal."),
  }),
  needsOneOf(["forMs", "until", "signal"], "must have forMs, until or signal, got none"),
).refine((wait) => !("forMs" in wait && "until" in wait), "must have forMs or until, got both");

const ApproverNames = shape.list(
  shape.textThat("a literal name", (name) => name !== "" && !name.includes("${")),
  limits.GRANTED_NAMES_MAX,
);

const Approval = fields(
  optional({
    timeoutMs: integer(1, limits.DELAY_MS_MAX).describe("Until the step fails."),
    approvers: fields(
      optional({
        names: ApproverNames.describe("People."),
        roles: ApproverNames.describe("Roles."),
      }),
      needsOneOf(["names", "roles"], "must have names or roles"),
    ).describe("Who may decide."),
    title: text.describe("What approvers are asked. A template."),
    details: anything.describe("What approvers should know. A template."),
  }),
);

const End = fields({
  state: oneOf(["succeeded", "failed", "cancelled"]),
  output: anything.optional().describe("Of the run."),
  reason: text.optional(),
});

/** Translated workflows have one field more than the option of jobs. */
const Retry = fields({
  ...optionShapes(JOB_OPTIONS.retry.fields),
  isTimeoutFatal: translated(flag).optional(),
}).describe(JOB_OPTIONS.retry.about);

const Attempts = fields({
  count: integer(1, limits.MAX_ATTEMPTS_MAX).default(1),
  retry: Retry.default({}),
  timeoutMs: integer(0, limits.TIMEOUT_MS_MAX).default(0),
});

/** A name, or a template of one, which is checked when it is filled in. */
const TaskName = text.check(
  shape.passing((field, name) => (name.includes("${") ? undefined : checkWorkName(field, name))),
);

const StepNames: z.ZodType<string | readonly string[]> = z
  .union([text, shape.anyList(text)], shape.expecting("a name or a list of names"))
  // A name that was refused leaves a hole in the list. `flat` removes it, because the compiler also runs on a definition with problems.
  .overwrite((names) => (typeof names === "string" ? names : names.flat()));

// In stored definitions, `delayMs` is not next to the other job options, and the order of the fields must not change.
const { delayMs, ...jobOptions } = optionShapes(optionsAt("step"));

export const STEP_FIELDS = {
  needs: StepNames.describe("Steps that must end first."),
  needsAny: flag.describe("Starts when the first of needs has succeeded."),
  when: oneOf(STEP_CONDITIONS).describe("How the steps before it must end."),
  if: text.describe("An expression; the step is skipped when it is false."),
  optional: flag.describe("Its failure does not fail the run."),
  compensate: NestedStep,
  task: TaskName.describe("Runs a job of this task."),
  script: text.describe("JavaScript that computes the output; it sees input."),
  largeIntegers: oneOf(["bigint", "round"]).describe("How a script sees integers beyond 2^53."),
  jq: text.describe("A jq filter that is applied to input."),
  http: anyObject.describe("The input of the built-in task http."),
  container: anyObject.describe("The input of the built-in task container."),
  workflow: text.describe("Starts a run of this workflow."),
  workflowVersion: integer(1, 2 ** 31 - 1).describe("Default: the latest."),
  /** A template of its version, known when the step starts. */
  workflowVersionFrom: translated(text),
  /** The computation that is applied to the filled `pass` template to give the step's output. */
  compute: translated(oneOf(COMPUTATION_NAMES)),
  /** Templates by name. Only those that `compute` asks for are filled in, so they can refer to steps that have not run. */
  onDemand: translated(anyObject),
  /** An inline definition of the child `workflow`, which then need not be registered. */
  definition: NestedWorkflow,
  /** A template of Conductor's definition, translated when the step starts. */
  definitionFrom: translated(anything),
  /** The step has succeeded when the workflow has started. Its output has the `runId`. */
  detached: flag.describe("Nothing waits for the end of the workflow."),
  input: anything.describe("Of the job or workflow."),
  delayMs,
  /** Steps that belong together; with `each`, they run for each item. */
  steps: NestedSteps,
  switch: anything.describe("The value that selects one of the cases."),
  cases: NestedCases,
  loop: Loop.describe("Repeats steps."),
  wait: Wait.describe("Waits for a time or a signal."),
  approval: Approval.describe("Waits until a person decides."),
  set: anyObject.describe("Sets variables of the run."),
  /** One template that gives all variables. It replaces the content of `set`. */
  setFrom: translated(text),
  end: End.describe("Ends the run."),
  /** `pass:` alone gives null. */
  pass: anything.nullable().describe("Gives this output."),
  each: anything.describe("A list; the step runs once for each item."),
  parallelMax: integer(1, BRANCHES_MAX).describe("Branches that run at the same time."),
  failuresMax: integer(0, BRANCHES_MAX).describe("Branches that may fail."),
  /** An expression of `item`. A branch for which it is true may fail. */
  optionalIf: translated(text),
  /** Others see the job's result, or its error, as the output of this type of Conductor's tasks. */
  outputAs: translated(oneOf(SYSTEM_TYPES)),
  /** Retries and a time limit, as jobs have them. */
  attempts: translated(Attempts),
  /** Queues by task, in place of those that this run hands on. */
  queues: translated(shape.record(shape.plainName)),
  /** A template of Conductor's task, whose retries and timeouts the job of an item gets. */
  optionsFrom: translated(text),
  /** Its failure stops only the steps behind it that have a `when`, and fails its block at the end. */
  permissive: translated(flag),
  ...jobOptions,
  retry: Retry,
  keyOnFailure: oneOf(KEY_ON_FAILURE).describe(
    "Whether its failure frees an ordered key at once, or keeps it until the run succeeds.",
  ),
};

const Limit = fields({
  count: integer(1, limits.RUN_LIMIT_MAX),
  key: text.optional().describe("A template."),
  whenFull: oneOf(WHEN_FULL).optional(),
});

const FunctionJob: z.ZodType<StepDefinition> = fields({
  task: text.check(shape.passing(checkWorkName)),
  ...optionShapes(optionsAt("function")),
}).describe(
  "Of a durable function, in place of steps: the task whose jobs run it. The SDK writes it.",
);

const RETENTION = integer(JOB_OPTIONS.retentionMs.min, JOB_OPTIONS.retentionMs.max);
const EVENT_RULES_MAX = 20;
const EVENT_RULE = {
  event: shape.plainName,
  key: text.describe("Template of the event's key."),
  runKey: text.describe("Template of the run's key."),
  filter: text.optional().describe("A condition on payload and event."),
};

export const WORKFLOW_FIELDS = {
  name: z.string({
    error: ({ input }) => (input === undefined ? "is missing" : mustBe("text", input)),
  }),
  description: shape.descriptionText,
  inputSchema: anyObject.describe("JSON Schema of the input.") as z.ZodType,
  variables: anyObject.describe("Their values at the start."),
  /** By name. A step starts when the steps that it needs or refers to have ended. */
  steps: NestedSteps,
  function: FunctionJob,
  /** Steps that run at the end, whatever happened. */
  finally: NestedSteps,
  output: anything.describe("Default: the output of the last step; of several, an object by name."),
  timeoutMs: integer(1, limits.TIMEOUT_MS_MAX).describe("Time limit of a run."),
  /** Default: what does not depend on the failed step runs. */
  failFast: flag.describe("The first failure stops all other steps."),
  /** A call that starts a run with a limit of its own replaces it. */
  limit: Limit.describe("How many runs run at the same time."),
  notify: shape
    .list(shape.plainName, limits.NOTIFY_NAMES_MAX)
    .describe("Channels to notify when a run fails, and notification rules that apply."),
  onFailure: text.describe("A workflow that is started when a run fails."),
  /**
   * Templates by name, with the names `run` and `error`: what that workflow gets beside the members of the failed run's input.
   * Default: its input has `runId`, `error` and `input`.
   */
  onFailureInput: translated(anyObject),
  /** Steps follow the rules of this system where they differ from Baton's. */
  dialect: translated(oneOf(["conductor"])),
  /**
   * Computes the input of the `onFailure` workflow. With this field, that workflow also follows a run that one of its own steps
   * cancelled. A job of `EVENT_TASK` starts it, because it gets the whole execution.
   */
  onFailureCompute: translated(oneOf(COMPUTATION_NAMES)),
  /** The definition that this one was translated from, as it was sent. Runs show it, and failure workflows of Conductor are read from it. */
  origin: translated(anything),
  pin: flag.describe("Of a function: a run stays on the code version that began it."),
  cancelOn: shape
    .list(fields(EVENT_RULE), EVENT_RULES_MAX)
    .describe("App events that cancel the runs with their key."),
  signalOn: shape
    .list(fields({ ...EVENT_RULE, signal: text }), EVENT_RULES_MAX)
    .describe("App events that signal the runs with their key."),
  retentionMs: RETENTION.describe(
    "Deletes a succeeded or cancelled run this long after its end, if the server's retention is not over earlier.",
  ),
  failedRetentionMs: RETENTION.describe(
    "The retention of a failed run. Without it, the run stays until it is repaired or dismissed.",
  ),
  needsValidator: flag.describe(
    "Only a client that has run the input's validator can start a run. The SDK writes it.",
  ),
};

/** Marks a field that only translations from another system write. */
export function translated<Value>(field: z.ZodType<Value>): z.ZodType<Value> {
  return field.meta({ description: "Only for translated workflows.", deprecated: true });
}
