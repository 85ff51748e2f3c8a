/** Kafka out and in: events to one topic, jobs from another. */
import type { Logger } from "pino";

import type { Entrance } from "../app/entrance.ts";
import { DueService } from "../base/due-service.ts";
import type { KafkaSettings } from "../config/config.ts";
import type { Database } from "../db/db.ts";
import { KafkaSender, openConsumer } from "./connection.ts";
import { EventExporter, type ExportedEvent } from "./event-exporter.ts";
import { KafkaJobs } from "./kafka-jobs.ts";

const GROUP = "baton";

export interface KafkaParts {
  readonly db: Database;
  readonly entrance: Entrance;
  readonly logger: Logger;
}

export interface Kafka {
  readonly send: KafkaSender["send"];
  /** Opens a consumer in a group of its own. */
  readonly consumer: (name: string) => ReturnType<typeof openConsumer>;
  readonly stop: () => Promise<void>;
}

/** Starts what the settings ask for. Kafka may be away: both sides go on when it is back. */
export function startKafka(config: KafkaSettings, { db, entrance, logger }: KafkaParts): Kafka {
  const { eventsTopic, jobsTopic } = config;
  const onError = (error: unknown): void => logger.warn({ err: error }, "Kafka");
  const sender = new KafkaSender(config);
  const parts: { readonly stop: () => Promise<void> }[] = [];
  if (eventsTopic !== undefined) {
    const send = (events: readonly ExportedEvent[]): Promise<void> =>
      sender.send(events.map((event) => recordOf(eventsTopic, event)));
    const exporter = new EventExporter({ db, name: `kafka ${eventsTopic}`, send });
    const loop = new DueService({ events: exporter.passOnce }, onError);
    loop.start();
    parts.push(loop);
  }
  if (jobsTopic !== undefined) {
    const jobs = new KafkaJobs({
      topic: jobsTopic,
      entrance,
      open: () => openConsumer(config, GROUP),
      refuse: (records) => sender.send(records),
      onError,
    });
    jobs.start();
    parts.push(jobs);
  }
  return {
    send: (records) => sender.send(records),
    consumer: (name) => openConsumer(config, `${GROUP}-${name}`),
    stop: async () => {
      await Promise.all(parts.map((part) => part.stop()));
      await sender.close();
    },
  };
}

function recordOf(topic: string, { key, fields, ...event }: ExportedEvent) {
  return { topic, key, value: JSON.stringify({ ...event, ...fields }) };
}
