/**
 * Enforces two quotas of a namespace before a submit: the number of waiting jobs, and the submits per second.
 *
 * Each server counts for itself, so a submit below the quota costs no statement, and several servers together can exceed it. A server
 * estimates the waiting jobs as its last count plus the jobs that it has accepted since. It counts again every two seconds, and before it
 * refuses a submit. The rate is a token bucket.
 *
 * The quotas apply to submits from every API, and to the jobs that an emit of an app event starts. An upload of a stored value only needs
 * room for one more waiting job. Ticks of schedules and steps of runs are never refused here, but their jobs count as waiting.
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
  /** Jobs that were submitted to this server, in total. */
  submittedCount: number;
  /** The jobs of `submittedCount` whose submits were over before the last count began. `queuedCount` accounts for them. */
  countedCount: number;
  /** Jobs whose submit has not been answered. */
  openCount: number;
  counting: Promise<void> | undefined;
  /** The next count waits until this time. */
  restUntilMs: number;
  /**
   * Jobs that the rate allows at present. A bulk needs only one token and can leave a debt, or a bulk larger than the rate could never
   * pass.
   */
  tokens: number;
  filledAtMs: number;
}

/**
 * After a count, the next one waits nine times as long as it took, but at most a second. Otherwise programs that keep submitting to a full
 * namespace would keep a connection busy with counts.
 */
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
   * @param resentAfter the error that refunds the tokens, because the same jobs are then sent again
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
    // The estimate does not know which jobs have started since the last count. Without a new count, a namespace whose workers keep
    // up would be refused, although few of its jobs wait.
    if (isFull(use, jobCount)) await this.#count(use);
    if (isFull(use, jobCount)) throw queueFull(use);
    takeTokens(use, jobCount);
    use.submittedCount += jobCount;
    use.openCount += jobCount;
    try {
      return await submit();
    } catch (error) {
      // Three senders send the same jobs again after this error:
      // - gRPC `SubmitStream` sends each batch with ordered jobs twice. It learns from `order_required` that the batch must wait for the
      //   earlier ones (api/grpc/jobs/submit-stream.ts).
      // - An outbox's relay sends an entry again after `order_required`, once the earlier entries are through.
      // - The SDK sends the submits of a group one by one after `bulk_rejected`.
      // Without a refund, the jobs would pay twice. The first send of a large ordered batch would leave a debt that gets the second one
      // refused, so a stream might never get it accepted.
      if (error instanceof AppError && error.code === resentAfter) use.tokens += jobCount;
      throw error;
    } finally {
      use.openCount -= jobCount;
    }
  }

  /** Whether `jobCount` submits of one job each would all pass now, without a new count. */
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
    // The count may or may not see the jobs of open submits. They are taken as unseen, so the estimate errs on the high side.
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
