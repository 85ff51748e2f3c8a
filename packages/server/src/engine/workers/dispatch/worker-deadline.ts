/**
 * The time that a worker with a deadline has left. Such a worker is a group of its own, with its own views of lanes, and gets jobs only
 * from leases, which pass over those that do not fit. So these keep their places, and other workers notice nothing.
 */
import type { JobOptions } from "../../jobs/domain/check-spec.ts";
import { FUNCTION_TASK_PREFIX } from "../../jobs/domain/job.ts";
import type { TimeFit } from "../../lease/store/time-fit.ts";
import type { Lane } from "../../queues/dispatch/lane.ts";

interface WorkerDeadlineOptions {
  readonly now: () => number;
  /** By workflow. */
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

  /** Until then, the worker gets no jobs. */
  get isKnown(): boolean {
    return this.#atMs > -Infinity;
  }

  set(leftMs: number): void {
    this.#atMs = this.#options.now() + leftMs;
  }

  /** So that the worker can check them again, after a delivery that took long. Functions check each step themselves. */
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

  fit(lanes: readonly Lane[]): TimeFit {
    const { now, usualTimeoutMs, codeVersions: byWorkflow } = this.#options;
    const timeouts: Record<number, number> = {};
    const codeVersions: Record<number, string> = {};
    for (const lane of lanes) {
      if (lane.isFunction)
        codeVersions[lane.id] = byWorkflow.get(lane.task.slice(FUNCTION_TASK_PREFIX.length)) ?? "";
      else timeouts[lane.id] = usualTimeoutMs(lane);
    }
    const leftMs = Math.max(0, this.#atMs - now());
    return { leftMs, connectedForMs: now() - this.#connectedAtMs, timeouts, codeVersions };
  }
}
