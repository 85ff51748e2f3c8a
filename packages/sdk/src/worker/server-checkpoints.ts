/** Saves and loads the checkpoints of jobs by calls to a server. They are retried through outages for as long as their attempt runs. */
import { BatonError } from "../base/errors.ts";
import type { WorkerLogger } from "../base/logger.ts";
import { pause } from "../base/timeout.ts";
import { LeaseLost } from "../jobs/control-errors.ts";
import type { Services } from "../transport/services.ts";
import { callUnary, REPEATED, UNCERTAIN_CODES } from "../transport/unary.ts";
import { seal } from "../values/seal.ts";
import type { Attempt } from "./attempt.ts";
import type { CheckpointStore } from "./job-checkpoint.ts";

const RETRY_MS = 1_000;
/** No signal: a handler that is told to stop may still save its position. */
const CALL = { ...REPEATED, waitsForRateLimit: true };
/** A checkpoint is never stored by reference. */
const INLINE = { payloadBytesMax: Infinity, valueBytesMax: 0 };

export class ServerCheckpoints implements CheckpointStore {
  readonly #services: () => Services;
  readonly #logger: WorkerLogger;
  /** The latest call of each attempt, and its number. */
  readonly #latest = new WeakMap<Attempt, { sequence: number; done: Promise<unknown> }>();

  constructor(services: () => Services, logger: WorkerLogger) {
    this.#services = services;
    this.#logger = logger;
  }

  load(attempt: Attempt): Promise<string | undefined> {
    const { jobId, attempt: number } = attempt.job;
    return this.#inTurn(attempt, async (services) => {
      const request = { jobId, attempt: number };
      const answer = await callUnary(services, services.workers.loadJobCheckpoint, request, CALL);
      attempt.keySuffix ??= answer.keySuffix;
      return answer.checkpoint?.toString();
    });
  }

  save(attempt: Attempt, json: string): Promise<void> {
    const { jobId, attempt: number } = attempt.job;
    return this.#inTurn(attempt, async (services, sequence) => {
      const { codec } = services.connection;
      const sealing = { ...INLINE, codec, store: services.values.calls.store({}) };
      const checkpoint = Buffer.from(await seal("checkpoint", Buffer.from(json), sealing));
      const request = { jobId, attempt: number, sequence, checkpoint };
      await callUnary(services, services.workers.saveJobCheckpoint, request, CALL);
    });
  }

  #inTurn<Result>(
    attempt: Attempt,
    call: (services: Services, sequence: number) => Promise<Result>,
  ): Promise<Result> {
    const before = this.#latest.get(attempt);
    const sequence = (before?.sequence ?? 0) + 1;
    const result = Promise.resolve(before?.done).then(() =>
      this.#patiently(attempt, () => call(this.#services(), sequence)),
    );
    this.#latest.set(attempt, { sequence, done: result.catch(() => undefined) });
    return result;
  }

  async #patiently<Result>(attempt: Attempt, call: () => Promise<Result>): Promise<Result> {
    while (attempt.isRunning) {
      try {
        return await call();
      } catch (error) {
        if (!(error instanceof BatonError)) throw error;
        if (error.code === "stale_lease") break;
        if (!UNCERTAIN_CODES.has(error.code)) throw error;
        const { jobId } = attempt.job;
        this.#logger.warn(`a checkpoint waits for a server: ${error.message}`, { jobId });
        await pause(RETRY_MS, undefined);
      }
    }
    throw new LeaseLost("the attempt is over, and can no longer use the job's checkpoint");
  }
}
