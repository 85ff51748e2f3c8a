/**
 * Accepts the outcomes of attempts from workers. It frees their slots at once, decides what follows (domain/outcome.ts), and has the end
 * writer commit that. The worker gets its acknowledgement only after the commit, and keeps the outcome until then.
 *
 * Usually the session knows the attempt, and nothing is read. Otherwise the job's row decides, so that a repeated or late outcome cannot
 * end another worker's attempt.
 *
 * The server's own ends of delivered attempts come here too (`end`): after an ignored stop, or when a job cannot go to its worker. The jobs
 * of lost workers do not: see transactions/sweep.ts.
 */
import type { BatchMeasure } from "../../../base/batch-measure.ts";
import { asUnavailable, isDatabaseTrouble } from "../../../db/errors.ts";
import { withPatientRetry } from "../../../db/retry.ts";
import { isAtMostOnce } from "../../jobs/domain/at-most-once.ts";
import { attemptOptions } from "../../jobs/domain/attempt-options.ts";
import type { JobOptions } from "../../jobs/domain/check-spec.ts";
import { fenceOf, type AttemptRef } from "../../jobs/domain/job.ts";
import {
  decideOutcome,
  GIVEN_BACK,
  type EndedAttempt,
  type ReportedOutcome,
} from "../domain/outcome.ts";
import type { RetryPolicy } from "../../jobs/domain/retry.ts";
import { BLOCKED, BLOCKED_TOGETHER } from "../../lease/domain/poison-jobs.ts";
import type { HandlerReport, LimitReport } from "../../limits/domain/limit-report.ts";
import { jobRunning } from "../../lease/store/job-lease.ts";
import { ownerOf } from "../../jobs/store/owner.ts";
import { attemptExplainLoss } from "../../lease/store/poison-job.ts";
import type { StopNotice } from "../../jobs/transactions/effects.ts";
import { endedAttempt, type AttemptEnd } from "../transactions/end-jobs.ts";
import { undoLeases } from "../transactions/undo-leases.ts";
import type { JobSpans } from "../../workers/dispatch/job-spans.ts";
import type { Lane } from "../../queues/dispatch/lane.ts";
import type { Lanes } from "../../queues/dispatch/lanes.ts";
import type { LeasedAttempt, WorkerSession } from "../../workers/dispatch/worker-session.ts";
import type { Workers } from "../../workers/dispatch/workers.ts";
import { EndWriter, type EndWriterOptions } from "./end-writer.ts";

/** An outcome as a worker has reported it, or as the server reports it on the worker's behalf. */
export interface AttemptOutcome extends AttemptRef, ReportedOutcome {
  /** JSON text; only of succeeded attempts. */
  readonly result?: string | undefined;
  /** The handler did not end within its grace period, and the worker has ended the attempt without it. */
  readonly isAbandoned?: boolean | undefined;
  /** For a snooze: the job's limit keys let no other job start until the snooze ends. */
  readonly closesLimits?: boolean | undefined;
  readonly limitReport?: HandlerReport | undefined;
  /**
   * For a snooze by a polling worker: the name of the task's limit in which the job keeps a reservation until it runs again. See
   * limits/store/reservation.ts.
   */
  readonly keptLimit?: string | undefined;
  /** Set on a failed outcome if the worker's validator has refused the input, so that the handler was never called. */
  readonly isInputRefused?: boolean | undefined;
  /** From the handler's start to its end; absent when it never started. */
  readonly durationMs?: number | undefined;
}

export interface OutcomesOptions extends EndWriterOptions {
  readonly lanes: Lanes;
  readonly workers: Workers;
  readonly now: () => number;
  /** Whether clients wait for the ends of jobs at present. */
  readonly areResultsAwaited?: () => boolean;
  /** Uniform in [0, 1). */
  readonly random: () => number;
  /** Absent: nothing is traced. */
  readonly spans?: JobSpans | undefined;
}

const LINGER_MS = 10;
const UNAWAITED_LINGER_MS = 25;
/** Well below the 48 messages that the SDKs send without an acknowledgement. */
const LINGERING_MESSAGES_MAX = 20;

export class Outcomes {
  readonly #options: OutcomesOptions;
  readonly #writer: EndWriter;
  /** Outcomes that were refused since the start of this server. */
  refusedCount = 0;

  constructor(options: OutcomesOptions) {
    this.#options = options;
    this.#writer = new EndWriter(options);
  }

  get fallbackCount(): number {
    return this.#writer.fallbackCount;
  }

  get batches(): BatchMeasure {
    return this.#writer.batches;
  }

  /**
   * Records outcomes that a worker reported. Resolves when all of them are durable or refused.
   *
   * @returns the refused attempts: they are leased to another worker, or have ended with another outcome
   * @throws AppError unavailable when the server stops without its database
   */
  async report(
    session: WorkerSession,
    outcomes: readonly AttemptOutcome[],
  ): Promise<readonly AttemptRef[]> {
    const nowMs = this.#options.now();
    const unknown: AttemptOutcome[] = [];
    const ended: LeasedAttempt[] = [];
    const ends: AttemptEnd[] = [];
    const unstarted: LeasedAttempt[] = [];
    for (const outcome of outcomes) {
      const leased = session.find(outcome.jobId, outcome.attempt);
      if (leased === undefined) {
        unknown.push(outcome);
        continue;
      }
      // The outcome closes its limit keys only when it commits. Until then, its free slot would go to a prefetched job of the same key.
      if (outcome.closesLimits === true && leased.permits !== undefined) session.recall();
      this.#options.workers.letGo(session, leased, nowMs);
      if (outcome.kind === "lost" && outcome.error?.code === BLOCKED) {
        // A job that blocks a worker for the second time ends. Only its row says whether it has done so before, so the row is read.
        unknown.push(outcome);
        session.ending.deleteAll([leased]);
        continue;
      }
      // Undoing a lease makes the job's next lease reuse the fence. If that lease reached the same worker while it still remembers the
      // attempt, the worker would ignore it as a duplicate, and the job would be `running` without a handler. So a job that was given back
      // unstarted has its lease undone only if the worker drains and no further job can reach it (`hasLastJob`). For any other worker, the
      // attempt ends like any other, and uses its attempt number.
      if (outcome.isUnstarted === true && session.hasLastJob) {
        unstarted.push(leased);
        continue;
      }
      ended.push(leased);
      const end = this.#decide(session, leased, outcome, leased.lane.id);
      ends.push(end);
      // The outcomes of batches let the lane tell an outage from a bad item. See queues/domain/batch-outage.ts.
      if (leased.batch === undefined) continue;
      if (end.outcome === "succeeded") leased.lane.outage.succeeded();
      else if (end.kind === "reschedule" && end.batchSizeMax !== undefined)
        leased.lane.outage.failed(leased.batch.id, end.delayMs, nowMs);
    }
    let stale;
    try {
      stale = await this.#writer.write(ends, this.#lingerMs(session, ends));
    } finally {
      session.ending.deleteAll(ended);
      session.lingeringCount = 0;
    }
    const { spans, now } = this.#options;
    ended.forEach((leased, index) => {
      const end = spans === undefined ? undefined : ends[index];
      if (end !== undefined) spans?.ended(leased, end.outcome, now() - nowMs);
    });
    if (unstarted.length > 0) await this.#undo(session, unstarted);
    // Written after the known outcomes: a second outcome of one of those attempts must be compared with the recorded one.
    const refused = unknown.length === 0 ? NONE : await this.#reportUnknown(session, unknown);
    this.refusedCount += stale.length + refused.length;
    return refused.length === 0 ? stale : [...stale, ...refused];
  }

  /**
   * How long outcomes wait for others to share their commit. This is only an optimisation for workers with automatic prefetch (ADR 14), and
   * applies only if more outcomes follow within moments and nothing waits for these.
   */
  #lingerMs(session: WorkerSession, ends: readonly AttemptEnd[]): number {
    const { prefetched } = session;
    // A worker stops sending when too many messages are unacknowledged, so every twentieth is written at once.
    session.lingeringCount = (session.lingeringCount + 1) % LINGERING_MESSAGES_MAX;
    if (prefetched === undefined || session.lingeringCount === 0) return 0;
    const delaysOthers = ({ outcome, permits, laneId }: AttemptEnd): boolean =>
      outcome !== "succeeded" ||
      (permits !== undefined && this.#options.lanes.byId(laneId)?.arePermitsScarce !== false);
    if (ends.some(delaysOthers)) return 0;
    const isAwaited =
      ends.some(({ owner, permits }) => owner ?? permits) ||
      this.#options.areResultsAwaited?.() === true;
    if (!isAwaited && prefetched.window > 0) return UNAWAITED_LINGER_MS;
    // A run, a limit or a client may wait for the commit. With prefetched jobs, the job that would follow has to wait behind them anyway.
    return prefetched.entries.length > 0 ? LINGER_MS : 0;
  }

  /**
   * Undoes the leases of attempts that a draining worker has not started, so that they use no attempt number.
   *
   * @throws AppError unavailable when the commit is in doubt: that ends the stream, and the worker's next connection settles it
   */
  async #undo(session: WorkerSession, attempts: readonly LeasedAttempt[]): Promise<void> {
    const { db, owners, announce } = this.#options;
    const jobs = attempts.map(({ jobId, attempt, owner }) => ({ id: jobId, attempt, owner }));
    try {
      announce(await undoLeases(db, owners, session.key, jobs));
    } catch (error) {
      if (isDatabaseTrouble(error)) throw asUnavailable(error);
      // One damaged row fails the undo of all. The writer halves its batches, so the others return, at the price of an attempt number.
      await this.#writer.write(
        attempts.map((leased) =>
          this.#decide(
            session,
            leased,
            { ...refOf(leased), ...GIVEN_BACK, isUnstarted: true },
            leased.lane.id,
          ),
        ),
      );
    }
    session.ending.deleteAll(attempts);
  }

  /** Ends an attempt on its worker's behalf, without waiting for the commit. */
  end(session: WorkerSession, leased: LeasedAttempt, reported: ReportedOutcome): void {
    this.#options.workers.letGo(session, leased, this.#options.now());
    const { jobId, attempt } = leased;
    this.#writer
      .write([this.#decide(session, leased, { jobId, attempt, ...reported }, leased.lane.id)])
      .finally(() => session.ending.deleteAll([leased]))
      .catch(this.#options.onError);
  }

  /** Resolves when there is room for more outcomes; `undefined` when there is now. */
  room(): Promise<void> | undefined {
    return this.#writer.room();
  }

  /** Waits until everything reported is written. */
  idle(): Promise<void> {
    return this.#writer.idle();
  }

  /**
   * Decides from the jobs' rows about outcomes that the session does not know: repeated, late or invalid ones, and those of polling clients
   * whose job this session has not delivered. A loss with the code `BLOCKED` always comes here too.
   *
   * @returns the refused ones
   */
  async #reportUnknown(
    session: WorkerSession,
    outcomes: readonly AttemptOutcome[],
  ): Promise<readonly AttemptRef[]> {
    const { db, lanes } = this.#options;
    const fences = outcomes.map(({ jobId, attempt }) => ({ id: jobId, attempt }));
    const rows = await withPatientRetry(db, () => jobRunning(db, fences));
    await withPatientRetry(db, () => lanes.resolve([...new Set(rows.map((row) => row.lane_id))]));
    const running = new Map(rows.map((row) => [fenceOf(row.id, row.attempt), row]));
    const foreign: AttemptOutcome[] = [];
    const over: AttemptOutcome[] = [];
    const ends: AttemptEnd[] = [];
    const elsewhere: StopNotice[] = [];
    for (const outcome of outcomes) {
      const row = running.get(fenceOf(outcome.jobId, outcome.attempt));
      if (row === undefined) {
        over.push(outcome);
      } else if (row.worker_id !== session.id && !this.#isShared(session, row.lane_id)) {
        // The attempt runs, but at another worker: a lease that was undone passes its fence on to the next lease. The statements that end
        // attempts compare only the fence, so without this refusal a worker could end another's job, even in another namespace.
        foreign.push(outcome);
      } else {
        if (row.worker_id !== session.id) {
          const { jobId, attempt } = outcome;
          const message = "The outcome was reported to another server.";
          elsewhere.push({ jobId, attempt, workerId: row.worker_id, message });
        }
        const known = endedAttempt(row, retryOf(row.options, lanes.byId(row.lane_id), lanes));
        ends.push(
          this.#decide(
            session,
            {
              ...known,
              options: attemptOptions(row.options ?? undefined, row.task_options ?? undefined),
              owner: ownerOf(row.owner),
              permits: row.permits ?? undefined,
            },
            outcome,
            row.lane_id,
          ),
        );
      }
    }
    const stale = await this.#writer.write(ends);
    // A polling worker has reported here, and the server that delivered the job still counts it as running.
    if (elsewhere.length > 0) this.#options.announce({ stops: elsewhere });
    // A worker with a blocked event loop can report that only after its lease has expired. The cause is added to the lost attempt.
    const losses = over.filter(isBlocked);
    if (losses.length > 0)
      await withPatientRetry(db, () => attemptExplainLoss(db, session.id, losses));
    const refused = await this.#writer.unrecorded(over, (outcome) => outcome.kind);
    return [...stale, ...[...foreign, ...refused].map(refOf)];
  }

  /**
   * Whether a session may end the attempt of another worker. A polling client can report to any server, where it has another session, so
   * the fence alone identifies the attempt. The namespace must still match.
   */
  #isShared(session: WorkerSession, laneId: number): boolean {
    const lane = this.#options.lanes.byId(laneId);
    return session.isPolling && lane?.namespaceId === session.namespaceId;
  }

  /** Decides what follows from an outcome. @param known the attempt, from the session or from the job's row */
  #decide(
    session: WorkerSession,
    known: LeasedAttempt | (EndedAttempt & Pick<LeasedAttempt, "options" | "owner" | "permits">),
    outcome: AttemptOutcome,
    laneId: number,
  ): AttemptEnd {
    const { jobId, attempt, result, durationMs } = outcome;
    const { owner, permits, failureCount, lostCount } = known;
    const report = permits && this.#limitReport(known, outcome, laneId);
    if (outcome.kind === "succeeded") {
      // A success ends the job whatever its counts, deadline or cancellation, so no retry policy is read.
      return {
        kind: "finish",
        state: "succeeded",
        outcome: "succeeded",
        owner,
        permits,
        report,
        laneId,
        jobId,
        attempt,
        result,
        durationMs,
        failureCount,
        lostCount,
        error: undefined,
        isAtMostOnce: owner && this.#isAtMostOnce(session, known.options, laneId),
      };
    }
    const ended = "heardAtMs" in known ? endedOf(known, this.#options) : known;
    const once = { isAtMostOnce: this.#isAtMostOnce(session, known.options, laneId) };
    const random = this.#options.random();
    const decision = decideOutcome({ ...ended, ...once }, outcome, random);
    // Whether a breaker excuses the failure is known only in the transaction. A job that is cancelled, late or in doubt ends anyway.
    const retry =
      report?.judged &&
      decideOutcome({ ...ended, ...once, maxAttempts: Infinity }, outcome, random);
    const { keptLimit } = outcome;
    return {
      owner,
      permits,
      report,
      ifExcused:
        retry?.kind === "reschedule"
          ? { delayMs: retry.delayMs, error: retry.error, failureCount }
          : undefined,
      keptLimit,
      laneId,
      jobId,
      attempt,
      durationMs,
      ...once,
      ...decision,
    };
  }

  /** What the attempt of a job with limits tells them. Undefined: nothing, so its end takes the short path. */
  #limitReport(
    { batch, maxAttempts }: Pick<EndedAttempt, "batch" | "maxAttempts">,
    { jobId, kind, error, isUnstarted, closesLimits, delayMs, limitReport }: AttemptOutcome,
    laneId: number,
  ): LimitReport | undefined {
    const hasFailed = (kind === "retry" || kind === "timed_out") && isUnstarted !== true;
    const isJudged =
      (hasFailed || kind === "succeeded") && this.#options.lanes.byId(laneId)?.limits().hasBreaker;
    const closesMs = closesLimits === true ? delayMs : undefined;
    if (isJudged !== true && (closesMs ?? limitReport) === undefined) return undefined;
    const failure = hasFailed ? (error ?? { code: kind, message: "" }) : undefined;
    const call = { callId: jobId, workId: jobId, batchId: batch?.id };
    const judged = isJudged === true ? { ...call, maxAttempts, failure } : undefined;
    return { ...limitReport, closesMs, judged };
  }

  /** Whether the attempt, this worker or the task says `idempotent: false`. Any of them suffices: see jobs/domain/at-most-once.ts. */
  #isAtMostOnce(session: WorkerSession, options: JobOptions | undefined, laneId: number): boolean {
    const { lanes } = this.#options;
    const task = lanes.byId(laneId)?.task ?? "";
    return (
      isAtMostOnce(options) ||
      session.atMostOnceTasks.includes(task) ||
      isAtMostOnce(lanes.task(session.namespaceId, task))
    );
  }
}

const NONE: readonly AttemptRef[] = [];

function isBlocked({ kind, error }: AttemptOutcome): boolean {
  return kind === "lost" && (error?.code === BLOCKED || error?.code === BLOCKED_TOGETHER);
}

function refOf({ jobId, attempt }: AttemptRef): AttemptRef {
  return { jobId, attempt };
}

function endedOf(leased: LeasedAttempt, { lanes, now }: OutcomesOptions): EndedAttempt {
  return {
    attempt: leased.attempt,
    failureCount: leased.failureCount,
    lostCount: leased.lostCount,
    maxAttempts: leased.maxAttempts,
    isCancelRequested: leased.isCancelRequested,
    deadlineInMs: leased.deadlineAtMs === undefined ? undefined : leased.deadlineAtMs - now(),
    retry: retryOf(leased.options, leased.lane, lanes),
    batch: leased.batch,
  };
}

/** The job's own policy, else its task's, else the defaults. */
function retryOf(
  options: JobOptions | null | undefined,
  lane: Lane | undefined,
  lanes: Lanes,
): RetryPolicy {
  return options?.retry ?? (lane && lanes.task(lane.namespaceId, lane.task)?.retry) ?? {};
}
