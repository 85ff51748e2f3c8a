import { fenceOf, type AttemptRef } from "../../jobs/domain/job.ts";

/** Attempts of one worker whose outcomes are being written. Identified by their objects, which is cheap. */
export class EndingAttempts {
  #attempts = new Set<AttemptRef>();
  /** Written while the table was being read: the result may be older than they are. */
  #arrived: Set<AttemptRef> | undefined;

  add(attempt: AttemptRef): void {
    this.#attempts.add(attempt);
  }

  /** Their outcomes are in the table. */
  deleteAll(attempts: readonly AttemptRef[]): void {
    for (const attempt of attempts) {
      this.#attempts.delete(attempt);
      this.#arrived?.add(attempt);
    }
    // See `WorkerSession.letGo`.
    if (this.#attempts.size <= attempts.length) this.#attempts = new Set(this.#attempts);
  }

  /** Call before the table is read: outcomes that are written meanwhile still count as being written. */
  beginReading(): void {
    this.#arrived = new Set();
  }

  endReading(): void {
    this.#arrived = undefined;
  }

  /** Of all these attempts. */
  fences(): ReadonlySet<string> {
    const attempts = [...this.#attempts, ...(this.#arrived ?? [])];
    return new Set(attempts.map(({ jobId, attempt }) => fenceOf(jobId, attempt)));
  }
}
