import type { StandardSchemaV1 } from "@standard-schema/spec";

import { readDeclared, type Declared, type EventSettings } from "../app-events/declarations.ts";
import { BatonError } from "../base/errors.ts";
import { optionNames } from "../base/option-names.ts";
import {
  invalidInput,
  isStandardSchema,
  jsonSchemaOf,
  validate,
  type Validation,
} from "../base/schema.ts";
import { shown } from "../base/shown.ts";
import { readBatch, type BatchContext, type BatchHandler } from "../batches/batch.ts";
import { alone } from "../batches/call-handler.ts";
import type { BatchSettings } from "../batches/settings.ts";
import {
  addSchedule,
  readScheduleOptions,
  type TaskSchedule,
} from "../schedules/schedule-options.ts";
import { readOptions } from "../time/time-options.ts";
import { checkLargeIntegers } from "../values/large-integers.ts";
import { checkLimit, checkOrderDeclared, watchingKeys } from "./check-limit.ts";
import type { HandlerContext, TaskContext } from "./context.ts";
import { readRetryPolicy, type OptionsAt } from "./enqueue-options.ts";
import { hookTaskOptions, type OnFailure } from "./failure-hook.ts";
import { checkFatal, type FatalErrors } from "./fatal-errors.ts";
import { optionsAt } from "./option-table.ts";
import type { TaskLimit } from "./task-limit.ts";

/** A task's options, apart from its validator and its handlers. Workers with the task take jobs from its `queue`. */
export interface TaskSettings extends OptionsAt<"task">, Pick<EventSettings, "on"> {
  /** 1 to 128 characters without `*`, such as `send-mail`; what jobs are enqueued for. */
  readonly name: string;
  /** A human-readable description. */
  readonly description?: string | undefined;
  /** Names of channels to notify when a job becomes dead, or of notification rules that then also apply to this task. @default none */
  readonly notify?: readonly string[] | undefined;
  /** JSON Schema of the input. The server refuses jobs that do not fit it. @default derived from the `input` validator */
  readonly inputSchema?: Readonly<Record<string, unknown>> | undefined;
  /** How many of its jobs run at the same time, on all workers together. @default as many as there are slots */
  readonly limits?: readonly TaskLimit[] | undefined;
  /**
   * Runs each attempt in a process of its own, so that it can block the event loop or crash without harm to other jobs. The value
   * is `import.meta.url` or `__filename` of the module that defines the task; each process imports it.
   *
   * @default in the worker's process
   */
  readonly isolate?: string | undefined;
  /** Errors that count like `Fatal`: they had no effect, and the job gets no further attempt. */
  readonly fatal?: FatalErrors | undefined;
  /**
   * Aborts `ctx.signal` as soon as no server confirms the worker's lease, which is before another worker can start the job. Set it if two
   * attempts must never overlap. The price is that an outage of the database repeats the job.
   *
   * @default false
   */
  readonly abortOnLeaseExpiry?: boolean | undefined;
  /**
   * How the code gets integers beyond 2^53: with all digits as `bigint`, which it may then also return, or rounded to a `number`.
   *
   * @default a job whose input has an integer that a number would change fails with `invalid_input`
   */
  readonly largeIntegers?: "bigint" | "round" | undefined;
}

/** A task with a validator: the input's type flows from it. */
export interface SchemaTaskOptions<Schema extends StandardSchemaV1, Output> extends TaskSettings {
  /** Any Standard Schema v1 validator. The producer checks with it before sending, the worker before running. */
  readonly input: Schema;
  readonly run: (
    input: StandardSchemaV1.InferOutput<Schema>,
    ctx: HandlerContext,
  ) => Output | Promise<Output>;
  /** Runs as a job of its own for each job of this task that becomes dead. See docs/reliable-handlers.md. */
  readonly onFailure?: OnFailure<StandardSchemaV1.InferOutput<Schema> | undefined> | undefined;
}

/** A task without a validator: the input is whatever JSON the producer sent. */
export interface PlainTaskOptions<Input, Output> extends TaskSettings {
  readonly input?: undefined;
  readonly run: (input: Input, ctx: HandlerContext) => Output | Promise<Output>;
  /** Runs as a job of its own for each job of this task that becomes dead. See docs/reliable-handlers.md. */
  readonly onFailure?: OnFailure<Input> | undefined;
}

/** A task with a validator whose handler takes many jobs at once. */
export interface SchemaBatchTaskOptions<
  Schema extends StandardSchemaV1,
  Output,
> extends TaskSettings {
  /** Validates one item of a batch. */
  readonly input: Schema;
  readonly batch: BatchSettings;
  readonly run: BatchHandler<StandardSchemaV1.InferOutput<Schema>, Output>;
  /** Runs for each item that becomes dead. */
  readonly onFailure?: OnFailure<StandardSchemaV1.InferOutput<Schema> | undefined> | undefined;
}

/** A task without a validator whose handler takes many jobs at once. */
export interface PlainBatchTaskOptions<Input, Output> extends TaskSettings {
  readonly input?: undefined;
  readonly batch: BatchSettings;
  readonly run: BatchHandler<Input, Output>;
  /** Runs for each item that becomes dead. */
  readonly onFailure?: OnFailure<Input> | undefined;
}

/** Marks tasks, so that another copy of this package recognises them too. */
const TASK: unique symbol = Symbol.for("@baton/sdk task");

/**
 * A named kind of work. `Task` without parameters is any task.
 *
 * @typeParam Input  what producers pass to `enqueue`
 * @typeParam Output what the handler returns
 */
export interface Task<in Input = never, out Output = unknown> extends TaskSettings {
  /** Checks the input and runs the handler: what a worker does with a job, for tests of the task itself. */
  readonly run: (input: Input, ctx: TaskContext) => Promise<Output>;
  /**
   * Adds a schedule, and returns the task. A worker with this task registers the schedule when it connects.
   *
   * @example task({ name: "report", run }).schedule({ cron: "0 9 * * 1-5", timeZone: "Europe/Lisbon" })
   * @throws BatonError invalid_argument: an unknown option, or two schedules with one name
   */
  schedule(schedule: TaskSchedule<Input>): Task<Input, Output>;
  /** Set if the task's handler takes many jobs at once. */
  readonly batch?: BatchSettings | undefined;
  readonly [TASK]: TaskSteps;
}

/** A task's internals. Validating and handling are separate steps, because a producer only validates. */
export interface TaskSteps {
  readonly schema: StandardSchemaV1 | undefined;
  readonly validate: (input: unknown) => Validation | Promise<Validation>;
  /** Runs the handler on an input that `validate` has returned. */
  readonly handle: (input: unknown, ctx: TaskContext) => unknown;
  /** Set for a batch task: its handler. `handle` then calls it with a batch of one. */
  readonly handleBatch?: BatchHandler | undefined;
  readonly schedules: readonly TaskSchedule[];
  readonly declared?: Declared | undefined;
  /** The task that runs this task's `onFailure`. A worker registers both tasks. */
  readonly failureHook?: Task<unknown> | undefined;
  /** See {@link defineTask}. */
  readonly takesAnyInteger?: boolean | undefined;
}

/** Defines a task whose handler takes many jobs at once, and gives each an outcome. See docs/batches.md. */
export function task<Schema extends StandardSchemaV1, Output = unknown>(
  options: SchemaBatchTaskOptions<Schema, Output>,
): Task<StandardSchemaV1.InferInput<Schema>, Output>;
export function task<Input = unknown, Output = unknown>(
  options: PlainBatchTaskOptions<Input, Output>,
): Task<Input, Output>;
/**
 * Defines a task.
 *
 * @example
 * const resize = task({
 *   name: "resize",
 *   input: z.object({ url: z.url(), width: z.number().int() }),
 *   async run({ url, width }, ctx) {
 *     return { bytes: (await resizeImage(url, width, ctx.signal)).length };
 *   },
 * });
 * @throws BatonError invalid_argument: a misspelt option, a bad name, no `run`, an `input` that is no Standard Schema
 */
export function task<Schema extends StandardSchemaV1, Output>(
  options: SchemaTaskOptions<Schema, Output>,
): Task<StandardSchemaV1.InferInput<Schema>, Output>;
export function task<Input = unknown, Output = unknown>(
  options: PlainTaskOptions<Input, Output>,
): Task<Input, Output>;
export function task(given: LooseTaskOptions): Task {
  return defineTask(given);
}

/**
 * @param takesAnyInteger set for the SDK's own handlers, which must run even if the input has a large integer that the user's code cannot
 * get. A failure hook must report the job that died of such an integer, and a function that has begun must pause.
 */
export function defineTask(
  given: LooseTaskOptions,
  takesAnyInteger: boolean = false,
): Task<unknown> {
  const declared = readDeclared("task", { ...given });
  const options = readOptions(given, OPTION_NAMES);
  checkBatchIsObject(options);
  checkOrderDeclared(given);
  checkOptions(options);
  checkAbortOnLeaseExpiry(options.abortOnLeaseExpiry);
  const { input: schema, run, batch, onFailure, ...settings } = options;
  const handleBatch = batch === undefined ? undefined : run;
  const handle = batch === undefined ? run : alone(run);
  const schedules: TaskSchedule[] = [];
  const steps: TaskSteps =
    schema === undefined
      ? {
          schema,
          validate: (input) => ({ kind: "valid", value: input }),
          handle,
          handleBatch,
          schedules,
        }
      : {
          schema,
          validate: watchingKeys(
            settings.name,
            (input) => validate(schema, input),
            settings.limits,
          ),
          handle,
          handleBatch,
          schedules,
        };
  const hook = hookTaskOptions(settings.name, onFailure, steps.validate);
  const failureHook = hook && defineTask({ ...hook, largeIntegers: settings.largeIntegers }, true);
  const made: Task<unknown> = Object.freeze({
    ...settings,
    ...(batch !== undefined && { batch: readBatch(settings.name, batch) }),
    ...(settings.retry && { retry: readRetryPolicy(settings.retry) }),
    run: async (input: unknown, ctx: TaskContext) => {
      const validation = await steps.validate(input);
      if (validation.kind === "invalid") throw invalidInput(settings.name, validation);
      return steps.handle(validation.value, ctx);
    },
    schedule: (schedule: TaskSchedule) => {
      readScheduleOptions(schedule);
      readRetryPolicy(schedule.retry);
      addSchedule(schedules, schedule, { kind: "task", name: settings.name });
      return made;
    },
    get inputSchema() {
      return options.inputSchema ?? (schema === undefined ? undefined : jsonSchemaOf(schema));
    },
    [TASK]: { ...steps, declared, failureHook, takesAnyInteger },
  });
  if (settings.isolate !== undefined) shared[COLLECTED]?.set(settings.name, made);
  return made;
}

function checkAbortOnLeaseExpiry(given: unknown): void {
  if (given === undefined || typeof given === "boolean") return;
  const message = `abortOnLeaseExpiry must be true or false, got ${shown(given)}`;
  throw new BatonError("invalid_argument", message, { option: "abortOnLeaseExpiry" });
}

/** Global, so that it works across two copies of this package. */
const COLLECTED: unique symbol = Symbol.for("@baton/sdk isolated tasks");
const shared: typeof globalThis & { [COLLECTED]?: Map<string, Task> } = globalThis;

/** Starts to collect the isolated tasks that get defined, by name. The process of an isolated attempt finds its task this way. */
export function collectTasks(): ReadonlyMap<string, Task> {
  return (shared[COLLECTED] ??= new Map());
}

/** Whether this is the process of an isolated attempt. */
export function isCollectingTasks(): boolean {
  return shared[COLLECTED] !== undefined;
}

/** Tells whether a value was made by {@link task}. */
export function isTask(value: unknown): value is Task {
  return typeof value === "object" && value !== null && TASK in value;
}

export function stepsOf(definition: Task): TaskSteps {
  return definition[TASK];
}

const NAME =
  /^(?!-|.*\$\{)(?=.*[\p{L}\p{N}])[^\p{C}\p{Z}*](?:[^\p{C}\p{Zl}\p{Zp}*]{0,126}[^\p{C}\p{Z}*])?$/u;

/** All forms of options at once, as the implementation sees them. */
interface LooseTaskOptions extends TaskSettings {
  readonly input?: StandardSchemaV1 | undefined;
  readonly batch?: BatchSettings | undefined;
  readonly onFailure?: unknown;
  run(this: void, input: unknown, ctx: BatchContext): unknown;
}

const OPTION_NAMES = optionNames<LooseTaskOptions>({
  name: true,
  input: true,
  run: true,
  description: true,
  ...optionsAt("task"),
  notify: true,
  inputSchema: true,
  limits: true,
  isolate: true,
  fatal: true,
  abortOnLeaseExpiry: true,
  largeIntegers: true,
  batch: true,
  on: true,
  onFailure: true,
});

function checkBatchIsObject({ name, batch }: LooseTaskOptions): void {
  if (batch === undefined || (typeof batch === "object" && batch !== null)) return;
  const problem = `batch of task "${name}" must be an object, got ${shown(batch)}; write it like batch: { size: 100 }`;
  throw new BatonError("invalid_argument", problem, { option: "batch" });
}

function checkOptions(options: LooseTaskOptions): void {
  const { name, input, run, limits = [] } = options;
  for (const limit of limits) checkLimit(limit);
  checkFatal(options.fatal);
  checkLargeIntegers(options.largeIntegers);
  if (typeof name !== "string" || !NAME.test(name)) {
    throw new BatonError(
      "invalid_argument",
      `a task's name must be 1 to 128 characters with a letter or digit, without *, \${ and spaces at its ends, got ${shown(name)}`,
    );
  }
  if (typeof run !== "function") {
    throw new BatonError(
      "invalid_argument",
      `task "${name}" needs a function run(input, ctx), got ${shown(run)}`,
    );
  }
  if (options.batch !== undefined && options.isolate !== undefined) {
    throw new BatonError(
      "invalid_argument",
      `task "${name}" cannot have both batch and isolate; remove isolate, and give the task a worker of its own`,
    );
  }
  if (input !== undefined && !isStandardSchema(input)) {
    throw new BatonError(
      "invalid_argument",
      `input of task "${name}" must be a Standard Schema (zod 4, valibot, arktype …); ` +
        `pass a JSON Schema as inputSchema; got ${shown(input)}`,
    );
  }
}
