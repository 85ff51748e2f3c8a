import { BatonError } from "../base/errors.ts";
import { lossyJson } from "../base/json-text.ts";
import { PROGRESS_BYTES_MAX } from "../base/limits.ts";
import type { JobFailure, LeasedJob } from "../gen/baton/v1/worker.ts";
import type {
  EnqueueNext,
  HandlerJobInfo,
  NextOptions,
  NextTask,
  HandlerContext,
  TaskLog,
} from "../jobs/context.ts";
import type { EnqueueOptions } from "../jobs/enqueue-options.ts";
import { FAILURE } from "../jobs/failure-hook.ts";
import { refuseTransaction } from "../outbox/misplaced.ts";
import { isJson } from "../jobs/from-wire.ts";
import type { JobHandle } from "../jobs/job-handle.ts";
import type { LogLevel } from "../jobs/views.ts";
import { escapeOpaque } from "../values/opaque.ts";
import type { Attempt } from "./attempt.ts";
import { ACTIVATION, type Activation } from "./checkpoints.ts";
import { checkpointJson, loadCheckpoint, type CheckpointStore } from "./job-checkpoint.ts";
import { messageOf } from "./job-error.ts";
import { jobTransactions } from "./job-transaction.ts";
import type { ChunkSource } from "../streams/chunk-source.ts";
import type { OpenStream } from "../streams/stream.ts";
import { withUsage } from "../jobs/limit-report.ts";

/** Where a handler's reports and submissions go. */
export interface ReportSink {
  readonly enqueue: (
    attempt: Attempt,
    task: NextTask<never, unknown> | string,
    input: unknown,
    options: EnqueueOptions,
  ) => Promise<JobHandle<never>>;
  /** For the job of a durable function. Absent: there is no stream. */
  readonly activation?: (attempt: Attempt) => Activation | undefined;
  readonly checkpoints: CheckpointStore;
  /** The same for all calls with one attempt. */
  readonly chunks: (attempt: Attempt) => ChunkSource;
  /** @param value JSON, or undefined for a heartbeat */
  readonly progress: (attempt: Attempt, value: Buffer | undefined) => void;
  readonly log: (
    attempt: Attempt,
    level: LogLevel,
    message: string,
    fields: Readonly<Record<string, unknown>> | undefined,
  ) => void;
}

/**
 * What the handler gets. Everything is made when it is first asked for, because a handler that uses nothing shall cost
 * nothing; and everything works when taken apart (`run(input, { log, progress })`).
 */
export class AttemptContext implements HandlerContext {
  readonly #attempt: Attempt;
  readonly #sink: ReportSink;
  readonly #leased: LeasedJob;
  #job: HandlerJobInfo | undefined;
  #log: TaskLog | undefined;
  #transaction: HandlerContext["transaction"] | undefined;

  /** @param leased the job with the input that middleware has passed on */
  constructor(attempt: Attempt, sink: ReportSink, leased: LeasedJob = attempt.job) {
    this.#leased = leased;
    this.#attempt = attempt;
    this.#sink = sink;
  }

  get job(): HandlerJobInfo {
    this.#job ??= toJobInfo(this.#attempt);
    return this.#job;
  }

  get inputText(): string | undefined {
    const { input, inputContentType } = this.#leased;
    return input.length > 0 && isJson(inputContentType || undefined) ? String(input) : undefined;
  }

  get fence(): { readonly jobId: string; readonly attempt: number } {
    return { jobId: this.#attempt.job.jobId, attempt: this.#attempt.job.attempt };
  }

  get idempotencyKey(): string {
    return this.#attempt.job.idempotencyKey ?? this.#attempt.job.jobId;
  }

  get [ACTIVATION](): Activation | undefined {
    return this.#sink.activation?.(this.#attempt);
  }

  get [FAILURE](): JobFailure | undefined {
    return this.#attempt.job.failure;
  }

  get signal(): AbortSignal {
    return this.#attempt.watchSignal();
  }

  get progress(): (value: unknown) => void {
    return (value) => this.#sink.progress(this.#attempt, encodeProgress(value));
  }

  get stream(): OpenStream {
    return (stream) => this.#sink.chunks(this.#attempt).writer(stream);
  }

  get reportUsage(): HandlerContext["reportUsage"] {
    return (...report) => void (this.#attempt.usage = withUsage(this.#attempt.usage, ...report));
  }

  get heartbeat(): () => void {
    return () => this.#sink.progress(this.#attempt, undefined);
  }

  get saveCheckpoint(): HandlerContext["saveCheckpoint"] {
    return (value) => {
      const saved = this.#save(value);
      // A save that is not awaited can lose the race with the attempt's end. That rejection must not end the process.
      saved.catch(() => undefined);
      return saved;
    };
  }

  async #save(value: unknown): Promise<void> {
    let json: string;
    try {
      json = checkpointJson(this.#attempt, value);
    } catch (error) {
      // A handler that does not await the save would never learn that it has no checkpoint.
      this.log.warn(`the checkpoint was not saved: ${messageOf(error)}`);
      throw error;
    }
    const saved = this.#sink.checkpoints.save(this.#attempt, json);
    this.heartbeat();
    await saved;
    if (this.#attempt.position !== undefined) this.#attempt.position = json;
  }

  get loadCheckpoint(): HandlerContext["loadCheckpoint"] {
    return () => loadCheckpoint(this.#sink.checkpoints, this.#attempt);
  }

  get transaction(): HandlerContext["transaction"] {
    return (this.#transaction ??= jobTransactions(this.#attempt));
  }

  get enqueue(): EnqueueNext {
    const { priority, tags } = this.#attempt.job;
    return async (
      task: NextTask<never, unknown> | string,
      input?: unknown,
      given: NextOptions = {},
    ) => {
      refuseTransaction("ctx.enqueue", given);
      const { keepTags = false, ...options } = given;
      const allTags = keepTags ? [...new Set([...tags, ...(options.tags ?? [])])] : options.tags;
      return this.#sink.enqueue(this.#attempt, task, input, {
        priority,
        ...options,
        tags: allTags,
      });
    };
  }

  get log(): TaskLog {
    this.#log ??= {
      debug: (message, fields) => this.#sink.log(this.#attempt, "debug", message, fields),
      info: (message, fields) => this.#sink.log(this.#attempt, "info", message, fields),
      warn: (message, fields) => this.#sink.log(this.#attempt, "warn", message, fields),
      error: (message, fields) => this.#sink.log(this.#attempt, "error", message, fields),
    };
    return this.#log;
  }
}

/** A job as people see it, for handlers and error reports. */
export function toJobInfo(attempt: Attempt): HandlerJobInfo {
  const { job, namespace } = attempt;
  return {
    id: job.jobId,
    namespace,
    attempt: job.attempt,
    task: job.task,
    queue: job.queue,
    tags: job.tags,
    createdAt: job.createdAt ?? new Date(0),
    maxAttempts: job.maxAttempts,
    failureCount: job.failureCount,
    priority: job.priority,
  };
}

/** @throws BatonError payload_too_large, invalid_argument */
export function encodeProgress(value: unknown): Buffer {
  // A percentage of nothing is NaN, which must not fail the job.
  const bytes = Buffer.from(escapeOpaque(lossyJson("progress", value ?? null)));
  if (bytes.length <= PROGRESS_BYTES_MAX) return bytes;
  throw new BatonError(
    "payload_too_large",
    `progress must be at most ${PROGRESS_BYTES_MAX} bytes of JSON, got ${bytes.length}; ` +
      "store large values elsewhere and report a reference to them",
    { bytes: bytes.length, bytesMax: PROGRESS_BYTES_MAX },
  );
}
