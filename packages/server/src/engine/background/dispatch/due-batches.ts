/**
 * Processes the due items of a loop in batches, such as delayed jobs, ticks or timers.
 *
 * One item that always fails would roll back every batch, and so stop the loop for all users. So a failed batch is halved until the bad
 * item is found. The loop's `fail` ends that item if it can. Otherwise the item is quarantined: its row stays as it is, batches leave it
 * out, and it is retried alone with exponential backoff. The list of such items is in memory, so each server finds them by itself.
 */
import { ELSEWHERE_MS } from "../../../base/due-service.ts";
import { AppError } from "../../../base/errors.ts";
import { SLOW_POLL_MS } from "../../../base/limits.ts";
import type { LoopTally } from "../../../base/loop-tally.ts";
import { only, type Among, type DueItem } from "../../../db/among.ts";
import type { Database } from "../../../db/db.ts";
import type { DueIndex } from "../../../db/due-index.ts";
import { isDatabaseTrouble, isOutage } from "../../../db/errors.ts";
import { isolate } from "../../../db/isolate.ts";
import { quarantineClear, quarantineNote } from "../store/quarantine.ts";
import type { Effects } from "../../jobs/transactions/effects.ts";
import { DueStart } from "./due-start.ts";

/** A pass ends after this time even if more is due, so that it is counted and the server can stop. */
const PASS_MS = 1_000;
/** The time that a pass spends on retries of quarantined items, so that they cannot starve the others. */
const RETRIES_MS = 200;
/** A quarantined item waits at least this many times as long as its failed try took, so that a slow item cannot occupy the loop. */
const REST_TIMES = 20;
/** The most items that a loop quarantines. With more, the cause is probably not in the items, and the pass fails. */
const QUARANTINED_MAX = 10_000;
/** After this many batches in a row that met an outage while the database answered, an item may be the cause. */
const OUTAGES_MAX = 3;

export interface LoopDependencies {
  readonly db: Database;
  readonly loops: LoopTally;
  readonly announce: (effects: Effects) => void;
  readonly onError: (error: unknown) => void;
}

export interface Batch {
  /** How many items were processed. */
  readonly count: number;
  readonly effects: Effects;
  /** Milliseconds until more is due, if the batch found out. */
  readonly dueInMs?: number | undefined;
}

export interface DueWork {
  /** The name of the loop, as in its metrics. */
  readonly loop: string;
  /** What an item is, such as `run`. */
  readonly noun: string;
  readonly batchMax: number;
  /** The index that `next` and `take` read from `among.from` on. A loop needs this if its items are as many as jobs or runs. */
  readonly index?: DueIndex | undefined;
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
  readonly #quarantined = new Map<string, { readonly item: DueItem; readonly retryAtMs: number }>();
  readonly #start: DueStart | undefined;
  #outageCount = 0;

  constructor(
    dependencies: LoopDependencies,
    work: DueWork,
    now = (): number => performance.now(),
  ) {
    this.#dependencies = dependencies;
    this.#work = work;
    this.#start = work.index && new DueStart(dependencies.db, work.index, now);
  }

  /** Selects all items except the quarantined ones. */
  get others(): Among {
    return { ids: [...this.#quarantined.keys()], isOnly: false };
  }

  /** One pass. @returns milliseconds until the next one */
  readonly passOnce = async (): Promise<number> => {
    await this.retry();
    const endMs = performance.now() + PASS_MS;
    do {
      const dueInMs = await this.dueInMs();
      if (dueInMs > 0) return dueInMs;
      // Items are due, but another server has locked them. Without a wait, this loop would spin until that server commits.
      if ((await this.takeBatch()).count === 0) return ELSEWHERE_MS;
    } while (performance.now() < endMs);
    return 0;
  };

  /** The time until the next item is due. It is at most SLOW_POLL_MS, because another server may insert an item that is due earlier. */
  async dueInMs(): Promise<number> {
    const [first] = await this.#work.next(1, await this.#nextRead());
    const dueInMs = Math.min(SLOW_POLL_MS, Math.ceil(first?.due_in_ms ?? Infinity));
    this.#dependencies.loops.lags(this.#work.loop, -dueInMs);
    return dueInMs;
  }

  /**
   * Processes one batch. The failure of an item is not thrown.
   *
   * @throws for an outage, if the due items cannot be listed or a failure cannot be recorded, or if the quarantine is full
   */
  async takeBatch(): Promise<Omit<Batch, "effects">> {
    const { batchMax, next } = this.#work;
    // An outage says nothing about the items, so it only fails the pass. But an item can cause errors that look like an outage. If they
    // repeat while the search for due items works, the batch is halved all the same.
    const isTransient = this.#outageCount < OUTAGES_MAX ? isOutage : () => false;
    const among = await this.#nextRead();
    try {
      const batch = await this.#take(batchMax, among);
      this.#outageCount = 0;
      return batch;
    } catch (error) {
      if (isTransient(error)) {
        this.#outageCount += 1;
        throw error;
      }
    }
    // The batch has failed, and does not say on which item. So the due items are listed, and tried in halves.
    this.#outageCount = 0;
    const due = (await next(batchMax, among)).filter((item) => item.due_in_ms <= 0);
    const items = [...new Map(due.map((item) => [item.id, item])).values()];
    let startMs = 0;
    await isolate<DueItem, unknown>(
      items,
      (some) => {
        startMs = performance.now();
        return this.#take(some.length, only(some.map(({ id }) => id)));
      },
      (item, error) => this.#failOrQuarantine(item, error, startMs),
      isTransient,
    );
    return { count: items.length };
  }

  /** Tries the items again whose wait is over. One that is gone or no longer due counts as done. */
  async retry(): Promise<void> {
    const endMs = performance.now() + RETRIES_MS;
    for (const { item, retryAtMs } of this.#quarantined.values()) {
      const startMs = performance.now();
      if (startMs > endMs) return;
      if (retryAtMs > startMs) continue;
      try {
        await this.#take(1, only([item.id]));
      } catch (error) {
        // The item stays quarantined, with a longer wait.
        await this.#failOrQuarantine(item, error, startMs);
        continue;
      }
      await quarantineClear(this.#dependencies.db, this.#work.loop, this.#nameOf(item));
      this.#quarantined.delete(item.id);
    }
  }

  async #nextRead(): Promise<Among> {
    return { ...this.others, from: await this.#start?.next() };
  }

  async #take(most: number, among: Among): Promise<Batch> {
    const batch = await this.#work.take(most, among);
    this.#dependencies.announce(batch.effects);
    return batch;
  }

  /** Handles an item that has failed alone: ends it with the loop's `fail` if possible, and quarantines it otherwise. */
  async #failOrQuarantine(item: DueItem, error: unknown, startMs: number): Promise<void> {
    const { db, announce, onError } = this.#dependencies;
    const { loop, fail } = this.#work;
    const tookMs = performance.now() - startMs;
    // No item is ended because of a timeout or an internal error of the database: a later try may succeed. Nor is an item that is
    // quarantined already, whatever its error. That matters if the cause has kept `fail` from working too, and is removed just after this
    // try: `fail` would then end an item that the next retry can process.
    const mustRetry = isDatabaseTrouble(error) || this.#quarantined.has(item.id);
    const effects = mustRetry ? undefined : await fail?.(item.id, error).catch(() => undefined);
    const isRetried = effects === undefined;
    if (!isRetried) {
      announce(effects);
      // An ordinary refusal, such as by a limit, shows on the ended item, and needs no record for operators.
      if (error instanceof AppError) return;
    } else if (!this.#quarantined.has(item.id) && this.#quarantined.size >= QUARANTINED_MAX)
      throw error;
    const name = this.#nameOf(item);
    const namespaceId = item.namespace_id ?? undefined;
    const waitMs = await quarantineNote(db, { loop, item: name, namespaceId, error, isRetried });
    if (!this.#quarantined.has(item.id))
      onError(new Error(`${loop} has quarantined ${name}`, { cause: error }));
    const retryAtMs = performance.now() + Math.max(waitMs, tookMs * REST_TIMES);
    if (isRetried) this.#quarantined.set(item.id, { item, retryAtMs });
  }

  #nameOf({ id, name }: DueItem): string {
    return `${this.#work.noun} ${name === undefined ? id : `${name} (${id})`}`;
  }
}
