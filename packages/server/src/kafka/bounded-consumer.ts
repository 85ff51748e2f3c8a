/**
 * A consumer that fetches only what fits into memory. After a response that did not fit, it fetches batches one by one. A batch that
 * never fits stops only its partition: skipping it would lose all its messages.
 */
import { randomInt } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { callbackify } from "node:util";

import { Consumer, type CallbackWithPromise, type FetchOptions } from "@platformatic/kafka";

import {
  BatchTooLarge,
  boundCodecs,
  HELD_BYTES_MAX,
  NoRoom,
  recordBytes,
} from "./bounded-codecs.ts";
import { rootCauses } from "./kafka-error.ts";

type Options = FetchOptions<Buffer, Buffer, Buffer, Buffer>;
type Response = Awaited<ReturnType<Consumer["fetch"]>>;

export interface StoppedPartition {
  readonly topicId: string;
  readonly partition: number;
  readonly reason: string;
  readonly untilMs: number;
}

/** Leaves room for the other consumers while this one is stalled. */
const OWN_BYTES_MAX = HELD_BYTES_MAX / 4;
const ONE_BY_ONE_MS = 10_000;
const REST_MS = 100;
/** How long a partition with an oversized batch is left out. By then, retention or an operator may have deleted the batch. */
const STOPPED_MS = 5 * 60_000;
const NOTHING: Response = {
  throttleTimeMs: 0,
  errorCode: 0,
  sessionId: 0,
  nodeEndpoints: [],
  responses: [],
};

/** The bytes of the messages that wait in each consumer's stream. */
const held = new Map<Consumer, number>();
boundCodecs(() => held.values().reduce((sum, bytes) => sum + bytes, 0));

export class BoundedConsumer extends Consumer {
  #stopped: readonly StoppedPartition[] = [];
  #oneByOneUntilMs = 0;

  get stopped(): readonly StoppedPartition[] {
    return this.#stopped.filter(({ untilMs }) => performance.now() < untilMs);
  }

  /** Call it when the stream is empty or closed. */
  release(): void {
    held.delete(this);
  }

  /** The library's stream calls it, for one broker at a time. */
  override fetch(options: Options, callback?: CallbackWithPromise<Response>): Promise<Response> {
    const fetching = this.#fetchFitting(options).then((found) => found ?? sleep(REST_MS, NOTHING));
    if (callback) callbackify(() => fetching)(callback);
    return fetching;
  }

  async #fetchFitting(options: Options): Promise<Response | undefined> {
    const { stopped } = this;
    const open = options.topics
      .flatMap(({ topicId, partitions }) => partitions.map((from) => ({ topicId, from })))
      .filter(
        ({ topicId, from }) =>
          !stopped.some((one) => one.topicId === topicId && one.partition === from.partition),
      );
    if (open.length === 0 || (held.get(this) ?? 0) > OWN_BYTES_MAX) return undefined;
    if (performance.now() >= this.#oneByOneUntilMs) {
      const topics = open.map(({ topicId, from }) => ({ topicId, partitions: [from] }));
      const found = await this.#fetchCounted({ ...options, topics });
      if (!(found instanceof NoRoom)) return found;
      this.#oneByOneUntilMs = performance.now() + ONE_BY_ONE_MS;
    }
    // From a random one, so that a backlog starves no other partition.
    const first = randomInt(open.length);
    for (const { topicId, from } of [...open.slice(first), ...open.slice(0, first)]) {
      const topics = [{ topicId, partitions: [from] }];
      // A broker always sends the first batch whole, so `maxBytes: 1` fetches exactly one batch.
      const found = await this.#fetchCounted({ ...options, topics, maxBytes: 1, maxWaitTime: 0 });
      if (found instanceof BatchTooLarge) {
        const { partition, fetchOffset } = from;
        const reason = `Partition ${partition} waits at offset ${fetchOffset}: ${found.message}.`;
        const untilMs = performance.now() + STOPPED_MS;
        this.#stopped = [...this.stopped, { topicId, partition, reason, untilMs }];
      } else if (found instanceof NoRoom) return undefined;
      else if (batchesOf(found).length > 0) return found;
    }
    return undefined;
  }

  async #fetchCounted(options: Options): Promise<Response | NoRoom> {
    try {
      const response = await super.fetch(options);
      const bytes = batchesOf(response)
        .flatMap(({ records }) => records)
        .reduce((sum, { length, headers }) => sum + recordBytes(length, headers.length), 0);
      if (!this.closed) held.set(this, (held.get(this) ?? 0) + bytes);
      return response;
    } catch (error) {
      const noRoom = rootCauses(error).find((cause) => cause instanceof NoRoom);
      if (noRoom === undefined) throw error;
      return noRoom;
    }
  }
}

function batchesOf({ responses }: Response) {
  return responses.flatMap(({ partitions }) => partitions).flatMap(({ records }) => records ?? []);
}
