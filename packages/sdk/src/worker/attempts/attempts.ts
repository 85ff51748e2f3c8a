/** The attempts that this worker holds: which wait, which run, which are told to stop, and how each ended. */
import { OUTCOME_BYTES_WAITING_MAX, OUTCOMES_WAITING_MAX } from "../../base/limits.ts";
import type { HeldBatch } from "../../batches/held-batch.ts";
import { HeldBatches } from "../../batches/held-batches.ts";
import type {
  AttemptRef,
  HeldAttempt,
  JobSecrets,
  LeasedJob,
  Outcome,
  StopAttempt,
} from "../../gen/baton/v1/worker.ts";
import { controlOf } from "../../jobs/control-errors.ts";
import { Transfers } from "../../values/transfers.ts";
import { toJobInfo } from "../attempt-context.ts";
import { StaleHandlers } from "./stale-handlers.ts";
import { AttemptStops, toStopReason, type AttemptStopsOptions } from "./attempt-stops.ts";
import { Attempt, LEASE_EXPIRED_MESSAGE, type Ending, type StopReason } from "../attempt.ts";
import { BlockedLoop, type BlockedLoopOptions } from "./blocked-loop.ts";
import { endingOfStop } from "../classify-outcome.ts";
import type { FailureLog } from "../failure-log.ts";
import { HandlerRunner, type Thrown } from "./handler-runner.ts";
import { messageOf } from "../job-error.ts";
import type { StartGate } from "../lease/start-gate.ts";
import type { OutcomeOutbox } from "../outcome-outbox.ts";
import { Slots } from "../slots.ts";
import type { WorkerFigures } from "../worker-figures.ts";
import { TableRenewal } from "../../base/table-renewal.ts";
import { limitReportOf } from "../../jobs/limit-report.ts";

export interface AttemptsOptions extends AttemptStopsOptions, BlockedLoopOptions {
  readonly outbox: OutcomeOutbox;
  readonly failures: FailureLog;
  readonly figures: WorkerFigures;
  /** Called before waiting jobs start. */
  readonly beforeStart: () => void;
  /** An outcome was put into the outbox, or an attempt is over without one. */
  readonly onChange: () => void;
}

export class Attempts {
  readonly slots: Slots;
  readonly #options: AttemptsOptions;
  #byJob = new Map<string, Attempt>();
  readonly #renewal = new TableRenewal();
  readonly #staleHandlers: StaleHandlers;
  readonly #batches: HeldBatches;
  readonly #runner: HandlerRunner;
  readonly #stops: AttemptStops;
  readonly #blockedLoop: BlockedLoop;
  #runningCount = 0;
  #isTaking = true;

  constructor(options: AttemptsOptions) {
    this.#options = options;
    this.#batches = new HeldBatches(options.settings.tasks);
    const { settings, clock, outbox, lease, values, sink } = options;
    this.#staleHandlers = new StaleHandlers(clock);
    this.#blockedLoop = new BlockedLoop(options, () => this.#running());
    this.#runner = new HandlerRunner(options, {
      onReturned: (attempt) => {
        this.#blockedLoop.handlerEnded(attempt);
        attempt.hasReturned = true;
        this.#staleHandlers.ended(attempt);
      },
      onEnding: (attempt, ending, thrown) => this.#end(attempt, ending, thrown),
    });
    this.#stops = new AttemptStops(options, (attempt, message) => {
      this.#giveUp(attempt, message, { isAbandoned: true });
      this.pump();
    });
    values.transfer = (attempt, work) =>
      (attempt.transfers ??= new Transfers(clock, () => sink.progress(attempt, undefined))).run(
        work,
      );
    this.slots = new Slots({
      settings,
      clock,
      mayStart: ({ gate, serial }) =>
        lease.isValid &&
        outbox.count < OUTCOMES_WAITING_MAX &&
        outbox.bytes < OUTCOME_BYTES_WAITING_MAX &&
        gate?.pass(serial) !== false,
      start: (attempt) => {
        if (attempt.deadlineAt !== Infinity && clock.now() >= attempt.deadlineAt) {
          this.slots.release(attempt);
          return this.#giveBack(attempt, LATE);
        }
        const batch = this.#batches.of(attempt);
        if (batch === undefined) return this.#start(attempt);
        for (const item of batch.items) this.#start(item, batch);
      },
      giveBack: (attempt) => this.#giveBack(attempt),
    });
  }

  get runningCount(): number {
    return this.#runningCount;
  }

  /** Whether the worker holds no attempt: none waits or runs, and every outcome is acknowledged. */
  get isIdle(): boolean {
    return this.#byJob.size === 0;
  }

  /** Whether an attempt waits for a slot or runs. */
  get isBusy(): boolean {
    return this.#runningCount > 0 || this.slots.hasReady;
  }

  /** The jobs of the attempts that wait for a slot and have not started. */
  waiting(): readonly LeasedJob[] {
    if (!this.slots.hasReady) return [];
    return [...this.#byJob.values()].filter(({ phase }) => phase === "ready").map(({ job }) => job);
  }

  /**
   * The attempts to list in a hello. They include those with unacknowledged outcomes, because the server takes back what is not listed.
   */
  held(): HeldAttempt[] {
    const now = this.#options.clock.now();
    for (const { transfers } of this.#byJob.values()) transfers?.restart();
    return [...this.#byJob.values()].map(({ job, phase, startedAt, transfers }) => ({
      jobId: job.jobId,
      attempt: job.attempt,
      runningMs:
        phase === "running"
          ? Math.round(Math.max(0, now - (transfers?.endsAt ?? startedAt)))
          : undefined,
    }));
  }

  /** The secrets of the held attempts, for a hello. Each is listed once, or thousands of prefetched jobs would make the hello too large. */
  heldSecrets(): JobSecrets | undefined {
    const all = [...this.#byJob.values()].flatMap(({ job }) => job.secrets?.secrets ?? []);
    const distinct = new Map(all.map((one) => [`${one.name}\n${one.value}`, one]));
    return all.length === 0 ? undefined : { secrets: [...distinct.values()] };
  }

  get resultBytesMax(): number {
    return this.#runner.resultBytesMax;
  }

  setResultBytesMax(resultBytesMax: number): void {
    this.#runner.inlineResultBytesMax = resultBytesMax;
  }

  /**
   * Adds the jobs that a server has sent, and starts those that find slots. A server can send an attempt again after a reconnection. So an
   * attempt is ignored if the worker holds it, or a later attempt of its job: it would run twice otherwise.
   *
   * @param contactAt when the last answered heartbeat or hello was sent. The jobs' deadlines count from this instant.
   */
  accept(jobs: readonly LeasedJob[], gate: StartGate, contactAt: number): void {
    if (this.#renewal.isDueAfter(jobs.length, this.#byJob.size)) {
      this.#byJob = new Map(this.#byJob);
      this.slots.renewTables();
    }
    const { connection } = this.#options.settings;
    const items: Attempt[] = [];
    /** A later item could overtake the postponed one in an ordered key, so the rest of its batch goes back too. */
    let postponedBatchId: string | undefined;
    for (const job of jobs) {
      const known = this.#byJob.get(job.jobId);
      if (known !== undefined && known.job.attempt >= job.attempt) continue;
      if (known !== undefined) this.#drop(known, `attempt ${job.attempt} of the job has arrived`);
      const attempt = new Attempt(job, connection.namespace, this.#outlastsLease(job));
      attempt.gate = gate;
      if (job.deadlineMs !== undefined) attempt.deadlineAt = contactAt + job.deadlineMs;
      this.#byJob.set(job.jobId, attempt);
      const isBehindPostponed = job.batchId !== undefined && job.batchId === postponedBatchId;
      if (isBehindPostponed || this.#staleHandlers.isRunning(job.jobId)) {
        postponedBatchId = job.batchId;
        this.#report(attempt, POSTPONED);
      } else if (job.batchId === undefined) this.#admit(attempt);
      else items.push(attempt);
    }
    if (items.length > 0) for (const holder of this.#batches.group(items)) this.#admit(holder);
    this.pump();
  }

  #admit(attempt: Attempt): void {
    if (!this.#isTaking || !this.slots.add(attempt)) this.#giveBack(attempt);
  }

  #giveBack(attempt: Attempt, ending = GIVEN_BACK): void {
    for (const item of this.#batches.itemsOf(attempt)) this.#report(item, ending);
  }

  /**
   * Forgets the attempts that have not started, after the end of a stream whose gate was sealed. They may have been returned to their
   * queues, so they must not start. The next server sends again those that are still leased to this worker.
   */
  forgetWaiting(): void {
    for (const item of this.slots.clear().flatMap((one) => this.#batches.itemsOf(one))) {
      item.end("over");
      this.#byJob.delete(item.job.jobId);
    }
  }

  /** Starts waiting attempts while slots are free, the outbox is not full and the lease is valid. */
  pump(): void {
    this.#options.beforeStart();
    this.slots.fill();
  }

  /** Carries out a server's orders to stop attempts. An order without a known reason means that the attempt is stale. */
  stop(stops: readonly StopAttempt[]): void {
    for (const order of stops) {
      const attempt = this.#byJob.get(order.jobId);
      if (attempt === undefined || attempt.job.attempt !== order.attempt) continue;
      const stopReason = toStopReason(order.reason);
      if (stopReason !== undefined) this.#stop(attempt, stopReason, order);
      else if (attempt.phase === "running" && attempt.job.isAtMostOnce === true) {
        // An at-most-once attempt is reported, not dropped. If the server died before it had stored the end, the next server would send a dropped
        // attempt again, and the handler would run twice.
        attempt.stop("lease_lost", order.message);
        this.#giveUp(attempt, order.message);
      } else this.#drop(attempt, order.message);
    }
    this.pump();
  }

  /** Drops the attempts that a welcome calls stale. If a blocked event loop has cost one of them, the worker reports that cause. */
  dropStale(refs: readonly AttemptRef[]): void {
    for (const { jobId, attempt: number } of refs) {
      const attempt = this.#byJob.get(jobId);
      if (attempt === undefined || attempt.job.attempt !== number) continue;
      if (attempt.phase === "reported") this.#tellStale({ jobId, attempt: number });
      this.#drop(attempt, "the server reports that this worker no longer owns the attempt");
      this.#byJob.delete(jobId);
      // The server knows only that the worker was silent, so it learns from this outcome that the event loop was blocked.
      const { blocked: error } = attempt;
      if (error === undefined) continue;
      const outcome = { jobId, attempt: number, kind: "lost", error };
      this.#options.outbox.add({ ...outcome, durationMs: 0, closesLimits: false });
    }
  }

  /** Forgets the attempts whose outcomes the server has stored, or has refused as stale. */
  acknowledge(outcomes: readonly Outcome[], stale: readonly AttemptRef[]): void {
    for (const { jobId, attempt: number } of outcomes) {
      const attempt = this.#byJob.get(jobId);
      if (attempt === undefined || attempt.job.attempt !== number) continue;
      attempt.end("over");
      this.#byJob.delete(jobId);
    }
    for (const ref of stale) this.#tellStale(ref);
    this.pump();
  }

  #tellStale({ jobId, attempt }: AttemptRef): void {
    const message =
      "stale_lease: the server rejected an outcome because this worker no longer owns the attempt";
    this.#options.settings.logger.warn(message, { jobId, attempt });
  }

  /**
   * The lease has expired. Every running attempt is kept, because the database may still name this worker. Handlers are aborted only if their
   * task asks for that.
   *
   * @param isOrphaned no server has answered for minutes, so all tasks count as asking
   * @returns how many attempts are running
   */
  expire(isOrphaned = false): number {
    this.#blockedLoop.noteExpiry();
    const running = this.#running().filter(({ hasReturned }) => !hasReturned);
    // The server would count their timeouts from when a slot is free, although nothing starts without a lease.
    if (running.length > 0) for (const waiting of this.slots.clear()) this.#giveBack(waiting);
    for (const attempt of running) {
      if (attempt.outlastsLease && !isOrphaned) continue;
      attempt.expire();
      if (attempt.onEnd === undefined) continue;
      // The process of an isolated handler is killed, whether it uses its signal or not.
      attempt.stop("lease_lost", LEASE_EXPIRED_MESSAGE);
      this.#giveUp(attempt, LEASE_EXPIRED_MESSAGE);
    }
    return running.length;
  }

  /** A server has confirmed the lease again. A handler that asks for its signal from now on is not aborted. */
  confirm(): void {
    for (const attempt of this.#byJob.values()) attempt.isExpired = false;
  }

  /** Whether the worker holds an attempt, or its outcome, whose task keeps running when the lease expires. */
  get outlastLease(): boolean {
    return [...this.#byJob.values()].some((attempt) => attempt.outlastsLease);
  }

  #outlastsLease(job: LeasedJob): boolean {
    const task = this.#options.settings.tasks.get(job.task);
    return task?.abortOnLeaseExpiry !== true;
  }

  #running(): readonly Attempt[] {
    return [...this.#byJob.values()].filter(({ phase }) => phase === "running");
  }

  /** Takes no further jobs. The attempts that wait for a slot go back to their queues at once, which counts as no failure. */
  stopTaking(): void {
    this.#isTaking = false;
    for (const attempt of this.slots.clear()) this.#giveBack(attempt);
  }

  /** Undoes {@link stopTaking}. */
  takeAgain(): void {
    this.#isTaking = true;
  }

  /** Aborts the signal of every running handler, because the worker is stopping. */
  stopAll(): void {
    for (const attempt of this.#byJob.values()) {
      if (attempt.phase === "running") attempt.stop("worker_stopped", "the worker was stopped");
    }
  }

  /**
   * Calls `callback` after `graceMs`. If a running attempt is still storing a value or a checkpoint then, the call waits for that.
   * Otherwise a stopping worker would discard the result of a handler that has returned in time.
   *
   * @returns a function that cancels the call
   */
  afterGrace(graceMs: number, callback: () => void): () => void {
    return this.#stops.afterGrace(graceMs, callback, [...this.#byJob.values()]);
  }

  /** Aborts every running handler, and reports its attempt without waiting for the handler to end. */
  giveUpAll(reason: "worker_stopped" | "lease_lost", message: string): void {
    for (const attempt of this.#running()) {
      attempt.stop(reason, message);
      this.#giveUp(attempt, message);
    }
  }

  #freeSlots(attempt: Attempt): void {
    this.#runningCount -= 1;
    this.#release(attempt);
  }

  #release(attempt: Attempt): void {
    const batch = this.#batches.of(attempt);
    if (batch === undefined) this.slots.release(attempt);
    else if (batch.leave(attempt)) this.slots.release(batch.holder);
  }

  #start(attempt: Attempt, batch?: HeldBatch): void {
    attempt.phase = "running";
    attempt.startedAt = this.#options.clock.now();
    this.#runningCount += 1;
    this.#blockedLoop.handlerStarted(attempt);
    this.#runner.run(attempt, batch);
  }

  #end(attempt: Attempt, own: Ending, thrown?: Thrown): void {
    const ending = this.#batches.of(attempt)?.endingOf(attempt, own) ?? own;
    this.#freeSlots(attempt);
    this.#report(attempt, ending);
    this.#options.failures.add(attempt.job, ending, attempt.batch?.size);
    if (thrown !== undefined && attempt.stopReason === undefined) {
      if (controlOf(thrown.error) === undefined) this.#tellError(thrown.error, attempt);
    }
    this.pump();
  }

  #tellError(error: unknown, attempt: Attempt): void {
    const { onError, logger } = this.#options.settings;
    try {
      onError(error, toJobInfo(attempt));
    } catch (thrown) {
      logger.error(`onError threw: ${messageOf(thrown)}`);
    }
  }

  #stop(attempt: Attempt, reason: StopReason, order: StopAttempt): void {
    if (attempt.phase === "ready") {
      this.#release(attempt);
      // A job that has only waited for a lease has not used its time.
      const isBlameless = !this.#options.lease.isValid && reason.endsWith("timed_out");
      // Any other ending would leave an at-most-once job in doubt. The server ends a returned job that is cancelled or past its deadline.
      const isReturned = isBlameless || attempt.job.isAtMostOnce === true;
      this.#report(attempt, isReturned ? GIVEN_BACK : endingOfStop(reason, order.message));
    } else if (attempt.phase === "running") {
      this.#stops.stop(attempt, { ...order, reason }, this.#batches.of(attempt));
    }
  }

  /**
   * Abandons the handler of a running attempt: reports an outcome without waiting for the handler, and frees its slot.
   *
   * @param isAbandoned tells the server that the handler has outlived its grace period
   */
  #giveUp(attempt: Attempt, message: string, { isAbandoned = false } = {}): void {
    if (this.#batches.of(attempt)?.salvage(attempt) === true) return;
    const { jobId, attempt: number, task } = attempt.job;
    this.#options.settings.logger.warn(
      attempt.onEnd === undefined
        ? "an attempt was abandoned; its handler is still running and its result will be ignored"
        : "an attempt did not stop in time; its process is killed",
      {
        jobId,
        attempt: number,
        task,
        message,
      },
    );
    this.#freeSlots(attempt);
    this.#report(attempt, endingOfStop(attempt.stopReason ?? "lease_lost", message), {
      isAbandoned,
    });
  }

  /**
   * Forgets an attempt that this worker no longer owns, and reports no outcome, which the server would refuse. An attempt whose outcome is
   * already in the outbox is left alone: the acknowledgement removes it.
   */
  #drop(attempt: Attempt, message: string): void {
    if (attempt.phase !== "ready" && attempt.phase !== "running") return;
    const { jobId, attempt: number, task } = attempt.job;
    const fields = { jobId, attempt: number, task, message };
    this.#options.settings.logger.warn("this worker no longer owns an attempt", fields);
    if (attempt.phase === "ready") {
      this.#release(attempt);
    } else {
      this.#freeSlots(attempt);
      // The process of an isolated handler is killed below. Any other handler may go on, and the job's next attempt must not start beside it.
      if (attempt.onEnd === undefined && !attempt.hasReturned) this.#staleHandlers.add(attempt);
    }
    attempt.stop("lease_lost", message);
    attempt.end("over");
    this.#byJob.delete(jobId);
    this.#options.onChange();
  }

  #report(attempt: Attempt, ending: Ending, { isAbandoned = false } = {}): void {
    const { clock, outbox, figures, onChange } = this.#options;
    const wasStarted = attempt.phase === "running";
    const durationMs = wasStarted ? Math.round(clock.now() - attempt.startedAt) : 0;
    if (wasStarted) figures.ended(attempt.job.task, ending.kind, durationMs);
    outbox.add({
      jobId: attempt.job.jobId,
      attempt: attempt.job.attempt,
      kind: ending.kind,
      result: "result" in ending ? ending.result : undefined,
      error: "error" in ending ? ending.error : undefined,
      delayMs: "delayMs" in ending ? ending.delayMs : undefined,
      closesLimits: "closesLimits" in ending && ending.closesLimits,
      limitReport: limitReportOf(
        attempt.usage,
        "closedLimit" in ending ? ending.closedLimit : undefined,
      ),
      isShared: "isShared" in ending || undefined,
      ...(isAbandoned && { isAbandoned }),
      isUnstarted: ending === GIVEN_BACK || "isUnstarted" in ending || undefined,
      durationMs,
    });
    attempt.end("reported");
    onChange();
  }
}

/** Returns a job to its queue at once. A failure would use up its retries, and a job survives only a few lost attempts. */
const GIVEN_BACK: Ending = { kind: "snoozed", delayMs: 0 };

/**
 * The job's deadline has passed, so the server ends it. The worker's estimate of a deadline is a little early. If the server disagrees, the
 * delay keeps the job from going back and forth at full speed.
 */
const LATE: Ending = { kind: "snoozed", delayMs: 100 };

/** The handler of the job's earlier attempt still runs in this process, and the next attempt must not start beside it. */
const POSTPONED: Ending = { kind: "snoozed", delayMs: 2_000 };
