/**
 * Topics of Kafka as sources of events. Each message becomes a job of the task `conductor-event` in the namespaces whose handlers name
 * its topic. Its offset is committed after that: a message that comes again leads to the same job.
 */
import { setTimeout as sleep } from "node:timers/promises";

import type { Entrance } from "../../app/entrance.ts";
import type { Operations } from "../../app/operations.ts";
import { AppError, ERRORS } from "../../base/errors.ts";
import { isJsonObject, readJson } from "../../base/json/exact-json.ts";
import type { Caller } from "../../base/scope.ts";
import { EVENT_TASK, SYSTEM_QUEUE } from "../../engine/domain/new-job.ts";
import type { KafkaRecord, TextMessage } from "../../kafka/connection.ts";
import { handlers } from "./routes/events.ts";

type EventMessage = Pick<TextMessage, "topic" | "partition" | "offset" | "value" | "commit">;

/** What is needed of a consumer of Kafka. */
export interface EventConsumer {
  consume(options: {
    topics: string[];
    mode: "committed";
    fallbackMode: "latest";
    autocommit: false;
  }): Promise<AsyncIterable<EventMessage> & { close(): Promise<void> }>;
  close(isForced: boolean): Promise<void>;
}

export interface KafkaEventsOptions {
  readonly entrance: Pick<Entrance, "enterAs">;
  readonly open: () => Promise<EventConsumer>;
  /** Takes messages that can never become jobs, to the topic with `.refused` behind its name. */
  readonly refuse: (records: readonly KafkaRecord[]) => Promise<void>;
  readonly onError: (error: unknown) => void;
  /** Time between two looks for changed handlers. @default 5,000 */
  readonly lookMs?: number | undefined;
}

const CALLER: Caller = { name: "event handlers", permissions: "all" };
const LOOK_MS = 5_000;
const PREFIX = "kafka:";

/** By topic: the events that its handlers name, by namespace. */
type Sources = ReadonlyMap<string, ReadonlyMap<string, string>>;

interface Consuming {
  readonly topics: string;
  /** The stream has ended by itself, as when a broker went away. */
  isOver: boolean;
  stop: () => Promise<void>;
}

export class KafkaEvents {
  readonly #options: KafkaEventsOptions;
  readonly #stopping = new AbortController();
  #running: Promise<void> | undefined;
  #sources: Sources = new Map();

  constructor(options: KafkaEventsOptions) {
    this.#options = options;
  }

  start(): void {
    this.#running ??= this.#run();
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#running;
  }

  async #run(): Promise<void> {
    const { onError, lookMs = LOOK_MS } = this.#options;
    const { signal } = this.#stopping;
    let consuming: Consuming | undefined;
    while (!signal.aborted) {
      try {
        this.#sources = await this.#readSources();
        const topics = [...this.#sources.keys()].toSorted();
        if (consuming?.isOver === true || topics.join() !== (consuming?.topics ?? "")) {
          const before = consuming;
          consuming = undefined;
          await before?.stop();
          if (topics.length > 0) consuming = await this.#consume(topics);
        }
      } catch (error) {
        onError(error);
      }
      await sleep(lookMs, undefined, { signal }).catch(() => undefined);
    }
    await consuming?.stop();
  }

  async #readSources(): Promise<Sources> {
    const found = new Map<string, Map<string, string>>();
    const root = await this.#options.entrance.enterAs(CALLER, undefined);
    for (const { name: namespace } of await root.namespaceList()) {
      const operations = await this.#options.entrance.enterAs(CALLER, namespace);
      for (const { event, active } of await handlers(operations)) {
        // Some write the name of a connection before that of the topic.
        const topic = event.split(":").at(-1) ?? "";
        if (!active || !event.startsWith(PREFIX) || topic === "") continue;
        const events = found.get(topic) ?? new Map<string, string>();
        found.set(topic, events.set(namespace, event));
      }
    }
    return found;
  }

  async #consume(topics: string[]): Promise<Consuming> {
    const consumer = await this.#options.open();
    try {
      const stream = await consumer.consume({
        ...{ topics, mode: "committed", fallbackMode: "latest", autocommit: false },
      });
      const consuming: Consuming = {
        topics: topics.join(),
        isOver: false,
        stop: async () => {
          if (!consuming.isOver) await stream.close();
          await reading;
          await consumer.close(true);
        },
      };
      const reading = this.#read(stream)
        .catch(this.#options.onError)
        .finally(() => {
          consuming.isOver = true;
        });
      return consuming;
    } catch (error) {
      await consumer.close(true);
      throw error;
    }
  }

  async #read(stream: AsyncIterable<EventMessage>): Promise<void> {
    for await (const message of stream) {
      await this.#accept(message);
      await message.commit();
    }
  }

  /** Tries until the events are durable; or puts the message aside, which would hold up all behind it. */
  async #accept({ topic, partition, offset, value }: EventMessage): Promise<void> {
    const { signal } = this.#stopping;
    for (const [namespace, event] of this.#sources.get(topic) ?? []) {
      const input = JSON.stringify({ ...payloadOf(value), event_produced: event });
      const idempotencyKey = `kafka/${topic}/${partition}/${offset}`;
      for (;;) {
        try {
          const operations = await this.#options.entrance.enterAs(CALLER, namespace);
          await submitEvent(operations, input, idempotencyKey);
          break;
        } catch (error) {
          if (signal.aborted) throw error;
          this.#options.onError(error);
          if (error instanceof AppError && !ERRORS[error.code].isRetryable) {
            const headers = {
              "baton-error": `${error.code}: ${error.message}`,
              "baton-namespace": namespace,
            };
            await this.#options.refuse([{ topic: `${topic}.refused`, key: "", value, headers }]);
            break;
          }
          await sleep(LOOK_MS, undefined, { signal }).catch(() => undefined);
        }
      }
    }
  }
}

async function submitEvent(
  operations: Operations,
  input: string,
  idempotencyKey: string,
): Promise<void> {
  await operations.submit([{ task: EVENT_TASK, queue: SYSTEM_QUEUE, input, idempotencyKey }]);
}

/** What is no JSON object stands under `payload`. */
function payloadOf(text: string): object {
  try {
    const value: unknown = readJson(text);
    return isJsonObject(value) ? value : { payload: value };
  } catch {
    return { payload: text };
  }
}
