/** Accepts submitted jobs, and writes them in batches. */
import { BatchMeasure } from "../../../base/batch-measure.ts";
import { Batcher, type BatcherBounds } from "../../../base/batcher.ts";
import type { BadJob } from "../../../base/errors.ts";
import type { RequestId } from "../../../base/job-id.ts";
import {
  BATCH_BYTES_MAX,
  DATABASE_WAIT_MS_MAX,
  INTAKE_BATCH_MAX,
  INTAKE_PENDING_BYTES_MAX,
  INTAKE_PENDING_MAX,
} from "../../../base/limits.ts";
import type { Scope } from "../../../base/scope.ts";
import type { Database } from "../../../db/db.ts";
import { isolateCalls } from "../../../db/isolate.ts";
import { withinMs, withRetry } from "../../../db/retry.ts";
import type { JobSpec, SubmitResult } from "../../domain/job-spec.ts";
import { hasKey } from "../../domain/new-job.ts";
import { valuesOwn, refersToValues } from "../../store/value-owner.ts";
import { requireValues } from "../require-values.ts";
import type { Effects } from "../../transactions/effects.ts";
import { enqueueAgain } from "../../transactions/enqueue-keyed.ts";
import { enqueuePlain } from "../../transactions/enqueue.ts";
import { enqueueLimited } from "../../transactions/permits.ts";
import type { Workers } from "../workers/workers.ts";
import { effectsOf, type Placement } from "./place.ts";
import { receiptsOf, type CheckedJob, type SubmitCall, type SubmitCheck } from "./submit-check.ts";
import { KeyedSubmissions } from "./submit-keyed.ts";
import { SubmitPace, PACE_MS_MAX, PACED_JOBS_MIN } from "./submit-pace.ts";

export interface SubmissionsOptions {
  readonly db: Database;
  readonly check: SubmitCheck;
  readonly workers: Workers;
  readonly placement: Placement;
  readonly idempotencyMs: number;
  readonly announce: (effects: Effects) => void;
  readonly now: () => number;
  readonly onError: (error: unknown) => void;
}

const BOUNDS: BatcherBounds = {
  batchRowsMax: INTAKE_BATCH_MAX,
  batchBytesMax: BATCH_BYTES_MAX,
  pendingRowsMax: INTAKE_PENDING_MAX,
  pendingBytesMax: INTAKE_PENDING_BYTES_MAX,
  what: "jobs",
};

/** Bulks are apart, because they may wait a moment for free slots. */
type Batchers = Readonly<Record<"singles" | "bulks", Batcher<SubmitCall>>>;

export class Submissions {
  readonly batches = new BatchMeasure();
  readonly #options: SubmissionsOptions;
  readonly #plain: Batchers;
  /** Jobs with limits, apart: they may have to wait for each other's permits. */
  readonly #limited: Batchers;
  readonly #keyed: KeyedSubmissions;
  readonly #pace: SubmitPace;

  constructor(options: SubmissionsOptions) {
    this.#options = options;
    const bounds = { ...BOUNDS, measure: this.batches };
    const { onError } = options;
    const batchers = (withLimits: boolean): Batchers => ({
      singles: new Batcher({
        ...bounds,
        onError,
        writesMax: 2,
        write: (calls) => this.#write(calls, withLimits),
      }),
      bulks: new Batcher({
        ...bounds,
        onError,
        writesMax: 1,
        write: (calls) => this.#writeBulks(calls, withLimits),
      }),
    });
    this.#plain = batchers(false);
    this.#limited = batchers(true);
    this.#pace = new SubmitPace(options);
    this.#keyed = new KeyedSubmissions({ ...options, bounds });
  }

  /** Accepts 1 to BULK_JOBS_MAX jobs, all or none. @see Operations.submit */
  async submit(
    scope: Scope,
    specs: readonly JobSpec[],
    unread: readonly BadJob[] = [],
    requestId?: RequestId,
  ): Promise<readonly SubmitResult[]> {
    const caller = { hasLeft: false };
    // The time to make new lanes and to wait for other batches counts too: each may take as long by itself.
    try {
      return await withinMs(
        this.#submit(scope, specs, unread, { caller, callerTasks: scope.caller.tasks, requestId }),
        DATABASE_WAIT_MS_MAX,
      );
    } finally {
      caller.hasLeft = true;
    }
  }

  /** Waits until everything accepted is written. */
  async idle(): Promise<void> {
    const ways = [...Object.values(this.#plain), ...Object.values(this.#limited), this.#keyed];
    await Promise.all(ways.map((way) => way.idle()));
  }

  async #submit(
    scope: Scope,
    specs: readonly JobSpec[],
    unread: readonly BadJob[],
    from: Pick<SubmitCall, "caller" | "callerTasks" | "requestId">,
  ): Promise<readonly SubmitResult[]> {
    const jobs = await this.#options.check.admit(scope.namespaceId, specs, unread);
    const { db } = this.#options;
    if (refersToValues(jobs)) {
      await requireValues(
        db,
        scope,
        jobs.map(({ input }) => input),
      );
      await withRetry(db, async () => valuesOwn(db, jobs));
    }
    const way = this.#wayOf(specs, jobs);
    return new Promise((resolve, reject) => {
      way.add({ jobs, ...from, resolve, reject }, jobs.length, bytesOf(specs));
    });
  }

  #wayOf(
    specs: readonly JobSpec[],
    jobs: readonly CheckedJob[],
  ): Batcher<SubmitCall> | KeyedSubmissions {
    if (specs.some(hasKey)) return this.#keyed;
    const isLimited = jobs.some(({ lane }) => lane.isLimited);
    if (isLimited && jobs.some(({ extra }) => extra?.caps !== undefined)) return this.#keyed;
    const { singles, bulks } = isLimited ? this.#limited : this.#plain;
    return specs.length < PACED_JOBS_MIN ? singles : bulks;
  }

  /** Writes bulks, in parts that find free slots where waiting for these is worth while. */
  async #writeBulks(calls: readonly SubmitCall[], withLimits: boolean): Promise<void> {
    const deadlineMs = this.#options.now() + PACE_MS_MAX;
    let rest = calls;
    while (rest.length > 0) {
      const part = await this.#pace.nextPart(rest, deadlineMs);
      rest = rest.slice(part.length);
      await this.#write(part, withLimits);
    }
  }

  #write(batch: readonly SubmitCall[], withLimits: boolean): Promise<void> {
    const calls = batch.filter((call) => call.caller?.hasLeft !== true);
    return isolateCalls(calls, (some) => this.#insert(some, withLimits));
  }

  /** @returns what delivers the jobs and answers the calls */
  async #insert(calls: readonly SubmitCall[], withLimits: boolean): Promise<() => void> {
    const { db, placement, announce } = this.#options;
    const jobs = calls.flatMap((call) => call.jobs);
    const placed = placement.reserve(jobs, withLimits);
    const receipts = calls.flatMap((call) => receiptsOf(call));
    const enqueue = withLimits ? enqueueLimited : enqueuePlain;
    let states: readonly string[];
    let wasRepeated = false;
    try {
      states = await withRetry(db, (isRepeat) => {
        wasRepeated = isRepeat;
        return (isRepeat ? enqueueAgain : enqueue)(db, placed.rows, receipts);
      });
    } catch (error) {
      placed.release();
      throw error;
    }
    return () => {
      // An earlier try may have inserted the jobs, and others may run them by now: only the table knows who has which.
      if (wasRepeated) placed.release();
      else placed.deliver(states);
      announce(effectsOf(jobs, states));
      let index = 0;
      for (const call of calls) {
        const first = index;
        index += call.jobs.length;
        call.resolve(
          call.jobs.map(({ id: jobId }, offset) => ({
            jobId,
            isDuplicate: false,
            state: states[first + offset] ?? "queued",
          })),
        );
      }
    };
  }
}

function bytesOf(specs: readonly JobSpec[]): number {
  return specs.reduce((sum, spec) => sum + spec.input.length, 0);
}
