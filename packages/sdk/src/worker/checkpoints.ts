/** The checkpoints of durable functions on their way: kept until they are acknowledged, and sent again on the next stream. */
import { OUTCOME_BATCH_BYTES_MAX, OUTCOME_BATCH_MAX } from "../base/limits.ts";
import type { WorkerLogger } from "../base/logger.ts";
import type {
  Checkpoint,
  CheckpointAck,
  Checkpoints,
  NewStepRecord,
  PlanRequest,
  WakeUp,
} from "../gen/baton/v1/function.ts";
import { LeaseLost } from "../jobs/control-errors.ts";
import type { FatalErrors } from "../jobs/fatal-errors.ts";
import type { StepMiddleware } from "../middleware/middleware.ts";
import type { Attempt } from "./attempt.ts";
import type { ChunkSource } from "../streams/chunk-source.ts";
import { TableRenewal } from "../base/table-renewal.ts";

/** What the job of a function needs from its worker. */
export interface Activation {
  readonly runId: string;
  /** The same for all jobs of one worker. */
  readonly worker: object;
  readonly logger: WorkerLogger;
  readonly resultBytesMax: number;
  /**
   * One at a time.
   *
   * @param isIdle no step runs or must start, so another function may have the slot meanwhile
   * @param awaitsCall nothing can happen until one of these records' tasks ends
   * @throws LeaseLost
   */
  readonly checkpoint: (
    revision: number,
    records: NewStepRecord[],
    isIdle?: boolean,
    awaitsCall?: boolean,
    planRequest?: PlanRequest,
  ) => Promise<CheckpointAck>;
  readonly isDraining: () => boolean;
  readonly connection?: number;
  readonly fatal?: FatalErrors | undefined;
  readonly stepLayers?: readonly StepMiddleware[];
  readonly codeVersionOf?: (run: object) => string | undefined;
  /** Begins what one attempt of a step writes to streams. */
  readonly openChunks?: (step: string) => ChunkSource;
  /** Whether earlier attempts of steps may have written to streams. */
  readonly hasStreams?: () => boolean;
  readonly hasLease?: () => boolean;
  /** The same as the job's `ctx.signal`, whose use would abort all steps when the lease expires. */
  readonly signal?: AbortSignal;
  /** Says when the steps that use their signals must be aborted for an expired lease. */
  readonly expiry?: Pick<Attempt, "isExpired" | "onExpired" | "outlastsLease" | "isRunning">;
  /** Of a worker with a deadline: whether a step with this timeout may start. */
  readonly fits?: ((timeoutMs: number) => boolean) | undefined;
  /** After the job: the suspended function has gone on, and needs a new job. */
  readonly wake?: (awaitedMs: number) => void;
}

/** The member of a handler's context. It is found even across two copies of this package. */
export const ACTIVATION: unique symbol = Symbol.for("@baton/sdk activation");

export function activationOf(
  context: object & { readonly [ACTIVATION]?: Activation | undefined },
): Activation | undefined {
  return context[ACTIVATION];
}

interface Pending extends PromiseWithResolvers<CheckpointAck> {
  readonly attempt: Attempt;
  readonly checkpoint: Checkpoint;
}

export class CheckpointOutbox {
  /** By job. */
  #pending = new Map<string, Pending>();
  /** Not yet sent on this stream. */
  #waiting = new Set<Pending>();
  readonly #renewal = new TableRenewal();
  readonly #wakeUps: WakeUp[] = [];

  wake(wakeUp: WakeUp): void {
    this.#wakeUps.push(wakeUp);
  }

  add(attempt: Attempt, content: Omit<Checkpoint, "jobId" | "attempt">): Promise<CheckpointAck> {
    if (attempt.phase !== "running" || attempt.isVoid) return Promise.reject(STALE);
    const { jobId, attempt: number } = attempt.job;
    this.#drop(this.#pending.get(jobId));
    const pending = {
      attempt,
      checkpoint: { jobId, attempt: number, ...content },
      ...Promise.withResolvers<CheckpointAck>(),
    };
    if (this.#renewal.isDueAfter(1, this.#pending.size))
      [this.#pending, this.#waiting] = [new Map(this.#pending), new Set(this.#waiting)];
    this.#pending.set(jobId, pending);
    this.#waiting.add(pending);
    return pending.promise;
  }

  pendingOf(attempt: Attempt): Promise<CheckpointAck> | undefined {
    const pending = this.#pending.get(attempt.job.jobId);
    return pending?.attempt === attempt ? pending.promise : undefined;
  }

  /** The next message; undefined when all are sent. */
  take(): Checkpoints | undefined {
    const checkpoints: Checkpoint[] = [];
    let bytes = 0;
    for (const pending of this.#waiting) {
      for (const { record, request } of pending.checkpoint.records)
        bytes += (request ?? record?.output)?.length ?? 0;
      if (
        checkpoints.length === OUTCOME_BATCH_MAX ||
        (checkpoints.length > 0 && bytes > OUTCOME_BATCH_BYTES_MAX)
      )
        break;
      this.#waiting.delete(pending);
      checkpoints.push(pending.checkpoint);
    }
    const wakeUp = this.#wakeUps.pop();
    return checkpoints.length === 0 && wakeUp === undefined ? undefined : { checkpoints, wakeUp };
  }

  acknowledge(acks: readonly CheckpointAck[]): void {
    for (const ack of acks) {
      const pending = this.#pending.get(ack.jobId);
      if (pending?.checkpoint.attempt !== ack.attempt) continue;
      if (!ack.isStale) pending.resolve(ack);
      this.#drop(pending);
    }
  }

  /**
   * Call it for each new stream, so that unacknowledged checkpoints are sent again. Those of attempts that have ended are rejected.
   *
   * @param isOver the worker has stopped, so all checkpoints are rejected
   */
  restart(isOver = false): void {
    for (const pending of this.#pending.values()) {
      if (isOver || pending.attempt.phase !== "running") this.#drop(pending);
      else this.#waiting.add(pending);
    }
  }

  #drop(pending: Pending | undefined): void {
    if (pending === undefined) return;
    this.#pending.delete(pending.checkpoint.jobId);
    this.#waiting.delete(pending);
    pending.reject(STALE);
  }
}

const STALE = new LeaseLost("this worker no longer runs the function");
