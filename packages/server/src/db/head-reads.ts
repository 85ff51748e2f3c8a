/**
 * Decides when a reader skips the dead entries at the start of an index (its head), and when it reads from the head again. Leases, timed
 * loops and the poll for ready jobs all follow this rule. They differ only in how they remember where their live entries are.
 *
 * After a read from the head, the next one is due after a pause (its rest) that grows with the read's cost. The reader skips only during
 * that pause. So a row that it has wrongly skipped is found after at most REST_MS_MAX. ADR 10 has the measurements.
 */
import { REST_MS_MAX } from "./dead-entries.ts";

/** A read from the head that earns a longer rest than this is costly. */
const COSTLY_REST_MS = 500;

export class HeadReads {
  #areCostly = false;
  #restsUntilMs = 0;
  /** Whether `demand` was called since the last read from the head began. That read may not have seen the rows in question. */
  #isDemanded = false;

  /** Whether the head has so many dead entries that the reader should do extra work to skip them. */
  get areCostly(): boolean {
    return this.#areCostly;
  }

  /** How long until the next read from the head is due. */
  restLeftMs(nowMs: number): number {
    return Math.max(0, this.#restsUntilMs - nowMs);
  }

  /** Call it before a read. @returns whether that read must begin at the head */
  beginIfDue(nowMs: number): boolean {
    if (nowMs < this.#restsUntilMs) return false;
    this.#isDemanded = false;
    return true;
  }

  /**
   * Records a read from the head.
   *
   * @param restMs the rest that its cost has earned
   * @param isSkippingFree whether the reader can skip without extra work. It then rests even after a cheap read
   */
  ended(restMs: number, nowMs: number, isSkippingFree = false): void {
    this.#areCostly = restMs > COSTLY_REST_MS;
    const rests = (this.#areCostly || isSkippingFree) && !this.#isDemanded;
    this.#restsUntilMs = rests ? nowMs + Math.min(REST_MS_MAX, restMs) : 0;
  }

  /** Makes the next read begin at the head. Call it when live rows may be where the reader skips. */
  demand(): void {
    this.#restsUntilMs = 0;
    this.#isDemanded = true;
  }
}
