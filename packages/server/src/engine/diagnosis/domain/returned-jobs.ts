/** Decides when retries and snoozes are trouble. A busy task always has a few of them, and those must raise no alert. */

export const RETURNS = {
  /** A job counts as failing from this many failed or lost attempts on. */
  failuresMin: 3,
  /** A job counts as snoozing from this many snoozes on. A handler that snoozes once for a long time is waiting on purpose. */
  snoozesMin: 5,
  /** A task counts as succeeding if a job of it has succeeded within this time. */
  successMs: 2 * 60_000,
} as const;

/** If no job of a task succeeds, this many failed attempts of its unfinished jobs are an outage. */
const OUTAGE_FAILURES_MIN = 10;
/** Servers write their counts of successes with a delay. Before this time, a task that has just started may only seem to have none. */
const OUTAGE_MS_MIN = 30_000;
/** A task with few jobs and slow retries needs hours for that many failures. If it has had no success for this long, two are enough. */
const QUIET_OUTAGE_MS_MIN = 5 * 60_000;
const QUIET_OUTAGE_FAILURES_MIN = 2;
/** A single job that has failed for this long is listed, although other jobs of its task succeed. */
const FAILING_MS_MIN = 3_600_000;
const SNOOZING_MS_MIN = 24 * 3_600_000;

/** The unfinished jobs of one lane that have come back from an attempt. */
export interface ReturnedJobs {
  /** The failed and lost attempts of all these jobs together. */
  readonly failureCount: number;
  /** How long ago the oldest failing job first came back; 0 without one. */
  readonly failingMs: number;
  /** The same for the oldest snoozing job. */
  readonly snoozingMs: number;
  /** Whether a job of the task has succeeded lately, and not before the oldest failing job first came back. */
  readonly hasSuccess: boolean;
  /** Whether the statistics know of any success of the task. */
  readonly hasEverSucceeded: boolean;
  /** The task's streak: the failed attempts of the jobs that first came back after its latest success, in all its lanes. */
  readonly streakCount: number;
  /** How long ago the first job of the streak came back; 0 if this lane has no part in it. */
  readonly streakMs: number;
}

export function keepsFailing(jobs: ReturnedJobs): boolean {
  const { failureCount, failingMs, hasSuccess, hasEverSucceeded, streakCount, streakMs } = jobs;
  // The streak leaves out the jobs that were already failing when the task last succeeded, so those have a test of their own.
  const isOutage =
    (streakCount >= OUTAGE_FAILURES_MIN && streakMs >= OUTAGE_MS_MIN) ||
    (!hasSuccess && failureCount >= OUTAGE_FAILURES_MIN && failingMs >= OUTAGE_MS_MIN);
  // One failed attempt of a task that has worked before is no outage. Of a task that has never worked, it is all that is known.
  const isQuietOutage =
    streakMs >= QUIET_OUTAGE_MS_MIN &&
    (streakCount >= QUIET_OUTAGE_FAILURES_MIN || !hasEverSucceeded);
  return isOutage || isQuietOutage || failingMs >= FAILING_MS_MIN;
}

export function keepsSnoozing({ snoozingMs }: ReturnedJobs): boolean {
  return snoozingMs >= SNOOZING_MS_MIN;
}
