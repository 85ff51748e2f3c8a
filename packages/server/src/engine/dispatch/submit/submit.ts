/** Accepts submitted jobs, and writes them in batches. */
import { setImmediate } from "node:timers/promises";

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
import { valuesOwn, refersToValues } from "../../store/value-owner.ts";
import { requireValues } from "../require-values.ts";
import type { Effects } from "../../transactions/effects.ts";
import { enqueueAgain } from "../../transactions/enqueue-keyed.ts";
import { enqueueLimited, enqueuePlain } from "../../transactions/enqueue.ts";
import type { Workers } from "../workers/workers.ts";
import { effectsOf, type Placement } from "./place.ts";
import { requireOrder } from "./require-order.ts";
import {
  receiptsOf,
  type Caller,
  type CheckedJob,
  type SubmitCall,
  type SubmitCheck,
} from "./submit-check.ts";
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
        isEager: true,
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

  /** Accepts 1 to BULK_JOBS_MAX jobs, all or none. @param id for a lone job @see Operations.submit */
  submit(
    scope: Scope,
    specs: readonly JobSpec[],
    unread: readonly BadJob[] = [],
    requestId?: RequestId,
    id?: string,
  ): Promise<readonly SubmitResult[]> {
    const { db, check } = this.#options;
    return withDeadline(async (caller) => {
      const checked = await check.admit(scope.namespaceId, specs, unread);
      const jobs =
        id === undefined || checked.length > 1 ? checked : checked.map((job) => ({ ...job, id }));
      requireOrder(specs, jobs);
      if (refersToValues(jobs)) {
        await requireValues(
          db,
          scope,
          jobs.map(({ input }) => input),
        );
        await withRetry(db, async () => valuesOwn(db, jobs));
      }
      return add(this.#wayOf(jobs), { jobs, caller, callerTasks: scope.caller.tasks, requestId });
    });
  }

  /** @returns undefined unless all are good, need no lookup, and can neither refuse nor delay each other */
  admitGroup(namespaceId: number, specs: readonly JobSpec[]): readonly CheckedJob[] | undefined {
    const jobs = this.#options.check.admitNow(namespaceId, specs);
    if (jobs === undefined || jobs.some(canConflict) || refersToValues(jobs)) return undefined;
    return jobs.every(isLimited) || !jobs.some(isLimited) ? jobs : undefined;
  }

  /** @param jobs from {@link admitGroup} */
  async submitGroup(
    jobs: readonly CheckedJob[],
    requestId?: RequestId,
  ): Promise<readonly SubmitResult[]> {
    await this.#pace.roomFor(jobs);
    const { singles } = this.#batchersOf(jobs);
    return withDeadline((caller) => add(singles, { jobs, caller, requestId }));
  }

  /** Waits until everything accepted is written. */
  async idle(): Promise<void> {
    const ways = [...Object.values(this.#plain), ...Object.values(this.#limited), this.#keyed];
    await Promise.all(ways.map((way) => way.idle()));
  }

  #wayOf(jobs: readonly CheckedJob[]): Way {
    if (jobs.some(canConflict)) return this.#keyed;
    const { singles, bulks } = this.#batchersOf(jobs);
    return jobs.length < PACED_JOBS_MIN ? singles : bulks;
  }

  #batchersOf(jobs: readonly CheckedJob[]): Batchers {
    return jobs.some(isLimited) ? this.#limited : this.#plain;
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
    const { db, placement, announce, onError } = this.#options;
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
      else if (this.#pace.answersFirst(jobs))
        setImmediate(states).then(placed.deliver).catch(onError);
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

type Way = Batcher<SubmitCall> | KeyedSubmissions;

function add(
  way: Way,
  call: Omit<SubmitCall, "resolve" | "reject">,
): Promise<readonly SubmitResult[]> {
  const bytes = call.jobs.reduce((sum, { input }) => sum + input.length, 0);
  return new Promise((resolve, reject) => {
    way.add({ resolve, reject, ...call }, call.jobs.length, bytes);
  });
}

/** The time to make new lanes and to wait for other batches counts too: each may take as long by itself. */
async function withDeadline<Result>(work: (caller: Caller) => Promise<Result>): Promise<Result> {
  const caller = { hasLeft: false };
  try {
    return await withinMs(work(caller), DATABASE_WAIT_MS_MAX);
  } finally {
    caller.hasLeft = true;
  }
}

function isLimited({ lane }: CheckedJob): boolean {
  return lane.isLimited;
}

function canConflict(job: CheckedJob): boolean {
  return job.keyed !== undefined || (isLimited(job) && job.extra?.caps !== undefined);
}
