import type { JobError } from "../gen/baton/v1/job.ts";
import type { LeasedJob } from "../gen/baton/v1/worker.ts";
import {
  Cancelled,
  LeaseLost,
  TimedOut,
  WorkerStopped,
  type TimeoutReason,
} from "../jobs/control-errors.ts";
import { FUNCTION_TASK_PREFIX } from "../functions/task-prefix.ts";
import type { ChunkSource } from "../streams/chunk-source.ts";
import { FollowUps } from "../transport/follow-ups.ts";
import type { LargeIntegers } from "../values/large-integers.ts";
import type { StartGate } from "./lease/start-gate.ts";
import type { Transfers } from "../values/transfers.ts";

/** Why an attempt shall end before its handler does. */
export type StopReason = "cancelled" | TimeoutReason | "worker_stopped" | "lease_lost";

/** How an attempt ended, before it knows whose it is. Kinds are those of the wire. */
export type Ending =
  | {
      readonly kind: "succeeded";
      readonly result: Buffer | undefined;
    }
  | {
      readonly kind: "retry";
      readonly error: JobError;
      readonly delayMs?: number;
      readonly isShared?: true;
    }
  | {
      readonly kind: "failed";
      readonly error: JobError;
      /** The input was refused before the handler was called, so a worker of another version may run the job. */
      readonly isUnstarted?: true;
    }
  | {
      readonly kind: "snoozed";
      readonly delayMs: number;
      readonly closesLimits?: true;
      readonly error?: JobError;
    }
  | { readonly kind: "cancelled" | "timed_out" | "lost"; readonly error: JobError };

/**
 * ready: waits for a slot. running: its handler was called. reported: its outcome waits for its acknowledgement.
 * over: the worker does not hold it any more.
 */
export type AttemptPhase = "ready" | "running" | "reported" | "over";

export const LEASE_EXPIRED_MESSAGE = "no server has confirmed the worker's lease in time";

/** One attempt that this worker holds. */
export class Attempt {
  readonly job: LeasedJob;
  /** The worker's. */
  readonly namespace: string;
  /** Whether the handler keeps running when the worker's lease expires. The task's options decide that. */
  readonly outlastsLease: boolean;
  /** The option of its task. Set before the handler is called. */
  largeIntegers: LargeIntegers;
  phase: AttemptPhase = "ready";
  /** By the worker's clock. */
  startedAt = 0;
  /** When it began to wait for its slots, which a function does after each checkpoint. */
  readyAt = 0;
  hasSlots = false;
  /** Of the stream on which it has arrived. */
  gate: StartGate | undefined;
  /** Its number on that stream. The holder of a batch has the highest number of the items. */
  serial: number | undefined;
  /** It must not start from then on, by the worker's clock. The holder of a batch has the earliest deadline of the items. */
  deadlineAt = Infinity;
  /** The first reason to stop; later ones change nothing. */
  stopReason: StopReason | undefined;
  /** Takes the grace timer back. */
  cancelGrace: (() => void) | undefined;
  /** Kills the process of an isolated attempt. */
  onEnd: (() => void) | undefined;
  /** Set when a blocked event loop has cost the lease while it ran. */
  blocked: JobError | undefined;
  /** Ends the keys of its follow-ups, once its handler has loaded the checkpoint of an earlier attempt. */
  keySuffix: string | undefined;
  /** Undefined for the job of a function, whose steps have their own. */
  readonly followUps: FollowUps | undefined;
  /** What its handler writes to streams. */
  chunks: ChunkSource | undefined;
  /** Chunks may exist that a new attempt of its handler, or of a step in it, must void. */
  hasStreams: boolean;
  /** Made for its first opaque value. */
  transfers: Transfers | undefined;
  /** The handler has returned or thrown. */
  hasReturned = false;
  /** Its handler has returned, and the result is being stored. */
  isSealing = false;
  /** Its handler has outlived the grace period, and keeps its permits. */
  isOverdue = false;
  /** The batch that it is an item of. */
  batch: { readonly size: number } | undefined;
  /** The handler was aborted for an expired lease, and may have returned with half of its work done. So its result is dropped. */
  isVoid = false;
  /** The lease has expired and is not confirmed again, and its task wants handlers aborted for that. */
  isExpired = false;
  /** Set by a durable function, which aborts single steps when {@link isExpired} becomes true. */
  onExpired: (() => void) | undefined;
  #isWatched = false;
  #controller: AbortController | undefined;
  #abortReason: Error | undefined;

  constructor(job: LeasedJob, namespace: string, outlastsLease = false) {
    this.job = job;
    this.serial = job.serial;
    this.outlastsLease = outlastsLease;
    this.hasStreams = job.hasStreams === true;
    this.namespace = namespace;
    this.followUps = job.task.startsWith(FUNCTION_TASK_PREFIX)
      ? undefined
      : new FollowUps(job.idempotencyKey ?? job.jobId, this);
  }

  get isRunning(): boolean {
    return this.phase === "running";
  }

  /** Made on first use: most handlers never look at it. */
  get signal(): AbortSignal {
    if (this.#controller === undefined) {
      this.#controller = new AbortController();
      if (this.#abortReason !== undefined) this.#controller.abort(this.#abortReason);
    }
    return this.#controller.signal;
  }

  /** The signal for users' code. Only a handler that has asked for it can rely on an abort, so no other is aborted for an expired lease. */
  watchSignal(): AbortSignal {
    this.#isWatched = true;
    if (this.isExpired) this.expire();
    return this.signal;
  }

  /** The lease has expired. The attempt goes on, and keeps its slots, until its handler ends. */
  expire(): void {
    this.isExpired = true;
    this.onExpired?.();
    if (!this.#isWatched || this.phase !== "running") return;
    this.isVoid = true;
    this.stop("lease_lost", LEASE_EXPIRED_MESSAGE);
  }

  /** Asks the handler to stop. */
  stop(reason: StopReason, message: string): void {
    this.stopReason ??= reason;
    this.#abortReason ??= abortReason(reason, message);
    this.#controller?.abort(this.#abortReason);
  }

  /** From here on nothing that the handler does counts. */
  end(phase: "reported" | "over"): void {
    this.phase = phase;
    void this.chunks?.close();
    this.cancelGrace?.();
    this.cancelGrace = undefined;
    this.onEnd?.();
    this.onEnd = undefined;
  }
}

function abortReason(reason: StopReason, message: string): Error {
  switch (reason) {
    case "cancelled":
      return new Cancelled(message);
    case "timed_out":
    case "heartbeat_timed_out":
    case "deadline_exceeded":
      return new TimedOut(reason, message);
    case "lease_lost":
      return new LeaseLost(message);
    case "worker_stopped":
      return new WorkerStopped();
  }
}
