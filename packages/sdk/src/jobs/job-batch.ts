import { BatonError, JobFailedError } from "../base/errors.ts";
import { pause, withTimeout } from "../base/timeout.ts";
import type { ClientReader } from "../values/large-integers.ts";
import type { ExplainWait } from "./explain-wait.ts";
import { readWaitOptions, type JobHandle, type ResultOptions } from "./job-handle.ts";
import type { Job, JobCounts, JobFilter, JobState } from "./views.ts";
import { isAborted } from "./watch.ts";

/** How far the jobs of a batch are. */
export interface BatchProgress {
  /** The number of distinct jobs in the batch. Two requests that were deduplicated to one job count once. */
  readonly totalCount: number;
  /** Succeeded, dead or cancelled, including those that were deleted since. */
  readonly endedCount: number;
  /** Dead or cancelled. */
  readonly failedCount: number;
  readonly counts: Readonly<Record<JobState, number>>;
}

/** The jobs of one bulk, in order: an array of handles that can be watched as a whole. */
export interface JobBatch<Output = unknown> extends ReadonlyArray<JobHandle<Output>> {
  /** How far the jobs are now. */
  progress(): Promise<BatchProgress>;
  /**
   * Yields the progress now and after changes. The iteration stops when all jobs have ended, or without an error when the signal aborts.
   */
  watch(options?: { readonly signal?: AbortSignal | undefined }): AsyncIterable<BatchProgress>;
  /**
   * Waits until all jobs have succeeded.
   *
   * @returns what their handlers returned, in the order of the batch
   * @throws JobFailedError as soon as a job is dead or cancelled, the others go on; BatonError deadline_exceeded after
   *   `timeoutMs`; the signal's reason when it aborts
   */
  results(options?: ResultOptions): Promise<readonly Output[]>;
  /**
   * Waits until all jobs have ended, like `Promise.allSettled`.
   *
   * @returns for each job, in the order of the batch, its result as `value` or a `JobFailedError` as `reason`
   * @throws BatonError deadline_exceeded after `timeoutMs`; the signal's reason when it aborts
   */
  settled(options?: ResultOptions): Promise<readonly PromiseSettledResult<Output>[]>;
}

/** What a batch asks its client for. */
export interface BatchCalls extends Pick<ClientReader, "exact"> {
  countJobs(filter: JobFilter): Promise<JobCounts>;
  /** Like `countJobs`, but keeps retrying through a server outage. @throws the signal's reason */
  pollJobs(filter: JobFilter, signal: AbortSignal | undefined): Promise<JobCounts>;
  readonly explainWait: ExplainWait;
  /** Lists jobs with their payloads. */
  jobs<Output>(filter: JobFilter): AsyncIterable<Job<Output>>;
}

/** Polls are 100 ms to 1 s apart. After a slow poll, the pause is `REST_TIMES` as long as that poll took, to spare the server. */
const LOOK_MS_MIN = 100;
const LOOK_MS_MAX = 1_000;
const REST_TIMES = 10;
/** Caps the pause after a slow poll, which may have been slow only because it waited through an outage. */
const REST_MS_MAX = 5_000;
/** Jobs whose results are read together. */
const RESULTS_PER_CALL = 500;

/** @see JobBatch */
export class SubmittedBatch<Output> extends Array<JobHandle<Output>> implements JobBatch<Output> {
  readonly #calls: BatchCalls;

  /** `map`, `filter` and the like make plain arrays. */
  static override get [Symbol.species](): ArrayConstructor {
    return Array;
  }

  constructor(calls: BatchCalls, handles: readonly JobHandle<Output>[]) {
    super(...handles);
    this.#calls = calls;
  }

  async progress(): Promise<BatchProgress> {
    const jobIds = this.#jobIds();
    if (jobIds.length === 0) return NO_PROGRESS;
    return progressOf(jobIds.length, await this.#calls.countJobs({ jobIds }));
  }

  async *watch(
    options: { readonly signal?: AbortSignal | undefined } = {},
  ): AsyncGenerator<BatchProgress, void, undefined> {
    const { signal } = options;
    const jobIds = this.#jobIds();
    if (jobIds.length === 0) return yield NO_PROGRESS;
    let shown = "";
    let restMs = LOOK_MS_MIN;
    while (!isAborted(signal)) {
      const startedAt = performance.now();
      const counts = await this.#calls.pollJobs({ jobIds }, signal).catch((error: unknown) => {
        if (!isAborted(signal)) throw error;
      });
      if (counts === undefined) return;
      const progress = progressOf(jobIds.length, counts);
      const text = JSON.stringify(progress.counts);
      if (text !== shown) yield progress;
      if (progress.endedCount >= progress.totalCount) return;
      restMs = text === shown ? Math.min(restMs * 2, LOOK_MS_MAX) : LOOK_MS_MIN;
      shown = text;
      const tookMs = performance.now() - startedAt;
      await pause(Math.max(restMs, Math.min(REST_TIMES * tookMs, REST_MS_MAX)), signal);
    }
  }

  async results(options: ResultOptions = {}): Promise<readonly Output[]> {
    const outcomes = await this.#wait(options, async ({ failedCount }) => {
      if (failedCount > 0) throw await this.#failure();
    });
    return outcomes.map((outcome) => {
      if (outcome.status === "fulfilled") return outcome.value;
      throw outcome.reason;
    });
  }

  settled(options: ResultOptions = {}): Promise<readonly PromiseSettledResult<Output>[]> {
    return this.#wait(options, async () => undefined);
  }

  async #wait(
    given: ResultOptions,
    onProgress: (progress: BatchProgress) => Promise<void>,
  ): Promise<readonly PromiseSettledResult<Output>[]> {
    const options = readWaitOptions(given);
    const stopExplaining = this.#calls.explainWait("job", () => this.#firstQueued());
    const outcomes = await withTimeout(options, async (signal) => {
      while (!isAborted(signal)) {
        for await (const progress of this.watch({ signal })) await onProgress(progress);
        const read = isAborted(signal) ? undefined : await this.#read();
        if (read !== undefined) return read;
        await pause(LOOK_MS_MIN, signal);
      }
      return undefined;
    }).finally(stopExplaining);
    if (outcomes !== undefined) return outcomes;
    const { timeoutMs } = options;
    throw new BatonError(
      "deadline_exceeded",
      `the ${this.length} jobs of the batch have not ended within ${timeoutMs} ms; they continue`,
      { timeoutMs },
    );
  }

  async #firstQueued(): Promise<readonly string[]> {
    for await (const { id } of this.#calls.jobs({ jobIds: this.#jobIds(), states: ["queued"] }))
      return [id];
    return [];
  }

  async #failure(): Promise<Error> {
    const jobIds = this.#jobIds();
    for await (const job of this.#calls.jobs({ jobIds, states: ["dead", "cancelled"] })) {
      return new JobFailedError(job);
    }
    return new BatonError("job_failed", "a job of the batch had failed and was redriven since");
  }

  /** @returns undefined if a job was redriven meanwhile */
  async #read(): Promise<readonly PromiseSettledResult<Output>[] | undefined> {
    const jobIds = this.#jobIds();
    const outcomes = new Map<string, PromiseSettledResult<Output>>();
    for (let from = 0; from < jobIds.length; from += RESULTS_PER_CALL) {
      const some = jobIds.slice(from, from + RESULTS_PER_CALL);
      for await (const job of this.#calls.jobs<Output>({ jobIds: some })) {
        if (job.state === "dead" || job.state === "cancelled")
          outcomes.set(job.id, { status: "rejected", reason: new JobFailedError(job) });
        else if (job.state !== "succeeded") return undefined;
        else if (job.result !== undefined)
          outcomes.set(job.id, this.#outcomeOf(job.id, job.result));
      }
    }
    return this.map(
      ({ id }) =>
        outcomes.get(id) ?? {
          status: "rejected",
          reason: new BatonError("job_not_found", `the result of job ${id} has been deleted`),
        },
    );
  }

  /** A result that the client cannot give must not hide the results of the other jobs. */
  #outcomeOf(id: string, result: Output): PromiseSettledResult<Output> {
    try {
      return { status: "fulfilled", value: this.#calls.exact(`job ${id}: result`, result) };
    } catch (reason) {
      return { status: "rejected", reason };
    }
  }

  #jobIds(): readonly string[] {
    return [...new Set(this.map(({ id }) => id))];
  }
}

const NO_PROGRESS: BatchProgress = {
  totalCount: 0,
  endedCount: 0,
  failedCount: 0,
  counts: { waiting: 0, scheduled: 0, queued: 0, running: 0, succeeded: 0, dead: 0, cancelled: 0 },
};

function progressOf(totalCount: number, { counts }: JobCounts): BatchProgress {
  const failedCount = counts.dead + counts.cancelled;
  // A job that is in no count has ended and was deleted. Waiting for its end would never return.
  const liveCount = counts.waiting + counts.scheduled + counts.queued + counts.running;
  return { totalCount, endedCount: totalCount - liveCount, failedCount, counts };
}
