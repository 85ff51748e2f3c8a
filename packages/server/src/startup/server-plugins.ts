import type { Plugin } from "@baton/sdk";
import { leftOutProblem } from "@baton/sdk/internal";
import type { Logger } from "pino";

import { AppError } from "../base/errors.ts";
import type { Config } from "../config/config.ts";
import { maySendUnencrypted } from "../config/unencrypted.ts";
import { incidentNote } from "../engine/risks/store/risk.ts";
import { kafkaPlugin, type KafkaParts } from "../kafka/kafka-plugin.ts";
import { channelPlugin } from "../notifications/channels/channel-plugin.ts";
import { amqpPlugin } from "../plugins/brokers/amqp-plugin.ts";
import { natsPlugin } from "../plugins/brokers/nats-plugin.ts";
import { startPlugins, type Plugins } from "../plugins/start-plugins.ts";

/** Starts Baton's own plugins for servers, and those of the configuration. @throws AppError invalid_config */
export async function startServerPlugins(
  config: Config,
  logger: Logger,
  kafkaParts: () => KafkaParts,
  more: readonly Plugin[] = [],
): Promise<Plugins> {
  requireBrokerClients(config);
  const onUnroutable = async (address: string): Promise<void> =>
    incidentNote(kafkaParts().db, { kind: "publish_unroutable", subjects: [address] });
  const own = [
    ...more,
    channelPlugin(config.channelAddresses ?? "private", (host) => maySendUnencrypted(config, host)),
    ...(config.kafka ? [kafkaPlugin(config.kafka, kafkaParts)] : []),
    ...(config.amqpUrl === undefined ? [] : [amqpPlugin(config.amqpUrl, onUnroutable)]),
    ...(config.nats ? [natsPlugin(config.nats)] : []),
  ];
  return startPlugins(own, config.plugins, logger);
}

/** A client is loaded with its first connection. A missing one would look like an outage, and messages would wait forever. */
function requireBrokerClients({ kafka, amqpUrl, nats }: Config): void {
  const clients = [
    ...(kafka ? ["@platformatic/kafka"] : []),
    ...(amqpUrl === undefined ? [] : ["amqplib"]),
    ...(nats ? ["@nats-io/jetstream", "@nats-io/transport-node"] : []),
  ];
  const problem = leftOutProblem("A configured broker", clients, new URL("../..", import.meta.url));
  if (problem !== undefined) throw new AppError("invalid_config", problem);
}
