/** The options of a durable function, and its definition. */
import type { StandardSchemaV1 } from "@standard-schema/spec";

import { readDeclared, type EventSettings } from "../app-events/declarations.ts";
import { refuse } from "../base/errors.ts";
import { optionNames } from "../base/option-names.ts";
import { isStandardSchema } from "../base/schema.ts";
import { shown } from "../base/shown.ts";
import type { OptionsAt } from "../jobs/enqueue-options.ts";
import { optionsAt } from "../jobs/option-table.ts";
import type { TaskSettings } from "../jobs/task.ts";
import { pickOptions } from "../jobs/option.ts";
import { readOptions } from "../time/time-options.ts";
import type { WORKFLOW, Workflow } from "../workflows/typed-workflow.ts";
import type { WorkflowDefinition } from "../workflows/workflow-definition.ts";
import { stableSchemaOf } from "../workflows/workflow-input.ts";
import { checkRun, functionTask } from "./function-task.ts";
import type { DurableFunction } from "./open-program.ts";
import type { WorkflowContext } from "./workflow-context.ts";

/** Job options apply to the jobs that run the function. Their cancel grace is 1 hour by default. */
export interface DurableSettings
  extends
    Pick<
      WorkflowDefinition,
      | "name"
      | "description"
      | "timeout"
      | "timeoutMs"
      | "limit"
      | "notify"
      | "onFailure"
      | "pin"
      | "retention"
      | "retentionMs"
      | "failedRetention"
      | "failedRetentionMs"
    >,
    EventSettings,
    Pick<TaskSettings, "abortOnLeaseExpiry">,
    OptionsAt<"function"> {
  /**
   * How the function gets integers beyond 2^53: with all digits as `bigint`, which it and its steps may then also return, or rounded.
   *
   * @default an integer that a number would change fails a new run with `invalid_input`, and pauses a run that has begun
   */
  readonly largeIntegers?: "bigint" | "round" | undefined;
  /**
   * Maps the old names of steps to their new names. Runs that began earlier keep the old names and keys. If both names end with `*`, they
   * are prefixes.
   */
  readonly renamed?: Readonly<Record<string, string>> | undefined;
  /** Steps that runs may have recorded, and that the code has dropped on purpose. A name that ends with `*` matches by prefix. */
  readonly removed?: readonly string[] | undefined;
}

export interface SchemaDurableOptions<
  Schema extends StandardSchemaV1,
  Output,
> extends DurableSettings {
  /** Any Standard Schema v1 validator. It runs once, and the run keeps the value that it gives. */
  readonly input: Schema;
  readonly run: (
    input: StandardSchemaV1.InferOutput<Schema>,
    ctx: WorkflowContext<StandardSchemaV1.InferInput<Schema>>,
  ) => Promise<Output>;
}

export interface DurableOptions<Input, Output> extends DurableSettings {
  readonly input?: undefined;
  readonly run: (input: Input, ctx: WorkflowContext<NoInfer<Input>>) => Promise<Output>;
}

export interface LooseFunctionOptions extends DurableSettings {
  readonly input?: StandardSchemaV1 | undefined;
  run(this: void, input: unknown, ctx: WorkflowContext<unknown>): unknown;
}

const JOB_ROWS = optionsAt("function");
const DEFINITION_FIELDS = {
  description: true,
  timeoutMs: true,
  limit: true,
  notify: true,
  onFailure: true,
  pin: true,
  retentionMs: true,
  failedRetentionMs: true,
} as const;
const OPTION_NAMES = optionNames<LooseFunctionOptions>({
  ...{ name: true, input: true, run: true },
  ...DEFINITION_FIELDS,
  ...JOB_ROWS,
  ...{ renamed: true, removed: true, abortOnLeaseExpiry: true, largeIntegers: true },
  ...{ on: true, cancelOn: true, signalOn: true },
});

/** The function's task is named `function:<name>`, and a task's name has at most 128 characters. */
const NAME_CHARACTERS_MAX = 119;

/** Equals a step's default timeout. A step that succeeds after a cancel must still be recorded, or it could not be compensated. */
const CANCEL_GRACE_MS = 3_600_000;

/** @throws BatonError invalid_argument */
export function defineFunction(given: LooseFunctionOptions): {
  readonly definition: WorkflowDefinition;
  readonly extras: Workflow[typeof WORKFLOW];
} {
  const {
    input: schema,
    run,
    renamed = {},
    removed = [],
    abortOnLeaseExpiry,
    largeIntegers,
    ...settings
  } = readOptions(given, OPTION_NAMES);
  const { name } = settings;
  if (typeof name !== "string" || name === "" || name.length > NAME_CHARACTERS_MAX)
    refuse(
      `the name of a function must be 1 to ${NAME_CHARACTERS_MAX} characters, got ${shown(name)}`,
    );
  if (typeof run !== "function")
    refuse(`durable "${name}" needs a function run(input, ctx), got ${shown(run)}`);
  if (schema !== undefined && !isStandardSchema(schema))
    refuse(
      `input of workflow "${name}" must be a Standard Schema (zod 4, valibot, arktype …), got ${shown(schema)}`,
    );
  if (!Array.isArray(removed) || !removed.every(isName))
    refuse(`removed must be a list of names of steps, got ${shown(removed)}`);
  if (!areRenames(renamed))
    refuse(
      `renamed must be like { "old name": "new name" } or { "old *": "new *" }, with each name once, got ${shown(renamed)}`,
    );
  const code: DurableFunction = { name, schema, run, renamed, removed, largeIntegers };
  const ofJobs = { cancelGraceMs: CANCEL_GRACE_MS, ...pickOptions(JOB_ROWS, settings) };
  const task = functionTask(code, {
    ...pickOptions(optionsAt("task"), ofJobs),
    abortOnLeaseExpiry,
  });
  // The definition repeats the job options, because runs can start before a worker has defined the task.
  const job = { task: task.name, ...ofJobs };
  const declared = readDeclared("workflow", settings);
  const definition = {
    name,
    ...pickOptions(DEFINITION_FIELDS, settings),
    inputSchema: schema && stableSchemaOf(schema),
    steps: {},
    function: job,
    ...declared?.rules,
  };
  return {
    definition,
    extras: {
      schema,
      declared,
      function: {
        task,
        removed,
        changes: () => changesOf(code),
        check: (...replayed) => checkRun(code, ...replayed),
      },
    },
  };
}

function isName(name: unknown): name is string {
  return typeof name === "string" && name !== "" && name.length <= 170;
}

/** A patch is declared by its call, so the text of `run` is searched for it. That misses a call in a helper, or with a computed name. */
function changesOf({ run, renamed, removed }: DurableFunction): readonly string[] {
  const patches = String(run).matchAll(/\.patched\(\s*(["'`])(.+?)\1/g);
  return [
    ...new Set(Array.from(patches, ([, , name]) => `ctx.patched(${JSON.stringify(name)})`)),
    ...Object.keys(renamed).map((name) => `renamed ${JSON.stringify(name)}`),
    ...removed.map((name) => `removed ${JSON.stringify(name)}`),
  ];
}

function areRenames(renamed: unknown): boolean {
  if (typeof renamed !== "object" || renamed === null || Array.isArray(renamed)) return false;
  const pairs = Object.entries(renamed);
  return (
    new Set(pairs.flat()).size === 2 * pairs.length &&
    pairs.every(
      ([old, name]) => isName(old) && isName(name) && old.endsWith("*") === name.endsWith("*"),
    )
  );
}
