/** Carries out a server's order to stop a running attempt: aborts the handler, and acts when the grace period is over. */
import { OVERDUE_MS_MAX } from "../../base/limits.ts";
import type { HeldBatch } from "../../batches/held-batch.ts";
import type { StopAttempt } from "../../gen/baton/v1/worker.ts";
import type { AttemptValues } from "../../values/attempt-values.ts";
import { afterTransfers } from "../../values/transfers.ts";
import type { ReportSink } from "../attempt-context.ts";
import type { Attempt, StopReason } from "../attempt.ts";
import type { Clock } from "../clock.ts";
import type { WorkerSettings } from "../options.ts";

export interface AttemptStopsOptions {
  readonly settings: WorkerSettings;
  readonly clock: Clock;
  readonly sink: ReportSink;
  readonly values: AttemptValues;
  /** The acknowledgement that a connected server owes for the attempt's checkpoint. */
  readonly pendingCommit: (attempt: Attempt) => Promise<unknown> | undefined;
}

export class AttemptStops {
  readonly #options: AttemptStopsOptions;
  readonly #giveUp: (attempt: Attempt, message: string) => void;

  /** @param giveUp ends an attempt whose handler has not ended in time */
  constructor(options: AttemptStopsOptions, giveUp: (attempt: Attempt, message: string) => void) {
    this.#options = options;
    this.#giveUp = giveUp;
  }

  stop(attempt: Attempt, order: StopAttempt & { reason: StopReason }, batch?: HeldBatch): void {
    const { graceMs, message, reason } = order;
    if (attempt.stopReason !== undefined) {
      // Only a new connection repeats a stop, and its server does not know yet that the attempt is overdue.
      if (attempt.isOverdue) this.#options.sink.progress(attempt, undefined);
      return;
    }
    const giveUp = (): void =>
      this.#giveUp(attempt, `${message} The handler did not end within ${graceMs} ms.`);
    // The process of an isolated handler is killed when its attempt ends, so no permits need to be kept for it.
    const keepsPermits = (): boolean => order.holdsPermits === true && attempt.onEnd === undefined;
    const end = (): void => (keepsPermits() ? this.#keepOverdue(attempt, giveUp) : giveUp());
    const expire = (): void => {
      if (batch === undefined) end();
      else if (!batch.expire(attempt, end)) this.#prolong(attempt, giveUp);
    };
    attempt.cancelGrace = this.afterGrace(graceMs, expire, [attempt]);
    attempt.stop(reason, message);
  }

  /**
   * Calls `callback` after `graceMs`. If one of `attempts` is still storing a value or a checkpoint then, the call waits for that, up to
   * `TRANSFER_MS_MAX`. Otherwise a handler that has returned in time would lose its result just because the result is large.
   *
   * @returns a function that cancels the call
   */
  afterGrace(graceMs: number, callback: () => void, attempts: readonly Attempt[]): () => void {
    const { clock, values, pendingCommit } = this.#options;
    const isMoving = (attempt: Attempt): boolean => {
      if (attempt.phase !== "running") return false;
      if (attempt.transfers?.isMoving === true) return true;
      // A checkpoint counts as a transfer only after the grace period, which keeps timers and reports off the hot path.
      const commit = pendingCommit(attempt);
      if (commit !== undefined) void values.transfer(attempt, () => Promise.allSettled([commit]));
      return commit !== undefined;
    };
    return afterTransfers(clock, () => attempts.some(isMoving), graceMs, callback);
  }

  /** Ending the attempt would release its permits, and the next job would run beside its handler. */
  #keepOverdue(attempt: Attempt, giveUp: () => void): void {
    const { jobId, attempt: number, task } = attempt.job;
    this.#options.settings.logger.warn(
      "an attempt did not stop in time; it keeps its permits while its handler runs, for up to an hour",
      { jobId, attempt: number, task },
    );
    this.#prolong(attempt, giveUp);
  }

  #prolong(attempt: Attempt, giveUp: () => void): void {
    if (attempt.isOverdue) return;
    attempt.isOverdue = true;
    attempt.cancelGrace = this.afterGrace(OVERDUE_MS_MAX, giveUp, [attempt]);
    this.#options.sink.progress(attempt, undefined);
  }
}

/** Returns undefined for `stale_lease`, and for a reason that only a newer server knows. That server ends the attempt itself. */
export function toStopReason(reason: string): StopReason | undefined {
  switch (reason) {
    case "cancelled":
    case "timed_out":
    case "heartbeat_timed_out":
    case "deadline_exceeded":
      return reason;
    default:
      return undefined;
  }
}
