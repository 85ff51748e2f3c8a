/** One membership in a consumer group, for a fixed set of topics. After any failure it is closed and replaced. */
import type { Consumer, Message, MessagesStream } from "@platformatic/kafka";

import type { BoundedConsumer } from "./bounded-consumer.ts";
import { failTo, KafkaError } from "./kafka-error.ts";

export interface Topic {
  readonly name: string;
  /** Another one after the topic was deleted and created again. */
  readonly id: string;
  readonly partitionCount: number;
}

/** Where the partitions of a topic start if the group has no offset for them, by their numbers. Negative: at the earliest message. */
type StartOffsets = (topic: Topic, consumer: Consumer) => Promise<readonly bigint[]>;

export interface GroupStart {
  readonly startOffsets: StartOffsets;
  /** Called when the group has committed them. */
  readonly onJoined?: (group: string) => Promise<void>;
  /** Gets the next offsets of partitions, after a join and after each batch. */
  readonly onOffsets?: (topic: Topic, offsets: ReadonlyMap<number, bigint>) => Promise<void>;
}

/** Offsets that the broker deleted before the group had read them. */
export interface Gap {
  readonly topic: string;
  readonly partition: number;
  readonly first: bigint;
  readonly last: bigint;
}

interface Listeners extends GroupStart {
  readonly onGap: (gap: Gap) => Promise<void>;
}

type Stream = MessagesStream<Buffer, Buffer, Buffer, Buffer>;

/** As a timestamp, it asks for the first offset that the broker still has. */
const EARLIEST = -2n;
const BATCH_MESSAGES = 500;
const BATCH_BYTES = 8 * 1024 * 1024;

export class Subscription {
  readonly topics: readonly Topic[];
  readonly #consumer: BoundedConsumer;
  readonly #listeners: Listeners;
  /** By topic and partition: the offset that follows this member's last batch. */
  readonly #expected = new Map<string, bigint>();
  #stream: Stream | undefined;
  #failure: KafkaError | undefined;
  #isClosed = false;

  /** Joins in the background, since a rebalance can take a minute. @param wake called when {@link take} has news */
  constructor(
    consumer: BoundedConsumer,
    topics: readonly Topic[],
    listeners: Listeners,
    wake: () => void,
  ) {
    this.topics = topics;
    this.#consumer = consumer;
    this.#listeners = listeners;
    const fail = (error: unknown): void => {
      this.#failure ??= new KafkaError(`consume as group ${consumer.groupId}`, error);
      wake();
    };
    consumer.on("error", fail).on("consumer:heartbeat:error", ({ error }) => fail(error));
    void this.#join(listeners).then((stream) => {
      this.#stream = stream.on("error", fail).on("readable", wake);
      if (this.#isClosed) stream.destroy();
    }, fail);
  }

  /** The next batch of what has arrived. @throws KafkaError */
  take(): readonly Message[] {
    if (this.#failure !== undefined) throw this.#failure;
    const stream: { read(): Message | null } | undefined = this.#stream;
    const messages: Message[] = [];
    for (let bytes = 0; messages.length < BATCH_MESSAGES && bytes < BATCH_BYTES;) {
      const message = stream?.read() ?? null;
      if (message === null) break;
      messages.push(message);
      bytes += bytesOf(message);
    }
    if (this.#stream?.readableLength === 0) this.#consumer.release();
    return messages;
  }

  /** Why partitions of a topic are not read. */
  problemsOf({ id }: Topic): readonly string[] {
    return this.#consumer.stopped
      .filter(({ topicId }) => topicId === id)
      .map(({ reason }) => reason);
  }

  /** Commits the offsets behind a batch. @throws KafkaError */
  async commit(messages: readonly Message[]): Promise<void> {
    for (const topic of this.topics) {
      const own = messages.filter((message) => message.topic === topic.name);
      if (own.length > 0) await this.#advance(topic, own);
    }
    const last = new Map(
      messages.map((message) => [`${message.topic}/${message.partition}`, message]),
    );
    const offsets = [...last.values()].map(({ topic, partition, offset, leaderEpoch }) => ({
      ...{ topic, partition, leaderEpoch },
      offset: offset + 1n,
    }));
    // Not `message.commit()`, which never settles when the membership has ended meanwhile.
    await this.#consumer.commit({ offsets }).catch(failTo("commit offsets"));
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#stream?.destroy();
    // If the broker cannot be told, it ends the membership after the session timeout.
    await this.#consumer.close(true).catch(() => this.#consumer.close(true).catch(() => undefined));
    this.#consumer.release();
  }

  async #advance(topic: Topic, messages: readonly Message[]): Promise<void> {
    const nexts = new Map<number, bigint>();
    const jumps = new Map<number, bigint>();
    for (const { partition, offset } of messages) {
      const name = `${topic.name}/${partition}`;
      if (!nexts.has(partition) && this.#expected.get(name) !== offset)
        jumps.set(partition, offset);
      nexts.set(partition, offset + 1n);
      this.#expected.set(name, offset + 1n);
    }
    // Compaction, transactions and rebalances cause jumps too, so only the broker can tell whether messages are lost.
    if (jumps.size > 0) {
      const committed = await committedOffsets(this.#consumer, topic).catch(failTo("read offsets"));
      await this.#reportGaps(topic, committed, jumps);
    }
    await this.#listeners.onOffsets?.(topic, nexts);
  }

  /**
   * The client continues at the earliest message when its offset is deleted, and raises no error.
   *
   * @param ends by partition: the first offset that was read since `committed`. Other partitions are not checked
   */
  async #reportGaps(
    { name }: Topic,
    committed: readonly bigint[],
    ends?: ReadonlyMap<number, bigint>,
  ): Promise<void> {
    const earliest = await this.#consumer
      .listOffsets({ topics: [name], timestamp: EARLIEST })
      .catch(failTo("read offsets"));
    for (const [partition, first] of committed.entries()) {
      const kept = earliest.get(name)?.[partition] ?? -1n;
      const read = ends === undefined ? kept : (ends.get(partition) ?? -1n);
      const last = (read < kept ? read : kept) - 1n;
      if (first >= 0n && first <= last)
        await this.#listeners.onGap({ topic: name, partition, first, last });
    }
  }

  async #join({ startOffsets, onJoined, onOffsets }: GroupStart): Promise<Stream> {
    const consumer = this.#consumer;
    const names = this.topics.map(({ name }) => name);
    consumer.topics.trackAll(...names);
    await consumer.joinGroup({});
    for (const topic of this.topics) {
      const committed = await committedOffsets(consumer, topic);
      if (committed.every((offset) => offset >= 0n)) continue;
      // Committed before the first message, so that a restart continues from the same place.
      const offsets = (await startOffsets(topic, consumer))
        .map((offset, partition) => ({ topic: topic.name, partition, offset, leaderEpoch: -1 }))
        .filter(({ offset, partition }) => offset >= 0n && (committed[partition] ?? -1n) < 0n);
      if (offsets.length > 0) await consumer.commit({ offsets });
    }
    for (const topic of this.topics) {
      const committed = await committedOffsets(consumer, topic);
      await this.#reportGaps(topic, committed);
      await onOffsets?.(topic, new Map([...committed.entries()].filter(([, next]) => next >= 0n)));
    }
    await onJoined?.(consumer.groupId);
    return consumer.consume({
      topics: names,
      mode: "committed",
      fallbackMode: "earliest",
      autocommit: false,
    });
  }
}

/** With its key and headers. */
export function bytesOf({ key, value, headerEntries }: Message): number {
  return [key, value, ...headerEntries.flat()].reduce((sum, part) => sum + (part?.length ?? 0), 0);
}

/** The offsets of the consumer's group, by partition. Negative: it has none. */
export async function committedOffsets(
  consumer: Consumer,
  { name, partitionCount }: Topic,
): Promise<readonly bigint[]> {
  const partitions = Array.from({ length: partitionCount }, (_, partition) => partition);
  const committed = await consumer.listCommittedOffsets({ topics: [{ topic: name, partitions }] });
  return partitions.map((partition) => committed.get(name)?.[partition] ?? -1n);
}

/** The offsets of the first messages since an instant, or of the next ones, by partition. */
export async function offsetsSince(
  consumer: Consumer,
  { name }: Topic,
  sinceMs: number,
): Promise<readonly bigint[]> {
  // In this order, so that a message that arrives in between is not skipped.
  const ends = await consumer.listOffsets({ topics: [name] });
  const firsts = await consumer.listOffsets({ topics: [name], timestamp: BigInt(sinceMs) });
  return (ends.get(name) ?? []).map((end, partition) => {
    const first = firsts.get(name)?.[partition] ?? -1n;
    return first < 0n ? end : first;
  });
}
