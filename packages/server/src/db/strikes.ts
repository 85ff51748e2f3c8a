/**
 * Decides when to give up an item, such as a broker's message, whose statement times out or causes an internal error of PostgreSQL. The
 * database may be at fault, so one failure must not drop the item. But an item that always fails must not block those behind it for ever.
 */
import { AppError, ERRORS } from "../base/errors.ts";
import { isDatabaseTrouble, isOutage } from "./errors.ts";
import { isolate } from "./isolate.ts";
import { lateFailure } from "./retry.ts";

const STRIKES_MIN = 3;
/** How long an item must keep failing before it is given up, if other items succeed meanwhile. */
const BESIDE_OTHERS_MS = 10_000;
/** The same if no other item succeeds, which points to the database as the cause. */
const ALONE_MS = 120_000;
/** A failure counts for this long. */
const KEPT_MS = 30 * 60_000;
const ITEMS_MAX = 10_000;

interface Failures {
  readonly count: number;
  readonly firstMs: number;
  readonly lastMs: number;
}

/** Whether either the item or the database can be the cause. */
function isAmbiguous(error: unknown): boolean {
  return isDatabaseTrouble(error) && !isOutage(error);
}

export class FailureCount {
  readonly #now: () => number;
  readonly #failures = new Map<string, Failures>();

  constructor(now: () => number = () => performance.now()) {
    this.#now = now;
  }

  /** Counts a failure of an item that was tried alone. @returns whether it is to be quarantined now */
  isOut(item: string, haveOthersPassed: boolean): boolean {
    const lastMs = this.#now();
    const known = this.#failures.get(item);
    const { count = 0, firstMs = lastMs } = known && lastMs - known.lastMs < KEPT_MS ? known : {};
    if (this.#failures.size >= ITEMS_MAX) this.#failures.clear();
    this.#failures.set(item, { count: count + 1, firstMs, lastMs });
    const patienceMs = haveOthersPassed ? BESIDE_OTHERS_MS : ALONE_MS;
    return count + 1 >= STRIKES_MIN && lastMs - firstMs >= patienceMs;
  }

  /**
   * Whether a broker's message is retried after this error. `job_limit_reached` and `home_unknown` are retryable, but concern only this
   * message, so a retry would block all messages behind it.
   */
  async isMessageRetried(item: string, error: unknown, haveOthersPassed = false): Promise<boolean> {
    if (isAmbiguous(await lateFailure(error))) return !this.isOut(item, haveOthersPassed);
    if (!(error instanceof AppError)) return isOutage(error);
    return (
      ERRORS[error.code].isRetryable && !["job_limit_reached", "home_unknown"].includes(error.code)
    );
  }

  /**
   * Like `isolate`, for items that are given up when they are quarantined.
   *
   * @throws an outage, and an ambiguous error until its item is out; no item was quarantined then
   */
  async isolate<Item, Result>(
    items: readonly Item[],
    work: (some: readonly Item[]) => Promise<readonly Result[]>,
    /** Undefined for an item that is retried after it was quarantined. Such an item is quarantined at its first failure. */
    nameOf: (item: Item) => string | undefined,
    setAside: (item: Item, error: unknown) => Promise<unknown>,
  ): Promise<readonly Result[]> {
    const failed = new Map<Item, unknown>();
    const results = await isolate(items, work, (item, error) => {
      failed.set(item, error);
      return [];
    });
    const doubtful = [...failed].filter(([item, error]) => {
      const name = isAmbiguous(error) ? nameOf(item) : undefined;
      return name !== undefined && !this.isOut(name, failed.size < items.length);
    });
    if (doubtful[0] !== undefined) throw doubtful[0][1];
    for (const [item, error] of failed) await setAside(item, error);
    if (this.#failures.size > 0)
      for (const item of items) if (!failed.has(item)) this.#failures.delete(nameOf(item) ?? "");
    return results.flat();
  }
}
