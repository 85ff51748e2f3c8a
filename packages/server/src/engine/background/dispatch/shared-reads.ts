/**
 * A short-lived cache for callers that accept a slightly old answer. However many dashboards show the same list, the database reads it
 * once.
 */

/** Answers kept at a time: 200 first pages of lists take about 10 MiB. */
const KEPT_MAX = 200;

/** A caller's consent to get an answer that was read for another caller. */
export interface SharedRead {
  /** The query as the caller wrote it. A relative time such as `24h` is not resolved, or no two queries would be equal. */
  readonly asked: string;
  readonly ageMsMax: number;
}

interface Kept<Answer> {
  readonly answer: Promise<Answer>;
  /** Monotonic. */
  readonly askedAtMs: number;
}

export class SharedReads<Answer> {
  readonly #kept = new Map<string, Kept<Answer>>();

  /**
   * @param effective the namespace, and the filter after the caller's restrictions. Without it, a caller could get rows that it may not see
   * @param shared absent: the answer is read for this caller alone
   */
  read(
    effective: unknown,
    shared: SharedRead | undefined,
    read: () => Promise<Answer>,
  ): Promise<Answer> {
    if (shared === undefined) return read();
    const key = JSON.stringify([effective, shared.asked]);
    const kept = this.#kept.get(key);
    if (kept !== undefined && performance.now() - kept.askedAtMs <= shared.ageMsMax) {
      return kept.answer;
    }
    const next = { answer: read(), askedAtMs: performance.now() };
    // Deleting first moves the key to the end of the map, whose first key is evicted.
    this.#kept.delete(key);
    this.#kept.set(key, next);
    const [oldest = key] = this.#kept.keys();
    if (this.#kept.size > KEPT_MAX) this.#kept.delete(oldest);
    next.answer.catch(() => {
      if (this.#kept.get(key) === next) this.#kept.delete(key);
    });
    return next.answer;
  }
}
