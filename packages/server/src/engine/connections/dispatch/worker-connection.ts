/**
 * Handles what a connected worker sends: outcomes, progress, logs and heartbeats. The API adapters call it for each message of a stream.
 *
 * Everything that a handler reports passes the worker's redactor before it is stored, so that no secret reaches the database. A report
 * about an attempt that is not leased to this worker changes nothing, with two exceptions. A polling worker may report on the attempts of
 * other sessions (polling-adapter.ts). And a late report of a blocked event loop is added to the lost attempt as its cause.
 */
import { hasOpaque } from "@baton/sdk/internal";

import { AppError } from "../../../base/errors.ts";
import { DELAY_MS_MAX, LOG_LINES_PER_ATTEMPT_MAX } from "../../../base/limits.ts";
import type { Scope } from "../../../base/scope.ts";
import type { Database } from "../../../db/db.ts";
import { withRetry } from "../../../db/retry.ts";
import { fenceOf, type AttemptRef, type JobError, type NewLogLine } from "../../jobs/domain/job.ts";
import { BLOCKED_MS_MIN, type RiskKind } from "../../risks/domain/risks.ts";
import { remainingLeaseMs, type LeaseTerms } from "../../workers/domain/worker-hello.ts";
import type { ProgressReport } from "../../outcomes/store/job-notes.ts";
import { overdueAttemptPut } from "../../limits/store/overdue-attempt.ts";
import { incidentNote } from "../../risks/store/risk.ts";
import { valuesOwn } from "../../jobs/store/value-owner.ts";
import { workerDeadline } from "../../workers/store/worker.ts";
import type { AttemptOutcome, Outcomes } from "../../outcomes/dispatch/outcomes.ts";
import { lastLogLine, type Reports } from "../../outcomes/dispatch/reports.ts";
import { requireValues } from "../../jobs/dispatch/require-values.ts";
import { PollingAdapter } from "./polling-adapter.ts";
import type { WorkerSecrets } from "./worker-secrets.ts";
import type { LeasedAttempt, WorkerSession } from "../../workers/dispatch/worker-session.ts";

/** The least time between two writes about the same risk. */
const RISK_INTERVAL_MS = 60_000;

export interface ConnectionDependencies {
  readonly db: Database;
  readonly scope: Pick<Scope, "namespaceId" | "caller">;
  readonly session: WorkerSession;
  readonly secrets: WorkerSecrets;
  readonly outcomes: Outcomes;
  readonly reports: Reports;
  readonly now: () => number;
  readonly lease: LeaseTerms;
  readonly refer: (ref: AttemptRef) => Promise<void>;
  readonly passOn: (refused: AttemptOutcome) => Promise<AttemptOutcome>;
  readonly onTransfer: (leased: LeasedAttempt, isUnderWay: boolean) => void;
  readonly onDeadline: () => void;
  readonly onDrain: () => void;
  readonly onClosed: (inOrder: boolean) => Promise<void>;
}

export interface SentProgress extends AttemptRef {
  readonly value: string | undefined;
  readonly isTransferring?: boolean | undefined;
  readonly isOverdue?: boolean | undefined;
}

const VALUE_CODES: ReadonlySet<string> = new Set(["value_not_found", "payload_too_large"]);

/** One worker's open stream. */
export class WorkerConnection {
  /** For a worker whose hello had `isPolling`. */
  readonly polling: PollingAdapter;
  readonly #dependencies: ConnectionDependencies;
  readonly #notedAtMs = new Map<string, number>();

  constructor(dependencies: ConnectionDependencies) {
    this.#dependencies = dependencies;
    this.polling = new PollingAdapter(dependencies, this);
  }

  get name(): string {
    return this.#dependencies.session.name;
  }

  /** The size limit for the result of an attempt, if it is leased to this worker and its job has a limit of its own. */
  resultBytesMax({ jobId, attempt }: AttemptRef): number | undefined {
    return this.#dependencies.session.find(jobId, attempt)?.options?.resultBytesMax;
  }

  /** Whether the attempt is leased to this worker, and earlier attempts may have written chunks. */
  hasStreams({ jobId, attempt }: AttemptRef): boolean {
    return this.#dependencies.session.find(jobId, attempt)?.options?.hasStreams === true;
  }

  /** The run that owns an attempt, if the attempt is leased to this worker. */
  runOf({ jobId, attempt }: AttemptRef): string | undefined {
    this.#heard();
    const owner = this.#dependencies.session.find(jobId, attempt)?.owner;
    return owner?.kind === "run" ? owner.id : undefined;
  }

  /**
   * Records outcomes, and resolves when they are durable or refused. Earlier log lines are written first, so that a client that sees a
   * job's end also sees its whole log.
   *
   * @returns the refused attempts
   */
  async outcomes(sent: readonly AttemptOutcome[]): Promise<readonly AttemptRef[]> {
    this.#heard();
    for (const { jobId, attempt, isAbandoned } of sent) {
      const leased = isAbandoned === true && this.#dependencies.session.find(jobId, attempt);
      if (leased) this.#noteRisk("handler_abandoned", leased.lane.task);
    }
    let outcomes = sent;
    if (sent.some(({ isInputRefused }) => isInputRefused))
      outcomes = await this.#passedOn(outcomes);
    if (sent.some(({ result }) => hasOpaque(result))) outcomes = await this.#checked(outcomes);
    const logsWritten = this.#dependencies.reports.logsWritten();
    const progressWritten = this.#dependencies.reports.progressWritten(outcomes);
    if (logsWritten !== undefined) await logsWritten;
    if (progressWritten !== undefined) await progressWritten;
    return this.#dependencies.outcomes.report(
      this.#dependencies.session,
      this.#dependencies.secrets.outcomes(outcomes),
    );
  }

  /**
   * Stores progress, and counts each report as a heartbeat of its handler. An attempt that is not leased to this worker is answered with a
   * stop.
   */
  progress(reports: readonly SentProgress[]): void {
    this.#heard();
    const kept: ProgressReport[] = [];
    const foreign: AttemptRef[] = [];
    for (const report of this.#dependencies.secrets.progress(reports)) {
      const { jobId, attempt, value, isTransferring, isOverdue } = report;
      const leased = this.#dependencies.session.find(jobId, attempt);
      if (leased === undefined) {
        foreign.push({ jobId, attempt });
        continue;
      }
      leased.heardAtMs = this.#dependencies.now();
      if (isTransferring !== undefined) this.#dependencies.onTransfer(leased, isTransferring);
      if (isOverdue === true) this.#noteOverdue(leased);
      if (value !== undefined) kept.push({ jobId, attempt, value });
    }
    this.#disown(foreign);
    this.#dependencies.reports.progress(kept);
  }

  #noteRisk(kind: RiskKind, subject: string): void {
    const { db, session, now } = this.#dependencies;
    const key = `${kind} ${subject}`;
    if (now() < (this.#notedAtMs.get(key) ?? -Infinity) + RISK_INTERVAL_MS) return;
    this.#notedAtMs.set(key, now());
    const incident = { kind, namespaceId: session.namespaceId, subjects: [subject] };
    void withRetry(db, () => incidentNote(db, incident)).catch(() => this.#notedAtMs.delete(key));
  }

  #noteOverdue(leased: LeasedAttempt): void {
    if (leased.isOverdue === true) return;
    leased.isOverdue = true;
    const { db } = this.#dependencies;
    // A failed write is ignored, because only explanations such as `baton explain` read the row.
    void withRetry(db, () => overdueAttemptPut(db, leased)).catch(() => undefined);
  }

  /**
   * Counts stream chunks as a heartbeat of their handler. @returns a function that redacts their JSON; undefined unless the attempt is
   * leased to this worker
   */
  hearChunks(ref: AttemptRef): ((json: string) => string) | undefined {
    this.#heard();
    const leased = this.#dependencies.session.find(ref.jobId, ref.attempt);
    if (leased === undefined) return undefined;
    leased.heardAtMs = this.#dependencies.now();
    return (json) => this.#dependencies.secrets.chunk(ref, json);
  }

  /** Stores log lines, up to a limit for each attempt. Resolves at once, unless many lines are waiting: then after they are written. */
  async logs(lines: readonly NewLogLine[]): Promise<void> {
    this.#heard();
    const kept: NewLogLine[] = [];
    const foreign: AttemptRef[] = [];
    for (const line of this.#dependencies.secrets.logs(lines)) {
      const { jobId, attempt } = line;
      const leased = this.#dependencies.session.find(jobId, attempt);
      if (leased === undefined) {
        foreign.push({ jobId, attempt });
      } else if (leased.logLineCount <= LOG_LINES_PER_ATTEMPT_MAX) {
        leased.logLineCount += 1;
        kept.push(leased.logLineCount > LOG_LINES_PER_ATTEMPT_MAX ? lastLogLine(line) : line);
      }
    }
    this.#disown(foreign);
    await this.#dependencies.reports.logs(kept);
  }

  /** Prolongs the worker's lease. @returns how long it lasts, in milliseconds, counted from when the worker sent this */
  heartbeat(blockedMs = 0): number {
    this.#heard();
    if (blockedMs > BLOCKED_MS_MIN) this.#noteRisk("worker_blocked", this.name);
    const { metrics, isLost } = this.#dependencies.session;
    if (metrics !== undefined) metrics[isLost ? "lateHeartbeats" : "heartbeats"] += 1;
    // This server has given the worker up as silent, so a reaper may be taking its jobs. If the worker were promised a lease, it would keep
    // running jobs that another worker has been given.
    if (isLost) return 0;
    return remainingLeaseMs(this.#dependencies.session.leaseMs, this.#dependencies.lease);
  }

  /** Backpressure: resolves when the server can accept the worker's next message. Returns `undefined` if it can at once. */
  room(): Promise<void> | undefined {
    return this.#dependencies.outcomes.room();
  }

  /** Waits for work of the server, during which the stream is not read. That time does not count as the worker's silence. */
  async withoutReading(work: Promise<unknown>): Promise<void> {
    const { session, now } = this.#dependencies;
    session.reading.pause(now());
    try {
      await work;
    } finally {
      session.reading.resume(now());
    }
  }

  /** Called when the worker's stream was full and has room again, so that the worker gets jobs again. */
  relieved(): void {
    this.#dependencies.session.group?.recount();
  }

  /** Lets the worker take this many jobs of functions beyond its slots. */
  lend(slots: number): void {
    this.#dependencies.session.prefetched?.lend(slots);
    this.#dependencies.session.wakePrefetcher?.();
  }

  /** Snoozes the attempt of a function whose checkpoint answer has opaque values that this worker's SDK cannot read. */
  refer(ref: AttemptRef): Promise<void> {
    return this.#dependencies.refer(ref);
  }

  /** Fails an attempt if what it has sent refers to stored values that this worker cannot read. @returns whether it did */
  async refusesValues(ref: AttemptRef, payloads: readonly string[]): Promise<boolean> {
    const error = await this.#valueError(payloads);
    const { session, outcomes } = this.#dependencies;
    const leased = session.find(ref.jobId, ref.attempt);
    if (error && leased) outcomes.end(session, leased, { kind: "retry", error });
    return error !== undefined;
  }

  /** Sets the worker's deadline: it gets only jobs whose attempts time out within this time. @throws AppError invalid_argument */
  endIn(remainingMs: number): void {
    const { db, session } = this.#dependencies;
    if (session.deadline?.isKnown !== false)
      throw new AppError("invalid_argument", "Send one deadline, after a hello with has_deadline.");
    const leftMs = Math.min(DELAY_MS_MAX, Math.max(0, remainingMs));
    session.deadline.set(leftMs);
    this.#dependencies.onDeadline();
    // A failed write is ignored, because only explanations such as `baton explain` read the row.
    void withRetry(db, () => workerDeadline(db, session.id, leftMs)).catch(() => undefined);
  }

  /** The worker wants no more jobs. */
  drain(): void {
    this.#heard();
    this.#dependencies.onDrain();
  }

  /** Called when the stream has ended. @param inOrder the worker has closed it, and all its outcomes are recorded */
  closed(inOrder: boolean): Promise<void> {
    return this.#dependencies.onClosed(inOrder);
  }

  /** A job whose input this worker's validator has refused is offered to the other running versions before it fails. */
  async #passedOn(outcomes: readonly AttemptOutcome[]): Promise<readonly AttemptOutcome[]> {
    const passed: AttemptOutcome[] = [];
    for (const outcome of outcomes)
      passed.push(
        outcome.isInputRefused === true ? await this.#dependencies.passOn(outcome) : outcome,
      );
    return passed;
  }

  /**
   * Checks the references to stored values in results. A caller that may read a job may read the values that its result refers to. So if the
   * worker may not read such a value itself, the attempt fails, or a handler could disclose any value. Otherwise the job becomes an owner
   * of the value, so that retention does not delete the value while the result refers to it.
   */
  async #checked(outcomes: readonly AttemptOutcome[]): Promise<readonly AttemptOutcome[]> {
    const { db } = this.#dependencies;
    const checked: AttemptOutcome[] = [];
    for (const outcome of outcomes) {
      const { result = "", ...rest } = outcome;
      const error = await this.#valueError([result]);
      if (error === undefined && this.#isLeased(outcome))
        await withRetry(db, async () => valuesOwn(db, [{ id: rest.jobId, input: result }]));
      checked.push(error ? { ...rest, kind: "retry", error } : outcome);
    }
    return checked;
  }

  async #valueError(payloads: readonly string[]): Promise<JobError | undefined> {
    try {
      await requireValues(this.#dependencies.db, this.#dependencies.scope, payloads);
      return undefined;
    } catch (error) {
      if (!(error instanceof AppError) || !VALUE_CODES.has(error.code)) throw error;
      return { code: error.code, message: error.message };
    }
  }

  #isLeased({ jobId, attempt }: AttemptRef): boolean {
    return this.#dependencies.session.find(jobId, attempt) !== undefined;
  }

  #heard(): void {
    this.#dependencies.session.heard(this.#dependencies.now());
  }

  /** Tells the worker to stop attempts that are not leased to it, since their jobs may be running elsewhere. */
  #disown(refs: readonly AttemptRef[]): void {
    if (refs.length === 0) return;
    const distinct = new Map(refs.map((ref) => [fenceOf(ref.jobId, ref.attempt), ref]));
    this.#dependencies.session.sink.stop(
      [...distinct.values()],
      "stale_lease",
      0,
      "This worker does not own the attempt.",
    );
  }
}
