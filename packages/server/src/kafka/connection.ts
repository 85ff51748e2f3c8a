/** Connections to Kafka. The library is loaded with the first one. */
import type { Consumer, Message, Producer } from "@platformatic/kafka";

import { VERSION } from "../base/version.ts";

export interface KafkaOptions {
  /** `host:port`. */
  readonly brokers: readonly string[];
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  readonly isTls: boolean;
}

export interface KafkaRecord {
  readonly topic: string;
  /** Records with one key stay in order. */
  readonly key: string;
  readonly value: string;
  readonly headers?: Readonly<Record<string, string>> | undefined;
}

export type TextMessage = Message<string, string, string, string>;
export type TextConsumer = Consumer<string, string, string, string>;

function connectionOf({ brokers, username, password, isTls }: KafkaOptions) {
  return {
    clientId: `baton-${VERSION}`,
    bootstrapBrokers: [...brokers],
    // Where the brokers allow it.
    autocreateTopics: true,
    ...(isTls && { tls: {} }),
    ...(username !== undefined && {
      sasl: { mechanism: "PLAIN" as const, username, password: password ?? "" },
    }),
  };
}

/** Sends records, and resolves when all replicas have them. */
export class KafkaSender {
  readonly #options: KafkaOptions;
  #producer: Promise<Producer<string, string, string, string>> | undefined;

  constructor(options: KafkaOptions) {
    this.#options = options;
  }

  async send(records: readonly KafkaRecord[]): Promise<void> {
    this.#producer ??= this.#open();
    const producer = await this.#producer;
    await producer.send({
      messages: records.map(({ headers = {}, ...record }) => ({
        ...record,
        headers: { ...headers },
      })),
      acks: -1,
    });
  }

  async close(): Promise<void> {
    await (await this.#producer)?.close();
  }

  async #open(): Promise<Producer<string, string, string, string>> {
    const { Producer: Kafka, stringSerializers } = await import("@platformatic/kafka");
    return new Kafka({ ...connectionOf(this.#options), serializers: stringSerializers });
  }
}

/** All servers of one group share the partitions of a topic. */
export async function openConsumer(options: KafkaOptions, groupId: string): Promise<TextConsumer> {
  const { Consumer: Kafka, stringDeserializers } = await import("@platformatic/kafka");
  return new Kafka({ ...connectionOf(options), groupId, deserializers: stringDeserializers });
}
