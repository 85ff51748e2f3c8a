/**
 * The way in of jobs with idempotency, unique or debounce keys, or with limits that do not let them wait, which may be in each other's way: one statement at a time, so
 * that calls of this server with the same key take turns.
 */
import { Batcher, type BatcherBounds } from "../../../base/batcher.ts";
import { AppError, refuseBadJobs } from "../../../base/errors.ts";
import type { Database } from "../../../db/db.ts";
import { isolateCalls } from "../../../db/isolate.ts";
import { withRetry } from "../../../db/retry.ts";
import type { SubmitResult } from "../../domain/job-spec.ts";
import { debounceKeyOf, fingerprintOf } from "../../domain/new-job.ts";
import type { Receipt } from "../../store/jobs/receipt.ts";
import { mergeEffects, NO_EFFECTS, type Effects } from "../../transactions/effects.ts";
import {
  enqueueKeyed,
  isRefusal,
  type EnqueueItem,
  type EnqueueResult,
  type KeyedResults,
} from "../../transactions/enqueue-keyed.ts";
import { effectsOf } from "./place.ts";
import { receiptsOf, type CheckedJob, type SubmitCall } from "./submit-check.ts";

export interface KeyedSubmissionsOptions {
  readonly db: Database;
  readonly bounds: BatcherBounds;
  readonly idempotencyMs: number;
  readonly announce: (effects: Effects) => void;
  readonly onError: (error: unknown) => void;
}

export class KeyedSubmissions {
  readonly #options: KeyedSubmissionsOptions;
  readonly #singles: Batcher<SubmitCall>;
  readonly #bulks: Batcher<SubmitCall>;

  constructor(options: KeyedSubmissionsOptions) {
    this.#options = options;
    const { bounds, onError } = options;
    this.#singles = new Batcher({
      ...bounds,
      writesMax: 1,
      write: (calls) => this.#writeSingles(calls),
      onError,
    });
    // Apart from the single ones, which would wait for seconds behind a large one.
    this.#bulks = new Batcher({
      ...bounds,
      writesMax: 1,
      write: (calls) => this.#writeBulks(calls),
      onError,
    });
  }

  /** Adds a call to the next statement. @throws AppError resource_exhausted */
  add(call: SubmitCall, rows: number, bytes: number): void {
    (call.jobs.length > 1 ? this.#bulks : this.#singles).add(call, rows, bytes);
  }

  async idle(): Promise<void> {
    await Promise.all([this.#singles.idle(), this.#bulks.idle()]);
  }

  /** Single jobs with keys share a transaction; calls with the same key take turns. */
  async #writeSingles(calls: readonly SubmitCall[]): Promise<void> {
    for (const own of Map.groupBy(calls, ({ jobs }) => jobs[0]?.lane.namespaceId).values()) {
      await this.#writeSinglesOfNamespace(own);
    }
  }

  async #writeSinglesOfNamespace(calls: readonly SubmitCall[]): Promise<void> {
    let rest = calls;
    while (rest.length > 0) {
      const keys = new Set<string>();
      const now: SubmitCall[] = [];
      const later: SubmitCall[] = [];
      for (const call of rest) {
        const spec = call.jobs[0]?.keyed;
        const own = [
          `i${spec?.idempotencyKey ?? ""}`,
          `u${spec?.uniqueKey ?? ""}`,
          `d${debounceKeyOf(spec ?? {}) ?? ""}`,
        ].filter((key) => key.length > 1);
        (own.some((key) => keys.has(key)) ? later : now).push(call);
        for (const key of own) keys.add(key);
      }
      await this.#writeDistinct(now);
      rest = later;
    }
  }

  #writeDistinct(batch: readonly SubmitCall[]): Promise<void> {
    const calls = batch.filter((call) => call.caller?.hasLeft !== true);
    return isolateCalls(calls, (some) => this.#insertDistinct(some));
  }

  /** @returns what answers the calls */
  async #insertDistinct(calls: readonly SubmitCall[]): Promise<() => void> {
    const jobs = calls.flatMap((call) => call.jobs);
    const { results, effects } = await this.#enqueue(calls, false);
    return () => {
      this.#options.announce(mergeEffects([effectsOf(jobs, results.map(stateOf)), effects]));
      calls.forEach((call, index) => {
        const [job] = call.jobs;
        const result = results[index];
        if (job === undefined || result === undefined) throw new Error("a keyed call has one job");
        if (isRefusal(result)) call.reject(refusal(job, result));
        else call.resolve([toSubmitResult(job, result)]);
      });
    };
  }

  /** Each is a transaction of its own, since each is accepted whole or not at all. */
  async #writeBulks(calls: readonly SubmitCall[]): Promise<void> {
    for (const call of calls) {
      if (call.caller?.hasLeft === true) continue;
      await this.#writeBulk(call).then(call.resolve, call.reject);
    }
  }

  async #writeBulk(call: SubmitCall): Promise<readonly SubmitResult[]> {
    const { jobs } = call;
    const { results, effects } = await this.#enqueue([call], true);
    const problems = results.flatMap((result, index) => {
      const job = jobs[index];
      if (job === undefined || !isRefusal(result)) return [];
      return [{ index, error: refusal(job, result) }];
    });
    refuseBadJobs(problems, jobs.length);
    this.#options.announce(mergeEffects([effectsOf(jobs, results.map(stateOf)), effects]));
    return jobs.map((job, index) => toSubmitResult(job, results[index]));
  }

  /** @param calls of one namespace */
  async #enqueue(calls: readonly SubmitCall[], isAllOrNone: boolean): Promise<KeyedResults> {
    const first = calls[0]?.jobs[0];
    if (first === undefined) return { results: [], effects: NO_EFFECTS };
    const { namespaceId } = first.lane;
    const items = calls.flatMap((call) => call.jobs.map((job) => toItem(job, call)));
    const { db, idempotencyMs: keepMs } = this.#options;
    return withRetry(db, (isRepeat) =>
      enqueueKeyed(db, namespaceId, items, {
        keepMs,
        isAllOrNone,
        isRepeat,
        receiptsOf: (results) => acceptedReceipts(calls, results),
      }),
    );
  }
}

/** @param results of the jobs of all calls, in order */
function acceptedReceipts(
  calls: readonly SubmitCall[],
  results: readonly EnqueueResult[],
): readonly Receipt[] {
  let end = 0;
  return calls.flatMap((call) => {
    const own = results.slice(end, (end += call.jobs.length));
    if (own.some(isRefusal)) return [];
    const answers = call.jobs.map((job, index) => toSubmitResult(job, own[index]));
    return receiptsOf(
      call,
      answers.map(({ jobId, isDuplicate }) => ({ id: jobId, isDuplicate })),
    );
  });
}

function stateOf(result: EnqueueResult): string | undefined {
  return result.kind === "accepted" ? result.state : undefined;
}

function toSubmitResult(job: CheckedJob, result: EnqueueResult | undefined): SubmitResult {
  return result?.kind === "duplicate"
    ? { jobId: result.jobId, isDuplicate: true, state: result.state ?? "queued" }
    : {
        jobId: job.id,
        isDuplicate: false,
        state: result?.kind === "accepted" ? result.state : "queued",
      };
}

function refusal(job: CheckedJob, result: EnqueueResult): AppError {
  if (result.kind === "limit_reached") {
    return new AppError(
      "job_limit_reached",
      `${result.message} Try again later, or raise the limit: baton limits set <name> <count>`,
    );
  }
  const jobId = "jobId" in result ? result.jobId : undefined;
  const holder = jobId === undefined ? "another job" : `job ${jobId}`;
  const details = jobId === undefined ? {} : { jobId };
  return result.kind === "idempotency_conflict"
    ? new AppError(
        "idempotency_conflict",
        `The idempotency key ${JSON.stringify(job.keyed?.idempotencyKey)} belongs to ${holder}, which was submitted with ` +
          "another task, input or options. This call has had no effect. Check whether that job already does this work.",
        details,
      )
    : new AppError(
        "unique_conflict",
        `The unique key ${JSON.stringify(job.keyed?.uniqueKey)} is held by ${jobId === undefined ? holder : `unfinished ${holder}`}.`,
        details,
      );
}

function toItem(job: CheckedJob, { callerTasks }: SubmitCall): EnqueueItem {
  const { keyed, extra, lane } = job;
  const debounceKey = keyed && debounceKeyOf(keyed);
  // A replacement leaves no job with its id. This key, which no caller can give, tells a repeated write that it was committed.
  const key = keyed?.idempotencyKey ?? (debounceKey === undefined ? undefined : `\n${job.id}`);
  const isMarked = callerTasks !== undefined && extra?.uniqueKey !== undefined;
  return {
    job: isMarked
      ? {
          ...job,
          extra: { ...extra, options: { ...extra.options, callerTasks: [...callerTasks] } },
        }
      : job,
    task: lane.task,
    callerTasks,
    idempotency:
      keyed === undefined || key === undefined ? undefined : { key, ...fingerprintOf(keyed) },
    debounce:
      keyed?.debounce && debounceKey !== undefined
        ? { ...keyed.debounce, key: debounceKey }
        : undefined,
    onConflict: keyed?.onConflict === "reject" ? "reject" : "return_existing",
  };
}
