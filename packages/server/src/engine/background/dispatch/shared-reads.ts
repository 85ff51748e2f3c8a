/**
 * Answers that several callers share when they accept one that is a little old: however many people look at the same list,
 * the database reads it once.
 */

/** Answers kept at a time: 200 first pages of lists take about 10 MiB. */
const KEPT_MAX = 200;

/** What a caller says who accepts an answer that was read for someone else. */
export interface SharedRead {
  /** The question in the caller's words, where ages such as `24h` are still ages. */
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
   * @param effective all that decides the answer but is not in the caller's words: its namespace, and the filter after its restrictions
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
