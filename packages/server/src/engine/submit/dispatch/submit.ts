/**
 * Accepts the submits of callers, and gathers concurrent calls into batches that share one commit. No timer fills a batch: it has the
 * calls that arrived while the previous write ran (ADR 4).
 *
 * A call is accepted whole or not at all, and is answered only after the commit. If a batch fails, it is halved until the bad call is
 * alone, so that the others succeed. If the response of the database is lost, the write is repeated with the same job ids, and the
 * admission finds out whether the first try was committed (transactions/repeats.ts).
 *
 * Only the operations `submit` and `submitGroup` come here. Besides the APIs, outboxes, webhooks and brokers call them. App events,
 * schedules and runs insert their jobs in their own transactions, through start-jobs.ts.
 */
import { BatchMeasure } from "../../../base/batch-measure.ts";
import { Batcher, type BatcherBounds } from "../../../base/batcher.ts";
import { AppError, refuseBadJobs, type BadJob } from "../../../base/errors.ts";
import { inRounds } from "./in-rounds.ts";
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
import type { JobSpec, SubmitResult } from "../../jobs/domain/job-spec.ts";
import { valuesOwn, refersToValues } from "../../jobs/store/value-owner.ts";
import { requireValues } from "../../jobs/dispatch/require-values.ts";
import type { Receipt } from "../../jobs/store/receipt.ts";
import { inOwnCommit } from "../transactions/admit-jobs.ts";
import { isAdmissionRefusal, type AdmissionVerdict } from "../transactions/candidate.ts";
import type { Workers } from "../../workers/dispatch/workers.ts";
import { answerOf, candidateOf, keysOf } from "./answers.ts";
import type { JobStarter } from "./start-jobs.ts";
import { requireOrder } from "./require-order.ts";
import type { Caller, CheckedJob, SubmitCall, SubmitCheck } from "./submit-check.ts";
import { SubmitPace, PACE_MS_MAX, PACED_JOBS_MIN } from "./submit-pace.ts";

export interface SubmissionsOptions {
  readonly db: Database;
  readonly check: SubmitCheck;
  readonly workers: Workers;
  readonly placement: JobStarter;
  /** @default those of a server */
  readonly bounds?: BatcherBounds;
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

/** Bulks have their own batcher, because they may wait for free slots (submit-pace.ts), which must not delay small calls. */
type Batchers = Readonly<Record<"singles" | "bulks", Batcher<SubmitCall>>>;

export class Submissions {
  readonly batches = new BatchMeasure();
  readonly #options: SubmissionsOptions;
  /**
   * Calls are batched by the locks that they can wait for: none, those of permits, or those of keys. So a contended key does not delay
   * plain jobs.
   */
  readonly #batchers: Readonly<Record<"none" | "permits" | "keys", Batchers>>;
  readonly #pace: SubmitPace;

  constructor(options: SubmissionsOptions) {
    this.#options = options;
    const { onError, bounds = BOUNDS } = options;
    const shared = { ...bounds, measure: this.batches, onError };
    const batchers = (writesMax: number): Batchers => ({
      singles: new Batcher({
        ...shared,
        writesMax,
        isEager: true,
        write: (calls) => this.#write(calls),
      }),
      bulks: new Batcher({ ...shared, writesMax: 1, write: (calls) => this.#writeBulks(calls) }),
    });
    // Calls with keys are written one batch at a time. With two concurrent writes, an earlier debounced call could commit last, and its
    // input would win. Small calls and bulks have separate batchers, so this order holds only within each of the two.
    this.#batchers = { none: batchers(2), permits: batchers(2), keys: batchers(1) };
    this.#pace = new SubmitPace(options);
  }

  /**
   * Accepts 1 to BULK_JOBS_MAX jobs, all or none. See the operation `submit` in changes/operations/job-changes.ts.
   *
   * @param id the id for a lone job, if its outbox entry has chosen one
   */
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
        // The jobs own their stored values before they are inserted, so that no value is deleted in between.
        await withRetry(db, async () => valuesOwn(db, jobs));
      }
      const { singles, bulks } = this.#batchersOf(jobs);
      const call = { jobs, caller, callerTasks: scope.caller.tasks, requestId };
      return add(jobs.length < PACED_JOBS_MIN ? singles : bulks, call);
    });
  }

  /**
   * Checks the jobs of a group, which are separate submits that the SDK has sent as one call (ADR 21).
   *
   * @returns undefined if the submits must be sent one by one: a job is bad or needs a lookup, a limit could refuse one, a key is
   *   repeated, or jobs without limits would wait for the locks of limited ones
   */
  checkGroup(namespaceId: number, specs: readonly JobSpec[]): readonly CheckedJob[] | undefined {
    const jobs = this.#options.check.admitNow(namespaceId, specs);
    if (jobs === undefined || jobs.some(isCapped) || refersToValues(jobs)) return undefined;
    const keys = jobs.flatMap(keysOf);
    if (new Set(keys).size < keys.length) return undefined;
    return jobs.every(isLimited) || !jobs.some(isLimited) ? jobs : undefined;
  }

  /** @param jobs from {@link checkGroup} */
  async submitGroup(
    { caller: { tasks: callerTasks } }: Scope,
    jobs: readonly CheckedJob[],
    requestId?: RequestId,
  ): Promise<readonly SubmitResult[]> {
    await this.#pace.roomFor(jobs);
    const { singles } = this.#batchersOf(jobs);
    return withDeadline((caller) => add(singles, { jobs, caller, callerTasks, requestId }));
  }

  /** Waits until everything accepted is written. */
  async idle(): Promise<void> {
    const all = Object.values(this.#batchers).flatMap(({ singles, bulks }) => [singles, bulks]);
    await Promise.all(all.map((batcher) => batcher.idle()));
  }

  #batchersOf(jobs: readonly CheckedJob[]): Batchers {
    const { none, permits, keys } = this.#batchers;
    if (jobs.some((job) => isKeyed(job) || isCapped(job))) return keys;
    return jobs.some(isLimited) ? permits : none;
  }

  /** Writes bulks in chunks of whole calls, each as large as the free slots allow. See submit-pace.ts. */
  async #writeBulks(calls: readonly SubmitCall[]): Promise<void> {
    const deadlineMs = this.#options.now() + PACE_MS_MAX;
    let rest = calls;
    while (rest.length > 0) {
      const chunk = await this.#pace.nextPart(rest, deadlineMs);
      rest = rest.slice(chunk.length);
      await this.#write(chunk);
    }
  }

  async #write(batch: readonly SubmitCall[]): Promise<void> {
    for (const round of roundsOf(batch)) {
      const calls = round.filter((call) => call.caller?.hasLeft !== true);
      // A try can lose its response, and the next try can fail, so that the batch is halved. The halves share this object, so they know
      // that they are repeats. Otherwise a job that the first try has committed would fail its call on the primary key, or, if it has
      // finished meanwhile, be inserted and run again.
      const doubt: Doubt = {};
      await isolateCalls(calls, (some) => this.#admit(some, doubt));
      // When the lost try failed, its workers were compared with the table (`Workers.unreserve`). This second comparison matters only if
      // that try committed later still. Its jobs are then leased to workers that never got them, and the repeat does not deliver them. It
      // only saves a delay: `Workers.pollOnce` would find those jobs later.
      for (const id of doubt.workerIds ?? []) this.#options.workers.reconcile(id);
    }
  }

  /**
   * Admits the jobs of calls in one commit.
   *
   * @returns a function that answers the calls. It is separate, so that an error in it cannot cause a second write
   */
  async #admit(calls: readonly SubmitCall[], doubt: Doubt): Promise<() => void> {
    const { db, placement } = this.#options;
    const candidates = calls.flatMap(({ jobs, callerTasks }) =>
      jobs.map((job) => candidateOf(job, callerTasks)),
    );
    const answersFirst = calls.length === 1 && this.#pace.answersFirst(calls[0]?.jobs ?? []);
    const receiptsOf = (all: readonly AdmissionVerdict[]): readonly Receipt[] =>
      byCall(calls, all, receiptsOfCall).flat();
    const verdicts = await withRetry(db, (isRetry) => {
      // `isRetry` also follows a deadlock, which has committed nothing. Treating that as a repeat only costs statements and the jobs'
      // slots.
      if (isRetry) doubt.workerIds ??= new Set(candidates.flatMap(({ job }) => job.workerId ?? []));
      const isRepeat = doubt.workerIds !== undefined;
      return inOwnCommit(db, candidates, isRepeat, (tx) =>
        placement.admit(tx, candidates, { source: "call", isRepeat, receiptsOf, answersFirst }),
      );
    });
    return () =>
      byCall(calls, verdicts(), (call, own) => {
        const { results, problems } = answersOf(call, own);
        if (problems.length === 0) call.resolve(results);
        else call.reject(problems[0]?.error);
      });
  }
}

/** `workerIds` is set once a try has failed that may have committed. It has the workers to which that try leased jobs. */
interface Doubt {
  workerIds?: ReadonlySet<number>;
}

/**
 * Splits a batch into rounds, each of which is one admission. An admission with keys needs a single namespace, and each key in at most one
 * call. Calls with the same key keep their order.
 */
function roundsOf(calls: readonly SubmitCall[]): readonly (readonly SubmitCall[])[] {
  if (calls.length === 1 || !calls.some(({ jobs }) => jobs.some(isKeyed))) return [calls];
  const byNamespace = Map.groupBy(calls, ({ jobs }) => jobs[0]?.lane.namespaceId);
  return [...byNamespace.values()].flatMap((own) =>
    inRounds(own, ({ jobs }) => jobs.flatMap(keysOf)),
  );
}

/** @param verdicts of the jobs of all calls, in order */
function byCall<Result>(
  calls: readonly SubmitCall[],
  verdicts: readonly AdmissionVerdict[],
  take: (call: SubmitCall, own: readonly AdmissionVerdict[]) => Result,
): readonly Result[] {
  let end = 0;
  return calls.map((call) => take(call, verdicts.slice(end, (end += call.jobs.length))));
}

function answersOf(
  { jobs }: SubmitCall,
  verdicts: readonly AdmissionVerdict[],
): { readonly results: readonly SubmitResult[]; readonly problems: readonly BadJob[] } {
  const results: SubmitResult[] = [];
  const problems: BadJob[] = [];
  jobs.forEach((job, index) => {
    const answer = answerOf(job, verdicts[index]);
    if (answer instanceof AppError) problems.push({ index, error: answer });
    else results.push(answer);
  });
  return { results, problems };
}

/**
 * The receipt of a call, if it has a request id and was accepted. It runs before the commit.
 *
 * @throws AppError bulk_rejected if some of several jobs were refused. That rolls back the call's other jobs, and the other calls of the
 *   batch are then written without it
 */
function receiptsOfCall(
  call: SubmitCall,
  verdicts: readonly AdmissionVerdict[],
): readonly Receipt[] {
  const { jobs, requestId } = call;
  const isRefused = verdicts.some(isAdmissionRefusal);
  if (isRefused && jobs.length > 1) refuseBadJobs(answersOf(call, verdicts).problems, jobs.length);
  if (isRefused || requestId === undefined || jobs[0] === undefined) return [];
  const items = jobs.map((job, index) => {
    const verdict = verdicts[index];
    return verdict?.kind === "duplicate" ? { id: verdict.jobId, isDuplicate: true } : job;
  });
  return [{ namespaceId: jobs[0].lane.namespaceId, requestId, items }];
}

function add(
  batcher: Batcher<SubmitCall>,
  call: Omit<SubmitCall, "resolve" | "reject">,
): Promise<readonly SubmitResult[]> {
  const bytes = call.jobs.reduce((sum, { input }) => sum + input.length, 0);
  return new Promise((resolve, reject) => {
    batcher.add({ resolve, reject, ...call }, call.jobs.length, bytes);
  });
}

/**
 * Bounds the whole submit. Creating lanes, waiting for earlier batches and the write can each take the full time, so their own limits
 * would add up.
 */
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

function isKeyed({ keyed }: CheckedJob): boolean {
  return keyed !== undefined;
}

function isCapped({ extra }: CheckedJob): boolean {
  return extra?.caps !== undefined;
}
