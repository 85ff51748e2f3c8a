/**
 * Turns the messages of topics into jobs. An offset is committed when every message before it is a job, or was refused. A
 * message that comes again leads to the same job, by an idempotency key that is made of its position.
 */
import { isDeepStrictEqual } from "node:util";

import type { Consumer, Message } from "@platformatic/kafka";

import { cutText } from "../base/cut-text.ts";
import { reasonOf } from "../base/error-reason.ts";
import { AppError } from "../base/errors.ts";
import { PROCESS_BUDGET } from "../base/memory/memory-budget.ts";
import { previewOf, whyNotKept } from "../base/memory/refused-body.ts";
import type { Database } from "../db/db.ts";
import { isolate } from "../db/isolate.ts";
import { FailureCount } from "../db/strikes.ts";
import { resendOnce } from "../engine/background/dispatch/resend.ts";
import { quarantineClear, quarantineNote } from "../engine/background/store/quarantine.ts";
import { undeliveredKeep, type Resend } from "../engine/background/store/undelivered.ts";
import type { BoundedConsumer } from "./bounded-consumer.ts";
import type { KafkaSender } from "./connection.ts";
import { failTo, isRecordError, isTopicError } from "./kafka-error.ts";
import { topicFirstId } from "./store/kafka.ts";
import { bytesOf, Subscription, type Gap, type GroupStart, type Topic } from "./subscription.ts";

/** What a consumer reads, and what it makes of it. */
export interface MessageSource extends GroupStart {
  /** Asked every few seconds. */
  readonly topics: () => Promise<readonly string[]>;
  readonly beforeBatch?: () => Promise<void>;
  /** @param key the message's position, as an idempotency key @param namespace from its header */
  readonly submitsOf: (
    message: { readonly topic: string; readonly value?: Buffer | undefined },
    key: string,
    namespace: string | undefined,
  ) => readonly Submit[];
}

/** One job that a message asks for. */
export interface Submit {
  /** For the header of a refused copy, if the message does not name it. */
  readonly namespace?: string | undefined;
  /** Safe to repeat. */
  readonly run: () => Promise<unknown>;
  /** It waits until the earlier ordered ones of its partition are accepted or refused. */
  readonly isOrdered?: boolean;
  /** Called when it is refused, except as a duplicate, before the next ordered one runs. Safe to repeat. */
  readonly onRefused?: () => Promise<void>;
  /** Replaces `run` when an operator resends the refused message. */
  readonly resend?: () => Promise<unknown>;
}

export interface TopicConsumerOptions {
  readonly loop: string;
  readonly db: Database;
  readonly source: MessageSource;
  readonly open: () => Promise<BoundedConsumer>;
  readonly sender: KafkaSender;
  readonly wake: () => void;
  readonly onLag: (lagMs: number) => void;
  readonly warn: (message: string) => void;
}

/** Interval between looks at which topics are wanted and usable. */
const LOOK_MS = 2_000;
/** A pass that retries submits one by one stops after this many failures. In an outage, all would fail in turn. */
const FAILURES_MAX = 3;
const IDLE_MS = 1_000;
const REASON_CHARACTERS_MAX = 1_000;
/** Below the default of `socket.request.max.bytes`. A compressed message can have more. */
const COPY_BYTES_MAX = 99 * 1024 * 1024;

interface Unsent {
  readonly topic: string;
  readonly key: string;
  readonly base64: string | undefined;
}

interface Batch {
  readonly subscription: Subscription;
  readonly messages: readonly Message[];
  /** What is neither submitted nor refused yet. */
  readonly open: Map<Submit, Message>;
  wasTried?: true;
  hasSuccess?: true;
}

export class TopicConsumer {
  readonly #options: TopicConsumerOptions;
  /** Reads metadata, and joins no group. */
  #probe: Consumer | undefined;
  readonly #strikes = new FailureCount();
  #lookAtMs = 0;
  #topics: readonly string[] = [];
  #subscription: Subscription | undefined;
  /** By topic: what its idempotency keys begin with. */
  readonly #keyPrefixes = new Map<string, string>();
  /** The batch whose submits are not all done. It is kept when a pass fails, and the next pass retries the open ones. */
  #batch: Batch | undefined;

  constructor(options: TopicConsumerOptions) {
    this.#options = options;
  }

  /** Handles one batch. @returns milliseconds until the next pass */
  readonly passOnce = async (): Promise<number> => {
    this.#batch ??= await this.#take().catch(this.#leaveAndThrow);
    const batch = this.#batch;
    const ages = batch?.messages.map(({ timestamp }) => Date.now() - Number(timestamp)) ?? [];
    this.#options.onLag(Math.max(0, ...ages));
    if (batch === undefined) return IDLE_MS;
    // Submits at the same time share a statement, and so its failure: a repeat takes them one by one.
    const turns = batch.wasTried ? [...batch.open].map((one) => [one]) : [[...batch.open]];
    batch.wasTried = true;
    const failures: unknown[] = [];
    const lasts = new Map<string, Promise<void>>();
    const inOrder = (submit: Submit, message: Message): Promise<void> => {
      const run = (): Promise<void> => this.#submit(batch, submit, message);
      if (submit.isOrdered !== true) return run();
      const partition = `${message.topic}/${message.partition}`;
      const last = lasts.get(partition)?.then(run) ?? run();
      lasts.set(partition, last);
      return last;
    };
    for (const turn of turns) {
      await Promise.all(
        turn.map(([submit, message]) =>
          inOrder(submit, message).catch((error: unknown) => failures.push(error)),
        ),
      );
      if (failures.length >= FAILURES_MAX) break;
    }
    if (failures.length > 0) throw failures[0];
    this.#batch = undefined;
    await batch.subscription.commit(batch.messages).catch(this.#leaveAndThrow);
    return 0;
  };

  async close(): Promise<void> {
    await Promise.all([this.#subscription?.close(), this.#probe?.close(true)]);
  }

  async #submit(batch: Batch, submit: Submit, message: Message): Promise<void> {
    try {
      await submit.run();
      batch.hasSuccess = true;
    } catch (error) {
      const item = nameOf(message, submit);
      if (await this.#strikes.isMessageRetried(item, error, batch.hasSuccess)) throw error;
      const isDuplicate = error instanceof AppError && error.code === "unique_conflict";
      if (!isDuplicate) await submit.onRefused?.();
      await this.#refuse(message, submit, error);
    }
    batch.open.delete(submit);
  }

  async #take(): Promise<Batch | undefined> {
    if (performance.now() >= this.#lookAtMs) await this.#look();
    const subscription = this.#subscription;
    const messages = subscription?.take() ?? [];
    // Asked after the fetch, so that the messages of a topic that was created again never get the keys of the old one.
    const topics = await this.#describe(this.#topics);
    if (subscription === undefined || !isDeepStrictEqual(topics, subscription.topics)) {
      await this.#subscribe(topics);
      return undefined;
    }
    if (messages.length === 0) return undefined;
    await this.#options.source.beforeBatch?.();
    const submits = messages.flatMap((message) => {
      return this.#options.source
        .submitsOf(message, this.#keyOf(message), namespaceOf(message))
        .map((submit) => [submit, message] as const);
    });
    return { subscription, messages, open: new Map(submits) };
  }

  #keyOf({ topic, partition, offset }: Message): string {
    return `${this.#keyPrefixes.get(topic)}/${partition}/${offset}`;
  }

  readonly #resend = async ({
    namespace,
    content: { topic, key, base64 },
  }: Resend<Unsent>): Promise<void> => {
    const value = base64 === undefined ? undefined : Buffer.from(base64, "base64");
    const submits = this.#options.source
      .submitsOf({ topic, value }, key, namespace)
      .filter((submit) => (submit.namespace ?? namespace) === namespace);
    if (submits.length === 0) throw new Error(`The topic ${topic} has no active handler.`);
    for (const { run, resend = run } of submits) await resend();
  };

  /** A topic that cannot be read is recorded, and does not stop the others. */
  async #look(): Promise<void> {
    const { db, loop, source } = this.#options;
    const wanted = await source.topics();
    await resendOnce({ db, loop }, this.#resend);
    await this.#noteStopped();
    const problems: unknown[] = [];
    const usable = await isolate(
      wanted.toSorted(),
      (names) => this.#describe(names).then(() => names),
      async (name, error) => {
        problems.push(error);
        await quarantineNote(db, { loop, item: `topic ${name}`, error, isRetried: true });
        return [];
      },
      (error) => !isTopicError(error),
    );
    this.#topics = usable.flat();
    if (this.#topics.length === 0 && problems.length > 0) throw problems[0];
    this.#lookAtMs = performance.now() + LOOK_MS;
  }

  async #noteStopped(): Promise<void> {
    const { db, loop } = this.#options;
    for (const topic of this.#subscription?.topics ?? []) {
      const problems = this.#subscription?.problemsOf(topic) ?? [];
      if (problems.length === 0) continue;
      const error = `${problems.join(" ")} Raise the server's --max-old-space-size, or delete the batch.`;
      await quarantineNote(db, { loop, item: `topic ${topic.name}`, error, isRetried: true });
    }
  }

  /** Always asks the broker, so that passes fail while it is unreachable. */
  async #describe(names: readonly string[]): Promise<readonly Topic[]> {
    if (names.length === 0) return [];
    this.#probe ??= await this.#options.open();
    const { topics } = await this.#probe
      .metadata({ topics: [...names], forceUpdate: true })
      .catch(failTo(`read ${names.join(", ")}`));
    return names.map((name) => ({
      name,
      id: topics.get(name)?.id ?? "",
      partitionCount: topics.get(name)?.partitionsCount ?? 0,
    }));
  }

  async #subscribe(topics: readonly Topic[]): Promise<void> {
    const { db, loop, open, source, wake } = this.#options;
    await this.#leave();
    for (const { name, id } of topics) {
      // Stored keys name the topic, not its id. Only a topic that was created again uses its id: see `topicFirstId`.
      const isFirst = (await topicFirstId(db, name, id)) === id;
      await quarantineClear(db, loop, `topic ${name}`);
      this.#keyPrefixes.set(name, `kafka/${isFirst ? name : id}`);
    }
    if (topics.length > 0)
      this.#subscription = new Subscription(
        await open(),
        topics,
        { ...source, onGap: this.#noteGap },
        wake,
      );
  }

  readonly #noteGap = async ({ topic, partition, first, last }: Gap): Promise<void> => {
    const { db, loop, warn } = this.#options;
    const item = `messages ${topic}/${partition}/${first}-${last}`;
    const error =
      "Kafka deleted these offsets before Baton had read them. Produce their messages again, and raise the topic's retention.";
    await quarantineNote(db, { loop, item, error, isRetried: false });
    warn(`Missed ${item}. ${error}`);
  };

  /** What was not committed comes again. */
  async #leave(): Promise<void> {
    const subscription = this.#subscription;
    this.#subscription = undefined;
    await subscription?.close();
  }

  readonly #leaveAndThrow = async (error: unknown): Promise<never> => {
    this.#lookAtMs = 0;
    await this.#leave();
    throw error;
  };

  /** Records a message, and copies it to the topic with the suffix `.refused`. If that fails for good, the record has its content. */
  async #refuse(message: Message, { namespace }: Submit, error: unknown): Promise<void> {
    const { db, loop, sender, warn } = this.#options;
    const { topic, key, value, headerEntries } = message;
    const item = nameOf(message, { namespace });
    const reason = `${error instanceof AppError ? error.code : "internal"}: ${reasonOf(error)}`;
    const own = {
      "baton-error": cutText(reason, REASON_CHARACTERS_MAX),
      ...(namespace && { "baton-namespace": namespace }),
    };
    const headers = [
      ...headerEntries.filter(([name]) => !Object.hasOwn(own, String(name))),
      ...Object.entries(own),
    ];
    // A broker answers a request above its limit by disconnecting, which would look like an endless outage.
    const [failure] =
      bytesOf(message) > COPY_BYTES_MAX
        ? ["It is too large to be copied."]
        : await isolate(
            [{ topic: `${topic}.refused`, key, value, headers }],
            (copies) => sender.send(copies).then(() => undefined),
            (_, sendError) => reasonOf(sendError),
            (sendError) => !isRecordError(sendError) && !isTopicError(sendError),
          );
    const [text, notKept] = [value ? previewOf(value) : undefined, whyNotKept(value ?? undefined)];
    const keep = () =>
      undeliveredKeep<Unsent>(db, {
        loop,
        item,
        error: reason,
        of: { name: namespace ?? (namespaceOf(message) || "default") },
        content: { topic, key: this.#keyOf(message), base64: value?.toString("base64") },
        preview: text ?? "",
      });
    if (notKept === undefined)
      await PROCESS_BUDGET.inTurn("brokers", 3 * (value?.length ?? 0), keep);
    await quarantineNote(db, {
      ...{ loop, item, isRetried: false },
      error: [failure, reason, notKept].filter(Boolean).join(" "),
      content: failure === undefined ? undefined : text,
    });
    warn(`Refused ${item}. ${failure ?? `It was copied to ${topic}.refused.`}`);
  }
}

function namespaceOf({ headerEntries }: Message): string | undefined {
  const [, value] = headerEntries.findLast(([name]) => String(name) === "baton-namespace") ?? [];
  return value ? previewOf(value, true) : undefined;
}

function nameOf(
  { topic, partition, offset }: Message,
  { namespace }: Pick<Submit, "namespace">,
): string {
  return `message ${topic}/${partition}/${offset}${namespace === undefined ? "" : ` for ${namespace}`}`;
}
