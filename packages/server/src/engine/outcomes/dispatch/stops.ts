/**
 * Stops attempts that have timed out, have passed their job's deadline or were cancelled. One timer serves all attempts of this server.
 *
 * A stop has two stages. First the worker is told to abort the handler. If no outcome arrives within the grace period, the server ends the
 * attempt itself. Otherwise a handler that ignores the abort would keep its job running for ever.
 *
 * The `options` of an attempt include those that its task had when it began, so nothing here reads the task's current definition.
 */
import { OVERDUE_MS_MAX, TRANSFER_MS_MAX } from "@baton/sdk/internal";

import {
  ATTEMPT_TIMEOUT_MS_DEFAULT,
  CANCEL_GRACE_MS_DEFAULT,
  STOP_SLACK_MS,
  TIMER_MS_MAX,
} from "../../../base/limits.ts";
import type { Database } from "../../../db/db.ts";
import { withPatientRetry } from "../../../db/retry.ts";
import { fenceOf } from "../../jobs/domain/job.ts";
import type { ReportedOutcome } from "../domain/outcome.ts";
import { jobHeard } from "../store/job-notes.ts";
import type { StopNotice } from "../../jobs/transactions/effects.ts";
import type { Lanes } from "../../queues/dispatch/lanes.ts";
import type {
  LeasedAttempt,
  StopReason,
  WorkerSession,
} from "../../workers/dispatch/worker-session.ts";
import { CATCH_UP_MS } from "../../workers/dispatch/stream-reading.ts";
import type { Workers } from "../../workers/dispatch/workers.ts";
import type { Outcomes } from "./outcomes.ts";

export interface StopsOptions {
  readonly db: Database;
  readonly lanes: Lanes;
  readonly workers: Workers;
  readonly outcomes: Outcomes;
  /** The timeout of attempts whose job and task set none; 0 is no limit. @default ATTEMPT_TIMEOUT_MS_DEFAULT */
  readonly usualAttemptTimeoutMs?: (() => number) | undefined;
  /** Called with the lanes in which a pass has ended attempts because their workers did not. */
  readonly onAbandoned?: (laneIds: readonly number[]) => void;
  readonly now: () => number;
  readonly onError: (error: unknown) => void;
}

/** The least time between two passes. Each pass checks every attempt, so attempts that are due close together share one. */
const PASS_MS_MIN = 20;

export class Stops {
  readonly #options: StopsOptions;
  #timer: NodeJS.Timeout | undefined;
  #timerAtMs = Number.POSITIVE_INFINITY;
  #isStopped = false;
  /** The read, if one is in progress, of the heartbeats that polling workers have sent to other servers. */
  #asking: Promise<void> | undefined;

  constructor(options: StopsOptions) {
    this.#options = options;
    options.workers.onLeased((leased) => this.watch(leased));
  }

  /** Resets the timer if this attempt is due before it fires. Call it when the attempt may have become due earlier. */
  watch(leased: LeasedAttempt): void {
    this.#wakeAt(this.#dueAtMs(leased));
  }

  /**
   * Tells a worker to stop an attempt because its job was cancelled. It is also called when a polling client has reported the attempt's
   * outcome through another session, so that the session that delivered the job lets go of it.
   *
   * @returns false when that worker is not connected here
   */
  cancel({ jobId, attempt, workerId, message }: StopNotice): boolean {
    const session = this.#options.workers.byId(workerId);
    const leased = session?.find(jobId, attempt);
    // An attempt that the session does not have may be in its prefetch buffer. The recall then ends the cancelled job before it starts.
    if (session !== undefined && leased !== undefined) {
      leased.isCancelRequested = true;
      if (leased.stop === undefined) this.#stop(session, leased, "cancelled", message);
    } else session?.recall();
    return session !== undefined;
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
  }

  /** Waits until the heartbeats are read that a pass asked for. */
  async idle(): Promise<void> {
    await this.#asking;
  }

  /** Checks every attempt of this server's workers, and acts on those that are due. */
  passOnce(): void {
    const nowMs = this.#options.now();
    this.#timerAtMs = Number.POSITIVE_INFINITY;
    let nextMs = Number.POSITIVE_INFINITY;
    const abandoned = new Set<number>();
    const silent = new Map<LeasedAttempt, WorkerSession>();
    for (const session of this.#options.workers.all()) {
      for (const leased of session.held.values()) {
        const dueAtMs = this.#dueAtMs(leased);
        if (dueAtMs > nowMs) {
          nextMs = Math.min(nextMs, dueAtMs);
          continue;
        }
        const isForSilence =
          leased.stop !== undefined || this.#dueReason(leased) === "heartbeat_timed_out";
        // The server is behind in reading the stream, where the handler's heartbeat or outcome may be waiting. Acting on the silence would
        // fail a healthy attempt or, if the worker was already told to stop (`leased.stop`), discard an outcome that came in time. Attempt
        // timeouts and deadlines do not depend on messages, so their stops are sent regardless.
        if (isForSilence && session.mayHaveUnread(nowMs)) {
          nextMs = Math.min(nextMs, nowMs + CATCH_UP_MS);
          continue;
        }
        if (leased.stop === undefined) {
          const reason = this.#dueReason(leased);
          // A polling client may have sent its heartbeats to another server. Stopping it here at once would fail a healthy attempt behind a
          // load balancer, so the table is read first.
          if (reason === "heartbeat_timed_out" && session.isPolling) {
            silent.set(leased, session);
            continue;
          }
          this.#stop(session, leased, reason, DUE_MESSAGES[reason]);
          nextMs = Math.min(nextMs, this.#dueAtMs(leased));
        } else {
          // The grace period is over, and no outcome has arrived.
          session.sink.stop([leased], "stale_lease", 0, "The server ended the attempt.");
          this.#options.outcomes.end(session, leased, outcomeOfStop(leased.stop.reason));
          // A polling worker cannot be told to stop, so its handler has not ignored a stop.
          if (!session.isPolling) abandoned.add(leased.lane.id);
        }
      }
    }
    if (abandoned.size > 0) this.#options.onAbandoned?.([...abandoned]);
    if (Number.isFinite(nextMs)) this.#wakeAt(nextMs);
    if (silent.size === 0) return;
    this.#asking ??= this.#stopSilent(silent, nowMs)
      .catch(this.#options.onError)
      .finally(() => {
        this.#asking = undefined;
        this.#wakeAt(this.#options.now());
      });
  }

  /** Stops silent attempts of polling workers. Their heartbeats can go to any server, so those in the table are read first. */
  async #stopSilent(
    silent: ReadonlyMap<LeasedAttempt, WorkerSession>,
    askedAtMs: number,
  ): Promise<void> {
    const { db, now } = this.#options;
    const fences = [...silent.keys()].map(({ jobId, attempt }) => ({ id: jobId, attempt }));
    const rows = await withPatientRetry(db, () => jobHeard(db, fences));
    const heard = new Map(rows.map((row) => [fenceOf(row.id, row.attempt), now() - row.ago_ms]));
    for (const [leased, session] of silent) {
      const { jobId, attempt, heardAtMs } = leased;
      leased.heardAtMs = Math.max(heardAtMs, heard.get(fenceOf(jobId, attempt)) ?? heardAtMs);
      // The attempt may have ended or been stopped during the read. It is compared with the time at which the read began, because the read
      // misses later heartbeats. Compared with the present, a healthy attempt could time out merely because the read was slow.
      const isRunning = session.find(jobId, attempt) === leased && leased.stop === undefined;
      if (this.#isStopped || !isRunning || this.#dueAtMs(leased) > askedAtMs) continue;
      const reason = this.#dueReason(leased);
      this.#stop(session, leased, reason, DUE_MESSAGES[reason]);
    }
  }

  #stop(session: WorkerSession, leased: LeasedAttempt, reason: StopReason, message: string): void {
    const graceMs = leased.options?.cancelGraceMs ?? CANCEL_GRACE_MS_DEFAULT;
    leased.stop = { reason, endsAtMs: this.#options.now() + graceMs + STOP_SLACK_MS };
    const holdsPermits = this.#options.lanes.limits.areCounted(
      leased.lane.namespaceId,
      leased.permits,
    );
    session.sink.stop(
      [holdsPermits ? { ...leased, holdsPermits } : leased],
      reason,
      graceMs,
      message,
    );
    this.#wakeAt(leased.stop.endsAtMs);
  }

  get #usualTimeoutMs(): number {
    return this.#options.usualAttemptTimeoutMs?.() ?? ATTEMPT_TIMEOUT_MS_DEFAULT;
  }

  /** When an attempt must be told to stop or, if it was told already, when the server ends it. */
  #dueAtMs(leased: LeasedAttempt): number {
    if (leased.stop !== undefined) {
      // A worker reports a handler as overdue if it has ignored a stop beyond the grace period while its job has permits. The handler still
      // runs. Ending its attempt would let another job of the same limit start beside it.
      const overdueMs = leased.isOverdue === true ? OVERDUE_MS_MAX : 0;
      return leased.stop.endsAtMs + overdueMs + (leased.transfer ? TRANSFER_MS_MAX : 0);
    }
    if (leased.isCancelRequested) return Number.NEGATIVE_INFINITY;
    return Math.min(
      leased.deadlineAtMs ?? Number.POSITIVE_INFINITY,
      timesOutAtMs(leased, this.#usualTimeoutMs),
      fallsSilentAtMs(leased),
    );
  }

  /** Why an attempt is due that has not been told to stop yet. */
  #dueReason(leased: LeasedAttempt): StopReason {
    if (leased.isCancelRequested) return "cancelled";
    const dueAtMs = this.#dueAtMs(leased);
    if (dueAtMs === leased.deadlineAtMs) return "deadline_exceeded";
    return dueAtMs === timesOutAtMs(leased, this.#usualTimeoutMs)
      ? "timed_out"
      : "heartbeat_timed_out";
  }

  #wakeAt(atMs: number): void {
    if (this.#isStopped || atMs >= this.#timerAtMs) return;
    this.#timerAtMs = atMs;
    clearTimeout(this.#timer);
    const waitMs = Math.min(TIMER_MS_MAX, Math.max(PASS_MS_MIN, atMs - this.#options.now()));
    const expectedAtMs = performance.now() + waitMs;
    this.#timer = setTimeout(() => {
      // The timer is late, so this process was frozen or blocked. Timers run before sockets are read, and the workers' heartbeats and
      // outcomes must be read first, or healthy attempts would time out.
      if (performance.now() - expectedAtMs > CATCH_UP_MS) {
        this.#timerAtMs = Number.POSITIVE_INFINITY;
        return this.#wakeAt(this.#options.now() + CATCH_UP_MS);
      }
      try {
        this.passOnce();
      } catch (error) {
        this.#options.onError(error);
      }
    }, waitMs);
  }
}

/**
 * Postpones the start of a timeout until a transfer of stored values has ended, for at most TRANSFER_MS_MAX. That is not the handler's
 * time.
 */
function afterTransfer(atMs: number, transfer: LeasedAttempt["transfer"]): number {
  if (transfer === undefined) return atMs;
  return Math.max(atMs, transfer.sinceMs + (transfer.isUnderWay ? TRANSFER_MS_MAX : 0));
}

function timesOutAtMs({ options, startedAtMs, transfer }: LeasedAttempt, usualMs: number): number {
  if (startedAtMs === undefined) return Number.POSITIVE_INFINITY;
  const timeoutMs = options?.attemptTimeoutMs ?? usualMs;
  return timeoutMs > 0
    ? afterTransfer(startedAtMs, transfer) + timeoutMs
    : Number.POSITIVE_INFINITY;
}

function fallsSilentAtMs({ options, startedAtMs, heardAtMs, transfer }: LeasedAttempt): number {
  if (startedAtMs === undefined) return Number.POSITIVE_INFINITY;
  const timeoutMs = options?.heartbeatTimeoutMs ?? 0;
  return timeoutMs > 0 ? afterTransfer(heardAtMs, transfer) + timeoutMs : Number.POSITIVE_INFINITY;
}

const DUE_MESSAGES: Readonly<Record<StopReason, string>> = {
  cancelled: "The job was cancelled.",
  timed_out: "The attempt took longer than its timeout.",
  heartbeat_timed_out:
    "The handler reported neither progress nor a heartbeat within its heartbeat timeout.",
  deadline_exceeded: "The job's total deadline passed.",
  stale_lease: "The lease expired.",
};

/** The outcome of an attempt that the server ends on its worker's behalf. */
export function outcomeOfStop(reason: StopReason): ReportedOutcome {
  if (reason === "cancelled") return { kind: "cancelled" };
  return { kind: "timed_out", error: { code: reason, message: DUE_MESSAGES[reason] } };
}
