/** Decides what follows from the outcomes of attempts. */
import type { BatchMeasure } from "../../../base/batch-measure.ts";
import { asUnavailable, isDatabaseTrouble } from "../../../db/errors.ts";
import { withPatientRetry } from "../../../db/retry.ts";
import { isAtMostOnce } from "../../jobs/domain/at-most-once.ts";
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

/** An outcome as it came from a worker, or from the server in its place. */
export interface AttemptOutcome extends AttemptRef, ReportedOutcome {
  /** JSON text; only of succeeded attempts. */
  readonly result?: string | undefined;
  /** The handler did not end within its grace period, and the worker has ended the attempt in its place. */
  readonly isAbandoned?: boolean | undefined;
  /** Of snoozed ones: the keys of its limits let no other job start meanwhile. */
  readonly closesLimits?: boolean | undefined;
  /** Of snoozed ones: the limit of its task, by its name there, in which the job keeps its place meanwhile. */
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
   * @returns the refused ones: the lease was another's, or the attempt had ended otherwise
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
      const held = session.find(outcome.jobId, outcome.attempt);
      if (held === undefined) {
        unknown.push(outcome);
        continue;
      }
      // Its slot would go to a prefetched job of the same key before the commit closes that.
      if (outcome.closesLimits === true && held.permits !== undefined) session.recall();
      this.#options.workers.letGo(session, held, nowMs);
      if (outcome.kind === "lost" && outcome.error?.code === BLOCKED) {
        // Only the job's row says whether it has blocked a worker before.
        unknown.push(outcome);
        session.ending.deleteAll([held]);
        continue;
      }
      // Any other worker could get the same fence again, and would ignore it as a duplicate.
      if (outcome.isUnstarted === true && session.hasLastJob) {
        unstarted.push(held);
        continue;
      }
      ended.push(held);
      const end = this.#decide(session, held, outcome, held.lane.id);
      ends.push(end);
      if (held.batch === undefined) continue;
      if (end.outcome === "succeeded") held.lane.outage.succeeded();
      else if (end.kind === "reschedule" && end.batchSizeMax !== undefined)
        held.lane.outage.failed(held.batch.id, end.delayMs, nowMs);
    }
    let stale;
    try {
      stale = await this.#writer.write(ends, this.#lingerMs(session, ends));
    } finally {
      session.ending.deleteAll(ended);
      session.lingeringCount = 0;
    }
    const { spans, now } = this.#options;
    ended.forEach((held, index) => {
      const end = spans === undefined ? undefined : ends[index];
      if (end !== undefined) spans?.ended(held, end.outcome, now() - nowMs);
    });
    if (unstarted.length > 0) await this.#undo(session, unstarted);
    // Behind the others: what contradicts one of them is compared with the recorded outcome.
    const refused = unknown.length === 0 ? NONE : await this.#reportUnknown(session, unknown);
    this.refusedCount += stale.length + refused.length;
    return refused.length === 0 ? stale : [...stale, ...refused];
  }

  /** How long outcomes wait to share their commit: only if more follow within moments, and the delay holds nothing up. */
  #lingerMs(session: WorkerSession, ends: readonly AttemptEnd[]): number {
    const { prefetched } = session;
    session.lingeringCount = (session.lingeringCount + 1) % LINGERING_MESSAGES_MAX;
    if (prefetched === undefined || session.lingeringCount === 0) return 0;
    const holdsOthersUp = ({ outcome, permits, laneId }: AttemptEnd): boolean =>
      outcome !== "succeeded" ||
      (permits !== undefined && this.#options.lanes.byId(laneId)?.arePermitsScarce !== false);
    if (ends.some(holdsOthersUp)) return 0;
    const isAwaited =
      ends.some(({ owner, permits }) => owner ?? permits) ||
      this.#options.areResultsAwaited?.() === true;
    if (!isAwaited && prefetched.window > 0) return UNAWAITED_LINGER_MS;
    // What would start next has to wait behind the prefetched jobs anyway.
    return prefetched.entries.length > 0 ? LINGER_MS : 0;
  }

  /** @throws AppError unavailable when the commit is in doubt: that ends the stream, and the worker's next connection settles it */
  async #undo(session: WorkerSession, attempts: readonly LeasedAttempt[]): Promise<void> {
    const { db, owners, announce } = this.#options;
    const jobs = attempts.map(({ jobId, attempt, owner }) => ({ id: jobId, attempt, owner }));
    try {
      announce(await undoLeases(db, owners, session.key, jobs));
    } catch (error) {
      if (isDatabaseTrouble(error)) throw asUnavailable(error);
      // One damaged row fails the undo of all. The writer halves its batches, so the others return, at the price of an attempt number.
      await this.#writer.write(
        attempts.map((held) =>
          this.#decide(
            session,
            held,
            { ...refOf(held), ...GIVEN_BACK, isUnstarted: true },
            held.lane.id,
          ),
        ),
      );
    }
    session.ending.deleteAll(attempts);
  }

  /** Ends an attempt in its worker's place. */
  end(session: WorkerSession, held: LeasedAttempt, reported: ReportedOutcome): void {
    this.#options.workers.letGo(session, held, this.#options.now());
    const { jobId, attempt } = held;
    this.#writer
      .write([this.#decide(session, held, { jobId, attempt, ...reported }, held.lane.id)])
      .finally(() => session.ending.deleteAll([held]))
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

  /** Outcomes of attempts that this session does not hold: repeats, late ones, or made up. */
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
              options: row.options ?? undefined,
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
    // The server that gave them out still counts them as running.
    if (elsewhere.length > 0) this.#options.announce({ stops: elsewhere });
    // A blocked worker can say so only after its lease has expired.
    const losses = over.filter(isBlocked);
    if (losses.length > 0)
      await withPatientRetry(db, () => attemptExplainLoss(db, session.id, losses));
    const refused = await this.#writer.unrecorded(over, (outcome) => outcome.kind);
    return [...stale, ...[...foreign, ...refused].map(refOf)];
  }

  /** Workers that poll may report to any server: the fence alone says what they mean. */
  #isShared(session: WorkerSession, laneId: number): boolean {
    const lane = this.#options.lanes.byId(laneId);
    return session.isPolling && lane?.namespaceId === session.namespaceId;
  }

  /** What follows from an outcome. @param known of the attempt, as its session holds it or as its row says */
  #decide(
    session: WorkerSession,
    known: LeasedAttempt | (EndedAttempt & Pick<LeasedAttempt, "options" | "owner" | "permits">),
    outcome: AttemptOutcome,
    laneId: number,
  ): AttemptEnd {
    const { jobId, attempt, result, durationMs } = outcome;
    const { owner, permits, failureCount, lostCount } = known;
    if (outcome.kind === "succeeded") {
      // Nothing depends on what came before: whatever succeeds is over.
      return {
        kind: "finish",
        state: "succeeded",
        outcome: "succeeded",
        owner,
        permits,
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
    const decision = decideOutcome({ ...ended, ...once }, outcome, this.#options.random());
    const closesLimitsMs = outcome.closesLimits === true ? outcome.delayMs : undefined;
    const { keptLimit } = outcome;
    return {
      owner,
      permits,
      closesLimitsMs,
      keptLimit,
      laneId,
      jobId,
      attempt,
      durationMs,
      ...once,
      ...decision,
    };
  }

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

function endedOf(held: LeasedAttempt, { lanes, now }: OutcomesOptions): EndedAttempt {
  return {
    attempt: held.attempt,
    failureCount: held.failureCount,
    lostCount: held.lostCount,
    maxAttempts: held.maxAttempts,
    isCancelRequested: held.isCancelRequested,
    deadlineInMs: held.deadlineAtMs === undefined ? undefined : held.deadlineAtMs - now(),
    retry: retryOf(held.options, held.lane, lanes),
    batch: held.batch,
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
