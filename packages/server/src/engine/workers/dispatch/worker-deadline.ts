/**
 * The time that a worker with a deadline has left: one whose hello says that it will end at a known time, as in a serverless function. Such
 * a worker is a group of its own, with its own views of lanes. It gets jobs only from leases, which skip the jobs whose timeouts do not
 * fit. These jobs keep their queue positions, and other workers notice nothing.
 */
import type { JobOptions } from "../../jobs/domain/check-spec.ts";
import { FUNCTION_TASK_PREFIX } from "../../jobs/domain/job.ts";
import type { TimeFit } from "../../lease/store/time-fit.ts";
import type { Lane } from "../../queues/dispatch/lane.ts";

interface WorkerDeadlineOptions {
  readonly now: () => number;
  /** The worker's code version of each function, by workflow. */
  readonly codeVersions: ReadonlyMap<string, string>;
  readonly usualTimeoutMs: (lane: Lane) => number;
}

export class WorkerDeadline {
  readonly #options: WorkerDeadlineOptions;
  readonly #connectedAtMs: number;
  #atMs = -Infinity;

  constructor(options: WorkerDeadlineOptions) {
    this.#options = options;
    this.#connectedAtMs = options.now();
  }

  /** Whether the worker has reported its remaining time. Until then it gets no jobs. */
  get isKnown(): boolean {
    return this.#atMs > -Infinity;
  }

  set(leftMs: number): void {
    this.#atMs = this.#options.now() + leftMs;
  }

  /**
   * Adds each job's timeout, so that the worker can check again after a slow delivery that the job fits. Functions check each step
   * themselves.
   */
  withTimeouts<Job extends { readonly lane: Lane; readonly options: JobOptions | undefined }>(
    jobs: readonly Job[],
  ): readonly Job[] {
    return jobs.map((job) =>
      job.lane.isFunction
        ? job
        : {
            ...job,
            timeoutMs: job.options?.attemptTimeoutMs ?? this.#options.usualTimeoutMs(job.lane),
          },
    );
  }

  /** What a lease needs in order to select the jobs of these lanes that fit. */
  fit(lanes: readonly Lane[]): TimeFit {
    const { now, usualTimeoutMs, codeVersions: byWorkflow } = this.#options;
    const timeouts: Record<number, number> = {};
    const codeVersions: Record<number, string> = {};
    for (const lane of lanes) {
      // `fitsInto` recognizes a lane of functions by its entry in `codeVersions`, so a function without a version gets an empty one.
      // Without an entry, its jobs would be judged like those of a task, by their own `attemptTimeoutMs` instead of their next step. This
      // worker would get none that lacks the option.
      if (lane.isFunction)
        codeVersions[lane.id] = byWorkflow.get(lane.task.slice(FUNCTION_TASK_PREFIX.length)) ?? "";
      else timeouts[lane.id] = usualTimeoutMs(lane);
    }
    const leftMs = Math.max(0, this.#atMs - now());
    return { leftMs, connectedForMs: now() - this.#connectedAtMs, timeouts, codeVersions };
  }
}
