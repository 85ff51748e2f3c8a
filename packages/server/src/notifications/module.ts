/** Notifications: tells people and systems about events. */
import { DueService } from "../base/due-service.ts";
import { CHANNELS_MAX } from "../base/limits.ts";
import { incidentSource } from "../engine/risks/dispatch/incident-source.ts";
import type { RiskSource } from "../engine/risks/dispatch/risk-reader.ts";
import { logFailure } from "../engine/background/dispatch/log-failure.ts";
import { dropPartitions, historyDays } from "../engine/background/dispatch/pruner.ts";
import type { Engine } from "../engine/module.ts";
import { provide, unlessIdle, type Module } from "../engine/server-module.ts";
import { NotificationService } from "./dispatch/notification-service.ts";
import { RISK_POLL_MS, tellRisksOnce } from "./dispatch/tell-risks.ts";
import { mayHaveCredentials, type ChannelKinds } from "./domain/channel.ts";
import { NOTIFICATION_LOOP, type Send } from "./domain/notification.ts";
import { CHANNELS } from "./operations/channels.ts";
import { channelListInClear } from "./store/channel.ts";

/** Finds channels whose credentials an earlier release has stored in clear, because its server had no key. */
const UNENCRYPTED_CHANNELS: RiskSource = {
  kinds: ["channel_unencrypted"],
  find: async (db, { namespaceId }) =>
    (await channelListInClear(db, namespaceId, CHANNELS_MAX))
      .filter(({ definition }) => mayHaveCredentials(definition))
      .map(({ namespace, definition: { name } }) => ({
        kind: "channel_unencrypted",
        namespace,
        name,
        message: `The channel ${name} of the namespace ${namespace} is stored unencrypted.`,
      })),
};

export interface NotificationOptions {
  /** Sends messages through channels. @default none arrives */
  readonly send?: Send | undefined;
  /** The kinds of channels that plugins add. */
  readonly channelKinds?: ChannelKinds | undefined;
  /** For links, ending in a slash. @default this server's own address */
  readonly publicUrl?: string | undefined;
  /** Whether this server will announce an address. Messages then wait for it, to have links. @default false */
  readonly servesHttp?: boolean | undefined;
  /** Called each minute while the database answers and no loop is stalled. */
  readonly heartbeat?: (() => Promise<void>) | undefined;
}

export function notificationModule(
  { core, dependencies }: Engine,
  {
    send = sendNothing,
    channelKinds,
    heartbeat,
    publicUrl,
    servesHttp = false,
  }: NotificationOptions,
): Module {
  const baseUrl = (): string | undefined =>
    publicUrl ?? (core.lease.httpAddress && `${core.lease.httpAddress}/`);
  const service = new NotificationService({
    ...core,
    send,
    channelKinds,
    heartbeat: heartbeat && (async () => (core.loops.isAnyStalled ? undefined : heartbeat())),
    baseUrl,
    mayWrite: () => !servesHttp || baseUrl() !== undefined,
    onLag: (lagMs) => core.loops.lags(NOTIFICATION_LOOP, lagMs),
  });
  const pass = heartbeat ? service.passOnce : core.idleness.restingDue(service.passOnce);
  // A loop of its own, because the engine's shared loops are woken by every write of a delayed job.
  const loop = new DueService(
    { [NOTIFICATION_LOOP]: core.loops.measured(NOTIFICATION_LOOP, pass) },
    (error, name) => logFailure(core.logger, error, name),
  );
  service.onFree(() => loop.wake(0));
  loop.start();
  return {
    operations: provide(CHANNELS, { ...dependencies, send, channelKinds }),
    loops: {
      tell_risks: unlessIdle(
        RISK_POLL_MS,
        async () => core.lease.isLeader && tellRisksOnce(core.db, dependencies.risks),
      ),
    },
    risks: [incidentSource({ channel_deleted: () => ({}) }), UNENCRYPTED_CHANNELS],
    prune: (db, retention) => dropPartitions(db, historyDays(retention), "delivery"),
    wake: () => loop.wake(0),
    stop: async () => {
      await loop.stop();
      await service.stop();
    },
  };
}

const sendNothing: Send = async () => [
  { kind: "failed", error: "This server sends no messages.", isRetryable: false },
];
