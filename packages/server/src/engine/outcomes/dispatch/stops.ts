/** Tells workers to stop attempts whose time is up or that were cancelled, and ends those that do not. */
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
import type { TaskDefinition } from "../../queues/domain/task-view.ts";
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
  /** Of attempts whose job and task have none; 0 is no limit. @default ATTEMPT_TIMEOUT_MS_DEFAULT */
  readonly usualAttemptTimeoutMs?: (() => number) | undefined;
  /** Told of the lanes in which a pass has ended attempts whose workers did not. */
  readonly onAbandoned?: (laneIds: readonly number[]) => void;
  readonly now: () => number;
  readonly onError: (error: unknown) => void;
}

/** A pass costs a look at every held attempt; due ones that lie closer share a pass. */
const PASS_MS_MIN = 20;

export class Stops {
  readonly #options: StopsOptions;
  #timer: NodeJS.Timeout | undefined;
  #timerAtMs = Number.POSITIVE_INFINITY;
  #isStopped = false;
  /** Reads heartbeats that reached other servers. */
  #asking: Promise<void> | undefined;

  constructor(options: StopsOptions) {
    this.#options = options;
    options.workers.onHeld((held) => this.watch(held));
  }

  /** Takes note of an attempt that is held, started, heard of or told to stop from now on. */
  watch(held: LeasedAttempt): void {
    this.#wakeAt(this.#dueAtMs(held));
  }

  /**
   * Tells a worker to stop an attempt because its job was cancelled.
   *
   * @returns false when that worker is not connected here
   */
  cancel({ jobId, attempt, workerId, message }: StopNotice): boolean {
    const session = this.#options.workers.byId(workerId);
    const held = session?.find(jobId, attempt);
    if (session !== undefined && held !== undefined) {
      held.isCancelRequested = true;
      if (held.stop === undefined) this.#stop(session, held, "cancelled", message);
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

  /** Looks at every held attempt and acts on those that are due. */
  passOnce(): void {
    const nowMs = this.#options.now();
    this.#timerAtMs = Number.POSITIVE_INFINITY;
    let nextMs = Number.POSITIVE_INFINITY;
    const abandoned = new Set<number>();
    const silent = new Map<LeasedAttempt, WorkerSession>();
    for (const session of this.#options.workers.all()) {
      for (const held of session.held.values()) {
        const dueAtMs = this.#dueAtMs(held);
        if (dueAtMs > nowMs) {
          nextMs = Math.min(nextMs, dueAtMs);
          continue;
        }
        const isForSilence =
          held.stop !== undefined || this.#dueReason(held) === "heartbeat_timed_out";
        // The handler's heartbeat or outcome may be waiting in the stream.
        if (isForSilence && session.mayHaveUnread(nowMs)) {
          nextMs = Math.min(nextMs, nowMs + CATCH_UP_MS);
          continue;
        }
        if (held.stop === undefined) {
          const reason = this.#dueReason(held);
          if (reason === "heartbeat_timed_out" && session.isPolling) {
            silent.set(held, session);
            continue;
          }
          this.#stop(session, held, reason, DUE_MESSAGES[reason]);
          nextMs = Math.min(nextMs, this.#dueAtMs(held));
        } else {
          session.sink.stop([held], "stale_lease", 0, "The server ended the attempt.");
          this.#options.outcomes.end(session, held, outcomeOfStop(held.stop.reason));
          // A worker that polls cannot be told to stop.
          if (!session.isPolling) abandoned.add(held.lane.id);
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

  /** Workers that poll send heartbeats to any server: stops only the attempts of which no other one has heard. */
  async #stopSilent(
    silent: ReadonlyMap<LeasedAttempt, WorkerSession>,
    askedAtMs: number,
  ): Promise<void> {
    const { db, now } = this.#options;
    const fences = [...silent.keys()].map(({ jobId, attempt }) => ({ id: jobId, attempt }));
    const rows = await withPatientRetry(db, () => jobHeard(db, fences));
    const heard = new Map(rows.map((row) => [fenceOf(row.id, row.attempt), now() - row.ago_ms]));
    for (const [held, session] of silent) {
      const { jobId, attempt, heardAtMs } = held;
      held.heardAtMs = Math.max(heardAtMs, heard.get(fenceOf(jobId, attempt)) ?? heardAtMs);
      const isRunning = session.find(jobId, attempt) === held && held.stop === undefined;
      if (this.#isStopped || !isRunning || this.#dueAtMs(held) > askedAtMs) continue;
      const reason = this.#dueReason(held);
      this.#stop(session, held, reason, DUE_MESSAGES[reason]);
    }
  }

  #stop(session: WorkerSession, held: LeasedAttempt, reason: StopReason, message: string): void {
    const graceMs =
      held.options?.cancelGraceMs ??
      this.#options.lanes.task(held.lane.namespaceId, held.lane.task)?.cancelGraceMs ??
      CANCEL_GRACE_MS_DEFAULT;
    held.stop = { reason, endsAtMs: this.#options.now() + graceMs + STOP_SLACK_MS };
    const holdsPermits = this.#options.lanes.limits.areCounted(held.lane.namespaceId, held.permits);
    session.sink.stop([holdsPermits ? { ...held, holdsPermits } : held], reason, graceMs, message);
    this.#wakeAt(held.stop.endsAtMs);
  }

  /** When the next thing happens to an attempt. */
  get #usualTimeoutMs(): number {
    return this.#options.usualAttemptTimeoutMs?.() ?? ATTEMPT_TIMEOUT_MS_DEFAULT;
  }

  #dueAtMs(held: LeasedAttempt): number {
    if (held.stop !== undefined) {
      const overdueMs = held.isOverdue === true ? OVERDUE_MS_MAX : 0;
      return held.stop.endsAtMs + overdueMs + (held.transfer ? TRANSFER_MS_MAX : 0);
    }
    if (held.isCancelRequested) return Number.NEGATIVE_INFINITY;
    const task = this.#options.lanes.task(held.lane.namespaceId, held.lane.task);
    return Math.min(
      held.deadlineAtMs ?? Number.POSITIVE_INFINITY,
      timesOutAtMs(held, task, this.#usualTimeoutMs),
      fallsSilentAtMs(held, task),
    );
  }

  /** What happens to an attempt that is due and was not told to stop. */
  #dueReason(held: LeasedAttempt): StopReason {
    if (held.isCancelRequested) return "cancelled";
    const dueAtMs = this.#dueAtMs(held);
    if (dueAtMs === held.deadlineAtMs) return "deadline_exceeded";
    const task = this.#options.lanes.task(held.lane.namespaceId, held.lane.task);
    return dueAtMs === timesOutAtMs(held, task, this.#usualTimeoutMs)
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
      // This process was frozen or blocked, and timers run before sockets are read. The workers' messages must be read first.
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

/** The time of a transfer is not the handler's. */
function afterTransfer(atMs: number, transfer: LeasedAttempt["transfer"]): number {
  if (transfer === undefined) return atMs;
  return Math.max(atMs, transfer.sinceMs + (transfer.isUnderWay ? TRANSFER_MS_MAX : 0));
}

function timesOutAtMs(
  { options, startedAtMs, transfer }: LeasedAttempt,
  task: TaskDefinition | undefined,
  usualMs: number,
): number {
  if (startedAtMs === undefined) return Number.POSITIVE_INFINITY;
  const timeoutMs = options?.attemptTimeoutMs ?? task?.attemptTimeoutMs ?? usualMs;
  return timeoutMs > 0
    ? afterTransfer(startedAtMs, transfer) + timeoutMs
    : Number.POSITIVE_INFINITY;
}

function fallsSilentAtMs(
  { options, startedAtMs, heardAtMs, transfer }: LeasedAttempt,
  task: TaskDefinition | undefined,
): number {
  if (startedAtMs === undefined) return Number.POSITIVE_INFINITY;
  const timeoutMs = options?.heartbeatTimeoutMs ?? task?.heartbeatTimeoutMs ?? 0;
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

/** How an attempt ends that the server ends in its worker's place. */
export function outcomeOfStop(reason: StopReason): ReportedOutcome {
  if (reason === "cancelled") return { kind: "cancelled" };
  return { kind: "timed_out", error: { code: reason, message: DUE_MESSAGES[reason] } };
}
