/** Workflows in TypeScript: `workflow()` runs the author's functions once, and keeps the definition that they describe. */
import type { StandardSchemaV1 } from "@standard-schema/spec";

import { readDeclared, type EventSettings } from "../app-events/declarations.ts";
import { BatonError } from "../base/errors.ts";
import { jsonText } from "../base/json-text.ts";
import type { JsonOf } from "../base/json-type.ts";
import { parseTrusted } from "../jobs/from-wire.ts";
import { stepsOf } from "../jobs/task.ts";
import {
  addSchedule,
  checkWorkflowSchedule,
  type WorkflowSchedule,
} from "../schedules/schedule-options.ts";
import type { Flow, Step } from "./flow.ts";
import { referenceTo, withoutMarks, type Reference, type ReferenceTo } from "./reference.ts";
import { Draft, refuseAsync } from "./step-list.ts";
import { WORKFLOW, type Workflow } from "./typed-workflow.ts";
import { validatorUse } from "./validator-use.ts";
import type { WorkflowDefinition } from "./workflow-definition.ts";
import { stableSchemaOf, VALIDATE_IN_TASK } from "./workflow-input.ts";

export type { Workflow };

/** What steps can refer to, apart from other steps. */
export interface RunContext<Input> {
  readonly input: Reference<Input>;
  readonly variables: Reference<unknown>;
  readonly run: Reference<{ readonly id: string; readonly startedAt: string }>;
}

/** What `finally` steps can refer to. */
export interface FinallyContext<Input> extends RunContext<Input> {
  /** A step by its name, for its state, output and error. @throws BatonError invalid_argument: there is none */
  readonly step: <Output = unknown>(name: string) => Omit<Step<Output>, "compensate">;
}

/** The input as steps get it: with defaults, where the validator's output has the type of its input. */
type RunInput<Schema extends StandardSchemaV1> = JsonOf<
  StandardSchemaV1.InferOutput<Schema> extends StandardSchemaV1.InferInput<Schema>
    ? StandardSchemaV1.InferOutput<Schema>
    : StandardSchemaV1.InferInput<Schema>
>;

interface WorkflowSettings<Input>
  extends
    Omit<
      WorkflowDefinition,
      | "steps"
      | "function"
      | "finally"
      | "output"
      | "inputSchema"
      | "needsValidator"
      | keyof EventSettings
    >,
    EventSettings {
  /** Steps that run at the end, whatever happened. */
  readonly finally?: ((flow: Flow, context: FinallyContext<Input>) => void) | undefined;
}

export interface SchemaWorkflowOptions<
  Schema extends StandardSchemaV1,
  Output,
> extends WorkflowSettings<RunInput<Schema>> {
  /** Any Standard Schema v1 validator. */
  readonly input: Schema;
  /** Adds the steps. What it returns is the output of the runs. */
  readonly steps: (flow: Flow, context: RunContext<RunInput<Schema>>) => ReferenceTo<Output> | void;
}

export interface PlainWorkflowOptions<Input, Output> extends WorkflowSettings<Input> {
  readonly input?: undefined;
  /** Adds the steps. What it returns is the output of the runs. @default the output of the last step */
  readonly steps: (flow: Flow, context: RunContext<Input>) => ReferenceTo<Output> | void;
}

/**
 * Defines a workflow as a graph. `steps` runs once, now, with references in place of values: JavaScript's `if`, `?:`, `??`, `!` and `===`
 * do not see the values of a run. See docs/workflow-reference.md.
 *
 * @example
 * export const order = workflow({
 *   name: "order",
 *   steps(flow, { input }: RunContext<{ id: string }>) {
 *     const check = flow.task("check", checkOrder, { id: input.id });
 *     return flow.task("pay", charge, { amount: check.output.total }).output;
 *   },
 * });
 * @throws BatonError invalid_argument: two steps with one name, a value that is not JSON, or a reference used as a value
 */
export function workflow<Schema extends StandardSchemaV1, Output = unknown>(
  options: SchemaWorkflowOptions<Schema, Output>,
): Workflow<StandardSchemaV1.InferInput<Schema>, Output>;
export function workflow<Input = unknown, Output = unknown>(
  options: PlainWorkflowOptions<Input, Output>,
): Workflow<Input, Output>;
export function workflow(options: LooseOptions): Workflow {
  if (options.steps !== undefined) return graphOf(options);
  const message = `workflow "${options.name}" needs steps; to define a function with run, use durable({ name, run })`;
  throw new BatonError("invalid_argument", message);
}

function graphOf(options: LooseOptions): Workflow {
  const {
    steps: addSteps,
    finally: addLast,
    input: schema,
    on,
    cancelOn,
    signalOn,
    ...settings
  } = options;
  const declared = readDeclared("workflow", { name: settings.name, on, cancelOn, signalOn });
  const inputSchema = schema === undefined ? undefined : stableSchemaOf(schema);
  const draft = new Draft(settings.name);
  const { converted } = draft.templates;
  const context = {
    input: referenceTo("input", { converted, schema: inputSchema }),
    variables: referenceTo("variables", { converted }),
    run: referenceTo("run", { converted }),
  };
  let output: unknown;
  const steps = draft.block("steps", (flow) => {
    output = Reflect.apply(addSteps, undefined, [flow, context]);
    refuseAsync("steps", output);
  });
  const step = (name: string) => {
    if (draft.names.has(name)) return draft.step(name);
    throw new BatonError("invalid_argument", `the workflow has no step "${name}"`, { step: name });
  };
  const last =
    addLast &&
    draft.block("finally", (flow) =>
      Reflect.apply(addLast, undefined, [flow, { ...context, step }]),
    );
  draft.templates.check("workflow", { ...settings, output });
  draft.templates.refuseUnused();
  const definition = {
    ...settings,
    ...(schema !== undefined && { inputSchema }),
    steps,
    finally: last,
    output,
    ...declared?.rules,
  };
  // References become texts.
  const written = withoutMarks(jsonText("workflow", definition));
  if (schema === undefined) return workflowOf(written, { schema, declared });
  const validating = [...draft.tasks].filter((one) => stepsOf(one).schema === schema);
  const { inputReads, needsValidator } = validatorUse(
    parseTrusted<WorkflowDefinition>(written, "workflow"),
    schema,
    new Set(validating.map((one) => one.name)),
  );
  const extras = { schema, declared, inputReads };
  if (!needsValidator) return workflowOf(written, extras);
  if ((declared?.starts.length ?? 0) > 0) refuseStartBy("an event", settings.name);
  return workflowOf(withoutMarks(jsonText("workflow", { ...definition, needsValidator })), extras);
}

/** Refuses at definition time. The server would refuse each such start too, but not before the first one is due. */
function refuseStartBy(starter: string, name: string): never {
  const message = `${starter} cannot start workflow "${name}", because the server cannot run the validator of its input. ${VALIDATE_IN_TASK}`;
  throw new BatonError("invalid_argument", message);
}

/** @param definition JSON */
export function workflowOf(definition: string, extras: Workflow[typeof WORKFLOW]): Workflow {
  const plain = parseTrusted<WorkflowDefinition>(definition, "workflow");
  const schedules: WorkflowSchedule[] = [];
  const made: Workflow<unknown> = {
    ...plain,
    schedule: (schedule) => {
      checkWorkflowSchedule(schedule);
      if (plain.needsValidator === true) refuseStartBy("a schedule", plain.name);
      addSchedule(schedules, schedule, { kind: "workflow", name: plain.name });
      return made;
    },
    [WORKFLOW]: {
      schema: extras.schema,
      inputReads: extras.inputReads,
      function: extras.function,
      declared: extras.declared,
      schedules,
    },
  };
  // The method is hidden, so that the enumerable fields form a plain workflow definition.
  return Object.freeze(Object.defineProperty(made, "schedule", { enumerable: false }));
}

/** Tells whether a value was made by {@link workflow}. */
export function isWorkflow(value: unknown): value is Workflow {
  return typeof value === "object" && value !== null && WORKFLOW in value;
}

/** What a workflow has beside its definition: the validator of its input, and its schedules. */
export function extrasOf(made: Workflow): Workflow[typeof WORKFLOW] {
  return made[WORKFLOW];
}

interface LooseOptions extends Omit<WorkflowSettings<never>, "finally"> {
  readonly input?: StandardSchemaV1 | undefined;
  /** Each workflow has another type of input. */
  readonly steps: (...parameters: never[]) => unknown;
  readonly finally?: ((...parameters: never[]) => unknown) | undefined;
}
