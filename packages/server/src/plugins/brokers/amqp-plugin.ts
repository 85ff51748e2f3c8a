/** The event queues `amqp_queue` and `amqp_exchange`, on an AMQP 0-9-1 broker such as RabbitMQ. */
import { on } from "node:events";

import {
  definePlugin,
  Fatal,
  type EventQueue,
  type Plugin,
  type QueueContext,
  type WorkerLogger,
} from "@baton/sdk";
import type { Channel, ChannelModel, ConfirmChannel, ConsumeMessage } from "amqplib";

import { CONNECT_MS_MAX, sharedConnection } from "./shared-connection.ts";

/** RabbitMQ cannot limit the bytes that it sends ahead. Messages are handled one by one, so a few hide the round trip. */
const PREFETCH = 4;

/** Such as `orders?exchangeType=direct&routingKey=paid`. */
interface Address {
  readonly name: string;
  /** By their names in lower case. */
  readonly options: ReadonlyMap<string, string>;
}

/** The library is loaded with the first connection. */
export function amqpPlugin(url: string, onUnroutable?: (address: string) => Promise<void>): Plugin {
  const connect = async (): Promise<ChannelModel> => {
    const library = await import("amqplib");
    return (await library.connect(url, { timeout: CONNECT_MS_MAX, noDelay: true })).on(
      "error",
      ignore,
    );
  };
  const shared = sharedConnection(async (onClosed) => (await connect()).on("close", onClosed));
  const eventQueue = (isExchange: boolean, logger: WorkerLogger): EventQueue => ({
    publish: async (queue, { id, body }) => {
      const address = addressOf(queue);
      const { name, options } = address;
      const channel = await open(await shared.get(), address, isExchange);
      // The broker also confirms a message that it could not route, after it has returned it.
      const answer: { isReturned?: true; refusal?: unknown } = {};
      channel.on("return", () => (answer.isReturned = true));
      channel.on("error", (error: unknown) => (answer.refusal = error));
      try {
        const routingKey = isExchange ? (options.get("routingkey") ?? "") : name;
        channel.publish(isExchange ? name : "", routingKey, Buffer.from(body), {
          ...{ messageId: id, correlationId: id, persistent: options.get("deliverymode") !== "1" },
          ...{ contentType: "application/json", contentEncoding: "UTF-8", mandatory: true },
        });
        await channel.waitForConfirms().catch((error: unknown) => {
          // Its own error says only that the channel was closed.
          throw answer.refusal ?? error;
        });
        if (answer.isReturned !== true) return;
        if (!isExchange) throw new Error(`the queue ${name} was deleted`);
        // An exchange need not have a subscriber.
        logger.warn(
          `The exchange ${name} dropped a message: no queue is bound to "${routingKey}".`,
        );
        await onUnroutable?.(queue).catch(ignore);
      } finally {
        await channel.close().catch(ignore);
      }
    },
    consume: async (queue, context) => {
      const address = addressOf(queue);
      // A consumer has its own connection, because a broker that is short of memory stops reading from connections that publish.
      const connection = await connect();
      try {
        const { name, options } = address;
        const source = isExchange ? (options.get("bindqueuename") ?? `bound_to_${name}`) : name;
        if (isExchange) await open(connection, address, true);
        const channel = await open(connection, { name: source, options }, false);
        if (isExchange) await channel.bindQueue(source, name, options.get("routingkey") ?? "");
        await deliver(channel, source, context);
      } finally {
        await connection.close().catch(ignore);
      }
    },
  });
  return definePlugin({
    name: "amqp",
    description: "Connects Conductor's events to an AMQP broker.",
    setup: ({ logger }) => ({
      eventQueues: {
        amqp_queue: eventQueue(false, logger),
        amqp_exchange: eventQueue(true, logger),
      },
      close: shared.close,
    }),
  });
}

/** Not as a URL: routing keys have `#` and `+`. */
function addressOf(queue: string): Address {
  const [name = "", query = ""] = queue.split("?");
  if (name === "") throw new Fatal("the queue or exchange has no name");
  const options = query.split("&").flatMap((option) => {
    const [key = "", value = ""] = option.split("=").map((part) => part.trim());
    return value === "" ? [] : [[key.toLowerCase(), value] as const];
  });
  return { name, options: new Map(options) };
}

/** A channel for a queue or an exchange. One that exists is used as it is, whatever its type and arguments. */
async function open(
  connection: ChannelModel,
  { name, options }: Address,
  isExchange: boolean,
): Promise<ConfirmChannel> {
  const first = (await connection.createConfirmChannel()).on("error", ignore);
  const check = isExchange ? first.checkExchange(name) : first.checkQueue(name);
  if (await check.then(Boolean, ignore)) return first;
  // A failed check makes the broker close its channel, so the declaration needs a new one.
  const channel = (await connection.createConfirmChannel()).on("error", ignore);
  const is = (option: string, usual: string): boolean =>
    (options.get(option) ?? usual).toLowerCase() === "true";
  const life = { durable: is("durable", "true"), autoDelete: is("autodelete", "false") };
  const maxPriority = Number(options.get("maxpriority"));
  await (isExchange
    ? channel.assertExchange(name, options.get("exchangetype") ?? "topic", life)
    : channel.assertQueue(name, { ...life, ...(maxPriority > 0 && { maxPriority }) }));
  return channel;
}

async function deliver(channel: Channel, queue: string, context: QueueContext): Promise<void> {
  const { signal, receive } = context;
  // Closing the channel first lets the broker process the last acknowledgement.
  await using _ = { [Symbol.asyncDispose]: () => channel.close().catch(ignore) };
  const deliveries: AsyncIterable<ConsumeMessage[]> = on(channel, "message", {
    signal,
    close: ["close", "cancel"],
  });
  await channel.prefetch(PREFETCH);
  await channel.consume(queue, (message) => message && channel.emit("message", message));
  for await (const [message] of deliveries) {
    if (message === undefined) continue;
    const id: unknown = message.properties.messageId;
    await receive(message.content, typeof id === "string" && id !== "" ? id : undefined);
    channel.ack(message);
  }
  throw new Error("the broker has ended the subscription");
}

/** For errors that also fail a call, or close the connection. */
function ignore(): undefined {}
