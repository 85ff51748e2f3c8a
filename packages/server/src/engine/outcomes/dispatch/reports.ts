/**
 * Writes the progress and the log lines of running handlers, in batches. They are not acknowledged, and a crash of the server may lose
 * some. A report that cannot be written is dropped, so that it does not block those of other jobs.
 */
import { Batcher } from "../../../base/batcher.ts";
import {
  BATCH_BYTES_MAX,
  LOG_LINES_PER_ATTEMPT_MAX,
  LOG_PENDING_BYTES_MAX,
  LOG_PENDING_MAX,
} from "../../../base/limits.ts";
import type { Database } from "../../../db/db.ts";
import { isolate } from "../../../db/isolate.ts";
import { withPatientRetry } from "../../../db/retry.ts";
import { fenceOf, type NewLogLine } from "../../jobs/domain/job.ts";
import { jobProgress, logAppend, type ProgressReport } from "../store/job-notes.ts";
import type { Effects } from "../../jobs/transactions/effects.ts";

/** Lines in one statement. */
const LOG_BATCH = 1_000;

export interface ReportsOptions {
  readonly db: Database;
  readonly announce: (effects: Effects) => void;
  readonly onError: (error: unknown) => void;
}

/** A log line, or a mark for a call that waits until all earlier lines are written. */
type LogEntry =
  | { readonly kind: "line"; readonly line: NewLogLine }
  | { readonly kind: "mark"; readonly reached: () => void };

export class Reports {
  readonly #options: ReportsOptions;
  readonly #logs: Batcher<LogEntry>;
  /** The latest unwritten progress of each attempt, by fence. */
  #progress = new Map<string, ProgressReport>();
  /** The progress in the running statement, by fence. */
  #progressInWrite = new Map<string, ProgressReport>();
  /** Calls of {@link progressWritten} that wait until all of `#progress` is written. */
  readonly #progressWaiters: (() => void)[] = [];
  #writing: Promise<void> | undefined;

  constructor(options: ReportsOptions) {
    this.#options = options;
    this.#logs = new Batcher({
      write: (entries) => this.#writeLogs(entries),
      // One at a time, so that the lines of an attempt keep their order.
      writesMax: 1,
      batchRowsMax: LOG_BATCH,
      batchBytesMax: BATCH_BYTES_MAX,
      pendingRowsMax: LOG_PENDING_MAX,
      pendingBytesMax: LOG_PENDING_BYTES_MAX,
      what: "log lines",
      onError: options.onError,
    });
  }

  /** Keeps the latest progress of each attempt. */
  progress(reports: readonly ProgressReport[]): void {
    for (const report of reports) {
      this.#progress.set(fenceOf(report.jobId, report.attempt), report);
    }
    if (reports.length > 0) this.#writing ??= this.#writeProgress();
  }

  /**
   * Accepts log lines. Resolves at once, or, if the batcher is half full, after the waiting lines are written. That is the backpressure.
   */
  async logs(lines: readonly NewLogLine[]): Promise<void> {
    for (const line of lines) {
      // A full batcher refuses further lines with an error. Waiting well before that slows a worker that logs faster than the database
      // writes, instead of losing its lines.
      if (this.#isHalfFull()) await this.#logs.idle();
      this.#logs.add({ kind: "line", line }, 1, line.message.length + (line.fields?.length ?? 0));
    }
  }

  #isHalfFull(): boolean {
    const { pendingRows, pendingBytes } = this.#logs;
    return pendingRows >= LOG_PENDING_MAX / 2 || pendingBytes >= LOG_PENDING_BYTES_MAX / 2;
  }

  /**
   * Resolves when the lines accepted so far are written; `undefined` if they are already. An outcome waits for this, so that a finished job
   * has its whole log.
   */
  logsWritten(): Promise<void> | undefined {
    if (this.#logs.isIdle) return undefined;
    return new Promise((reached) => this.#logs.add({ kind: "mark", reached }, 1));
  }

  /**
   * Resolves when the progress accepted so far for these attempts is written; `undefined` if it is already. An outcome waits for this.
   * Progress is stored only for a running attempt, so a job whose outcome overtook its last report would show 90% for ever.
   */
  progressWritten(
    attempts: readonly Pick<ProgressReport, "jobId" | "attempt">[],
  ): Promise<void> | undefined {
    if (this.#writing === undefined) return undefined;
    const isUnwritten = attempts.some(({ jobId, attempt }) => {
      const fence = fenceOf(jobId, attempt);
      return this.#progress.has(fence) || this.#progressInWrite.has(fence);
    });
    return isUnwritten ? new Promise((written) => this.#progressWaiters.push(written)) : undefined;
  }

  /** Waits until everything is written. */
  async idle(): Promise<void> {
    await this.#logs.idle();
    await this.#writing;
  }

  async #writeProgress(): Promise<void> {
    // Waits for one event-loop tick, so that reports that arrive together share a statement.
    await new Promise((resolve) => setImmediate(resolve));
    while (this.#progress.size > 0 || this.#progressWaiters.length > 0) {
      const waiters = this.#progressWaiters.splice(0);
      const reports = [...this.#progress.values()];
      this.#progressInWrite = this.#progress;
      this.#progress = new Map();
      if (reports.length > 0) {
        await this.#writeEach(reports, (group) => jobProgress(this.#options.db, group));
        this.#options.announce({ changedJobIds: reports.map((report) => report.jobId) });
      }
      this.#progressInWrite.clear();
      for (const written of waiters) written();
    }
    this.#writing = undefined;
  }

  async #writeLogs(entries: readonly LogEntry[]): Promise<void> {
    const lines = entries.flatMap((entry) => (entry.kind === "line" ? [entry.line] : []));
    if (lines.length > 0)
      await this.#writeEach(lines, (group) => logAppend(this.#options.db, group));
    for (const entry of entries) if (entry.kind === "mark") entry.reached();
  }

  /** Writes a group; a note that fails alone is lost, and the others are not. */
  async #writeEach<Note>(
    group: readonly Note[],
    write: (group: readonly Note[]) => Promise<void>,
  ): Promise<void> {
    const { db, onError } = this.#options;
    await isolate(
      group,
      (some) => withPatientRetry(db, () => write(some)),
      (_note, error) => onError(error),
    ).catch(onError);
  }
}

/** What is stored instead of the first line that exceeds the limit of its attempt. */
export function lastLogLine(line: NewLogLine): NewLogLine {
  return {
    ...line,
    level: "warn",
    message: `This attempt wrote more than ${LOG_LINES_PER_ATTEMPT_MAX} lines; the rest is not kept.`,
    fields: undefined,
  };
}
