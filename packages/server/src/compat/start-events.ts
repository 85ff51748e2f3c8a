import type { Logger } from "pino";

import type { App } from "../app/start-app.ts";
import { EventWorker } from "./conductor/event-worker.ts";
import { Publisher, type EventQueues, type PublisherConfig } from "./conductor/events/publisher.ts";

interface EventOptions extends PublisherConfig {
  readonly queues: EventQueues;
  readonly payloadBytesMax: number;
  readonly logger: Logger;
}

/** Runs Conductor's event handlers, and sends what executions publish. @returns what stops them @throws AppError invalid_config */
export function startEventHandlers(
  app: App,
  { queues, payloadBytesMax, logger, ...config }: EventOptions,
): () => Promise<void> {
  const { entrance } = app;
  const worker = new EventWorker({
    entrance,
    payloadBytesMax,
    publisher: new Publisher(config, queues),
    onError: (error) => logger.warn({ err: error }, "events cannot be handled; trying again"),
  });
  app.onEvents((namespace, task) => worker.take(namespace, task));
  return () => worker.stop();
}
