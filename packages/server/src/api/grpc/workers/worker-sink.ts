/** Writes the server's messages to a worker's stream, and tracks how many bytes are buffered because the worker does not read. */
import { hasMarker, NOTE_NAME, unescapeFields } from "@baton/sdk/internal";
import type {
  LeasedJob as LeasedJobMessage,
  Hello,
  OutcomesAck,
  ServerMessage,
} from "@baton/sdk/contract";
import type { ServerDuplexStream } from "@grpc/grpc-js";

import { readableBy } from "../../../base/json/type-notes.ts";
import { JOBS_PER_MESSAGE_MAX, WORKER_UNSENT_BYTES_MAX } from "../../../base/limits.ts";
import { partsOf } from "../../../base/parts.ts";
import type {
  JobDelivery,
  StopReason,
  StoppedAttempt,
  WorkerSink,
} from "../../../engine/workers/dispatch/worker-session.ts";
import { isAtMostOnce } from "../../../engine/jobs/domain/at-most-once.ts";
import type { AttemptRef } from "../../../engine/jobs/domain/job.ts";
import { inputToBytes } from "../../../requests/input-bytes.ts";

/** The sending side of a worker's stream. */
type Down = Pick<
  ServerDuplexStream<unknown, ServerMessage>,
  "write" | "end" | "once" | "cancelled" | "destroyed" | "writableEnded"
>;

/** Estimated sizes: of a message without its payloads, and of each attempt that it names. */
const MESSAGE_BYTES = 64;
const ATTEMPT_BYTES = 192;

export class WorkerStreamSink implements WorkerSink {
  /** Whether the worker lacks support for opaque values. */
  readonly isPlain: boolean;
  readonly sdk: string;
  readonly #call: Down;
  readonly #onRelief: () => void;
  readonly #mergesAcks: boolean;
  readonly #upgradedAtMs: number;
  #ack: OutcomesAck | undefined;
  #unsentBytes = 0;
  /**
   * When the hello arrived, or the last heartbeat was answered. Deadlines count from here, because the worker knows when it sent that
   * message. It cannot know how long a job has waited in its socket.
   */
  #answeredAtMs = performance.now();
  #relief: PromiseWithResolvers<void> | undefined;

  /** @param onRelief called when the send buffer is no longer full */
  constructor(
    call: Down,
    onRelief: () => void,
    hello: Hello,
    { isPlain, upgradedAt }: { readonly isPlain: boolean; readonly upgradedAt: Date | undefined },
  ) {
    this.#upgradedAtMs = upgradedAt?.getTime() ?? 0;
    this.isPlain = isPlain;
    this.sdk = hello.sdk;
    this.#mergesAcks = hello.automaticPrefetch !== undefined;
    this.#call = call;
    this.#onRelief = onRelief;
    // A closed stream never drains, so callers that wait for room in its buffer are released here.
    call.once("cancelled", () => this.#relieve());
    call.once("close", () => this.#relieve());
  }

  get isFull(): boolean {
    return this.#unsentBytes > WORKER_UNSENT_BYTES_MAX;
  }

  get isOver(): boolean {
    return this.#call.cancelled || this.#call.destroyed;
  }

  /** Resolves when the send buffer has room again, or the stream has ended. Returns `undefined` if there is no need to wait. */
  relief(): Promise<void> | undefined {
    if (!this.isFull || this.isOver) return undefined;
    this.#relief ??= Promise.withResolvers();
    return this.#relief.promise;
  }

  /** @param attemptCount the number of attempts that the message names */
  send(message: NonNullable<ServerMessage["message"]>, attemptCount = 0, payloadBytes = 0): void {
    if (this.isOver || this.#call.writableEnded) return;
    if (message.$case === "heartbeatAck") this.#answeredAtMs = performance.now();
    const bytes = MESSAGE_BYTES + attemptCount * ATTEMPT_BYTES + payloadBytes;
    this.#unsentBytes += bytes;
    this.#call.write({ message }, () => {
      const wasFull = this.isFull;
      this.#unsentBytes -= bytes;
      if (wasFull && !this.isFull) this.#relieve();
    });
  }

  /** Acknowledges a message of outcomes. Consecutive messages of one commit share one acknowledgement, if the worker supports that. */
  acknowledge(sequence: number, stale: readonly AttemptRef[]): void {
    const ack = this.#ack;
    if (ack?.sequence === sequence - 1 && stale.length === 0) {
      this.#ack = { ...ack, sequence, earlierCount: (ack.earlierCount ?? 0) + 1 };
      return;
    }
    this.sendAck();
    this.#ack = { sequence, stale: [...stale] };
    if (this.#mergesAcks) process.nextTick(() => this.sendAck());
    else this.sendAck();
  }

  /** Sends the acknowledgement that was held back to be merged with later ones. */
  sendAck(): void {
    const value = this.#ack;
    this.#ack = undefined;
    if (value !== undefined) this.send({ $case: "outcomesAck", value }, value.stale.length);
  }

  /** Converts a payload that contains the name of type notes to the form that this worker's SDK can read. */
  readable(payload: string): string {
    return readableBy(this.sdk, payload);
  }

  /** The flag for a payload that release 0.5 has stored. Python's SDK needs it, because that release wrote some bytes as text. */
  predatesUpgrade(storedAtMs: number): true | undefined {
    return storedAtMs < this.#upgradedAtMs || undefined;
  }

  jobs(jobs: readonly JobDelivery[]): void {
    const messages = jobs.map((job) =>
      leasedJobMessage(job, this.predatesUpgrade(job.createdAt.getTime()), this.#answeredAtMs),
    );
    if (this.isPlain) unescapeFields(messages.filter(({ input }) => hasMarker(input)));
    if (jobs.some(({ input }) => input.includes(NOTE_NAME)))
      unescapeFields(messages, (input) => this.readable(input));
    for (const part of partsOf(messages, JOBS_PER_MESSAGE_MAX, ({ input }) => input.length)) {
      const bytes = part.reduce((sum, { input }) => sum + input.length, 0);
      this.send({ $case: "jobs", value: { jobs: part } }, part.length, bytes);
    }
  }

  stop(
    refs: readonly StoppedAttempt[],
    reason: StopReason,
    graceMs: number,
    message: string,
  ): void {
    const attempts = refs.map(({ jobId, attempt, holdsPermits }) => ({
      jobId,
      attempt,
      holdsPermits,
      reason,
      graceMs,
      message,
    }));
    this.send({ $case: "stop", value: { attempts } }, attempts.length);
  }

  drain(): void {
    this.send({ $case: "drain", value: {} });
  }

  goodbye(reason: string): void {
    this.send({ $case: "goodbye", value: { reason } });
    this.#call.end();
  }

  #relieve(): void {
    this.#relief?.resolve();
    this.#relief = undefined;
    this.#onRelief();
  }
}

/** Shared by all jobs without tags. That is safe, because their messages are only encoded, and never changed. */
const NO_TAGS: string[] = [];

function leasedJobMessage(
  job: JobDelivery,
  predatesUpgrade: true | undefined,
  answeredAtMs: number,
): LeasedJobMessage {
  const { batch, deadlineAtMs } = job;
  return {
    jobId: job.id,
    attempt: job.attempt,
    task: job.lane.task,
    queue: job.lane.queue,
    input: inputToBytes(job.input, job.inputContentType),
    inputContentType: job.inputContentType ?? "",
    priority: job.priority,
    maxAttempts: job.maxAttempts,
    failureCount: job.failureCount,
    createdAt: job.createdAt,
    predatesUpgrade,
    serial: job.serial,
    deadlineMs:
      deadlineAtMs === undefined ? undefined : Math.max(0, Math.ceil(deadlineAtMs - answeredAtMs)),
    tags: job.tags.length === 0 ? NO_TAGS : [...job.tags],
    secrets: job.secrets && { secrets: [...job.secrets] },
    traceParent: job.options?.traceParent ?? "",
    slots: job.lane.slots,
    resultBytesMax: job.options?.resultBytesMax,
    idempotencyKey: job.options?.effectKey,
    hasStreams: job.options?.hasStreams,
    failure: job.options?.failure,
    batchId: batch?.id,
    lacksBatchKey: batch?.lacksKey,
    followsItem: batch?.followsItem,
    timeoutMs: job.lane.isFunction ? undefined : (job.timeoutMs ?? job.options?.attemptTimeoutMs),
    isAtMostOnce: isAtMostOnce(job.options) || undefined,
    runId: job.owner?.kind === "run" ? job.owner.id : undefined,
  };
}
