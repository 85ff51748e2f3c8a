/** Sends what executions publish to brokers and status listeners. Only settings name hosts; definitions name queues. */
import type { QueueMessage } from "@baton/sdk";
import type { z } from "zod";

import { reasonOf } from "../../../base/error-reason.ts";
import { AppError } from "../../../base/errors.ts";
import type { Config } from "../../../config/config.ts";
import { javaText } from "../domain/java-values.ts";
import {
  kafkaKey,
  type KafkaPublish,
  type Publishing,
  type StatusChange,
} from "../domain/published.ts";
import { statusMessage } from "./status-message.ts";

export type PublisherConfig = Partial<Pick<Config, "kafka" | "published">>;
/** By the names of the event queues. */
export type EventQueues = ReadonlyMap<
  string,
  (queue: string, message: QueueMessage) => Promise<unknown>
>;

const POST_MS_MAX = 10_000;
const SETTING_OF: Readonly<Record<string, string>> = {
  ...{ kafka: "BATON_KAFKA_BROKERS", nats: "BATON_NATS_URL", jsm: "BATON_NATS_URL" },
  ...{ amqp_queue: "BATON_AMQP_URL", amqp_exchange: "BATON_AMQP_URL" },
};

/** What executions must know of the settings. */
export function publishingOf({ published }: PublisherConfig): Publishing {
  const { workflowListener, workflowEvents, taskListener, taskStatuses } = published ?? {};
  const usual = isUrl(workflowListener ?? "") ? ["COMPLETED", "TERMINATED"] : undefined;
  return {
    hasKafka: published?.runsKafkaPublish === true,
    hasWorkflowListener: workflowListener !== undefined,
    workflowEvents: workflowEvents ?? usual,
    hearsAllEnds: isUrl(workflowListener ?? ""),
    taskStatuses: new Set(taskListener === undefined ? [] : (taskStatuses ?? ["SCHEDULED"])),
  };
}

/** Its methods throw an AppError where a retry cannot help. */
export class Publisher {
  readonly #config: PublisherConfig;
  readonly #queues: EventQueues;
  /** Those of the status listeners. */
  readonly #sinks: readonly string[];

  /** @throws AppError invalid_config: a listener names an event queue that is not there */
  constructor(config: PublisherConfig = {}, queues: EventQueues = new Map()) {
    this.#config = config;
    this.#queues = queues;
    const { workflowListener, taskListener } = config.published ?? {};
    this.#sinks = [workflowListener, taskListener].flatMap((one) =>
      one === undefined || isUrl(one) ? [] : one,
    );
    const missing = this.#sinks.find((sink) => !queues.has(kindOf(sink)));
    if (missing !== undefined) throw new AppError("invalid_config", unknownSink(missing));
  }

  /** For a task, which must not pose as the publisher of a status listener. */
  async event(sink: string, message: QueueMessage): Promise<void> {
    if (this.#sinks.some((own) => placeOf(own) === placeOf(sink)))
      throw refusal(`Cannot publish to ${sink}: it is reserved for a status listener.`);
    await this.#send(sink, message);
  }

  /** Always through the brokers of the settings: `bootStrapServers` only has to agree with them. */
  async kafka(id: string, { kafkaPublish: request }: z.infer<typeof KafkaPublish>): Promise<void> {
    const { kafka, published } = this.#config;
    const { bootStrapServers: servers, topic } = request;
    if (kafka === undefined || published?.runsKafkaPublish !== true)
      throw refusal("Cannot run KAFKA_PUBLISH. Set BATON_KAFKA_PUBLISH=true on all servers.");
    if (!servers.split(",").some((server) => kafka.brokers.includes(server.trim())))
      throw refusal(`bootStrapServers must name one of BATON_KAFKA_BROKERS, got ${servers}`);
    // A message of the jobs topic can start a job in any namespace.
    if (topic === kafka.jobsTopic || topic === kafka.eventsTopic)
      throw refusal(`Cannot publish to ${topic}: it is the topic of Baton's jobs or events.`);
    const key = kafkaKey(javaText(request.key), request.keySerializer);
    if (key === undefined) throw refusal(`key must be a number for ${request.keySerializer}`);
    const headers = Object.entries(request.headers ?? {}).map(
      ([name, value]) => [name, javaText(value)] as const,
    );
    const body = JSON.stringify(request.value);
    await this.event(`kafka:${topic}`, { id, key, body, headers: Object.fromEntries(headers) });
  }

  async status(id: string, change: StatusChange): Promise<void> {
    const { workflowListener, taskListener, listenerHeader } = this.#config.published ?? {};
    const listener = "task" in change ? taskListener : workflowListener;
    // Another server may have the setting.
    if (listener === undefined) throw new Error("This server has no such status listener.");
    const body = JSON.stringify(statusMessage(change, isUrl(listener)));
    if (!isUrl(listener))
      return this.#send(listener, { id, body, key: Buffer.from(executionOf(change)) });
    const [, name, value = ""] = /^(.*?):(.*)$/.exec(listenerHeader ?? "") ?? [];
    const response = await fetch(listener, {
      ...{ method: "POST", body, redirect: "manual", signal: AbortSignal.timeout(POST_MS_MAX) },
      headers: {
        ...{ accept: "application/json", "content-type": "application/json" },
        ...{ "idempotency-key": id, ...(name !== undefined && { [name]: value }) },
      },
    }).catch((error: unknown) => {
      const cause = error instanceof Error ? (error.cause ?? error) : error;
      throw new Error(`Cannot reach the status listener: ${reasonOf(cause)}`);
    });
    await response.body?.cancel();
    if (!response.ok) throw new Error(`The status listener answered ${response.status}.`);
  }

  async #send(sink: string, message: QueueMessage): Promise<void> {
    const kind = kindOf(sink);
    const publish = this.#queues.get(kind);
    if (publish === undefined) throw refusal(unknownSink(sink));
    await publish(sink.slice(kind.length + 1), message).catch((error: unknown) => {
      const isFatal = error instanceof AppError && error.code === "plugin_refused";
      throw isFatal ? error : new Error(reasonOf(error));
    });
  }
}

/** The id of the execution that has changed. */
export function executionOf(change: StatusChange): string {
  return String(
    "task" in change ? change.task["workflowInstanceId"] : change.execution["workflowId"],
  );
}

function isUrl(listener: string): boolean {
  return /^https?:/.test(listener);
}

function kindOf(sink: string): string {
  return sink.split(":", 1).join();
}

/** A sink without its options, the connection of a topic, and the group of a subject. */
function placeOf(sink: string): string {
  const [kind, ...names] = sink.split("?", 1).join().split(":");
  return `${kind}:${kind === "kafka" ? names.at(-1) : names[0]}`;
}

function unknownSink(sink: string): string {
  const setting = Object.hasOwn(SETTING_OF, kindOf(sink)) ? SETTING_OF[kindOf(sink)] : undefined;
  const help = setting === undefined ? "Add a plugin with this event queue." : `Set ${setting}.`;
  return `Baton cannot publish to ${sink}. ${help}`;
}

function refusal(message: string): AppError {
  return new AppError("invalid_argument", message);
}
