/** `@baton/sdk/testing`: what tests of one's own tasks and durable functions need. See docs/testing.md. */
import { randomUUID } from "node:crypto";

import { BatonError } from "./base/errors.ts";
import { jsonText } from "./base/json-text.ts";
import { checkOptionNames, optionNames } from "./base/option-names.ts";
import { invalidInput } from "./base/schema.ts";
import { callHandler, resultOf } from "./batches/call-handler.ts";
import { Item } from "./batches/item.ts";
import type { HandlerJobInfo, HandlerContext, TaskContext } from "./jobs/context.ts";
import { JOB_OPTIONS } from "./jobs/option-table.ts";
import { FAILURE, type JobFailure } from "./jobs/failure-hook.ts";
import type { EnqueueOptions } from "./jobs/enqueue-options.ts";
import { SubmittedJob, type JobCalls } from "./jobs/submitted-job.ts";
import { stepsOf, type Task } from "./jobs/task.ts";
import type { LogLevel } from "./jobs/views.ts";
import { checkLargeIntegers, readValue } from "./values/large-integers.ts";
import { AttemptContext } from "./worker/attempt-context.ts";
import { Attempt, type StopReason } from "./worker/attempt.ts";
import { jobTransactions } from "./worker/job-transaction.ts";
import { MemoryStreams, type TestChunks } from "./streams/memory-streams.ts";

export { testFunction } from "./functions/testing/test-function.ts";
export type { TestFunctionOptions, TestRun, TestStep } from "./functions/testing/test-run.ts";
export type { TestChunks } from "./streams/memory-streams.ts";
export type { StopReason } from "./worker/attempt.ts";

/** The job that the handler sees in `ctx.job`; `id` and `attempt` are its fence, too. */
export type TestContextOptions = {
  readonly [Name in keyof HandlerJobInfo]?: HandlerJobInfo[Name] | undefined;
} & {
  /** As if an earlier attempt had saved it. */
  readonly checkpoint?: unknown;
  /** The option of the task, for its checkpoints and transactions. */
  readonly largeIntegers?: "bigint" | "round" | undefined;
};

/** A line that the handler wrote by `ctx.log`. `fields` is absent when it gave none. */
export interface TestLogLine {
  readonly level: LogLevel;
  readonly message: string;
  readonly fields?: Readonly<Record<string, unknown>>;
}

/** A job that the handler submitted, with the priority and tags that it takes over. */
export interface TestEnqueued {
  readonly task: string;
  readonly input: unknown;
  readonly options: EnqueueOptions;
}

/** A context for `task.run` that records what the handler reports. */
export interface TestContext extends HandlerContext {
  /** What the handler logged, in order. */
  readonly logs: readonly TestLogLine[];
  /** What the handler gave to `ctx.progress`, in order, as it arrives after JSON. */
  readonly progressValues: readonly unknown[];
  /** What the handler gave to `ctx.saveCheckpoint`, in order, as it arrives after JSON. */
  readonly checkpoints: readonly unknown[];
  /** The sums of what the handler gave to `ctx.reportUsage`, by the name of the limit, or by "" without one. */
  readonly usage: Readonly<Record<string, number>>;
  /** What the handler wrote to a stream. */
  readonly chunks: TestChunks;
  /** Jobs that the handler submitted by `ctx.enqueue`, in order. They are not run. */
  readonly enqueued: readonly TestEnqueued[];
  /**
   * Aborts `ctx.signal` with the error that a worker would use: `Cancelled`, `TimedOut`, `LeaseLost` or
   * `WorkerStopped`. Only the first call counts.
   *
   * @param reason @default "cancelled"
   */
  stop(reason?: StopReason): void;
}

/**
 * Makes a context for `task.run`, without a server.
 *
 * @example
 * const ctx = testContext({ attempt: 2 });
 * const result = await greet.run({ name: "Ada" }, ctx);
 * assert.deepEqual(ctx.logs, [{ level: "info", message: "greeting", fields: { name: "Ada" } }]);
 * @throws BatonError invalid_argument: an unknown option
 */
export function testContext(options: TestContextOptions = {}): TestContext {
  checkOptionNames(options, OPTION_NAMES);
  checkLargeIntegers(options.largeIntegers);
  const attempt = options.attempt ?? 1;
  return new RecordingContext(
    new Attempt(
      {
        jobId: options.id ?? "01936d5e-0000-7000-8000-000000000001",
        attempt,
        task: options.task ?? "test",
        queue: options.queue ?? "default",
        tags: [...(options.tags ?? [])],
        createdAt: options.createdAt ?? new Date(),
        maxAttempts: options.maxAttempts ?? JOB_OPTIONS.maxAttempts.default,
        failureCount: options.failureCount ?? attempt - 1,
        priority: options.priority ?? 0,
        input: Buffer.alloc(0),
        inputContentType: "",
        secrets: undefined,
        traceParent: "",
        slots: 1,
      },
      options.namespace ?? "default",
    ),
    options,
  );
}

/**
 * Calls the handler of a batch task once, without a server.
 *
 * @param contexts of the items, to stop them or to read their logs
 * @returns the outcomes, in the order of the inputs
 * @throws BatonError invalid_argument: the task has no `batch`
 */
export async function testBatch<Input, Output>(
  task: Task<Input, Output>,
  inputs: readonly NoInfer<Input>[],
  contexts?: readonly TaskContext[],
): Promise<PromiseSettledResult<Output>[]>;
export async function testBatch(
  task: Task,
  inputs: readonly unknown[],
  contexts: readonly TaskContext[] = [],
): Promise<PromiseSettledResult<unknown>[]> {
  const { validate, handleBatch } = stepsOf(task);
  if (handleBatch === undefined)
    throw new BatonError("invalid_argument", `task "${task.name}" has no batch; call its run`);
  const items = inputs.map(async (input, index) => {
    const validation = await validate(input);
    if (validation.kind === "invalid") throw invalidInput(task.name, validation);
    return new Item(
      validation.value,
      contexts[index] ?? testContext({ id: randomUUID(), task: task.name }),
    );
  });
  const valid = (await Promise.allSettled(items)).filter((item) => item.status === "fulfilled");
  const otherwise = await callHandler(
    handleBatch,
    valid.map(({ value }) => value),
  );
  return Promise.allSettled(items.map(async (item) => resultOf((await item).outcome ?? otherwise)));
}

/**
 * Calls the failure hook of a task once, without a server.
 *
 * @param failure `input` is as a producer has sent it, and may be invalid
 * @throws BatonError invalid_argument: the task has no `onFailure`; and what the hook throws
 */
export async function testFailureHook(
  task: Task,
  failure: Partial<Omit<JobFailure, "rawInput">>,
  ctx: TaskContext = testContext({ task: stepsOf(task).failureHook?.name }),
): Promise<void> {
  checkOptionNames(failure, ["input", "error", "jobId", "attempt", "runId"]);
  const hook = stepsOf(task).failureHook;
  if (hook === undefined)
    throw new BatonError("invalid_argument", `task "${task.name}" has no onFailure`);
  const { input = null, jobId = randomUUID(), attempt = 1, runId } = failure;
  const { code, message } = failure.error ?? { code: "Error", message: "failed, by the test" };
  // A proxy, because a context has getters that need its private fields.
  const told = new Proxy(ctx, {
    get: (_, name): unknown =>
      name === FAILURE ? { jobId, attempt, runId, code, message } : Reflect.get(ctx, name),
  });
  await hook.run(input, told);
}

const OPTION_NAMES = optionNames<TestContextOptions>({
  id: true,
  namespace: true,
  attempt: true,
  task: true,
  queue: true,
  tags: true,
  createdAt: true,
  maxAttempts: true,
  failureCount: true,
  priority: true,
  checkpoint: true,
  largeIntegers: true,
});

const noServer = (): never => {
  throw new BatonError("connection_failed", "a job of a test context has no server");
};
const NO_SERVER: JobCalls = {
  get: async () => noServer(),
  watch: noServer,
  cancel: async () => noServer(),
  logs: noServer,
  stream: () => noServer,
  change: async () => noServer(),
  delete: async () => noServer(),
  exact: noServer,
  onHold: noServer,
};

/** Extends the worker's real context, so that a handler meets the same checks. Its reports are recorded instead of sent. */
class RecordingContext extends AttemptContext implements TestContext {
  readonly logs: TestLogLine[] = [];
  readonly progressValues: unknown[] = [];
  readonly checkpoints: unknown[] = [];
  readonly enqueued: TestEnqueued[] = [];
  readonly #streams = new MemoryStreams();
  readonly chunks: TestChunks = this.#streams.chunks;
  readonly stop: (reason?: StopReason) => void;

  readonly #transaction: HandlerContext["transaction"];
  readonly #attempt: Attempt;

  get usage(): TestContext["usage"] {
    return Object.fromEntries(this.#attempt.usage ?? []);
  }

  constructor(attempt: Attempt, { id, checkpoint, largeIntegers }: TestContextOptions) {
    attempt.largeIntegers = largeIntegers;
    let saved = checkpoint === undefined ? undefined : jsonText("checkpoint", checkpoint);
    super(attempt, {
      checkpoints: {
        load: async () => saved,
        save: async (_attempt, json) =>
          void this.checkpoints.push(readValue((saved = json), largeIntegers)),
      },
      chunks: () => (attempt.chunks ??= this.#streams.open("")),
      progress: (_attempt, value) => {
        if (value !== undefined)
          this.progressValues.push(readValue(value.toString(), largeIntegers));
      },
      log: (_attempt, level, message, fields) => {
        this.logs.push({ level, message, ...(fields !== undefined && { fields }) });
      },
      enqueue: async (_attempt, task, input, options) => {
        const name = typeof task === "string" ? task : task.name;
        this.enqueued.push({ task: name, input, options });
        return new SubmittedJob<never>(NO_SERVER, {
          jobId: randomUUID(),
          isDuplicate: false,
          state: "queued",
        });
      },
    });
    this.#attempt = attempt;
    this.stop = (reason = "cancelled") => attempt.stop(reason, `${reason}, by the test`);
    // All contexts have the same default id. Under that id, a test would find the transaction of an earlier test, and write nothing.
    const job = { jobId: id ?? randomUUID() };
    this.#transaction = jobTransactions({ job, largeIntegers, watchSignal: () => attempt.signal });
  }

  override get transaction(): HandlerContext["transaction"] {
    return this.#transaction;
  }
}
