/** Kafka topics as sources of events. Each message becomes a job of the task `conductor-event` for the handlers that name its topic. */
import { isUtf8 } from "node:buffer";

import type { Entrance } from "../../app/entrance.ts";
import type { Operations } from "../../app/operations.ts";
import { AppError } from "../../base/errors.ts";
import { isJsonObject, readJson } from "../../base/json/exact-json.ts";
import type { Caller } from "../../base/scope.ts";
import { EVENT_TASK, SYSTEM_QUEUE } from "../../engine/domain/new-job.ts";
import { offsetsSince } from "../../kafka/subscription.ts";
import type { MessageSource } from "../../kafka/topic-consumer.ts";
import { EventHandler } from "./domain/event-handler.ts";

const CALLER: Caller = { name: "event handlers", permissions: "all" };
/** A topic without offsets is read from when its handler was saved, but from at most this long before the server's start. */
const CATCH_UP_MS_MAX = 10 * 60_000;

/** An active handler of a topic. */
interface Listener {
  readonly topic: string;
  readonly namespace: string;
  readonly event: string;
  readonly sinceMs: number;
}

export function handlerSource(entrance: Pick<Entrance, "enterAs">): MessageSource {
  const earliestMs = Date.now() - CATCH_UP_MS_MAX;
  let byTopic = new Map<string, readonly Listener[]>();
  return {
    topics: async () => {
      byTopic = Map.groupBy(await readListeners(entrance), ({ topic }) => topic);
      return [...byTopic.keys()];
    },
    startOffsets: (topic, consumer) => {
      const savedMs = (byTopic.get(topic.name) ?? []).map(({ sinceMs }) => sinceMs);
      return offsetsSince(consumer, topic, Math.max(earliestMs, Math.min(Date.now(), ...savedMs)));
    },
    submitsOf: ({ topic, value }, key) =>
      [...Map.groupBy(byTopic.get(topic) ?? [], ({ namespace }) => namespace)].flatMap(
        ([namespace, listeners]) =>
          [...new Set(listeners.map(({ event }) => event))].map((event) => ({
            namespace,
            run: async () => {
              const input = JSON.stringify({ ...payloadOf(value), event_produced: event });
              // Several events can name one topic. 7599a007 handles the last one, with the plain key.
              const idempotencyKey = event === listeners.at(-1)?.event ? key : `${key}/${event}`;
              await submitEvent(await entrance.enterAs(CALLER, namespace), input, idempotencyKey);
            },
          })),
      ),
  };
}

async function readListeners(entrance: Pick<Entrance, "enterAs">): Promise<readonly Listener[]> {
  const listeners: Listener[] = [];
  const root = await entrance.enterAs(CALLER, undefined);
  for (const { name: namespace } of await root.namespaceList()) {
    const operations = await entrance.enterAs(CALLER, namespace);
    for (const { value, updatedAt } of await operations.recordList("event_handler")) {
      const { event = "", active } = EventHandler.safeParse(value).data ?? {};
      // Some write the name of a connection before that of the topic.
      const topic = event.split(":").at(-1) ?? "";
      if (!active || !event.startsWith("kafka:") || topic === "") continue;
      listeners.push({ topic, namespace, event, sinceMs: updatedAt.getTime() });
    }
  }
  return listeners;
}

async function submitEvent(
  operations: Operations,
  input: string,
  idempotencyKey: string,
): Promise<void> {
  const jobs = [{ task: EVENT_TASK, queue: SYSTEM_QUEUE, input, idempotencyKey }];
  try {
    await operations.submit(jobs);
  } catch (error) {
    if (!(error instanceof AppError) || error.code !== "task_not_found") throw error;
    await operations.taskPut({ name: EVENT_TASK });
    await operations.submit(jobs);
  }
}

/** What is no JSON object is put under `payload`. @throws AppError malformed_json */
function payloadOf(bytes: Buffer | undefined): object {
  if (bytes === undefined) return {};
  if (!isUtf8(bytes)) throw new AppError("malformed_json", "The message is not valid UTF-8.");
  const text = bytes.toString();
  try {
    const value: unknown = readJson(text);
    return isJsonObject(value) ? value : { payload: value };
  } catch {
    return { payload: text };
  }
}
