/**
 * Decides from the outcome of an attempt whether its job ends or runs again, and when. Pure: the caller brings the retry policy and the
 * random number.
 */
import { ATTEMPTS_MAX, LOST_ATTEMPTS_MAX } from "../../../base/limits.ts";
import { doubtOf, isRefusal } from "../../jobs/domain/at-most-once.ts";
import { jitterOf, type Membership } from "../../jobs/domain/batch-membership.ts";
import type { FinalState, JobError, Outcome } from "../../jobs/domain/job.ts";
import { FATAL_TIMEOUT, retryDelayMs, type RetryPolicy } from "../../jobs/domain/retry.ts";
import { HARMLESS_LOSSES, LEASE_LOST } from "../../lease/domain/poison-jobs.ts";

/** What is known of the attempt that ended. */
export interface EndedAttempt {
  readonly attempt: number;
  /** The job's failures before this attempt. */
  readonly failureCount: number;
  /** The job's lost attempts before this one. */
  readonly lostCount: number;
  readonly maxAttempts: number;
  readonly isCancelRequested: boolean;
  /** Milliseconds until the job's total deadline, negative when it has passed; absent without a deadline. */
  readonly deadlineInMs?: number | undefined;
  readonly retry: RetryPolicy;
  /** The error of an earlier attempt whose handler blocked its worker. Another loss ends the job with it. */
  readonly blockedError?: JobError | undefined;
  readonly batch?: Membership | undefined;
  readonly isAtMostOnce?: boolean | undefined;
}

/** The outcome of the attempt, from the worker or from the server on its behalf. */
export interface ReportedOutcome {
  readonly kind: Outcome;
  readonly error?: JobError | undefined;
  /** retry: instead of the policy's delay; snoozed: how long. */
  readonly delayMs?: number | undefined;
  /** retry: the whole batch has failed. */
  readonly isShared?: boolean | undefined;
  /** snoozed, retry: no handler has seen the job. */
  readonly isUnstarted?: boolean | undefined;
  /** snoozed: the server takes the job back without knowing whether a handler has seen it. */
  readonly mayHaveBegun?: boolean | undefined;
}

export type Decision =
  | {
      readonly kind: "finish";
      readonly state: FinalState;
      /** For a job that ends in doubt: the original error of its attempt. */
      readonly cause?: JobError | undefined;
      readonly outcome: Outcome;
      readonly failureCount: number;
      readonly lostCount: number;
      readonly error: JobError | undefined;
    }
  | {
      readonly kind: "reschedule";
      readonly outcome: Outcome;
      /** 0: queued at once. */
      readonly delayMs: number;
      /** Set when a batch is halved: the largest batch in which the job may run next. */
      readonly batchSizeMax?: number;
      readonly isUnstarted?: true;
      readonly failureCount: number;
      readonly lostCount: number;
      readonly error: JobError | undefined;
    };

/**
 * Decides whether a job ends or is tried again.
 *
 * A failure counts against `maxAttempts`, a lost attempt against LOST_ATTEMPTS_MAX, a snooze or `lease_lost` against neither. A job whose
 * cancellation was requested is never tried again, nor one whose next start would lie behind its deadline.
 *
 * @param random uniform in [0, 1)
 */
export function decideOutcome(
  ended: EndedAttempt,
  reported: ReportedOutcome,
  random: number,
): Decision {
  // Checked first: an at-most-once job that may have had its effect must not run again, or it could charge a card twice.
  if (ended.isAtMostOnce === true && leavesDoubt(reported)) return endInDoubt(ended, reported);
  const { failureCount, lostCount } = ended;
  const { error } = reported;
  const finish = (state: FinalState, counts: Partial<Counts> = {}, cause = error): Decision => ({
    kind: "finish",
    state,
    outcome: reported.kind,
    failureCount,
    lostCount,
    ...counts,
    error: cause,
  });
  const again = (delayMs: number, counts: Partial<Counts> = {}): Decision => {
    // The next two tests only end the job sooner. `jobReschedule` also skips a cancelled job, which then ends as cancelled. No lease starts
    // a job after its deadline, and the sweep would end it then.
    if (ended.isCancelRequested) return finish("cancelled", counts);
    if (ended.deadlineInMs !== undefined && delayMs >= ended.deadlineInMs) {
      return finish("dead", counts, because(DEADLINE_ERROR, error));
    }
    // Snoozes count against no other bound, so this one stops a job that snoozes for ever.
    if (ended.attempt >= ATTEMPTS_MAX) {
      return finish("dead", counts, because(ATTEMPTS_ERROR, error));
    }
    return {
      kind: "reschedule",
      outcome: reported.kind,
      delayMs,
      failureCount,
      lostCount,
      ...counts,
      error,
    };
  };

  const { batch } = ended;
  // A whole batch has failed, and the bad item is unknown. Its items return in batches of half the size, and no failure is counted.
  // Otherwise one bad item would use up the attempts of all the others.
  if (batch !== undefined && batch.size > 1 && mayBeOfOtherItem(reported)) {
    const backoffMs = Math.min(
      retryDelayMs(ended.retry, failureCount + 1, jitterOf(batch)),
      halvingMsMax(batch, ended.deadlineInMs),
    );
    const next = again(reported.kind === "lost" ? 0 : (reported.delayMs ?? backoffMs));
    return next.kind === "finish" ? next : { ...next, batchSizeMax: Math.ceil(batch.size / 2) };
  }

  switch (reported.kind) {
    case "succeeded":
      return finish("succeeded");
    case "cancelled":
      return finish("cancelled");
    case "failed":
      return finish(ended.isCancelRequested ? "cancelled" : "dead", {
        failureCount: failureCount + 1,
      });
    case "snoozed": {
      const next = again(reported.delayMs ?? 0);
      return next.kind === "reschedule" && reported.isUnstarted === true
        ? { ...next, isUnstarted: true }
        : next;
    }
    case "lost":
      // The worker was alive and could not get its lease confirmed, which no job causes.
      if (error?.code === LEASE_LOST) return again(0);
      // The job has blocked a worker before, and is lost again. It ends with that error, before it takes down further workers. A harmless
      // loss, such as a worker that was stopped, says nothing about the job. That exception is seldom reached, because `blockedError` is
      // set only when the caller has read the job's row, which it does not for a harmless loss of an attempt that the session knows.
      // Without it, a `worker_stopped` for an attempt that the session does not know would kill a job that has blocked a worker only once.
      if (ended.blockedError !== undefined && !HARMLESS_LOSSES.includes(error?.code ?? "")) {
        const state = ended.isCancelRequested ? "cancelled" : "dead";
        return finish(state, { lostCount: lostCount + 1 }, ended.blockedError);
      }
      return lostCount + 1 >= LOST_ATTEMPTS_MAX
        ? finish("dead", { lostCount: lostCount + 1 }, because(LOST_ERROR, error))
        : again(0, { lostCount: lostCount + 1 });
    case "retry":
    case "timed_out": {
      const counts = { failureCount: failureCount + 1 };
      // Only the attempt timeout can be fatal. A missed heartbeat has the same outcome with another code, and is still retried.
      const isTooLong = reported.kind === "timed_out" && error?.code === "timed_out";
      if (isTooLong && ended.retry.isTimeoutFatal === true && !ended.isCancelRequested) {
        return finish("dead", counts, { ...error, code: FATAL_TIMEOUT });
      }
      if (counts.failureCount >= ended.maxAttempts) {
        return finish(ended.isCancelRequested ? "cancelled" : "dead", counts);
      }
      return again(
        reported.delayMs ?? retryDelayMs(ended.retry, counts.failureCount, random),
        counts,
      );
    }
  }
}

/**
 * The longest backoff that leaves a healthy item time for all further halvings before its deadline. It is rounded down to a power of two,
 * because the deadlines of the items differ a little. With different delays they would return one by one, not as a batch.
 */
function halvingMsMax({ size }: Membership, deadlineInMs = Infinity): number {
  const budgetMs = deadlineInMs / (4 * Math.ceil(Math.log2(size)));
  return budgetMs < 1 ? 0 : 2 ** Math.floor(Math.log2(budgetMs));
}

/** Whether the attempt may have had its effect, although it did not succeed. */
function leavesDoubt(reported: ReportedOutcome): boolean {
  switch (reported.kind) {
    case "succeeded":
      return false;
    case "snoozed":
      return reported.mayHaveBegun === true;
    case "retry":
      // Only `RetryAfter` brings a delay: the handler itself asks for the next attempt.
      return reported.delayMs === undefined && reported.isUnstarted !== true;
    case "failed":
      return !isRefusal(reported.error);
    case "cancelled":
    case "timed_out":
    case "lost":
      return true;
  }
}

function endInDoubt(ended: EndedAttempt, { kind, error }: ReportedOutcome): Decision {
  const outcome = kind === "snoozed" ? "lost" : kind;
  return {
    kind: "finish",
    state: ended.isCancelRequested || outcome === "cancelled" ? "cancelled" : "dead",
    outcome,
    failureCount: ended.failureCount + Number(outcome !== "lost" && outcome !== "cancelled"),
    lostCount: ended.lostCount + Number(outcome === "lost"),
    error: doubtOf(error),
    cause: error,
  };
}

/** Whether another item of the batch may have caused this outcome. Then the batch is halved, and nothing is counted. */
function mayBeOfOtherItem({ kind, error, isShared }: ReportedOutcome): boolean {
  if (kind === "lost") return !HARMLESS_LOSSES.includes(error?.code ?? "");
  return kind === "timed_out" || (kind === "retry" && isShared === true);
}

/** Appends the error of the last attempt to the reason why the job has ended. */
function because(reason: JobError, error: JobError | undefined): JobError {
  if (error === undefined) return reason;
  return {
    ...reason,
    message: `${reason.message} The last error was ${error.code}: ${error.message}`,
  };
}

interface Counts {
  readonly failureCount: number;
  readonly lostCount: number;
}

const DEADLINE_ERROR: JobError = {
  code: "deadline_exceeded",
  message: "The job's total deadline leaves no time for another attempt.",
};
const ATTEMPTS_ERROR: JobError = {
  code: "attempts_exhausted",
  message: `The job was started ${ATTEMPTS_MAX} times without finishing.`,
};
const LOST_ERROR: JobError = {
  code: "lost_too_often",
  message: `${LOST_ATTEMPTS_MAX} attempts were lost together with their worker. Does the job make its worker crash? The task option isolate confines a crash to the attempt.`,
};

/** The outcome of an attempt that no handler has seen: a snooze without a delay, which counts neither as a failure nor as a loss. */
export const GIVEN_BACK: ReportedOutcome = { kind: "snoozed", delayMs: 0 };
