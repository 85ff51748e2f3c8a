import { JOB_OPTIONS } from "./option-table.ts";
import type { OptionValues } from "./option.ts";

const RETRY = JOB_OPTIONS.retry.fields;
type Policy = OptionValues<typeof RETRY>;

/**
 * Delay before the next attempt of a job or a step, in whole milliseconds.
 *
 * @param policy absent fields have their defaults; `maxMs` is never below `baseMs`
 * @param failureCount failed attempts so far, at least 1
 * @param random  uniform in [0, 1); injected so that tests are exact
 * @returns fixed: base; linear: base · n; exponential: base · 2^(n−1); each at most `maxMs`; with full jitter uniform
 *          between 0 and that ("Exponential Backoff and Jitter", AWS Architecture Blog, 2015)
 */
export function retryDelayMs(policy: Policy, failureCount: number, random: number): number {
  const baseMs = policy.baseMs ?? RETRY.baseMs.default;
  const maxMs = Math.max(baseMs, policy.maxMs ?? RETRY.maxMs.default);
  const { strategy, jitter } = policy;
  const growth =
    strategy === "fixed" ? 1 : strategy === "linear" ? failureCount : 2 ** (failureCount - 1);
  const delayMs = Math.min(maxMs, baseMs * growth);
  return Math.round(jitter === "none" ? delayMs : delayMs * random);
}
