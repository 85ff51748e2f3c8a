/**
 * Feeds a listener with events, in order and at least once. One server at a time does: it holds the listener's cursor for a while.
 * When it dies, the next one repeats the latest events, with the same ids. No transaction is open while the listener runs.
 */
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";

import type { BatonEvent } from "@baton/sdk";
import { backoffMs } from "@baton/sdk/internal";

import { SLOW_POLL_MS } from "../base/limits.ts";
import type { Database } from "../db/db.ts";
import { isolate } from "../db/isolate.ts";
import { FailureCount } from "../db/strikes.ts";
import { resendOnce } from "../engine/background/dispatch/resend.ts";
import * as store from "../engine/jobs/store/event-reader.ts";
import { quarantineNote } from "../engine/background/store/quarantine.ts";
import {
  undeliveredDelete,
  undeliveredKeep,
  unreadEvent,
  type Resend,
  type Undelivered,
  type UnreadEvent,
} from "../engine/background/store/undelivered.ts";
import { eventsOf } from "./events.ts";
import { PluginError } from "./running-plugin.ts";

/** Its id begins with the position of its event. */
interface Item {
  readonly id: string;
  readonly namespace: string;
}

type Unsent<Fed> = UnreadEvent | { readonly kind: "item"; readonly item: Fed };

export interface EventFeedOptions<Fed extends Item> {
  readonly db: Database;
  readonly loop: string;
  readonly cursor: string;
  readonly itemsOf: (events: readonly BatonEvent[]) => Promise<readonly Fed[]>;
  /** Ends within `timeoutMs`. @throws PluginError */
  readonly deliver: (items: readonly Fed[]) => Promise<unknown>;
  /** Restores the dates of an item that was stored as JSON. @throws if the item must not be resent */
  readonly revive?: (item: Fed) => Fed;
  readonly isBatched: boolean;
  readonly timeoutMs: number;
  readonly maxAttempts: number;
  readonly onLag: (lagMs: number) => void;
  readonly onSetAside: (error: unknown) => void;
  readonly stopping: AbortSignal;
}

const PAGE = { rowsMax: 200, jobsMax: 5_000 };
/** A quarter of what a Kafka broker takes by default. */
const BATCH_BYTES_MAX = 256 * 1024;
/** A server holds the cursor for a call's timeout plus this margin. It renews the hold before a call once RENEW_MS have passed. */
const HOLD_MARGIN_MS = 10_000;
const RENEW_MS = 1_000;
/** Interval between looks for new events. */
const POLL_MS = 500;
/** Before the second attempt. It doubles, up to RETRY_MS_MAX. */
const RETRY_MS = 500;
const RETRY_MS_MAX = 8_000;

export class EventFeed<Fed extends Item> {
  readonly #options: EventFeedOptions<Fed>;
  readonly #holder = randomUUID();
  readonly #strikes = new FailureCount();
  #heldAtMs = 0;
  /** All events up to here are done. */
  #doneSequence = 0;

  constructor(options: EventFeedOptions<Fed>) {
    this.#options = options;
  }

  /** Makes the cursor, if it is new. It begins at the present. */
  open(): Promise<void> {
    return store.readerCreate(this.#options.db, this.#options.cursor);
  }

  /** Delivers one page. @returns milliseconds until the next pass */
  readonly passOnce = async (): Promise<number> => {
    const { db, loop, onLag, itemsOf } = this.#options;
    const reader = await this.#hold();
    if (reader === undefined) {
      onLag(0);
      return SLOW_POLL_MS;
    }
    this.#doneSequence = reader.sequence;
    await resendOnce(this.#options, this.#resend);
    const range = {
      afterSequence: Math.min(reader.sequence, reader.horizon),
      upToSequence: reader.horizon,
    };
    const [page] = await store.eventPageEnd(db, range, PAGE);
    onLag(page?.age_ms ?? 0);
    if (page !== undefined && page.floor > reader.sequence) {
      // Retention waits for a running listener, but not for one that was off for long.
      const error = "Retention deleted events before they were delivered.";
      await this.#setAside(`events after ${reader.sequence}`, undefined, error);
    }
    const end = page?.end_sequence ?? undefined;
    const rows =
      end === undefined
        ? []
        : await store.eventPageAll(db, { ...range, upToSequence: end, limit: PAGE.rowsMax });
    let eventCount = 0;
    const nameOf = (row: (typeof rows)[number]): string => `event ${row.sequence}-${row.number}`;
    const items = await this.#strikes.isolate(
      rows,
      async (some) => {
        const events = await eventsOf(db, some);
        eventCount += events.length;
        return itemsOf(events);
      },
      nameOf,
      async (row, error) => {
        await undeliveredKeep(db, { loop, item: nameOf(row), ...unreadEvent(row) });
        await this.#setAside(nameOf(row), row, error);
      },
    );
    try {
      await this.#deliverAll(items);
      this.#doneSequence = end ?? reader.horizon;
    } finally {
      if (this.#doneSequence !== reader.sequence) await this.#save();
    }
    return rows.length >= PAGE.rowsMax || eventCount >= PAGE.jobsMax ? 0 : POLL_MS;
  };

  /** Lets the next server continue at once. */
  async close(): Promise<void> {
    const { db, cursor } = this.#options;
    // Without the database, the hold ends by itself.
    await store.readerRelease(db, cursor, this.#holder).catch(() => undefined);
  }

  readonly #resend = async ({ id, content, namespace }: Resend<Unsent<Fed>>): Promise<void> => {
    const { db, loop, itemsOf, deliver, revive } = this.#options;
    if (content.kind === "item")
      return void (await deliver([revive?.(content.item) ?? content.item]));
    const events = await eventsOf(db, [{ ...content.row, at: new Date(content.row.at) }]);
    // Each gets a resend of its own, so that one failure does not repeat the others.
    const items = await itemsOf(events.filter((event) => event.namespace === namespace));
    await db.transaction(async (tx) => {
      if (!(await undeliveredDelete(tx, id))) return;
      for (const item of items)
        await undeliveredKeep(tx, {
          ...unsent(loop, item),
          error: "Its event was read late.",
          isResending: true,
        });
    });
  };

  async #deliverAll(items: readonly Fed[]): Promise<void> {
    const { db, loop, isBatched, maxAttempts, stopping, onSetAside } = this.#options;
    const isRefusal = (error: unknown): boolean =>
      error instanceof PluginError && error.code === "plugin_refused";
    const blamesItem = (error: unknown): boolean =>
      !stopping.aborted &&
      (isRefusal(error) || (error instanceof PluginError && maxAttempts < Infinity));
    const retry = async (item: Fed, error: unknown, attempt = 1): Promise<void> => {
      if (attempt >= maxAttempts || isRefusal(error)) {
        onSetAside(error);
        await undeliveredKeep(db, { ...unsent(loop, item), error });
        return this.#setAside(`event ${item.id}`, item, error);
      }
      await sleep(backoffMs(attempt - 1, RETRY_MS, RETRY_MS_MAX), undefined, {
        signal: stopping,
      });
      return this.#deliver([item]).catch((again: unknown) => {
        if (!blamesItem(again)) throw again;
        return retry(item, again, attempt + 1);
      });
    };
    for (const batch of isBatched ? batchesOf(items) : items.map((item) => [item])) {
      await isolate(
        batch,
        (some) => this.#deliver(some),
        retry,
        (error) => !blamesItem(error),
      );
    }
  }

  /** Items are delivered in order, so all events before the first of these are done, and the cursor may move up to it. */
  async #deliver(items: readonly Fed[]): Promise<void> {
    this.#doneSequence = Math.max(this.#doneSequence, Number.parseInt(items[0]?.id ?? "0", 10) - 1);
    this.#options.stopping.throwIfAborted();
    if (performance.now() - this.#heldAtMs > RENEW_MS) {
      await this.#save();
      if ((await this.#hold()) === undefined) throw new Error("Another server has taken over.");
    }
    await this.#options.deliver(items);
  }

  async #hold(): Promise<store.ReaderRow | undefined> {
    const { db, cursor, timeoutMs } = this.#options;
    this.#heldAtMs = performance.now();
    return (await store.readerClaim(db, cursor, this.#holder, timeoutMs + HOLD_MARGIN_MS))[0];
  }

  #save(): Promise<void> {
    const { db, cursor } = this.#options;
    return store.readerMove(db, cursor, this.#holder, this.#doneSequence);
  }

  async #setAside(item: string, content: object | undefined, error: unknown): Promise<void> {
    const { db, loop } = this.#options;
    await quarantineNote(db, {
      loop,
      item,
      content: JSON.stringify(content),
      error,
      isRetried: false,
    });
  }
}

function unsent<Fed extends Item>(
  loop: string,
  item: Fed,
): Omit<Undelivered<Unsent<Fed>>, "error"> {
  return {
    loop,
    item: `event ${item.id}`,
    of: { name: item.namespace },
    content: { kind: "item", item },
    preview: JSON.stringify(item),
  };
}

function batchesOf<Fed>(items: readonly Fed[]): readonly (readonly Fed[])[] {
  let bytes = 0;
  const batchOf = (item: Fed): number =>
    Math.floor((bytes += Buffer.byteLength(JSON.stringify(item))) / BATCH_BYTES_MAX);
  return [...Map.groupBy(items, batchOf).values()];
}
