import { fenceOf, type AttemptRef } from "../../jobs/domain/job.ts";

/**
 * The attempts of one worker whose outcomes are being written. The table still shows them as running, so without this set a reconciliation
 * would send them to the worker again. They are compared by object identity, which is cheap.
 */
export class EndingAttempts {
  #attempts = new Set<AttemptRef>();
  /** The attempts whose outcomes were written during a read of the table. That read may still return them as running. */
  #arrived: Set<AttemptRef> | undefined;

  add(attempt: AttemptRef): void {
    this.#attempts.add(attempt);
  }

  /** Call it when the outcomes of these attempts are in the table. */
  deleteAll(attempts: readonly AttemptRef[]): void {
    for (const attempt of attempts) {
      this.#attempts.delete(attempt);
      this.#arrived?.add(attempt);
    }
    // A new set saves memory, for the reason given in `WorkerSession.letGo`.
    if (this.#attempts.size <= attempts.length) this.#attempts = new Set(this.#attempts);
  }

  /** Call before the table is read: outcomes that are written meanwhile still count as being written. */
  beginReading(): void {
    this.#arrived = new Set();
  }

  endReading(): void {
    this.#arrived = undefined;
  }

  /** The fences of all attempts that count as being written. */
  fences(): ReadonlySet<string> {
    const attempts = [...this.#attempts, ...(this.#arrived ?? [])];
    return new Set(attempts.map(({ jobId, attempt }) => fenceOf(jobId, attempt)));
  }
}
