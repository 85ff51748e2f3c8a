/** Notifications: tells people and systems about events. */
import { DueService } from "../base/due-service.ts";
import { logFailure } from "../engine/core.ts";
import { dropPartitions, historyDays } from "../engine/dispatch/loops/pruner.ts";
import type { Engine } from "../engine/module.ts";
import { provide, type Module } from "../engine/server-module.ts";
import { NotificationService } from "./dispatch/notification-service.ts";
import type { Send } from "./domain/notification.ts";
import { CHANNELS } from "./operations/channels.ts";

export interface NotificationOptions {
  /** Sends messages through channels. @default none arrives */
  readonly send?: Send | undefined;
  /** Called each minute while the database answers. */
  readonly heartbeat?: (() => Promise<void>) | undefined;
}

export function notificationModule(
  { core, parts }: Engine,
  { send = sendNothing, heartbeat }: NotificationOptions,
): Module {
  const service = new NotificationService({ ...core, send, heartbeat });
  // Not among the passes that every write of a delayed job wakes.
  const loop = new DueService(
    { notifications: core.loops.measured("notifications", service.passOnce) },
    (error, name) => logFailure(core.logger, error, name),
  );
  service.onFree(() => loop.wake(0));
  loop.start();
  return {
    operations: provide(CHANNELS, { ...parts, send }),
    prune: (db, retention) => dropPartitions(db, historyDays(retention), "delivery"),
    wake: () => loop.wake(0),
    stop: async () => {
      await loop.stop();
      await service.stop();
    },
  };
}

const sendNothing: Send = async () => ({
  kind: "failed",
  error: "This server sends no messages.",
  isRetryable: false,
});
