/**
 * Tells an outage from a bad item, for the batches of one lane on this server. Beside a bad item, the other half succeeds. In an outage
 * all halves fail, and each round would double the calls until only single items are left. So they then start one at a time.
 */

/** One bad item fails two batches in a row: the whole, and one half. */
const FAILURES_MIN = 3;
const PAUSE_MS_MAX = 5_000;
/** The pauses after which an outage counts as over. All items may be bad, and then they must still reach their ends. */
const PAUSES_MAX = 60;

export class Outage {
  /** The first batches that have failed since the last success. */
  readonly #failedIds = new Set<string>();
  #pauseMs = 0;
  #sinceMs = 0;
  #triedAtMs = 0;

  /** Records a batch that has failed as a whole. @param backoffMs the delay before its halves may start */
  failed(batchId: string, backoffMs: number, nowMs: number): void {
    this.#pauseMs = Math.min(PAUSE_MS_MAX, Math.max(this.#pauseMs, backoffMs));
    if (this.#failedIds.size === FAILURES_MIN) return;
    this.#failedIds.add(batchId);
    this.#sinceMs = this.#triedAtMs = nowMs;
  }

  succeeded(): void {
    if (this.#failedIds.size > 0) this.#failedIds.clear();
    this.#pauseMs = 0;
  }

  /** Records that a half has started. */
  tried(nowMs: number): void {
    this.#triedAtMs = nowMs;
  }

  /** When the next half may start. A half whose deadline cannot outlast the outage does not wait at all: it needs its time for halving. */
  nextAtMs(patientUntilMs: number): number {
    const endsAtMs = this.#sinceMs + PAUSES_MAX * this.#pauseMs;
    if (this.#failedIds.size < FAILURES_MIN || patientUntilMs < endsAtMs) return -Infinity;
    return Math.min(endsAtMs, this.#triedAtMs + this.#pauseMs);
  }
}
