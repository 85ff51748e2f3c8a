/**
 * Adapts a worker's connection to clients that poll. Only the compatibility APIs have such clients, and connect a worker with `isPolling`
 * on their behalf.
 *
 * A polling client differs from a worker with a stream in two ways. It asks for each job, so its worker has open slots only while a poll
 * waits. And it can send each report to another server, so the reports here are also accepted for attempts that another session has leased.
 */
import { LOG_LINES_PER_ATTEMPT_MAX } from "../../../base/limits.ts";
import type { Database } from "../../../db/db.ts";
import { withRetry } from "../../../db/retry.ts";
import type { AttemptRef, NewLogLine } from "../../jobs/domain/job.ts";
import { takeJob } from "../../limits/transactions/permits.ts";
import type { AttemptOutcome } from "../../outcomes/dispatch/outcomes.ts";
import { lastLogLine, type Reports } from "../../outcomes/dispatch/reports.ts";
import { jobHear, logCount } from "../../outcomes/store/job-notes.ts";
import { secretInputs } from "../../secrets/store/secret.ts";
import type { WorkerSession } from "../../workers/dispatch/worker-session.ts";
import type { WorkerSecrets } from "./worker-secrets.ts";

interface PollingDependencies {
  readonly db: Database;
  readonly session: WorkerSession;
  readonly secrets: WorkerSecrets;
  readonly reports: Reports;
  readonly now: () => number;
}

/** The methods of `WorkerConnection` that the adapter calls. */
interface AdaptedConnection {
  outcomes(sent: readonly AttemptOutcome[]): Promise<readonly AttemptRef[]>;
  progress(reports: readonly (AttemptRef & { readonly value: undefined })[]): void;
  logs(lines: readonly NewLogLine[]): Promise<void>;
}

export class PollingAdapter {
  readonly #dependencies: PollingDependencies;
  readonly #connection: AdaptedConnection;

  constructor(dependencies: PollingDependencies, connection: AdaptedConnection) {
    this.#dependencies = dependencies;
    this.#connection = connection;
  }

  /** Changes how many jobs the worker asks for. `by` can be negative. */
  openSlots(by: number): void {
    const { session, now } = this.#dependencies;
    session.heard(now());
    session.openSlots(by);
  }

  /** Whether jobs may be ready that the worker can run. */
  get hasBacklog(): boolean {
    return (this.#dependencies.session.group?.backlogCount ?? 0) > 0;
  }

  /**
   * Leases one waiting job to this worker, without sending it, so that an outcome can be recorded for it.
   *
   * @returns its attempt; undefined if the job is not waiting
   */
  take(jobId: string): Promise<number | undefined> {
    const { db, session, now } = this.#dependencies;
    session.heard(now());
    return withRetry(db, () => takeJob(db, session.namespaceId, jobId, session.id));
  }

  /** Records one outcome. @returns false when it was refused */
  async outcome(outcome: AttemptOutcome): Promise<boolean> {
    // If another session has delivered the job, this one does not know its secrets, and reads them from the job's input.
    const redacted = this.#isLeased(outcome)
      ? [outcome]
      : (await this.#secretsOf(outcome)).outcomes([outcome]);
    const refused = await this.#dependencies.db.unlessDown(this.#connection.outcomes(redacted));
    return refused.length === 0;
  }

  /** Starts the heartbeat timeout of an attempt anew. */
  async heartbeat(ref: AttemptRef): Promise<void> {
    if (this.#isLeased(ref)) return this.#connection.progress([{ ...ref, value: undefined }]);
    const { db, session } = this.#dependencies;
    await withRetry(db, () => jobHear(db, session.namespaceId, { ...ref, id: ref.jobId }));
  }

  /** Keeps log lines of one attempt, unless it is over. */
  async logs(ref: AttemptRef, lines: readonly NewLogLine[]): Promise<void> {
    if (this.#isLeased(ref)) return this.#connection.logs(lines);
    const { db, session, reports } = this.#dependencies;
    // The secrets are read before the count, which also checks that the attempt runs. In the other order, the attempt could end in between.
    // The attempt's input would then not be found, and the log lines would be stored without redaction.
    const secrets = await this.#secretsOf(ref);
    const count = await withRetry(db, () =>
      logCount(db, session.namespaceId, { ...ref, id: ref.jobId }),
    );
    if (count === undefined || count > LOG_LINES_PER_ATTEMPT_MAX) return;
    const room = LOG_LINES_PER_ATTEMPT_MAX - count;
    const kept = secrets.logs(lines.slice(0, room + 1));
    await reports.logs(kept.map((line, index) => (index < room ? line : lastLogLine(line))));
    await reports.logsWritten();
  }

  #isLeased({ jobId, attempt }: AttemptRef): boolean {
    return this.#dependencies.session.find(jobId, attempt) !== undefined;
  }

  async #secretsOf(ref: AttemptRef): Promise<WorkerSecrets> {
    const { db, session, secrets } = this.#dependencies;
    return secrets.of(await withRetry(db, () => secretInputs(db, session.namespaceId, [ref])));
  }
}
