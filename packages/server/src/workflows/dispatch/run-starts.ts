/** Starts runs in batches: those that come while a transaction is under way start with the next one. */
import { isolateCalls } from "../../db/isolate.ts";
import { Batcher } from "../../base/batcher.ts";
import {
  BATCH_BYTES_MAX,
  INTAKE_PENDING_BYTES_MAX,
  INTAKE_PENDING_MAX,
  RUN_BATCH_MAX,
} from "../../base/limits.ts";
import type { Database } from "../../db/db.ts";
import { requireReplicated } from "../../db/replication.ts";
import { withRetry } from "../../db/retry.ts";
import { receiptInsert } from "../../engine/store/jobs/receipt.ts";
import type { Effects } from "../../engine/transactions/effects.ts";
import { runsPresent } from "../store/run.ts";
import { startRuns } from "../transactions/advance-runs.ts";
import type { RunParts, RunStart } from "../transactions/run-parts.ts";

export interface RunStartsOptions {
  readonly db: Database;
  readonly runs: RunParts;
  readonly announce: (effects: Effects) => void;
  readonly onError: (error: unknown) => void;
}

interface StartCall {
  readonly start: RunStart;
  readonly requestId: string | undefined;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

export class RunStarts {
  readonly #options: RunStartsOptions;
  readonly #batcher: Batcher<StartCall>;
  #bulk: Promise<unknown> = Promise.resolve();

  constructor(options: RunStartsOptions) {
    this.#options = options;
    this.#batcher = new Batcher({
      write: (calls) => this.#write(calls),
      writesMax: 2,
      batchRowsMax: RUN_BATCH_MAX,
      batchBytesMax: BATCH_BYTES_MAX,
      pendingRowsMax: INTAKE_PENDING_MAX,
      pendingBytesMax: INTAKE_PENDING_BYTES_MAX,
      what: "runs",
      onError: options.onError,
    });
  }

  /** Resolves when the run is durable. @throws AppError resource_exhausted, unavailable */
  add(start: RunStart, requestId?: string): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#batcher.add({ start, requestId, resolve, reject }, 1, start.input.length);
    });
  }

  /** Starts bulks of runs with limits one after another: they would wait for each other's locks, and hold connections meanwhile. */
  afterOthers<Result>(start: () => Promise<Result>): Promise<Result> {
    const starting = this.#bulk.then(start);
    this.#bulk = starting.catch(() => undefined);
    return starting;
  }

  /** Waits until everything accepted is written. */
  idle(): Promise<void> {
    return this.#batcher.idle();
  }

  #write(calls: readonly StartCall[]): Promise<void> {
    return isolateCalls(calls, (some) => this.#start(some));
  }

  /** @returns what answers the calls */
  async #start(calls: readonly StartCall[]): Promise<() => void> {
    const starts = calls.map(({ start }) => start);
    const receipts = calls.flatMap(({ start, requestId }) =>
      requestId === undefined
        ? []
        : [{ namespaceId: start.namespaceId, requestId, items: [start] }],
    );
    const { db, runs, announce } = this.#options;
    const effects = await withRetry(db, (isRepeat) =>
      db.transaction(async (tx) => {
        await receiptInsert(tx, receipts, isRepeat);
        // An earlier try may have been committed though its answer was lost.
        const ids = starts.map(({ id }) => id);
        const present = isRepeat ? await runsPresent(tx, ids) : new Set<string>();
        if (present.size > 0) await requireReplicated(tx);
        return startRuns(
          tx,
          runs,
          starts.filter(({ id }) => !present.has(id)),
        );
      }),
    );
    return () => {
      announce(effects);
      for (const { resolve } of calls) resolve();
    };
  }
}
