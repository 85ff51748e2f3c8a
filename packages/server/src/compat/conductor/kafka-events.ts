/** Kafka topics as sources of events. Each message becomes a job of the task `conductor-event` for the handlers that name its topic. */
import type { Entrance } from "../../app/entrance.ts";
import { offsetsSince } from "../../kafka/subscription.ts";
import type { MessageSource } from "../../kafka/topic-consumer.ts";
import { queueHandlers, type Subscriber } from "./events/queue-handlers.ts";

/** A topic without offsets is read from when its handler was saved, but from at most this long before the server's start. */
const CATCH_UP_MS_MAX = 10 * 60_000;

export function handlerSource(entrance: Pick<Entrance, "enterAs">): MessageSource {
  const { subscribers, submit } = queueHandlers(entrance);
  const earliestMs = Date.now() - CATCH_UP_MS_MAX;
  let byTopic = new Map<string, readonly Subscriber[]>();
  return {
    topics: async () => {
      const own = (await subscribers()).filter(({ event }) => /^kafka:.*[^:]$/.test(event));
      // Some write the name of a connection before that of the topic.
      byTopic = Map.groupBy(own, ({ event }) => event.split(":").at(-1) ?? "");
      return [...byTopic.keys()];
    },
    startOffsets: (topic, consumer) => {
      const savedMs = (byTopic.get(topic.name) ?? []).map(({ sinceMs }) => sinceMs);
      return offsetsSince(consumer, topic, Math.max(earliestMs, Math.min(Date.now(), ...savedMs)));
    },
    submitsOf: ({ topic, value }, key) =>
      (byTopic.get(topic) ?? []).map((subscriber, _index, all) => {
        const { namespace, event } = subscriber;
        // Several events can name one topic, and each needs its own idempotency key. Schema 0075 handled only the last event, under the
        // plain key. That event keeps the plain key, so that a message that is read again after the upgrade starts nothing twice.
        const isLast = subscriber === all.findLast((one) => one.namespace === namespace);
        return {
          namespace,
          run: () => submit(subscriber, value, isLast ? key : `${key}/${event}`),
        };
      }),
  };
}
