/** Kafka out and in: events to one topic, jobs from others. */
import type { Logger } from "pino";

import type { Entrance } from "../app/entrance.ts";
import { DueService, type DuePass } from "../base/due-service.ts";
import { reasonOf } from "../base/error-reason.ts";
import type { LoopTally } from "../base/loop-tally.ts";
import type { KafkaSettings } from "../config/config.ts";
import type { Database } from "../db/db.ts";
import { logFailure } from "../engine/log-failure.ts";
import { KafkaSender, openConsumer } from "./connection.ts";
import { EventExporter, EXPORT_LOOP } from "./event-exporter.ts";
import { isTopicError, KafkaError } from "./kafka-error.ts";
import { submitMessage } from "./kafka-jobs.ts";
import { installationId } from "./store/kafka.ts";
import { committedOffsets, type Topic } from "./subscription.ts";
import { TopicConsumer, type MessageSource } from "./topic-consumer.ts";

/** The group of every installation that 7599a007 has run on. */
const SHARED_GROUP = "baton";
/** Between two log lines about the same failure. */
const LOG_INTERVAL_MS = 30_000;

export interface KafkaParts {
  readonly db: Database;
  readonly entrance: Entrance;
  readonly loops: LoopTally;
  readonly logger: Logger;
}

export interface Kafka {
  readonly send: KafkaSender["send"];
  /** Consumes the topics of event handlers until {@link stop}. */
  readonly consumeForHandlers: (source: MessageSource) => void;
  readonly stop: () => Promise<void>;
}

/** Starts what the settings ask for. While Kafka is unreachable, passes fail and are repeated. */
export function startKafka(
  config: KafkaSettings,
  { db, entrance, loops, logger }: KafkaParts,
): Kafka {
  const { eventsTopic, jobsTopic, group } = config;
  const sender = new KafkaSender(config);
  const send: Kafka["send"] = (records) => sender.send(records);
  const warn = (message: string): void => logger.warn(message);
  const stops: (() => Promise<void>)[] = [];
  const run = (
    loop: string,
    part: { readonly passOnce: DuePass; close(): Promise<void> },
  ): DueService => {
    const service = new DueService(
      { [loop]: loops.measured(loop, part.passOnce) },
      failureLog(logger),
    );
    service.start();
    stops.push(() => service.stop().then(() => part.close()));
    return service;
  };
  const consume = (
    loop: string,
    groupOf: (id: string | undefined) => string,
    source: MessageSource,
  ): void => {
    const consumer = new TopicConsumer({
      ...{ loop, db, source, sender, warn },
      open: async () => openConsumer(config, groupOf(await installationId(db))),
      wake: () => service.wake(0),
      onLag: (lagMs) => loops.lags(loop, lagMs),
    });
    const service = run(loop, consumer);
  };

  if (eventsTopic !== undefined) {
    const onLag = (lagMs: number): void => loops.lags(EXPORT_LOOP, lagMs);
    run(EXPORT_LOOP, new EventExporter({ db, topic: eventsTopic, send, onLag }));
  }
  if (jobsTopic !== undefined) {
    // By topic: a new database must not run the jobs of a topic again.
    consume(
      "kafka_intake",
      (id) => group ?? (id === undefined ? SHARED_GROUP : `baton-${jobsTopic}`),
      {
        topics: async () => [jobsTopic],
        startOffsets: (topic) => sharedOffsets(config, topic),
        submitsOf: (message, key) => [{ run: () => submitMessage(entrance, message, key) }],
      },
    );
    sender.requireTopic(`${jobsTopic}.refused`).catch((error: unknown) => {
      if (isTopicError(error))
        warn(`${reasonOf(error)} Create it for the messages that are not valid jobs.`);
    });
  }
  return {
    send,
    // By installation: each one has its own handlers, which get every message.
    consumeForHandlers: (source) =>
      consume(
        "kafka_handlers",
        (id) => `${group ?? (id === undefined ? SHARED_GROUP : `baton-${id}`)}-conductor`,
        source,
      ),
    stop: async () => {
      await Promise.all(stops.map((stop) => stop()));
      await sender.close();
    },
  };
}

/** Another group continues where the shared one has stopped. */
async function sharedOffsets(config: KafkaSettings, topic: Topic): Promise<readonly bigint[]> {
  const consumer = await openConsumer(config, SHARED_GROUP);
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

function failureLog(logger: Logger): (error: unknown, loop: string) => void {
  let last = { message: "", atMs: 0 };
  return (error, loop) => {
    const [message, atMs] = [reasonOf(error), performance.now()];
    if (message === last.message && atMs - last.atMs < LOG_INTERVAL_MS) return;
    last = { message, atMs };
    if (error instanceof KafkaError) logger.warn({ loop, codes: error.codes }, message);
    else logFailure(logger, error, loop);
  };
}
