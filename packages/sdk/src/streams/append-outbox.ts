/** The appends of a worker on their way: kept until they are acknowledged, and sent again on the next connection. */
import { BatonError } from "../base/errors.ts";
import { OUTCOME_BATCH_MAX } from "../base/limits.ts";
import type { StreamAck, StreamAppend, StreamAppends } from "../gen/baton/v1/stream.ts";
import type { AttemptValues } from "../values/attempt-values.ts";
import type { Attempt } from "../worker/attempt.ts";
import { ChunkSource, type ChunkBatch } from "./chunk-source.ts";

/** Small, because heartbeats wait behind a message. */
const MESSAGE_BYTES = 1024 * 1024;

/**
 * The error of a stale append. It fails the attempt, so that if the server still accepts the result, that is no success with missing
 * chunks.
 */
const STALE = { code: "stale_lease", message: "this attempt can no longer write to streams" };

interface Pending extends PromiseWithResolvers<void> {
  readonly attempt: Attempt;
  readonly append: StreamAppend;
}

export class AppendOutbox {
  readonly #onWaiting: () => void;
  readonly #values: AttemptValues | undefined;
  /** By writer. */
  readonly #pending = new Map<number, Pending>();
  /** Not yet sent on this connection. */
  readonly #waiting = new Set<Pending>();
  #writerCount = 0;

  constructor(onWaiting: () => void, values?: AttemptValues) {
    this.#values = values;
    this.#onWaiting = onWaiting;
  }

  /** Opens a chunk source for the handler of an attempt, or for one attempt of a step in it. */
  open(attempt: Attempt, step = ""): ChunkSource {
    const { jobId, attempt: number, secrets } = attempt.job;
    const writer = (this.#writerCount += 1);
    let sequence = 0;
    // A writer has one call at a time.
    const send = async (batch: ChunkBatch): Promise<void> => {
      attempt.hasStreams = true;
      const sealed = this.#values?.sealChunks(attempt, batch.chunks);
      const chunks = sealed === undefined ? batch.chunks : await sealed;
      if (attempt.phase !== "running") return void source.close();
      sequence += 1;
      const append = { jobId, attempt: number, writer, sequence, step, ...batch, chunks };
      const pending = { attempt, append, ...Promise.withResolvers<void>() };
      this.#pending.set(writer, pending);
      this.#waiting.add(pending);
      this.#onWaiting();
      return pending.promise;
    };
    const source: ChunkSource = new ChunkSource(
      send,
      secrets?.secrets,
      (sent) => this.#values?.transfer(attempt, () => sent) ?? sent,
    );
    attempt.hasStreams = true;
    return source;
  }

  /** The next message; undefined when all are sent. */
  take(): StreamAppends | undefined {
    if (this.#waiting.size === 0) return undefined;
    const appends: StreamAppend[] = [];
    let bytes = 0;
    for (const pending of this.#waiting) {
      const { chunks, progress } = pending.append;
      this.#waiting.delete(pending);
      bytes += chunks.reduce((sum, { length }) => sum + length, progress?.length ?? 0);
      if (appends.push(pending.append) === OUTCOME_BATCH_MAX || bytes >= MESSAGE_BYTES) break;
    }
    return { appends };
  }

  acknowledge(acks: readonly StreamAck[]): void {
    for (const { writer, isStale, refusal } of acks) {
      const pending = this.#pending.get(writer);
      if (pending !== undefined) this.#settle(pending, isStale ? STALE : refusal);
    }
  }

  /** Called when the connection is replaced or lost. Queues the appends of running attempts again, and drops the others. */
  restart(): void {
    for (const pending of this.#pending.values()) {
      if (pending.attempt.phase === "running") this.#waiting.add(pending);
      else this.#settle(pending, undefined);
    }
  }

  #settle(pending: Pending, refusal: { code: string; message: string } | undefined): void {
    this.#pending.delete(pending.append.writer);
    this.#waiting.delete(pending);
    if (refusal === undefined) pending.resolve();
    else pending.reject(new BatonError(refusal.code, refusal.message));
  }
}
