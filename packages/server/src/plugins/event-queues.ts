/** The event queues of plugins: sends to them, and consumes those that have handlers. */
import { createHash, randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";

import type { EventQueue, QueueMessage } from "@baton/sdk";

import { reasonOf } from "../base/error-reason.ts";
import { PROCESS_BUDGET } from "../base/memory/memory-budget.ts";
import { previewOf, whyNotKept } from "../base/memory/refused-body.ts";
import type { Database } from "../db/db.ts";
import { FailureCount } from "../db/strikes.ts";
import { resendOnce } from "../engine/background/dispatch/resend.ts";
import { incidentNote } from "../engine/risks/store/risk.ts";
import { quarantineClear, quarantineNote } from "../engine/background/store/quarantine.ts";
import { undeliveredKeep } from "../engine/background/store/undelivered.ts";
import type { RunningPlugin } from "./running-plugin.ts";
import { partsOf } from "./start-plugins.ts";

/** Interval between looks at which queues have handlers. */
const LOOK_MS = 2_000;
const RETRY_MS = 1_000;
/** A consumer that has run this long has got past its connect timeout. */
const HEALTHY_MS = 10_000;
/** How long shutdown waits for a consumer. */
const STOP_MS_MAX = 2_000;

type Publish = (queue: string, message: QueueMessage) => Promise<unknown>;

/** By the names of the event queues. They throw PluginError. */
export function publishersOf(plugins: readonly RunningPlugin[]): ReadonlyMap<string, Publish> {
  return new Map(
    partsOf(plugins, (one) => one.eventQueues).map(([name, part, plugin]): [string, Publish] => [
      name,
      (queue, message) =>
        plugin.call(`event queue ${name}`, (signal) => part.publish(queue, message, { signal })),
    ]),
  );
}

/** A namespace that has a handler for an event, such as `amqp_queue:orders`. */
interface Subscriber {
  readonly namespace: string;
  readonly event: string;
}

interface Unsent {
  readonly event: string;
  readonly key: string;
  readonly base64: string;
}

export interface QueueHandlers {
  readonly subscribers: () => Promise<readonly Subscriber[]>;
  /** Resolves after the commit. Safe to repeat with the same key. */
  readonly submit: (subscriber: Subscriber, body: Buffer, key: string) => Promise<void>;
}

interface ConsumersOptions {
  readonly db: Database;
  readonly plugin: RunningPlugin;
  /** The name of the event queue. */
  readonly part: string;
  /** Of the loop. */
  readonly name: string;
  readonly handlers: QueueHandlers;
  readonly consume: NonNullable<EventQueue["consume"]>;
  readonly onError: (error: unknown) => void;
}

/**
 * Runs one consumer for each event queue that an event handler reads. If a queue or one of its messages fails, that queue or message is
 * quarantined, so that the other queues and messages continue.
 */
export class QueueConsumers {
  readonly #options: ConsumersOptions;
  readonly #strikes = new FailureCount();
  #subscribers = new Map<string, readonly Subscriber[]>();
  /** By event. */
  readonly #running = new Map<
    string,
    { readonly over: AbortController; readonly end: Promise<void> }
  >();

  constructor(options: ConsumersOptions) {
    this.#options = options;
  }

  readonly passOnce = async (): Promise<number> => {
    const { db, name: loop, handlers, part } = this.#options;
    const own = (await handlers.subscribers()).filter(({ event }) => event.startsWith(`${part}:`));
    this.#subscribers = Map.groupBy(own, ({ event }) => event);
    for (const [event, { over }] of this.#running) if (!this.#subscribers.has(event)) over.abort();
    for (const event of this.#subscribers.keys()) {
      if (this.#running.has(event)) continue;
      const over = new AbortController();
      const end = this.#run(event, over.signal).finally(() => this.#running.delete(event));
      this.#running.set(event, { over, end });
    }
    await resendOnce<Unsent>(
      { db, loop },
      async ({ namespace, content: { event, key, base64 } }) => {
        const subscriber = own.find((one) => one.namespace === namespace && one.event === event);
        if (subscriber === undefined) throw new Error(`${event} has no active handler.`);
        await handlers.submit(subscriber, Buffer.from(base64, "base64"), key);
      },
    );
    return LOOK_MS;
  };

  async close(): Promise<void> {
    const running = [...this.#running.values()];
    for (const { over } of running) over.abort();
    const ends = Promise.all(running.map(({ end }) => end));
    await Promise.race([ends, sleep(STOP_MS_MAX, undefined, { ref: false })]);
  }

  /** Never rejects. */
  async #run(event: string, signal: AbortSignal): Promise<void> {
    const { db, name: loop, plugin, part, consume, onError } = this.#options;
    const item = `queue ${event}`;
    const clear = (): Promise<unknown> => quarantineClear(db, loop, item).catch(onError);
    const receive = (body: Uint8Array, id?: string): Promise<void> =>
      this.#receive(event, Buffer.from(body), id ?? randomUUID(), signal);
    while (!signal.aborted) {
      // Core NATS stores nothing, so what was published before this subscription is lost. Each new subscription is therefore reported as a
      // gap.
      if (part === "nats")
        void incidentNote(db, { kind: "subscription_gap", subjects: [event] }).catch(onError);
      const healthy = setTimeout(() => void clear(), HEALTHY_MS).unref();
      try {
        await consume(event.slice(part.length + 1), { signal, receive });
      } catch (thrown) {
        if (signal.aborted) break;
        const error = plugin.error(event, thrown);
        onError(error);
        await quarantineNote(db, { loop, item, error, isRetried: true }).catch(onError);
      } finally {
        clearTimeout(healthy);
      }
      await sleep(RETRY_MS, undefined, { signal }).catch(() => undefined);
    }
    if (!this.#subscribers.has(event)) await clear();
  }

  async #receive(event: string, body: Buffer, id: string, signal: AbortSignal): Promise<void> {
    const { db, name: loop, handlers, onError } = this.#options;
    signal.throwIfAborted();
    // With the body, because some producers give different messages one id.
    const hash = createHash("sha256")
      .update(JSON.stringify([event, id]))
      .update(body);
    const key = `queue/${hash.digest("base64url")}`;
    for (const subscriber of this.#subscribers.get(event) ?? []) {
      const submit = async (): Promise<boolean> => {
        try {
          await handlers.submit(subscriber, body, key);
        } catch (error) {
          const item = `message ${id} of ${event} for ${subscriber.namespace}`;
          if (await this.#strikes.isMessageRetried(item, error)) return false;
          const [preview, notKept] = [previewOf(body, true), whyNotKept(body)];
          if (notKept === undefined)
            await PROCESS_BUDGET.inTurn("brokers", 3 * body.length, () =>
              undeliveredKeep<Unsent>(db, {
                ...{ loop, item, error, preview, of: { name: subscriber.namespace } },
                content: { event, key, base64: body.toString("base64") },
              }),
            );
          const reason = notKept === undefined ? error : `${reasonOf(error)} ${notKept}`;
          await quarantineNote(db, {
            loop,
            item,
            error: reason,
            content: preview,
            isRetried: false,
          });
          onError(error);
        }
        return true;
      };
      // The submit is retried here, because not every broker would deliver the message again.
      while (!(await submit())) await sleep(RETRY_MS, undefined, { signal });
    }
  }
}
