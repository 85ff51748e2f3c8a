/**
 * Keeps namespaces to their quotas. Each server counts for itself, and looks at the queues every two seconds, and when a quota
 * seems to be reached: many servers can together go a little beyond it, and a submit below it costs no statement.
 */
import { setTimeout as sleep } from "node:timers/promises";

import { AppError } from "../../../base/errors.ts";
import { QUOTA_COUNT_MAX } from "../../../base/limits.ts";
import type { Database } from "../../../db/db.ts";
import { withRetry } from "../../../db/retry.ts";
import { quotaList, quotaWaitingCount, type Quota } from "../../jobs/store/namespace.ts";

interface Use {
  readonly namespaceId: number;
  quota: Quota;
  /** Jobs that waited when they were last counted. */
  queuedCount: number;
  /** Jobs that were submitted here. */
  submittedCount: number;
  /** Those of them that are in `queuedCount` for certain. */
  countedCount: number;
  /** Jobs whose submit has not been answered. */
  openCount: number;
  counting: Promise<void> | undefined;
  /** No count before this time. */
  restUntilMs: number;
  /** Jobs that may come now. Below zero after a bulk, until that many seconds have passed. */
  tokens: number;
  filledAtMs: number;
}

/** Counting takes at most a tenth of a connection's time, also when programs submit to a full namespace all the time. */
const REST_PER_COUNT = 9;
const REST_MS_MAX = 1_000;

export class Quotas {
  readonly #reads: Database;
  readonly #uses = new Map<number, Use>();

  constructor(reads: Database) {
    this.#reads = reads;
  }

  /** Reads all quotas, and how many jobs wait in their namespaces. */
  async refreshOnce(): Promise<void> {
    const quotas = await quotaList(this.#reads);
    const ids = new Set(quotas.map(({ namespaceId }) => namespaceId));
    for (const id of this.#uses.keys()) if (!ids.has(id)) this.#uses.delete(id);
    for (const { namespaceId, ...quota } of quotas) {
      const use = this.#uses.get(namespaceId) ?? newUse(namespaceId, quota);
      use.quota = quota;
      if (quota.queuedMax !== undefined) await this.#count(use);
      this.#uses.set(namespaceId, use);
    }
  }

  /**
   * Submits jobs if the quotas of their namespace allow it.
   *
   * @param resentAfter the error after which the jobs come again at once: from a relay, or a group one by one
   * @throws AppError resource_exhausted
   */
  async submit<Result>(
    namespaceId: number,
    jobCount: number,
    submit: () => Promise<Result>,
    resentAfter: "order_required" | "bulk_rejected" = "order_required",
  ): Promise<Result> {
    const use = this.#uses.get(namespaceId);
    if (use === undefined) return submit();
    // Of the jobs that were submitted since the last count, many may have run.
    if (isFull(use, jobCount)) await this.#count(use);
    if (isFull(use, jobCount)) throw queueFull(use);
    takeTokens(use, jobCount);
    use.submittedCount += jobCount;
    use.openCount += jobCount;
    try {
      return await submit();
    } catch (error) {
      // They would pay twice, and might never find tokens.
      if (error instanceof AppError && error.code === resentAfter) use.tokens += jobCount;
      throw error;
    } finally {
      use.openCount -= jobCount;
    }
  }

  /** Whether so many submits of one job each would all pass now, without a new count. */
  hasRoomForEach(namespaceId: number, jobCount: number): boolean {
    const use = this.#uses.get(namespaceId);
    return use === undefined || (!isFull(use, jobCount) && refill(use) >= jobCount);
  }

  /** @throws AppError resource_exhausted if no more job may wait */
  async requireRoom(namespaceId: number): Promise<void> {
    const use = this.#uses.get(namespaceId);
    if (use !== undefined && isFull(use, 1)) await this.#count(use);
    if (use !== undefined && isFull(use, 1)) throw queueFull(use);
  }

  #count(use: Use): Promise<void> {
    use.counting ??= this.#countOnce(use).finally(() => {
      use.counting = undefined;
    });
    return use.counting;
  }

  async #countOnce(use: Use): Promise<void> {
    const restMs = use.restUntilMs - performance.now();
    if (restMs > 0) await sleep(restMs);
    const startedAtMs = performance.now();
    // The count may or may not see jobs whose submit is under way: they count as unseen.
    const countedCount = use.submittedCount - use.openCount;
    use.queuedCount = await withRetry(this.#reads, () =>
      quotaWaitingCount(this.#reads, use.namespaceId, QUOTA_COUNT_MAX),
    );
    use.countedCount = countedCount;
    const endedAtMs = performance.now();
    const tookMs = endedAtMs - startedAtMs;
    use.restUntilMs = endedAtMs + Math.min(REST_MS_MAX, tookMs * REST_PER_COUNT);
  }
}

function newUse(namespaceId: number, quota: Quota): Use {
  return {
    namespaceId,
    quota,
    ...{ queuedCount: 0, submittedCount: 0, countedCount: 0, openCount: 0 },
    counting: undefined,
    restUntilMs: 0,
    tokens: quota.submitsPerSecond ?? 0,
    filledAtMs: performance.now(),
  };
}

function isFull(use: Use, jobCount: number): boolean {
  const { queuedMax = Number.POSITIVE_INFINITY } = use.quota;
  return use.queuedCount + use.submittedCount - use.countedCount + jobCount > queuedMax;
}

function takeTokens(use: Use, jobCount: number): void {
  const { submitsPerSecond } = use.quota;
  if (submitsPerSecond === undefined) return;
  if (refill(use) < 1)
    throw quotaExceeded(`${submitsPerSecond} submitted jobs per second`, { isRate: true });
  use.tokens -= jobCount;
}

/** @returns the tokens that there are now */
function refill(use: Use): number {
  const { submitsPerSecond } = use.quota;
  if (submitsPerSecond === undefined) return Number.POSITIVE_INFINITY;
  const nowMs = performance.now();
  const refilled = use.tokens + ((nowMs - use.filledAtMs) * submitsPerSecond) / 1_000;
  use.tokens = Math.min(submitsPerSecond, refilled);
  use.filledAtMs = nowMs;
  return use.tokens;
}

function queueFull({ quota }: Use): AppError {
  return quotaExceeded(`${quota.queuedMax} waiting jobs`);
}

export function quotaExceeded(what: string, rate?: { readonly isRate: true }): AppError {
  return new AppError(
    "resource_exhausted",
    `This namespace has reached its quota of ${what}. Try again later.`,
    { quota: what, ...rate },
  );
}
