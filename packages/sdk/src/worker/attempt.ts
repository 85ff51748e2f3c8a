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
import type { Usage } from "../jobs/limit-report.ts";

/** Why a handler is asked to stop before it has ended. */
export type StopReason = "cancelled" | TimeoutReason | "worker_stopped" | "lease_lost";

/** An outcome without its job id, attempt number and duration. The kinds are those of the protocol's `Outcome`. */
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
      readonly closedLimit?: string | undefined;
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
  /** The namespace of the worker. */
  readonly namespace: string;
  /** Whether the handler keeps running when the worker's lease expires. The task's options decide that. */
  readonly outlastsLease: boolean;
  /** The option `largeIntegers` of the task. It is set before the handler is called. */
  largeIntegers: LargeIntegers;
  phase: AttemptPhase = "ready";
  /** When the handler was started, by the worker's clock. */
  startedAt = 0;
  /** When the attempt began to wait for its slots. A function that lends its slot waits again after each checkpoint. */
  readyAt = 0;
  hasSlots = false;
  /** The start gate of the stream on which the attempt has arrived. */
  gate: StartGate | undefined;
  /** The number of the attempt on that stream. The holder of a batch has the highest number of the items. */
  serial: number | undefined;
  /**
   * The attempt must not start from this instant on, by the worker's clock. The holder of a batch has the earliest deadline of the items.
   */
  deadlineAt = Infinity;
  /** The first reason to stop; later ones change nothing. */
  stopReason: StopReason | undefined;
  /** Cancels the timer of the grace period. */
  cancelGrace: (() => void) | undefined;
  /** Kills the process of an isolated attempt. */
  onEnd: (() => void) | undefined;
  /** The error to report if a blocked event loop has cost the lease while the attempt ran. */
  blocked: JobError | undefined;
  /** Ends the keys of its follow-ups, once its handler has loaded the checkpoint of an earlier attempt. */
  keySuffix: string | undefined;
  /** The JSON of the checkpoint that its handler has loaded, or has saved since then. Empty if the load has found none. */
  position: string | undefined;
  /** What its handler has given to `ctx.reportUsage`. */
  usage: Usage | undefined;
  /** Undefined for the job of a function, whose steps have their own. */
  readonly followUps: FollowUps | undefined;
  /** What its handler writes to streams. */
  chunks: ChunkSource | undefined;
  /** Chunks may exist that a new attempt of its handler, or of a step in it, must void. */
  hasStreams: boolean;
  /** Tracks the uploads and downloads of the attempt. It is created for the first of them. */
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

  /** The abort signal of the attempt. It is created on first use, because most handlers never read it. */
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

  /** Ends the attempt, and kills its process if it is isolated. Whatever the handler does afterwards is ignored. */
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
