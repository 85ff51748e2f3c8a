/**
 * Lets concurrent calls that each start one run share a transaction. Calls that arrive while the batches are being written go into the next
 * batch. A batch that fails is halved, so that one bad run does not fail the other callers.
 */
import { isolateCalls } from "../../../db/isolate.ts";
import { Batcher, type BatcherOptions } from "../../../base/batcher.ts";
import { AppError } from "../../../base/errors.ts";
import {
  BATCH_BYTES_MAX,
  INTAKE_PENDING_BYTES_MAX,
  INTAKE_PENDING_MAX,
  RUN_BATCH_MAX,
} from "../../../base/limits.ts";
import type { Database } from "../../../db/db.ts";
import { withRetry } from "../../../db/retry.ts";
import type { Effects } from "../../../engine/jobs/transactions/effects.ts";
import type { StartedRun } from "../../runs/domain/run-view.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import { startSingleRuns, type SingleStart } from "../transactions/start-keyed-runs.ts";

export interface RunBatchOptions {
  readonly db: Database;
  readonly runs: RunDependencies;
  readonly announce: (effects: Effects) => void;
  readonly onError: (error: unknown) => void;
}

interface StartCall extends SingleStart {
  readonly resolve: (started: StartedRun | undefined) => void;
  readonly reject: (error: unknown) => void;
}

export class RunStarts {
  readonly #options: RunBatchOptions;
  /** For a lone start, whose caller should not wait for the delivery of the first job. */
  readonly #answeringFirst: RunDependencies;
  readonly #plain: Batcher<StartCall>;
  /**
   * Starts with idempotency keys have their own batches: a key can wait for another transaction, which would delay the starts without keys.
   */
  readonly #keyed: Batcher<StartCall>;
  #bulk: Promise<unknown> = Promise.resolve();

  constructor(options: RunBatchOptions) {
    this.#options = options;
    const { runs } = options;
    this.#answeringFirst = {
      ...runs,
      insertJobs: (tx, jobs) => runs.insertJobs(tx, jobs, { answersFirst: true }),
    };
    const batches: BatcherOptions<StartCall> = {
      write: (calls) => this.#write(calls),
      writesMax: 2,
      batchRowsMax: RUN_BATCH_MAX,
      batchBytesMax: BATCH_BYTES_MAX,
      pendingRowsMax: INTAKE_PENDING_MAX,
      pendingBytesMax: INTAKE_PENDING_BYTES_MAX,
      what: "runs",
      onError: options.onError,
    };
    this.#plain = new Batcher(batches);
    this.#keyed = new Batcher(batches);
  }

  /**
   * Starts a run for which `isBatchable` is true. Resolves when the run is durable.
   *
   * @returns undefined if its presumed version is not the latest: nothing has started
   * @throws AppError idempotency_conflict, resource_exhausted, unavailable
   */
  add({ start, keys, requestId, isPresumed }: SingleStart): Promise<StartedRun | undefined> {
    const batcher = keys.idempotency === undefined ? this.#plain : this.#keyed;
    return new Promise((resolve, reject) => {
      batcher.add({ start, keys, requestId, isPresumed, resolve, reject }, 1, start.input.length);
    });
  }

  /**
   * Starts bulks of runs with limits one at a time. Together they would wait for each other's locks, and each would occupy a connection.
   */
  afterOthers<Result>(start: () => Promise<Result>): Promise<Result> {
    const starting = this.#bulk.then(start);
    this.#bulk = starting.catch(() => undefined);
    return starting;
  }

  /** Waits until everything accepted is written. */
  async idle(): Promise<void> {
    await Promise.all([this.#plain.idle(), this.#keyed.idle()]);
  }

  #write(batch: readonly StartCall[]): Promise<void> {
    const { db, announce } = this.#options;
    const runs = batch.length === 1 ? this.#answeringFirst : this.#options.runs;
    // A try whose response was lost may have committed. Every later try must look for its runs first, also the tries for the halves of the
    // batch. Otherwise a caller could get an error for a run that has started.
    let wasRepeated = false;
    return isolateCalls(batch, async (calls) => {
      const { answers, effects } = await withRetry(db, (isRepeat) =>
        startSingleRuns(db, runs, calls, (wasRepeated ||= isRepeat)),
      );
      return () => {
        announce(effects);
        for (const call of calls) {
          const answer = answers.get(call);
          if (answer instanceof AppError) call.reject(answer);
          else call.resolve(answer);
        }
      };
    });
  }
}
