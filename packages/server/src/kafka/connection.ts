/** Connections to Kafka. The library is loaded with the first one. */
import type { BaseOptions, Producer } from "@platformatic/kafka";

import { VERSION } from "../base/version.ts";
import type { KafkaSettings } from "../config/config.ts";
import type { BoundedConsumer } from "./bounded-consumer.ts";
import { failTo } from "./kafka-error.ts";

export type KafkaOptions = Pick<
  KafkaSettings,
  "brokers" | "username" | "password" | "saslMechanism" | "isTls"
>;

export interface KafkaRecord {
  readonly topic: string;
  /** Records with one key stay in order. */
  readonly key: string | Buffer | undefined;
  readonly value: string | Buffer | undefined;
  readonly headers?:
    | readonly (readonly [name: string | Buffer, value: string | Buffer | undefined])[]
    | undefined;
}

/** After a server dies, its partitions go unread for this long. By default, brokers allow 6 s and more. */
const SESSION_MS = 10_000;
const HEARTBEAT_MS = 2_000;
/**
 * As compressed, where a small job takes a few bytes. The library turns a whole fetch into messages of about a kilobyte each. A broker
 * still sends a first batch that is larger.
 */
const FETCH_BYTES_MAX = 256 * 1024;
/** The library keeps fetching while fewer messages than this wait in its stream, whatever their size. */
const WAITING_MESSAGES = 4;

function connectionOf({
  brokers,
  username,
  password,
  saslMechanism,
  isTls,
}: KafkaOptions): BaseOptions {
  return {
    clientId: `baton-${VERSION}`,
    bootstrapBrokers: [...brokers],
    // Where the brokers allow it.
    autocreateTopics: true,
    // Loops repeat what fails; the library's own retries only bridge short gaps.
    retryDelay: 250,
    ...(isTls && { tls: {} }),
    ...(username !== undefined && {
      sasl: { mechanism: saslMechanism, username, password: password ?? "" },
    }),
  };
}

/** Sends records, and resolves when all replicas have them. */
export class KafkaSender {
  readonly #options: KafkaOptions;
  #producer: Promise<Producer> | undefined;

  constructor(options: KafkaOptions) {
    this.#options = options;
  }

  /** @throws KafkaError */
  async send(records: readonly KafkaRecord[]): Promise<void> {
    const messages = records.map(({ topic, key, value, headers = [] }) => ({
      topic,
      ...(key !== undefined && { key: Buffer.from(key) }),
      value: Buffer.from(value ?? ""),
      headers: new Map(headers.map(([name, text]) => [Buffer.from(name), Buffer.from(text ?? "")])),
    }));
    await (
      await this.#open()
    )
      .send({ messages, acks: -1 })
      .catch(failTo(`send to ${records[0]?.topic}`));
  }

  /** @throws KafkaError unless the topic exists, or the broker has created it */
  async requireTopic(topic: string): Promise<void> {
    await (
      await this.#open()
    )
      .metadata({ topics: [topic] })
      .catch(failTo(`use the topic ${topic}`));
  }

  async close(): Promise<void> {
    await (await this.#producer)?.close();
  }

  #open(): Promise<Producer> {
    this.#producer ??= import("@platformatic/kafka").then(
      (library) => new library.Producer(connectionOf(this.#options)),
    );
    return this.#producer;
  }
}

/** The members of a group share the partitions of the topics that they subscribe to. */
export async function openConsumer(
  options: KafkaOptions,
  groupId: string,
): Promise<BoundedConsumer> {
  const library = await import("@platformatic/kafka");
  const bounded = await import("./bounded-consumer.ts");
  return new bounded.BoundedConsumer({
    ...connectionOf(options),
    groupId,
    sessionTimeout: SESSION_MS,
    heartbeatInterval: HEARTBEAT_MS,
    maxBytes: FETCH_BYTES_MAX,
    maxWaitTime: 1_000,
    highWaterMark: WAITING_MESSAGES,
    // The default assigner ignores what members subscribe to. The protocol is the default one, in which members give up all
    // partitions before they join. With another, a server could not join the group of the previous release in a rolling upgrade.
    partitionAssigner: (current, members, _ownTopics, metadata) =>
      library.cooperativeStickyAssigner(
        current,
        new Map([...members].map(([id, member]) => [id, { ...member, ownedPartitions: [] }])),
        new Set(metadata.topics.keys()),
        metadata,
      ),
  });
}
