import { JOB_OPTIONS, type OptionValues } from "@baton/sdk/internal";

export const RETRY_STRATEGIES = JOB_OPTIONS.retry.fields.strategy.choices;
export type RetryStrategy = (typeof RETRY_STRATEGIES)[number];
export const RETRY_JITTERS = JOB_OPTIONS.retry.fields.jitter.choices;

/** How long to wait before the next attempt. */
export interface RetryPolicy extends OptionValues<typeof JOB_OPTIONS.retry.fields> {
  /**
   * After its attempt timeout or queue timeout, the job is dead with {@link FATAL_TIMEOUT}. Only for definitions that were
   * translated.
   */
  readonly isTimeoutFatal?: boolean | undefined;
}

/** The error code of a job whose run times out with it, also when its step is optional. */
export const FATAL_TIMEOUT = "fatal_timeout";

export { retryDelayMs } from "@baton/sdk/internal";
