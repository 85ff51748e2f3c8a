import type { Logger } from "pino";

import type { App } from "../app/start-app.ts";
import type { Kafka } from "../kafka/kafka-plugin.ts";
import { EventWorker } from "./conductor/event-worker.ts";

interface EventOptions {
  readonly kafka: Kafka | undefined;
  readonly payloadBytesMax: number;
  readonly logger: Logger;
}

/** Runs Conductor's event handlers, for the events of workflows and of Kafka. @returns what stops them; their consumer stops with Kafka */
export function startEventHandlers(
  app: App,
  { kafka, payloadBytesMax, logger }: EventOptions,
): () => Promise<void> {
  const { entrance } = app;
  const worker = new EventWorker({
    entrance,
    payloadBytesMax,
    sendToKafka: kafka && ((record) => kafka.send([record])),
    onError: (error) => logger.warn({ err: error }, "events cannot be handled; trying again"),
  });
  app.onEvents((namespace) => worker.take(namespace));
  return () => worker.stop();
}
