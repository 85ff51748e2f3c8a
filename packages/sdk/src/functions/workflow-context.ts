/** What a durable function gets as `ctx`. See docs/functions.md. */
import type { JsonOf } from "../base/json-type.ts";
import type { Omittable, TaskLog } from "../jobs/context.ts";
import type { RetryPolicy } from "../gen/options.ts";
import type { FatalErrors } from "../jobs/fatal-errors.ts";
import type { Task } from "../jobs/task.ts";
import type { Breaker, JobRate } from "../jobs/task-limit.ts";
import type { OutboxTransaction } from "../outbox/transaction.ts";
import type { Duration, Durations } from "../time/duration.ts";
import type { Workflow } from "../workflows/typed-workflow.ts";
import type { Approvers, StepJobOptions } from "../workflows/workflow-definition.ts";
import type { TransactionSource } from "./step-transaction.ts";
import type { OpenStream } from "../streams/stream.ts";
import type { RunAddress, RunMessage, SentMessage } from "../workflows/run-address.ts";
import type { ReportUsage } from "../jobs/limit-report.ts";
import type { TemporalInstant } from "../time/temporal.ts";

/**
 * Each method but `cleanup` and `patched` is a step: its result is recorded under its name, and the function gets that result whenever it is replayed.
 * A name that is used again is numbered: `charge`, `charge~2`. Steps that run at the same time need different names.
 *
 * A step rejects with `StepFailed`, or with `Cancelled` if it had not ended when the run was stopped: by a cancel, its timeout,
 * or a throw of the function.
 */
export interface WorkflowContext<Input = never> extends Omittable<{
  /** Whether the code has certainly been here before. It is for telemetry: the steps of a function must not depend on it. */
  readonly isReplaying?: boolean;
}> {
  /** `generation` counts from 1, and grows with `continueAsNew` and restarts. */
  readonly run: { readonly id: string; readonly generation: number };
  /** Writes to the run's log, except during replay. */
  readonly log: TaskLog;

  /** Runs code in this worker, and records its result as JSON. The code cannot use `ctx`. */
  readonly step: <Result, UndoInput = unknown>(
    name: string,
    run: (step: StepContext) => Result | Promise<Result>,
    options?: FunctionStepOptions<JsonOf<NoInfer<Result>>, UndoInput>,
  ) => Promise<JsonOf<Result>>;

  /**
   * A step whose writes commit together with its result in your PostgreSQL, so they happen once. It needs `baton outbox install`.
   *
   * @param database a pool of pg, or a client of Kysely, Drizzle, Knex, Postgres.js, TypeORM or Prisma
   */
  readonly transaction: <Tx extends OutboxTransaction, Result>(
    name: string,
    database: TransactionSource<Tx>,
    run: (tx: Tx, step: StepContext) => Result | Promise<Result>,
    options?: FunctionTransactionOptions<JsonOf<NoInfer<Result>>, NoInfer<Tx>>,
  ) => Promise<JsonOf<Result>>;

  /** Runs a task as a job, or a workflow as a child run. A string is the name of a task. */
  readonly call: CallStep;

  /** Waits without a worker. @param until a duration, milliseconds, or an instant */
  readonly sleep: (
    name: string,
    until: Duration | number | Date | TemporalInstant,
  ) => Promise<void>;

  /**
   * Waits for the next signal of this name, which may have been sent earlier, and returns its payload. Without `onTimeout`, a timeout fails
   * the step with `signal_timed_out`.
   */
  readonly waitFor: {
    <Payload = unknown>(signal: string, options?: StepTimeout): Promise<Payload>;
    <Payload = unknown, Fallback = null>(
      signal: string,
      options: FunctionWaitOptions<Fallback | Payload>,
    ): Promise<Payload | Fallback>;
    /** Combines both forms, because `Parameters` sees only the last overload. */
    (signal: string, options?: StepTimeout | FunctionWaitOptions<unknown>): Promise<unknown>;
  };

  /** Like `waitFor`, but returns the payload together with a `reply` function. */
  readonly receive: {
    <Payload = unknown>(name: string, options?: StepTimeout): Promise<ReceivedMessage<Payload>>;
    <Payload = unknown, Fallback = null>(
      name: string,
      options: FunctionWaitOptions<Fallback>,
    ): Promise<ReceivedMessage<Payload> | Fallback>;
  };

  /** Sets a value that clients read without a worker; `undefined` deletes it. It commits before any later step or reply. */
  readonly publish: (name: string, value: unknown) => Promise<void>;

  /** Gives a message to another run, exactly once. It waits without a worker while that run's buffer is full. */
  readonly send: (name: string, to: RunAddress, message: RunMessage) => Promise<SentMessage>;

  /** Like `send`, but also waits for the reply. It fails with `no_reply`, or at its timeout with `signal_timed_out`. */
  readonly ask: <Reply = unknown>(
    name: string,
    to: RunAddress,
    message: RunMessage,
    options?: StepTimeout,
  ) => Promise<Reply>;

  /** Waits for another run, and returns its output. A key addresses its latest run. It fails with `run_failed` unless that run succeeds. */
  readonly join: <Output = unknown>(
    name: string,
    run: RunAddress,
    options?: StepTimeout,
  ) => Promise<Output>;

  /** Waits for a person's decision. A rejection fails the step with `rejected`, and a timeout with `signal_timed_out`. */
  readonly approval: (
    name: string,
    options?: FunctionApprovalOptions,
  ) => Promise<{ readonly by: string; readonly comment: string }>;

  /**
   * Records which branch settles first, and cancels the other branches that are steps or functions. It rejects if the winner does.
   * Losers that have taken effect are compensated when the function ends.
   *
   * @example const { winner } = await ctx.race("reply", { paid: ctx.waitFor("paid"), late: ctx.sleep("deadline", "3d") });
   */
  readonly race: {
    <Branches extends Readonly<Record<string, Promise<unknown>>>>(
      name: string,
      branches: Branches,
      options?: RaceOptions<keyof Branches>,
    ): Promise<RaceResult<Branches> & PromiseRaceResult<Branches>>;
    <Branches extends Readonly<Record<string, RaceBranch>>>(
      name: string,
      branches: Branches,
      options?: RaceOptions<keyof Branches>,
    ): Promise<RaceResult<Branches>>;
  };

  /**
   * Runs steps that a stop neither cancels nor refuses, for `catch` and `finally`. A stop that comes meanwhile is thrown afterwards.
   *
   * @example finally { await ctx.cleanup(() => ctx.step("unlock", unlock)); }
   */
  readonly cleanup: <Result>(run: () => Promise<Result>) => Promise<Result>;

  /** Returns false if older code has already taken this run past this point, and true otherwise. Every replay gets the same answer. */
  readonly patched: (name: string) => boolean;

  /** The time by the database's clock. */
  readonly now: (name?: string) => Promise<Date>;
  /** Uniform in [0, 1). */
  readonly random: (name?: string) => Promise<number>;
  readonly uuid: (name?: string) => Promise<string>;

  /**
   * Starts the function again with this input and an empty history, in the same run. Unread signals stay. It never resolves, so
   * `finally` blocks do not run if it is awaited. If it is only returned, they run at once, and start only the steps in `cleanup`.
   */
  readonly continueAsNew: (input: Input) => Promise<never>;
}

export interface ReceivedMessage<Payload = unknown> {
  readonly payload: Payload;
  /** Answers the message, now or later in this generation. The first reply counts. It commits before any later step. */
  readonly reply: (value?: unknown) => Promise<void>;
}

export type RaceBranch = Promise<unknown> | (() => Promise<unknown>);

export interface RaceOptions<Key> {
  /** Branches that go on if they lose, so that they can be raced again or awaited. */
  readonly keep?: readonly Key[] | undefined;
}

export interface FunctionWaitOptions<Fallback> extends StepTimeout {
  /** The result at the timeout. */
  readonly onTimeout: Fallback;
}

export interface FunctionTransactionOptions<Result, Tx> extends Omit<
  FunctionStepOptions<Result>,
  "compensate"
> {
  /** Runs once, in a transaction of its own. */
  readonly compensate?: ((result: Result, tx: Tx, step: StepContext) => unknown) | undefined;
}

export type RaceResult<Branches> = {
  [Key in keyof Branches]: {
    readonly winner: Key;
    readonly value: Awaited<Branches[Key] extends () => infer Value ? Value : Branches[Key]>;
  };
}[keyof Branches];

/** {@link RaceResult} for branches that are promises, in a form that TypeScript can resolve in generic code. */
type PromiseRaceResult<Branches> = {
  [Key in keyof Branches]: { readonly winner: Key; readonly value: Awaited<Branches[Key]> };
}[keyof Branches];

/** What the code of a step gets. */
export interface StepContext extends Omittable<{
  /** Writes to a stream of the run. A new attempt voids the chunks of this one. */
  readonly stream?: OpenStream;
  /** Shows how far the step is: any JSON value of at most 16 KiB. The latest value wins. */
  readonly progress?: (value: unknown) => void;
  readonly reportUsage?: ReportUsage;
}> {
  /** From 1. An attempt that was lost with its worker is repeated with the same number. */
  readonly attempt: number;
  /** For the systems that the step calls. It is the same for all attempts, and changes only when a rerun or a compensation makes the step repeat its effect. */
  readonly idempotencyKey: string;
  /** Aborted when the attempt times out, loses a race, or its run or worker is stopped. */
  readonly signal: AbortSignal;
  readonly log: TaskLog;
}

export interface StepTimeout extends Durations<"timeout"> {
  readonly timeoutMs?: number | undefined;
}

export interface FunctionStepOptions<Result, UndoInput = unknown>
  extends Undoable<Result, UndoInput>, Durations<"timeout"> {
  /** Errors that count like `Fatal`: they had no effect, and the step fails at once. */
  readonly fatal?: FatalErrors | undefined;
  /** Failed attempts until the step fails, 1 to 1,000. A `Fatal` error fails it at once. @default 10 */
  readonly maxAttempts?: number | undefined;
  /** @default exponential from 1 s to 1 h with full jitter */
  readonly retry?: RetryPolicy | undefined;
  /** Each attempt waits for its permits, without a slot. */
  readonly limit?: StepLimit | undefined;
  /** Several limits with different names. An attempt starts when all of them allow it. */
  readonly limits?: readonly StepLimit[] | undefined;
  /** The timeout of one attempt; 0 means no limit. @default 1 hour */
  readonly timeoutMs?: number | undefined;
}

/** A concurrency or rate limit of steps, across all runs and workers. It needs a count, a rate or a breaker. */
export interface StepLimit {
  /** Steps of all workflows share the limit of a name. @default "<workflow>/limit" */
  readonly name?: string | undefined;
  /** Steps with one value share the permits. @default all steps without a key share them */
  readonly key?: string | number | undefined;
  /** Permits of one key that are in use at the same time. @default any number */
  readonly count?: number | undefined;
  /** Starts of attempts with one key per period. @default any number */
  readonly rate?: JobRate | undefined;
  /** While the attempts of a key keep failing, its steps wait and keep their attempts. One step probes at growing intervals. */
  readonly breaker?: Breaker | boolean | undefined;
  /** How many permits an attempt takes of `count` and of `rate`. @default 1 */
  readonly permits?: number | undefined;
}

export interface Undoable<Result, UndoInput> {
  /**
   * Declares that the step has its effect at most once for each idempotency key. It may then run again when its outcome is unknown: after
   * an error, a timeout or a lost worker, and to get the result that its compensation needs. Without `compensate`, a step runs again unless
   * this is false. The job of a call runs at most once if this is false, whatever its task says.
   */
  readonly idempotent?: boolean | undefined;
  /**
   * Undoes the step if it loses a race, or its run fails, is cancelled or times out. A function runs as a step of its own, with this step's
   * retry options. `byKey` gets the step's idempotency key in place of its result, so it also runs if the step is in doubt. Such a step
   * stays unresolved unless `byKey` returns `{ settled: true }`, which states that it has undone the effect, or has blocked the key against
   * a late request.
   */
  readonly compensate?:
    | ((result: Result, step: StepContext) => unknown)
    | ({ readonly byKey: (key: string, step: StepContext) => unknown } & Omittable<{
        /** Unused with `byKey`. These members exist only so that code written for `{ call, input }` compiles. */
        readonly call?: Task<NoInfer<UndoInput>>;
        readonly input?: (result: Result) => NoInfer<UndoInput>;
      }>)
    | {
        readonly call: Task<UndoInput> | Workflow<UndoInput> | NamedWork;
        readonly input: (result: Result) => NoInfer<UndoInput>;
      }
    | undefined;
}

/** A task or a workflow by its name. */
export type NamedWork =
  | string
  | { readonly workflow: string; readonly version?: number | undefined };

/** The options of jobs apply only to tasks. */
export interface FunctionCallOptions<Result, UndoInput = unknown>
  extends StepJobOptions, Undoable<Result, UndoInput> {
  /** Also fills in the text `${secret.name}` in the input of a task, even if a user has typed it. `secret(name)` needs no option. @default false */
  readonly fillSecrets?: boolean | undefined;
  /**
   * If the call fails and its dead job blocks an ordered key: `release` frees the key as soon as the function has caught the failure, and
   * `keep` holds it until the run succeeds. Also for child runs. See docs/job-reference.md for the default.
   */
  readonly keyOnFailure?: "release" | "keep" | undefined;
}

export interface CallStep {
  <Input, Output, UndoInput = unknown>(
    name: string,
    target: Task<Input, Output> | Workflow<Input, Output>,
    input: NoInfer<Input>,
    options?: FunctionCallOptions<JsonOf<NoInfer<Output>>, UndoInput>,
  ): Promise<JsonOf<Output>>;
  <Output = unknown>(
    name: string,
    target: NamedWork,
    input?: unknown,
    options?: FunctionCallOptions<NoInfer<Output>>,
  ): Promise<Output>;
}

export interface FunctionApprovalOptions extends StepTimeout {
  readonly title?: string | undefined;
  /** Any JSON. */
  readonly details?: unknown;
  /** @default all callers that may change the run */
  readonly approvers?: Approvers | undefined;
}
