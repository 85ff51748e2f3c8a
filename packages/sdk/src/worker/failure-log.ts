/**
 * Logs failed attempts. The first few of each time window get a line each and the rest are counted, so that an outage cannot flood the
 * log.
 */
import type { WorkerLogger } from "../base/logger.ts";
import { traceIdOf } from "../base/tracing.ts";
import type { LeasedJob } from "../gen/baton/v1/worker.ts";
import type { Ending } from "./attempt.ts";
import type { Clock } from "./clock.ts";

const WINDOW_MS = 10_000;
const LINES_PER_WINDOW_MAX = 10;
const ERROR_CHARACTERS_MAX = 300;
/** Tasks that are named with the number of their failures. */
const TASKS_NAMED_MAX = 5;

export class FailureLog {
  readonly #logger: WorkerLogger;
  readonly #clock: Clock;
  readonly #namespaceFlag: string;
  #windowStartedAt = Number.NEGATIVE_INFINITY;
  #lineCount = 0;
  /** Failures of this window without a line of their own, by task. */
  readonly #untold = new Map<string, number>();
  #cancelTimer: (() => void) | undefined;

  constructor(logger: WorkerLogger, clock: Clock, namespace: string) {
    // The name of a namespace needs no quotes.
    this.#namespaceFlag = namespace === "default" ? "" : ` --namespace ${namespace}`;
    this.#logger = logger;
    this.#clock = clock;
  }

  /** Logs or counts the attempt if it has failed or timed out. */
  add(job: LeasedJob, ending: Ending, batchSize = 1): void {
    if (ending.kind !== "retry" && ending.kind !== "failed" && ending.kind !== "timed_out") return;
    const now = this.#clock.now();
    if (now - this.#windowStartedAt >= WINDOW_MS) {
      this.flush();
      this.#windowStartedAt = now;
      this.#lineCount = 0;
    }
    if (this.#lineCount < LINES_PER_WINDOW_MAX) {
      this.#lineCount += 1;
      this.#tell(job, ending, batchSize);
      return;
    }
    this.#untold.set(job.task, (this.#untold.get(job.task) ?? 0) + 1);
    this.#cancelTimer ??= this.#clock.after(this.#windowStartedAt + WINDOW_MS - now, () => {
      this.flush();
    });
  }

  /** Logs how many failures got no line of their own. */
  flush(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    if (this.#untold.size === 0) return;
    const counts = [...this.#untold].toSorted(([, one], [, other]) => other - one);
    this.#untold.clear();
    const named = counts.slice(0, TASKS_NAMED_MAX).map(([task, count]) => `${task} ${count}`);
    const count = counts.reduce((sum, [, ofTask]) => sum + ofTask, 0);
    this.#logger.warn(`${count} more attempts failed`, {
      tasks: named.join(", ") + (counts.length > TASKS_NAMED_MAX ? ", …" : ""),
      show: `baton dlq errors${this.#namespaceFlag}`,
    });
  }

  #tell(
    job: LeasedJob,
    ending: Extract<Ending, { readonly error: unknown }>,
    batchSize: number,
  ): void {
    const { code, message } = ending.error;
    const error = `${code}: ${message}`.replaceAll(/\s+/g, " ").slice(0, ERROR_CHARACTERS_MAX);
    const traceId = traceIdOf(job.traceParent);
    const fields = {
      task: job.task,
      job: job.jobId,
      error,
      ...(traceId !== undefined && { traceId }),
      show: `baton status ${job.jobId}${this.#namespaceFlag}`,
    };
    const attempt = `attempt ${job.attempt} failed`;
    // The server offers a job that this worker's validator has refused to the other running versions.
    const unless =
      "isUnstarted" in ending ? " unless another running version accepts its input" : "";
    if (isLast(job, ending, batchSize))
      this.#logger.error(`${attempt}, the job is dead${unless}`, fields);
    else this.#logger.warn(`${attempt}, the job will be retried`, fields);
  }
}

/** Whether the server will not try again. */
function isLast(
  job: LeasedJob,
  ending: Extract<Ending, { readonly error: unknown }>,
  batchSize: number,
): boolean {
  if (ending.kind === "failed" || ending.error.code === "deadline_exceeded") return true;
  if (job.isAtMostOnce === true && !("delayMs" in ending)) return true;
  if ("isShared" in ending || (ending.kind === "timed_out" && batchSize > 1)) return false;
  return job.failureCount + 1 >= job.maxAttempts;
}
