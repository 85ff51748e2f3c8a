import type { JsonOf } from "../base/json-type.ts";
import type { EnqueueOptions } from "./enqueue-options.ts";
import type { JobHandle } from "./job-handle.ts";
import type { TransactionSource } from "../functions/step-transaction.ts";
import type { OutboxTransaction } from "../outbox/transaction.ts";
import type { OpenStream } from "../streams/stream.ts";
import type { ReportUsage } from "./limit-report.ts";

/** A handler's second argument. A hand-made context for a test may omit the four methods listed first, and `job.namespace`. */
export interface TaskContext extends Omittable<{
  readonly enqueue?: EnqueueNext;
  /** Writes to a stream of the job, or of its run. A new attempt voids the chunks of this one. */
  readonly stream?: OpenStream;
  /**
   * Saves a JSON value of up to 64 KiB for later attempts of the job, and replaces the previous checkpoint. Resolves after the commit.
   * Counts as a heartbeat.
   *
   * @throws LeaseLost: the attempt is over. BatonError payload_too_large, invalid_argument (a secret, or no plain JSON, such as a `Date`)
   */
  readonly saveCheckpoint?: (value: unknown) => Promise<void>;
  /** The latest checkpoint of any attempt of the job, or undefined. Its type is not checked. @throws as `saveCheckpoint` */
  readonly loadCheckpoint?: <Checkpoint = unknown>() => Promise<Checkpoint | undefined>;
  readonly reportUsage?: ReportUsage;
  /**
   * Runs `run` in a transaction of your PostgreSQL, which commits at most once for this job and name. A later attempt gets the stored
   * result instead. See docs/reliable-handlers.md.
   *
   * @param name differs for each transaction of the handler, and is the same in all attempts
   */
  readonly transaction?: <Tx extends OutboxTransaction, Result>(
    name: string,
    database: TransactionSource<Tx>,
    run: (tx: Tx) => Result | Promise<Result>,
  ) => Promise<JsonOf<Result>>;
}> {
  readonly job: JobInfo;
  /**
   * The job's input as JSON text, in which numbers have all their digits, also long decimals. Undefined for an input with another
   * content type, and in a test context.
   */
  readonly inputText?: string | undefined;
  /**
   * A fencing token: `attempt` grows with each attempt of the job. Check it in your own writes (`where fence < $1`), so that a stale worker
   * cannot overwrite what its successor wrote.
   */
  readonly fence: { readonly jobId: string; readonly attempt: number };
  /** See {@link HandlerContext}. */
  readonly idempotencyKey?: string | undefined;
  /**
   * Aborted when the attempt shall stop. `signal.reason` is `Cancelled`, `TimedOut`, `LeaseLost` or `WorkerStopped`;
   * rethrow it (`signal.throwIfAborted()`) or return a result within the grace period.
   */
  readonly signal: AbortSignal;
  /**
   * Reports the job's progress as any JSON value. The latest value is sent at most every 100 ms. Counts as a heartbeat.
   *
   * @throws BatonError payload_too_large (over 16 KiB), invalid_argument (not JSON)
   */
  readonly progress: (value: unknown) => void;
  /** Says that the handler is alive, for tasks with `heartbeatTimeoutMs`. */
  readonly heartbeat: () => void;
  /** Writes to the job's log. Never throws; messages over 16 KiB are cut with a mark. */
  readonly log: TaskLog;
}

/** The context that a worker passes: nothing is omitted. */
export interface HandlerContext extends TaskContext {
  readonly job: HandlerJobInfo;
  /**
   * Identifies the job's effect: pass it to APIs that deduplicate requests. All attempts have the same key. A workflow step keeps
   * it when its run is retried, unless the step was undone. It is unrelated to the `idempotencyKey` option of `enqueue`.
   */
  readonly idempotencyKey: string;
  /**
   * Submits another job to this job's server and namespace, by default with this job's priority. Without an `idempotencyKey`, the job gets
   * an automatic key, so a retry that makes the same call gets the same job. See docs/job-reference.md#follow-up-jobs.
   *
   * @throws BatonError as `client.enqueue`
   */
  readonly enqueue: EnqueueNext;
}

/**
 * Methods that an object literal may omit, and that callers need not check for. TypeScript adds no `undefined` to an optional
 * member of a mapped type whose type mentions `void`.
 */
export type Omittable<Methods> = {
  [Name in keyof Methods]: NonNullable<Methods[Name]> | (NonNullable<Methods[Name]> & void);
};

/** `client.enqueue` from within a handler. */
export interface EnqueueNext {
  <Input, Output>(
    task: NextTask<Input, Output>,
    input: NoInfer<Input>,
    options?: NextOptions,
  ): Promise<JobHandle<JsonOf<Output>>>;
  <Output = unknown>(
    task: string,
    input?: unknown,
    options?: NextOptions,
  ): Promise<JobHandle<Output>>;
}

/** The members of a task that `enqueue` needs to infer its types. */
export interface NextTask<in Input, out Output> {
  readonly name: string;
  readonly run: (input: Input, ctx: never) => Promise<Output>;
}

export interface NextOptions extends EnqueueOptions {
  /** Gives the job the tags of this one, too. @default false */
  readonly keepTags?: boolean | undefined;
}

/** The job as its handler sees it. */
export interface JobInfo {
  readonly id: string;
  /** A string, see {@link HandlerJobInfo}. */
  // oxlint-disable-next-line typescript/no-explicit-any -- No other type can be both omitted and read as a string.
  readonly namespace?: any;
  /** From 1, grows with each attempt. */
  readonly attempt: number;
  readonly task: string;
  readonly queue: string;
  readonly tags: readonly string[];
  readonly createdAt: Date;
  readonly maxAttempts: number;
  /** Failed attempts before this one. */
  readonly failureCount: number;
  readonly priority: number;
}

/** The job as a worker passes it. */
export interface HandlerJobInfo extends JobInfo {
  /** For a client in the handler, so that the jobs it submits stay in this one's namespace. */
  readonly namespace: string;
}

export interface TaskLog {
  debug(message: string, fields?: Readonly<Record<string, unknown>>): void;
  info(message: string, fields?: Readonly<Record<string, unknown>>): void;
  warn(message: string, fields?: Readonly<Record<string, unknown>>): void;
  error(message: string, fields?: Readonly<Record<string, unknown>>): void;
}
