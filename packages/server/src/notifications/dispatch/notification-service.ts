/**
 * Tells people and systems about events: collects events into groups, writes messages for groups that are due, and sends them.
 * Every server does all of it; locks share out the work.
 */
import { NOTIFICATION_ATTEMPTS_MAX, SEND_MS_MAX, SLOW_POLL_MS } from "../../base/limits.ts";
import { withPatientRetry } from "../../db/retry.ts";
import { retryDelayMs, type RetryPolicy } from "../../engine/domain/retry.ts";
import type { SendResult } from "../domain/notification.ts";
import {
  notificationFinish,
  notificationLease,
  notificationLook,
  type LeasedNotification,
} from "../store/notification.ts";
import { collectEvents } from "../transactions/collect-events.ts";
import { judgeExpectations } from "../transactions/judge-expectations.ts";
import { resealChannels } from "../transactions/seal-channels.ts";
import { writeNotifications } from "../transactions/write-notifications.ts";
import { sendStored, type SendParts } from "./send-stored.ts";

/** Messages that one server sends at a time. */
const SENDING_MAX = 32;
const HEARTBEAT_INTERVAL_MS = 60_000;
/** The form of channels follows the start and stop of older servers within this time. */
const RESEAL_INTERVAL_MS = 10_000;
/** Behind the time limit of an attempt and of the note about its end. */
const LEASE_MS = SEND_MS_MAX * 2 + 30_000;
const BACK_OFF: RetryPolicy = { baseMs: 5_000, maxMs: 3 * 3_600_000, jitter: "none" };

export interface NotificationServiceOptions extends SendParts {
  /** Tells an outside monitoring service that this server works. @default no service */
  readonly heartbeat?: (() => Promise<void>) | undefined;
  readonly onError: (error: unknown) => void;
}

export class NotificationService {
  readonly #options: NotificationServiceOptions;
  readonly #sending = new Set<Promise<void>>();
  readonly #stopping = new AbortController();
  #nextBeatMs = Number.NEGATIVE_INFINITY;
  #nextResealMs = Number.NEGATIVE_INFINITY;
  #onFree: () => void = () => undefined;

  constructor(options: NotificationServiceOptions) {
    this.#options = options;
  }

  /** Calls `listener` when there is room to send more. */
  onFree(listener: () => void): void {
    this.#onFree = listener;
  }

  /** Whether nothing is being sent. */
  get isIdle(): boolean {
    return this.#sending.size === 0;
  }

  /** One pass. @returns milliseconds until the next one */
  readonly passOnce = async (): Promise<number> => {
    const { db } = this.#options;
    await this.#reseal();
    while (await collectEvents(db));
    await judgeExpectations(db);
    const [next] = await notificationLook(db);
    this.#beat();
    if ((next?.group_due_in_ms ?? 1) <= 0 && (await writeNotifications(db)) > 0) return 0;
    const isSendDue = (next?.send_due_in_ms ?? 1) <= 0;
    if (isSendDue && this.#sending.size < SENDING_MAX) {
      const keyIds = (await this.#options.secretKeys()).map(({ id }) => id);
      const leased = await notificationLease(
        db,
        SENDING_MAX - this.#sending.size,
        LEASE_MS,
        keyIds,
      );
      for (const notification of leased) this.#start(notification);
    }
    const dueInMs = [next?.group_due_in_ms, next?.send_due_in_ms].flatMap((ms) =>
      typeof ms === "number" && ms > 0 ? [Math.ceil(ms)] : [],
    );
    return Math.min(SLOW_POLL_MS, ...dueInMs);
  };

  /** Breaks off what is being sent; another server sends it again. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    await Promise.all(this.#sending);
  }

  async #reseal(): Promise<void> {
    if (performance.now() < this.#nextResealMs) return;
    this.#nextResealMs = performance.now() + RESEAL_INTERVAL_MS;
    await resealChannels(this.#options.db, await this.#options.secretKeys());
  }

  /** Only behind a pass that found the database well. */
  #beat(): void {
    const { heartbeat, onError } = this.#options;
    const nowMs = performance.now();
    if (heartbeat === undefined || nowMs < this.#nextBeatMs) return;
    this.#nextBeatMs = nowMs + HEARTBEAT_INTERVAL_MS;
    heartbeat().catch(onError);
  }

  #start(notification: LeasedNotification): void {
    const sending = this.#sendOne(notification)
      .catch(this.#options.onError)
      .finally(() => {
        const wasFull = this.#sending.size >= SENDING_MAX;
        this.#sending.delete(sending);
        if (wasFull) this.#onFree();
      });
    this.#sending.add(sending);
  }

  async #sendOne(notification: LeasedNotification): Promise<void> {
    const { db } = this.#options;
    const { definition, message, attempt } = notification;
    const startMs = performance.now();
    const { signal } = this.#stopping;
    const result: SendResult =
      definition === null
        ? { kind: "failed", error: "The channel was deleted.", isRetryable: false }
        : await sendStored(this.#options, { ...notification, definition }, signal);
    // Its lease brings it back.
    if (signal.aborted && result.kind === "failed") return;
    const isRetried =
      result.kind === "failed" && result.isRetryable && attempt < NOTIFICATION_ATTEMPTS_MAX;
    const delivery = {
      ...notification,
      title: message.title,
      outcome: result.kind === "delivered" ? result.kind : isRetried ? "retry" : "failed",
      durationMs: Math.round(performance.now() - startMs),
      error: result.kind === "failed" ? result.error : undefined,
      retryMs: retryDelayMs(BACK_OFF, attempt, 1),
    } as const;
    await withPatientRetry(db, () => notificationFinish(db, delivery));
  }
}
