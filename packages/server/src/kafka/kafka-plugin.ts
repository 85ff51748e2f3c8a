/** Kafka as a plugin: a listener sends events to one topic, and sources take jobs from others. */
import {
  definePlugin,
  Fatal,
  type BatonEvent,
  type EventListener,
  type EventSource,
  type Plugin,
  type SourceContext,
  type SourceMessage,
} from "@baton/sdk";

import { memberOf } from "../api/http/json-body.ts";
import { parseBrokerEvent } from "../api/rest/app-events/broker-event.ts";
import type { RefusedMessages } from "../app/dispatch/refused-messages.ts";
import { reasonOf } from "../base/error-reason.ts";
import { parseJsonText } from "../base/json/json-text.ts";
import type { KafkaSettings } from "../config/config.ts";
import type { Database } from "../db/db.ts";
import { KafkaSender, openConsumer, type KafkaRecord } from "./connection.ts";
import { isRecordError, isTopicError, KafkaError } from "./kafka-error.ts";
import {
  installationId,
  offsetList,
  offsetPut,
  orderedTasks,
  topicGroup,
  topicGroupPut,
} from "./store/kafka.ts";
import { committedOffsets, type Topic } from "./subscription.ts";
import { TopicConsumer, type MessageSource } from "./topic-consumer.ts";

/** The consumer group that release 0.1 used everywhere. An installation that has run that release keeps it, with its offsets. */
const SHARED_GROUP = "baton";
/** Above the session timeout, which joining a group can take. */
const TIMEOUT_MS = 20_000;

export interface KafkaParts {
  readonly db: Database;
  /** The topics of event handlers. */
  readonly handlers?: MessageSource;
  readonly refused?: RefusedMessages;
  /** @returns undefined unless the message is a request of a compatibility API */
  readonly otherRequest?: (body: Buffer, message: SourceMessage) => OtherRequest | undefined;
}

export interface OtherRequest {
  /** Safe to repeat. @returns the id of what it has created */
  readonly run: () => Promise<string>;
  /** The request as `POST /api/v1/jobs` would take it. Undefined unless it asks for a single job. */
  readonly asJob: () => Buffer | undefined;
}

const NO_TOPICS: MessageSource = {
  topics: async () => [],
  startOffsets: async () => [],
  submitsOf: () => [],
};

/** While Kafka is unreachable, the plugin's loops fail and are repeated. @param parts asked at the first poll */
export function kafkaPlugin(config: KafkaSettings, parts: () => KafkaParts): Plugin {
  const { eventsTopic, jobsTopic, group } = config;
  const sender = new KafkaSender(config);
  return definePlugin({
    name: "kafka",
    description: "Sends events to Kafka, and takes jobs from it.",
    timeoutMs: TIMEOUT_MS,
    setup: ({ logger }) => {
      const warn = (message: string): void => logger.warn(message);
      const closes: (() => Promise<void>)[] = [];
      const consume = (
        part: string,
        groupOf: (id: string | undefined) => string,
        sourceOf: (context: SourceContext) => MessageSource,
      ): EventSource => {
        let consumer: TopicConsumer | undefined;
        const inTurn = turns();
        closes.push(() => inTurn(async () => consumer?.close()));
        return {
          poll: (context) => {
            const { db } = parts();
            const { passOnce } = (consumer ??= new TopicConsumer({
              ...{ loop: `kafka_${part}`, db, source: sourceOf(context), sender, warn },
              open: async () => openConsumer(config, groupOf(await installationId(db))),
              wake: context.wake,
              onLag: context.reportLag,
            }));
            return inTurn(passOnce, context.signal);
          },
        };
      };
      const jobsOf = (topic: string, context: SourceContext): MessageSource => {
        sender.requireTopic(`${topic}.refused`).catch((error: unknown) => {
          if (isTopicError(error))
            warn(`${reasonOf(error)} Create it for the messages that are not valid jobs.`);
        });
        return jobSource(config, topic, { ...context, ...parts() });
      };
      return {
        listeners: eventsTopic === undefined ? {} : { export: exporter(eventsTopic, sender) },
        sources: {
          // The group is named after the topic, so that an installation with a new database does not run the topic's jobs again.
          ...(jobsTopic !== undefined && {
            intake: consume(
              "intake",
              (id) => group ?? (id === undefined ? SHARED_GROUP : `baton-${jobsTopic}`),
              (context) => jobsOf(jobsTopic, context),
            ),
          }),
          // The group is named after the installation, because each installation has its own handlers, which must get every message.
          handlers: consume(
            "handlers",
            (id) => `${group ?? (id === undefined ? SHARED_GROUP : `baton-${id}`)}-conductor`,
            () => parts().handlers ?? NO_TOPICS,
          ),
        },
        // `handlers` consumes all topics in one group.
        eventQueues: {
          kafka: {
            publish: (queue, { key, body, headers = {} }) => {
              // A queue may be written as `connection:topic`. The name of the connection is ignored.
              const topic = queue.split(":").at(-1) ?? "";
              return sender.send([
                { topic, key: Buffer.from(key), value: body, headers: Object.entries(headers) },
              ]);
            },
          },
        },
        close: async () => {
          await Promise.allSettled(closes.map((close) => close()));
          await sender.close();
        },
      };
    },
  });
}

function exporter(topic: string, sender: KafkaSender): EventListener {
  const inTurn = turns();
  const recordOf = (event: BatonEvent): KafkaRecord => ({
    topic,
    key: event.jobId ?? event.runId ?? event.scheduleId ?? event.worker,
    value: JSON.stringify(event),
  });
  return {
    cursor: topic,
    maxAttempts: Infinity,
    handleMany: (events, { signal }) =>
      inTurn(() => sender.send(events.map(recordOf)), signal).catch((error: unknown) => {
        throw isRecordError(error) ? new Fatal(reasonOf(error)) : error;
      }),
  };
}

/** Each message is a job as `POST /api/v1/jobs` takes it, an app event, or a request of a compatibility API. */
function jobSource(
  config: KafkaSettings,
  name: string,
  { enqueue, db, refused, otherRequest }: SourceContext & KafkaParts,
): MessageSource {
  let ordered: ReadonlySet<unknown> = new Set();
  const mayBeOrdered = (value: Buffer | undefined): boolean => {
    const json = ordered.size > 0 && value ? parseJsonText(value) : undefined;
    return json?.kind === "ok" && (ordered.has(null) || ordered.has(memberOf(json.value, "task")));
  };
  return {
    topics: async () => [name],
    beforeBatch: async () => {
      ordered = await orderedTasks(db);
    },
    startOffsets: async (topic) => {
      const ofGroup = await offsetsOf(config, (await topicGroup(db, name)) ?? SHARED_GROUP, topic);
      const recorded = await offsetList(db, topic);
      return Array.from({ length: topic.partitionCount }, (_, partition) => {
        const [theirs, own] = [ofGroup[partition] ?? -1n, recorded.get(partition) ?? -1n];
        return theirs > own ? theirs : own;
      });
    },
    onOffsets: (topic, offsets) => offsetPut(db, topic, offsets),
    onJoined: (group) => topicGroupPut(db, name, group),
    submitsOf: ({ value }, key, namespace) => {
      const body = value ?? Buffer.alloc(0);
      const other = otherRequest?.(body, { key, namespace });
      const run = other?.run ?? ((): Promise<string> => enqueue(body, { key, namespace }));
      const isOrderedJob = mayBeOrdered(value);
      return [
        {
          run,
          // Such a request may replace a schedule that the message before it has created.
          isOrdered: isOrderedJob || other !== undefined || parseBrokerEvent(value) !== undefined,
          onRefused: async () => {
            const job = isOrderedJob && other === undefined ? body : other?.asJob();
            if (job !== undefined) await refused?.block(key, namespace || "default", job);
          },
          resend: async () => {
            const jobId = await run();
            await refused?.unblock(key, jobId);
          },
        },
      ];
    },
  };
}

/** Kafka's client cannot abort a request, so a call must wait for the one before it, even if that has timed out. */
function turns(): <Result>(work: () => Promise<Result>, signal?: AbortSignal) => Promise<Result> {
  let last: Promise<unknown> = Promise.resolve();
  return (work, signal) => {
    const turn = last.then(() => signal?.throwIfAborted()).then(work);
    last = turn.catch(() => undefined);
    return turn;
  };
}

/** Reads the offsets of another consumer group, so that a new group can continue where that one has stopped. */
async function offsetsOf(
  config: KafkaSettings,
  group: string,
  topic: Topic,
): Promise<readonly bigint[]> {
  const consumer = await openConsumer(config, group);
  try {
    return await committedOffsets(consumer, topic);
  } catch (error) {
    // Then this user has never consumed in that group.
    if (new KafkaError("read offsets", error).codes.includes("GROUP_AUTHORIZATION_FAILED"))
      return [];
    throw error;
  } finally {
    await consumer.close(true);
  }
}
