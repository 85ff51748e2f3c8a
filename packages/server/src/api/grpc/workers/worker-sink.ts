/** What goes down a worker's stream, and how much of it waits there for a worker that does not read. */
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

/** The half of a stream that goes down. */
type Down = Pick<
  ServerDuplexStream<unknown, ServerMessage>,
  "write" | "end" | "once" | "cancelled" | "destroyed" | "writableEnded"
>;

/** About what a message weighs beside its inputs and for each attempt that it names. */
const MESSAGE_BYTES = 64;
const ATTEMPT_BYTES = 192;

export class WorkerStreamSink implements WorkerSink {
  /** The worker knows no opaque values. */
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

  /** @param onRelief called when it was full and is not any more */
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
    // Nothing goes down a stream that is over, and nobody shall wait for it.
    call.once("cancelled", () => this.#relieve());
    call.once("close", () => this.#relieve());
  }

  get isFull(): boolean {
    return this.#unsentBytes > WORKER_UNSENT_BYTES_MAX;
  }

  get isOver(): boolean {
    return this.#call.cancelled || this.#call.destroyed;
  }

  /** Resolves when it is not full any more, or the stream is over; `undefined` when it is not full now. */
  relief(): Promise<void> | undefined {
    if (!this.isFull || this.isOver) return undefined;
    this.#relief ??= Promise.withResolvers();
    return this.#relief.promise;
  }

  /** @param attemptCount how many attempts it names */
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

  /** Consecutive messages of one commit get one acknowledgement, if the worker understands that. */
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

  /** Sends the acknowledgement that waits for further ones. */
  sendAck(): void {
    const value = this.#ack;
    this.#ack = undefined;
    if (value !== undefined) this.send({ $case: "outcomesAck", value }, value.stale.length);
  }

  /** A payload with the name of type notes, as a worker of any language can read it. */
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

/** Of messages that are only written. */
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
