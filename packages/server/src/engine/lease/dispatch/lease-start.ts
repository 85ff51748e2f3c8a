/**
 * Where lease statements start to read a lane's index: behind the jobs that the statement before leased, whose entries stay
 * until the next vacuum. While a snapshot is held these can be millions. Why, and with which figures: ADR 10.
 *
 * Some jobs can stand before that place: one that another server queued with a higher priority, or one that is tried again at
 * once. A read from the start of the lane (its head) finds them. There is one when a statement found fewer jobs than it
 * wanted, and after a rest otherwise. Where such reads are slow, one from where statements ended some seconds ago decides
 * whether the lane is empty: jobs may be committed in another order than that of their places.
 */
import { LANE_HEAD, type LanePosition } from "../store/job-lease.ts";

/** A read from the head that takes the database longer is slow. Statements of 1,000 rows take 20 to 40 ms on a busy machine. */
const SLOW_MS = 50;
/** After a read from the head the next one waits for this many times its duration, */
const REST_TIMES = 10;
/** but no more than this. */
const REST_MS_MAX = 30_000;
/** Statements that queue jobs seldom take longer from when they draw a place to their commit. */
const WRITE_MS_MAX = 2_000;

export class LeaseStart {
  #end: LanePosition = LANE_HEAD;
  /** Where statements had ended at #markedAtMs, and WRITE_MS_MAX or longer before that. */
  #mark: LanePosition = LANE_HEAD;
  #beforeMark: LanePosition = LANE_HEAD;
  #markedAtMs = Number.NEGATIVE_INFINITY;
  /** Whether the next look begins there, and where the last such look began. */
  #looksBack = false;
  #lookedBackFrom: LanePosition | undefined;
  #headMs = 0;
  #isHeadSlow = false;
  #restsUntilMs = 0;

  /** Where to begin now. */
  next(nowMs: number): LanePosition {
    if (nowMs >= this.#restsUntilMs) return LANE_HEAD;
    if (!this.#looksBack) return this.#end;
    this.#looksBack = false;
    this.#lookedBackFrom = this.#beforeMark;
    return this.#beforeMark;
  }

  /**
   * Notes a look from the head. One that took long alone may have waited for something else than the index.
   *
   * @param tookMs inside the database: with the way there and back, a distant one would make every read seem slow
   * @param hasMore whether the lane filled all slots, so that more may stand in it
   */
  lookedFromHead(tookMs: number, nowMs: number, hasMore: boolean): void {
    const usualMs = Math.min(tookMs, this.#headMs);
    this.#headMs = tookMs;
    this.#isHeadSlow = usualMs > SLOW_MS;
    if (hasMore || this.#isHeadSlow)
      this.#restsUntilMs = nowMs + Math.min(REST_MS_MAX, usualMs * REST_TIMES);
  }

  /**
   * Notes that a look found less than was wanted, which did not begin at the head.
   *
   * @returns how long the lane counts as empty, in milliseconds, until it is looked at from its head; 0: not before the next look,
   *   which begins further back
   */
  foundTooFew(from: LanePosition, nowMs: number): number {
    if (!this.#isHeadSlow) {
      this.lookFromHead();
      return 0;
    }
    if (from === this.#lookedBackFrom) return Math.max(0, this.#restsUntilMs - nowMs);
    this.#looksBack = true;
    return 0;
  }

  /** Has the next look begin at the head: jobs may stand anywhere, or none stand behind the place. */
  lookFromHead(): void {
    this.#restsUntilMs = 0;
  }

  /** Notes the last job that a statement leased. */
  leased(priority: number, position: number, nowMs: number): void {
    if (nowMs - this.#markedAtMs >= WRITE_MS_MAX) {
      this.#beforeMark = this.#mark;
      this.#mark = this.#end;
      this.#markedAtMs = nowMs;
    }
    this.#end = { priority, position };
  }

  /** Notes a job that was queued here, behind all others of its priority. */
  queued(priority: number): void {
    this.#end = atLatest(this.#end, priority);
    this.#mark = atLatest(this.#mark, priority);
    this.#beforeMark = atLatest(this.#beforeMark, priority);
  }
}

/** The place, or the head of jobs of a priority where that comes first. */
function atLatest(place: LanePosition, priority: number): LanePosition {
  return priority > place.priority ? { priority, position: 0 } : place;
}
