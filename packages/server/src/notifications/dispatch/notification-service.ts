/**
 * Tells people and systems about events: collects events into groups, writes messages for groups that are due, and sends them.
 * Every server does all of it; locks share out the work.
 */
import { randomUUID } from "node:crypto";

import { NOTIFICATION_ATTEMPTS_MAX, SEND_MS_MAX, SLOW_POLL_MS } from "../../base/limits.ts";
import type { Db } from "../../db/db.ts";
import { isolate } from "../../db/isolate.ts";
import { withPatientRetry } from "../../db/retry.ts";
import { FailureCount } from "../../db/strikes.ts";
import { DueStart } from "../../engine/background/dispatch/due-start.ts";
import { resendOnce } from "../../engine/background/dispatch/resend.ts";
import { quarantineNote } from "../../engine/background/store/quarantine.ts";
import { undeliveredKeep } from "../../engine/background/store/undelivered.ts";
import { isRetried, nextAttemptMs } from "../domain/next-attempt.ts";
import { NOTIFICATION_LOOP, type SendResult } from "../domain/notification.ts";
import {
  notificationDelete,
  notificationFinish,
  notificationLease,
  notificationLook,
  type DeliveryEnd,
  type LeasedNotification,
} from "../store/notification.ts";
import { collectEvents } from "../transactions/collect-events.ts";
import { judgeExpectations } from "../transactions/judge-expectations.ts";
import { resendNotification, type Unsent } from "../transactions/resend-notification.ts";
import { resealChannels } from "../transactions/seal-channels.ts";
import { writeNotifications } from "../transactions/write-notifications.ts";
import { sendStored, type SendParts } from "./send-stored.ts";

/** Messages that one server sends at a time. */
const SENDING_MAX = 32;
/** A channel with this many messages in flight gets no more, so that a receiver that hangs leaves room for the other channels. */
const CHANNEL_BUSY_COUNT = 8;
const HEARTBEAT_INTERVAL_MS = 60_000;
/** A channel that was stored without a key is encrypted within this time after the server has got one. */
const RESEAL_INTERVAL_MS = 10_000;
/** Outlasts an attempt and the recording of its result, so that no other server sends the message meanwhile. */
const LEASE_MS = SEND_MS_MAX * 2 + 30_000;

export interface NotificationServiceOptions extends SendParts {
  /** Tells an outside monitoring service that this server works. @default no service */
  readonly heartbeat?: (() => Promise<void>) | undefined;
  /** For links; see `NotificationGroup`. */
  readonly baseUrl?: (() => string | undefined) | undefined;
  /** @default always */
  readonly mayWrite?: (() => boolean) | undefined;
  /** Gets the age of the oldest event or message that waits for this service. */
  readonly onLag?: ((lagMs: number) => void) | undefined;
  readonly onError: (error: unknown) => void;
}

export class NotificationService {
  readonly #options: NotificationServiceOptions;
  /** The sends in flight, each with its channel as "namespace id/name". */
  readonly #sending = new Map<Promise<void>, string>();
  readonly #stopping = new AbortController();
  readonly #strikes = new FailureCount();
  readonly #groupStart: DueStart;
  readonly #messageStart: DueStart;
  #nextBeatMs = Number.NEGATIVE_INFINITY;
  #nextResealMs = Number.NEGATIVE_INFINITY;
  #onFree: () => void = () => undefined;

  constructor(options: NotificationServiceOptions) {
    this.#options = options;
    this.#groupStart = new DueStart(options.db, "notification_group_due");
    this.#messageStart = new DueStart(options.db, "notification_due");
  }

  /** Calls `listener` when there is room to send more. */
  onFree(listener: () => void): void {
    this.#onFree = listener;
  }

  /** Whether nothing is being sent. */
  get isIdle(): boolean {
    return this.#sending.size === 0;
  }

  /** One pass. A stage that fails does not keep the later ones from running. @returns milliseconds until the next pass */
  readonly passOnce = async (): Promise<number> => {
    const { db, baseUrl, mayWrite, onLag } = this.#options;
    const failures: unknown[] = [];
    const failed = (error: unknown): undefined => void failures.push(error);
    await this.#reseal().catch(failed);
    const uncollectedAt = await collectEvents(db, this.#strikes).catch(failed);
    await judgeExpectations(db, this.#strikes).catch(failed);
    const starts = {
      groups: await this.#groupStart.next(),
      messages: await this.#messageStart.next(),
    };
    const [next] = await notificationLook(db, starts);
    if (next?.has_resends === true)
      await resendOnce<Unsent>({ db, loop: NOTIFICATION_LOOP }, (item) =>
        resendNotification(db, item),
      ).catch(failed);
    const [groupInMs, sendInMs] = [
      next?.group_due_in_ms ?? Infinity,
      next?.send_due_in_ms ?? Infinity,
    ];
    onLag?.(
      Math.max(-groupInMs, -sendInMs, uncollectedAt ? Date.now() - uncollectedAt.getTime() : 0),
    );
    const hasWritten =
      groupInMs <= 0 &&
      mayWrite?.() !== false &&
      (await writeNotifications(db, baseUrl?.(), starts.groups).catch(failed));
    const hasStarted =
      (sendInMs <= 0 || hasWritten === true) &&
      (await this.#sendDue(starts.messages).catch(failed));
    if (failures.length > 0) throw failures[0];
    this.#beat();
    if (uncollectedAt !== undefined || hasWritten === true || hasStarted === true) return 0;
    return Math.ceil(Math.min(SLOW_POLL_MS, ...[groupInMs, sendInMs].filter((ms) => ms > 0)));
  };

  /** Breaks off what is being sent; another server sends it again. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    await Promise.all(this.#sending.keys());
  }

  async #reseal(): Promise<void> {
    if (performance.now() < this.#nextResealMs) return;
    this.#nextResealMs = performance.now() + RESEAL_INTERVAL_MS;
    await resealChannels(this.#options.db, await this.#options.secretKeys());
  }

  /** Called only after a pass without failures, so the heartbeat stops while the database is unreachable. */
  #beat(): void {
    const { heartbeat, onError } = this.#options;
    const nowMs = performance.now();
    if (heartbeat === undefined || nowMs < this.#nextBeatMs) return;
    this.#nextBeatMs = nowMs + HEARTBEAT_INTERVAL_MS;
    heartbeat().catch(onError);
  }

  /** @returns whether it has started to send anything */
  async #sendDue(from: Date | undefined): Promise<boolean> {
    const { db, secretKeys } = this.#options;
    const keyIds = (await secretKeys()).map(({ id }) => id);
    const limit = Math.min(CHANNEL_BUSY_COUNT, SENDING_MAX - this.#sending.size);
    if (limit === 0) return false;
    const leased = await notificationLease(
      db,
      { limit, leaseMs: LEASE_MS, from },
      keyIds,
      this.#busyChannels(),
    );
    for (const notification of leased) this.#start(notification);
    return leased.length > 0;
  }

  #busyChannels(): readonly string[] {
    return [...Map.groupBy(this.#sending.values(), (channel) => channel)]
      .filter(([, sendings]) => sendings.length >= CHANNEL_BUSY_COUNT)
      .map(([channel]) => channel);
  }

  #start(notification: LeasedNotification): void {
    const channel = `${notification.namespace_id}/${notification.channel}`;
    const sending = isolate(
      [notification],
      () => this.#sendOne(notification),
      (_, error) => this.#setAside(notification, error),
    )
      .then(() => undefined, this.#options.onError)
      .finally(() => {
        const wasFull = this.#sending.size >= SENDING_MAX || this.#busyChannels().includes(channel);
        this.#sending.delete(sending);
        if (wasFull) this.#onFree();
      });
    this.#sending.set(sending, channel);
  }

  async #sendOne(notification: LeasedNotification): Promise<void> {
    const { db } = this.#options;
    const { definition, message, attempt } = notification;
    const { title } = message;
    const startMs = performance.now();
    const { signal } = this.#stopping;
    const results: readonly SendResult[] =
      definition === null
        ? [{ kind: "failed", error: "The channel was deleted.", isRetryable: false }]
        : await sendStored(this.#options, { ...notification, definition }, signal);
    // What a shutdown broke off is no attempt: another server takes over at once.
    const ended = signal.aborted ? results.filter(({ kind }) => kind === "delivered") : results;
    const retryMs =
      ended.length < results.length ? 0 : nextAttemptMs(results, attempt, Math.random());
    const ends = ended.map((result): DeliveryEnd => ({
      ...result,
      outcome: isRetried(result, attempt) ? "retry" : result.kind,
    }));
    const durationMs = Math.round(performance.now() - startMs);
    const finish = (tx: Db): Promise<boolean> =>
      notificationFinish(tx, { ...notification, title, durationMs, ends }, retryMs);
    const givenUp = ends.filter(({ outcome }) => outcome === "failed");
    if (givenUp.length === 0) return void (await withPatientRetry(db, () => finish(db)));
    const others = results
      .flatMap(({ recipient }) => recipient ?? [])
      .filter((other) => !givenUp.some(({ recipient }) => recipient === other));
    const unsent = {
      ...notification,
      // A resend should keep the id, by which receivers deduplicate. But while other recipients are retried, their row still has that id.
      id: retryMs === undefined ? notification.id : randomUUID(),
      settled_recipients: [...notification.settled_recipients, ...others],
    };
    await withPatientRetry(db, () =>
      db.transaction(async (tx) => {
        if (await finish(tx)) await keep(tx, unsent, givenUp[0]?.error, title);
      }),
    );
  }

  /**
   * Records an unexpected error in sending a message. The message is tried again when its lease expires, and given up after its last
   * attempt.
   */
  async #setAside(notification: LeasedNotification, error: unknown): Promise<void> {
    const { db } = this.#options;
    const { id, namespace_id: namespaceId, channel, message, attempt } = notification;
    const isLast = attempt >= NOTIFICATION_ATTEMPTS_MAX;
    await quarantineNote(db, {
      ...{
        loop: NOTIFICATION_LOOP,
        item: `message ${id} to channel ${channel}`,
        namespaceId,
        error,
      },
      content: JSON.stringify(message),
      isRetried: !isLast,
    });
    if (!isLast) return;
    await db.transaction(async (tx) => {
      await notificationDelete(tx, id);
      await keep(tx, notification, error);
    });
  }
}

/** Without the channel's definition, which has credentials. */
function keep(
  tx: Db,
  { definition: _definition, attempt: _attempt, ...notification }: LeasedNotification,
  error: unknown,
  preview = "",
): Promise<void> {
  return undeliveredKeep<Unsent>(tx, {
    loop: NOTIFICATION_LOOP,
    item: `message ${notification.id} to channel ${notification.channel}`,
    of: { id: notification.namespace_id },
    error,
    content: { kind: "message", notification },
    preview,
  });
}
