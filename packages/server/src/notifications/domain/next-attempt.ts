/** When a message is sent again. */
import { NOTIFICATION_ATTEMPTS_MAX } from "../../base/limits.ts";
import { retryDelayMs, type RetryPolicy } from "../../engine/jobs/domain/retry.ts";
import type { SendResult } from "./notification.ts";

const BACK_OFF: RetryPolicy = { baseMs: 5_000, maxMs: 3 * 3_600_000, jitter: "none" };
/** Only lengthens a wait: full jitter would halve the time that a receiver has to recover. */
const JITTER = 0.2;

export function isRetried(result: SendResult, attempt: number): boolean {
  return result.kind === "failed" && result.isRetryable && attempt < NOTIFICATION_ATTEMPTS_MAX;
}

/**
 * The wait after an attempt: exponential, and never shorter than a receiver asked for.
 *
 * @param random uniform in [0, 1)
 * @returns undefined when no destination is retried
 */
export function nextAttemptMs(
  results: readonly SendResult[],
  attempt: number,
  random: number,
): number | undefined {
  const askedMs = results
    .filter((result) => isRetried(result, attempt))
    .map((result) => (result.kind === "failed" ? (result.retryAfterMs ?? 0) : 0));
  if (askedMs.length === 0) return undefined;
  return Math.round(
    Math.max(retryDelayMs(BACK_OFF, attempt, 1), ...askedMs) * (1 + JITTER * random),
  );
}
