/**
 * Works off items when they are due, in batches. An item that fails alone is set aside: it stays as it is, batches leave it out,
 * and it is retried alone with exponential backoff. Each server finds such items by itself.
 */
import { ELSEWHERE_MS } from "../../../base/due-service.ts";
import { AppError } from "../../../base/errors.ts";
import { SLOW_POLL_MS } from "../../../base/limits.ts";
import type { LoopTally } from "../../../base/loop-tally.ts";
import { only, type Among, type DueItem } from "../../../db/among.ts";
import type { Database } from "../../../db/db.ts";
import { isDatabaseTrouble, isOutage } from "../../../db/errors.ts";
import { isolate } from "../../../db/isolate.ts";
import { quarantineClear, quarantineNote } from "../store/quarantine.ts";
import type { Effects } from "../../jobs/transactions/effects.ts";

/** A pass ends after this time even if more is due, so that it is counted and the server can stop. */
const PASS_MS = 1_000;
/** The share of a pass for retries of items that were set aside. */
const RETRIES_MS = 200;
/** An item whose try took long waits this many times as long. */
const REST_TIMES = 20;
/** Items that a loop leaves out. Beyond this number the cause is not in the items, and the pass fails. */
const SET_ASIDE_MAX = 10_000;
/** After this many batches in a row that met an outage while the database answered, an item may be the cause. */
const OUTAGES_MAX = 3;

export interface LoopDependencies {
  readonly db: Database;
  readonly loops: LoopTally;
  readonly announce: (effects: Effects) => void;
  readonly onError: (error: unknown) => void;
}

export interface Batch {
  /** Of the items. */
  readonly count: number;
  readonly effects: Effects;
  /** Milliseconds until more is due, if the batch found out. */
  readonly dueInMs?: number | undefined;
}

export interface DueWork {
  /** As in the metrics. */
  readonly loop: string;
  /** What an item is, such as `run`. */
  readonly noun: string;
  readonly batchMax: number;
  /** The first items in the order in which they are due. Locks nothing. */
  readonly next: (most: number, among: Among) => Promise<readonly DueItem[]>;
  /** Processes items that are due in one transaction, except those that another server has locked. */
  readonly take: (most: number, among: Among) => Promise<Batch>;
  /** Ends an item that fails for a reason of its own, so that users see the failure on the item. */
  readonly fail?: ((id: string, error: unknown) => Promise<Effects>) | undefined;
}

export class DueBatches {
  readonly #dependencies: LoopDependencies;
  readonly #work: DueWork;
  readonly #aside = new Map<string, { readonly item: DueItem; readonly retryAtMs: number }>();
  #outageCount = 0;

  constructor(dependencies: LoopDependencies, work: DueWork) {
    this.#dependencies = dependencies;
    this.#work = work;
  }

  /** All items but those that are set aside. */
  get others(): Among {
    return { ids: [...this.#aside.keys()], isOnly: false };
  }

  /** One pass. @returns milliseconds until the next one */
  readonly passOnce = async (): Promise<number> => {
    await this.retry();
    const endMs = performance.now() + PASS_MS;
    do {
      const dueInMs = await this.dueInMs();
      if (dueInMs > 0) return dueInMs;
      if ((await this.takeBatch()).count === 0) return ELSEWHERE_MS;
    } while (performance.now() < endMs);
    return 0;
  };

  /** @returns at most SLOW_POLL_MS: another server may write something earlier */
  async dueInMs(): Promise<number> {
    const [first] = await this.#work.next(1, this.others);
    const dueInMs = Math.min(SLOW_POLL_MS, Math.ceil(first?.due_in_ms ?? Infinity));
    this.#dependencies.loops.lags(this.#work.loop, -dueInMs);
    return dueInMs;
  }

  /** Processes one batch. @throws only for an outage */
  async takeBatch(): Promise<Omit<Batch, "effects">> {
    const { batchMax, next } = this.#work;
    const isTransient = this.#outageCount < OUTAGES_MAX ? isOutage : () => false;
    try {
      const batch = await this.#take(batchMax, this.others);
      this.#outageCount = 0;
      return batch;
    } catch (error) {
      if (isTransient(error)) {
        this.#outageCount += 1;
        throw error;
      }
    }
    this.#outageCount = 0;
    const due = (await next(batchMax, this.others)).filter((item) => item.due_in_ms <= 0);
    const items = [...new Map(due.map((item) => [item.id, item])).values()];
    let startMs = 0;
    await isolate<DueItem, unknown>(
      items,
      (some) => {
        startMs = performance.now();
        return this.#take(some.length, only(some.map(({ id }) => id)));
      },
      (item, error) => this.#failOrSetAside(item, error, startMs),
      isTransient,
    );
    return { count: items.length };
  }

  /** Tries the items again whose wait is over. One that is gone or no longer due counts as done. */
  async retry(): Promise<void> {
    const endMs = performance.now() + RETRIES_MS;
    for (const { item, retryAtMs } of this.#aside.values()) {
      const startMs = performance.now();
      if (startMs > endMs) return;
      if (retryAtMs > startMs) continue;
      try {
        await this.#take(1, only([item.id]));
      } catch (error) {
        await this.#failOrSetAside(item, error, startMs);
        continue;
      }
      await quarantineClear(this.#dependencies.db, this.#work.loop, this.#nameOf(item));
      this.#aside.delete(item.id);
    }
  }

  async #take(most: number, among: Among): Promise<Batch> {
    const batch = await this.#work.take(most, among);
    this.#dependencies.announce(batch.effects);
    return batch;
  }

  async #failOrSetAside(item: DueItem, error: unknown, startMs: number): Promise<void> {
    const { db, announce, onError } = this.#dependencies;
    const { loop, fail } = this.#work;
    const tookMs = performance.now() - startMs;
    // One that is set aside stays so: `fail` would succeed only when the cause has just been removed.
    const mustRetry = isDatabaseTrouble(error) || this.#aside.has(item.id);
    const effects = mustRetry ? undefined : await fail?.(item.id, error).catch(() => undefined);
    const isRetried = effects === undefined;
    if (!isRetried) {
      announce(effects);
      // An ordinary refusal, such as by a limit.
      if (error instanceof AppError) return;
    } else if (!this.#aside.has(item.id) && this.#aside.size >= SET_ASIDE_MAX) throw error;
    const name = this.#nameOf(item);
    const namespaceId = item.namespace_id ?? undefined;
    const waitMs = await quarantineNote(db, { loop, item: name, namespaceId, error, isRetried });
    if (!this.#aside.has(item.id))
      onError(new Error(`${loop} set ${name} aside`, { cause: error }));
    const retryAtMs = performance.now() + Math.max(waitMs, tookMs * REST_TIMES);
    if (isRetried) this.#aside.set(item.id, { item, retryAtMs });
  }

  #nameOf({ id, name }: DueItem): string {
    return `${this.#work.noun} ${name === undefined ? id : `${name} (${id})`}`;
  }
}
