import { BatonError, JobFailedError } from "../base/errors.ts";
import { withTimeout } from "../base/timeout.ts";
import type { Durations } from "../time/duration.ts";
import { readDurations } from "../time/time-options.ts";
import type { JobChange } from "./job-change.ts";
import type { Hold, Job, JobState, LogLine } from "./views.ts";
import type { ReadStream } from "../streams/stream.ts";

/** A handle for one job. `Output` is what its task returns, after a round trip through JSON. */
export interface JobHandle<Output = unknown> {
  readonly id: string;
  /** True when an idempotency, unique or debounce key matched an earlier job. This is then the handle of that job. */
  readonly isDuplicate: boolean;
  /** The job's state when it was accepted, or when `findJob` found it. Undefined for `client.job(id)`. */
  readonly state: JobState | undefined;
  /**
   * Waits for the job's end, through any number of reconnects. If the job does not start, the client logs the reason. It logs a warning if
   * you must act, for example by starting a worker.
   *
   * @returns what the handler returned; null when it returned nothing
   * @throws JobFailedError the job ended dead or cancelled; BatonError deadline_exceeded after `timeoutMs` (the job
   *   goes on), job_not_found, connection_failed; the signal's reason when it aborts
   */
  result(options?: ResultOptions): Promise<Output>;
  /** The job with its attempts. @throws BatonError job_not_found */
  get(): Promise<Job<Output>>;
  /** Yields the job now and after each change. The iteration stops when the job ends, or without an error when the signal aborts. */
  watch(options?: { readonly signal?: AbortSignal | undefined }): AsyncIterable<Job<Output>>;
  /**
   * Ends the job, or asks its worker to stop it.
   *
   * @returns cancelled: it has ended; running: its handler was told to stop
   * @throws BatonError job_not_found, job_finished
   */
  cancel(reason?: string): Promise<"cancelled" | "running">;
  /**
   * Gives the job another start time, priority or queue while it waits. `{ delay: 0 }` runs it now.
   *
   * @throws BatonError job_not_found, job_finished, change_refused, job_limit_reached
   */
  change(change: JobChange, reason?: string): Promise<void>;
  /** Deletes the finished job with its attempts, log, streams and stored values. @throws BatonError job_not_found, change_refused */
  delete(): Promise<void>;
  /** All log lines, oldest first. @throws BatonError job_not_found */
  logs(): AsyncIterable<LogLine>;
  /** The events of one of its streams, as by `client.streams.read`. */
  readonly stream: ReadStream;
}

export interface ResultOptions extends Durations<"timeout"> {
  readonly signal?: AbortSignal | undefined;
  /** @default no limit */
  readonly timeoutMs?: number | undefined;
}

/** Converts the timeout to milliseconds. @throws BatonError invalid_argument */
export function readWaitOptions(options: ResultOptions): ResultOptions {
  return readDurations(options, ["signal", "timeoutMs"]);
}

/**
 * Watches a job until it ends. Returns its result, or throws if it is dead or cancelled.
 *
 * @param watch starts the watch; its stream ends when the signal aborts
 */
export async function awaitResult<Output>(
  watch: (signal: AbortSignal) => AsyncIterable<Job<Output>>,
  jobId: string,
  options: ResultOptions & { readonly onHold: (hold: Hold) => void },
): Promise<Output> {
  const read = readWaitOptions(options);
  const result = await withTimeout(read, async (signal) => {
    for await (const job of watch(signal)) {
      if (job.state === "succeeded") return job.result;
      if (job.state === "dead" || job.state === "cancelled") throw new JobFailedError(job);
      for (const hold of job.holds) options.onHold(hold);
    }
    return undefined;
  });
  if (result !== undefined) return result;
  const { timeoutMs } = read;
  throw new BatonError(
    "deadline_exceeded",
    `job ${jobId} has not ended within ${timeoutMs} ms; it continues`,
    { jobId, timeoutMs },
  );
}
