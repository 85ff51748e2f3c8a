/** The event queues `nats` and `jsm` (JetStream). Their queues are `<subject>` or `<subject>:<queue group>`. */
import { addAbortListener } from "node:events";
import { setImmediate } from "node:timers/promises";

import { definePlugin, Fatal, type Plugin, type WorkerLogger, type EventQueue } from "@baton/sdk";
import type { JetStreamManager } from "@nats-io/jetstream";
import type { NatsConnection } from "@nats-io/transport-node";

import type { NatsSettings } from "../../config/config.ts";
import { readAhead } from "./read-ahead.ts";
import { CONNECT_MS_MAX, sharedConnection, type SharedConnection } from "./shared-connection.ts";

const PREFETCH = 50;
/** Turned into a count by the broker's largest message: with `max_bytes`, a larger one would stop the consumer. */
const PREFETCH_BYTES = 64 * 1024 * 1024;
/** Subjects with `$` control the server, and `_INBOX` has the replies of other clients. A leading wildcard matches both. */
const QUEUE = /^(?![$*>]|_INBOX)([^\s:]+)(?::(\S+))?$/;

/** The libraries are loaded with the first connection. */
export function natsPlugin(settings: NatsSettings): Plugin {
  const shared = sharedConnection(async (onClosed) => {
    const connection = await connect(settings);
    void connection.closed().then(onClosed);
    return publisherOn(connection);
  });
  return definePlugin({
    name: "nats",
    description: "Connects Conductor's events to NATS and JetStream.",
    setup: ({ logger }) => ({
      eventQueues: { nats: core(settings, shared, logger), jsm: jetStream(settings, shared) },
      close: shared.close,
    }),
  });
}

interface Publish {
  readonly subject: string;
  error?: Error;
}

interface Publisher {
  readonly connection: NatsConnection;
  /** On core NATS. @throws if the server does not permit it */
  publish(subject: string, body: string): Promise<void>;
  close(): Promise<void>;
}

/** The server reports a refused publish before it answers the next ping, and the library passes that on only as a status. */
function publisherOn(connection: NatsConnection): Publisher {
  const open = new Set<Publish>();
  const watch = async (): Promise<void> => {
    for await (const status of connection.status()) {
      if (status.type !== "error") continue;
      const { error } = status;
      const named = [...open].filter(({ subject }) =>
        error.message.includes(JSON.stringify(subject)),
      );
      // An error that names no subject may be about any of them.
      for (const one of named.length > 0 ? named : open) one.error = error;
    }
  };
  void watch();
  return {
    connection,
    close: () => connection.close(),
    async publish(subject, body) {
      const sent: Publish = { subject };
      open.add(sent);
      using _ = { [Symbol.dispose]: () => open.delete(sent) };
      connection.publish(subject, body);
      await connection.flush();
      // The status with a refusal takes more microtasks to arrive than the answer to the flush. Without this wait, the publish would look
      // successful.
      await setImmediate();
      if (sent.error !== undefined) throw sent.error;
    },
  };
}

function core(
  settings: NatsSettings,
  shared: SharedConnection<Publisher>,
  logger: WorkerLogger,
): EventQueue {
  return {
    publish: async (queue, { body }) => {
      const { subject } = addressOf(queue, settings);
      if (subject.startsWith(settings.streamPrefix)) throw new Fatal("use jsm: for this subject");
      await (await shared.get()).publish(subject, body);
    },
    consume: async (queue, { signal, receive }) => {
      const { subject, group } = addressOf(queue, settings);
      await withConnection(settings, async (connection) => {
        const subscription = connection.subscribe(subject, { queue: group });
        signal.throwIfAborted();
        using _ = addAbortListener(signal, () => subscription.unsubscribe());
        const onDrop = (): void =>
          logger.warn(`Dropped a message of ${subject}: too many wait. Use JetStream.`);
        for await (const data of readAhead(subscription, onDrop)) await receive(data);
      });
    },
  };
}

function jetStream(settings: NatsSettings, shared: SharedConnection<Publisher>): EventQueue {
  return {
    publish: async (queue, { id, body }) => {
      const subject = settings.streamPrefix + addressOf(queue, settings).subject;
      const { manager } = await streamOf((await shared.get()).connection, subject);
      await manager.jetstream().publish(subject, body, { msgID: id });
    },
    consume: async (queue, { signal, receive }) => {
      const address = addressOf(queue, settings);
      const subject = settings.streamPrefix + address.subject;
      await withConnection(settings, async (connection) => {
        const { manager, stream } = await streamOf(connection, subject);
        // A stream can have several subjects, and Conductor's own consumer must stay as it is.
        const name = `${address.group}_${nameOf(subject)}`.replaceAll(/[^\w-]/g, "_");
        const { consumers } = manager.jetstream();
        const consumer = await consumers.get(stream, name).catch(async () => {
          const policy = { ack_policy: "explicit", deliver_policy: "new" } as const;
          await manager.consumers.add(stream, {
            ...policy,
            durable_name: name,
            filter_subject: subject,
          });
          return consumers.get(stream, name);
        });
        const messages = await consumer.consume({
          max_messages: Math.min(
            PREFETCH,
            Math.ceil(PREFETCH_BYTES / (connection.info?.max_payload ?? 1)),
          ),
          abort_on_missing_resource: true,
        });
        void connection.closed().then(() => messages.stop());
        signal.throwIfAborted();
        using _ = addAbortListener(signal, () => messages.stop());
        for await (const message of messages) {
          // With the time, because a stream that is created again counts from 1.
          await receive(message.data, `${message.seq}@${message.time.toISOString()}`);
          message.ack();
        }
      });
    },
  };
}

function addressOf(
  queue: string,
  settings: NatsSettings,
): { readonly subject: string; readonly group: string } {
  const [, subject, group = settings.group] = QUEUE.exec(queue) ?? [];
  if (subject !== undefined) return { subject, group };
  throw new Fatal("a subject must have no spaces, and not begin with $, _INBOX or a wildcard");
}

/** Does not reconnect: consumers are restarted, and publishers retried. */
async function connect({ urls }: NatsSettings): Promise<NatsConnection> {
  const library = await import("@nats-io/transport-node");
  const servers = urls.map((url) => new URL(url));
  const [user = "", pass = ""] = [servers[0]?.username, servers[0]?.password].map((text = "") =>
    decodeURIComponent(text),
  );
  return library.connect({
    ...{ servers: servers.map(({ host }) => host), name: "baton", reconnect: false },
    ...{ timeout: CONNECT_MS_MAX, pingInterval: 3 * CONNECT_MS_MAX },
    ...(user !== "" && (pass === "" ? { token: user } : { user, pass })),
    ...(servers.some(({ protocol }) => protocol === "tls:") && { tls: {} }),
  });
}

async function withConnection(
  settings: NatsSettings,
  consume: (connection: NatsConnection) => Promise<void>,
): Promise<never> {
  const connection = await connect(settings);
  try {
    await consume(connection);
  } finally {
    await connection.close();
  }
  throw (await connection.closed()) ?? new Error("the broker has ended the subscription");
}

/** The stream that has a subject. A missing one is created under Conductor's name for it. */
async function streamOf(
  connection: NatsConnection,
  subject: string,
): Promise<{ readonly manager: JetStreamManager; readonly stream: string }> {
  const { jetstreamManager } = await import("@nats-io/jetstream");
  const manager = await jetstreamManager(connection, { checkAPI: false });
  const stream = await manager.streams.find(subject).catch(async () => {
    const created = await manager.streams.add({ name: nameOf(subject), subjects: [subject] });
    return created.config.name;
  });
  return { manager, stream };
}

function nameOf(subject: string): string {
  return subject.replaceAll(".", "_").replaceAll("*", "ANY").replaceAll(">", "ALL").toUpperCase();
}
