/** Handlers that still run although a server has given their jobs away. A handler can ignore its signal, and JavaScript cannot kill it. */
import { OVERDUE_MS_MAX } from "../../base/limits.ts";
import type { Attempt } from "../attempt.ts";
import type { Clock } from "../clock.ts";

export class StaleHandlers {
  readonly #clock: Clock;
  readonly #byJob = new Map<string, { readonly attempt: Attempt; readonly at: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(attempt: Attempt): void {
    // Removes the entries that are older than an hour. The map has the oldest first, so the first younger entry ends the search.
    for (const jobId of this.#byJob.keys()) {
      if (this.isRunning(jobId)) break;
      this.#byJob.delete(jobId);
    }
    this.#byJob.set(attempt.job.jobId, { attempt, at: this.#clock.now() });
  }

  ended(attempt: Attempt): void {
    const { jobId } = attempt.job;
    if (this.#byJob.size > 0 && this.#byJob.get(jobId)?.attempt === attempt)
      this.#byJob.delete(jobId);
  }

  /** A handler that never ends must not hold its job back for ever, so it counts for an hour. */
  isRunning(jobId: string): boolean {
    if (this.#byJob.size === 0) return false;
    const at = this.#byJob.get(jobId)?.at;
    return at !== undefined && this.#clock.now() < at + OVERDUE_MS_MAX;
  }
}
