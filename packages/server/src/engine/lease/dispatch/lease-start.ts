/**
 * Remembers where the next lease starts to search one lane in the ready index: after the last job that was leased. The entries of leased
 * jobs stay in the index until the next vacuum. While a long transaction is open there can be millions, and every search from the start of
 * the lane (its head) would read them all. ADR 10 has the measurements.
 *
 * A ready job can still be before that position: another server has queued it with a higher priority, or it is retried at once. Such a job
 * would never start without a search from the head. There is one when a lease finds too few jobs, and otherwise after a rest.
 *
 * While searches from the head are slow, a look-back decides whether the lane is empty. It starts where leases ended a few seconds ago,
 * because a job can commit after jobs with later positions have been leased.
 *
 * Lanes with limits, and the buffers of batch tasks, use ready-ranges.ts instead. Poison jobs have their own index, and are always searched from the head.
 */
import { WRITE_MS_MAX } from "../../../db/dead-entries.ts";
import { HeadReads } from "../../../db/head-reads.ts";
import { LANE_HEAD, type LanePosition } from "../store/job-lease.ts";

/**
 * The rest between two searches from the head, as a multiple of their duration. The rest of `restMsAfter` would be about fifty times as
 * long, and an urgent job from another server would wait for it even without a snapshot.
 */
const REST_TIMES = 10;

export class LeaseStart {
  /** The position of the last job that was leased. */
  #end: LanePosition = LANE_HEAD;
  /** Where leases had ended at `#markedAtMs`. `#beforeMark` is the mark before it, which is at least WRITE_MS_MAX old. */
  #mark: LanePosition = LANE_HEAD;
  #beforeMark: LanePosition = LANE_HEAD;
  #markedAtMs = Number.NEGATIVE_INFINITY;
  /** Whether the next search is a look-back, which begins at `#beforeMark`. `#lookedBackFrom` is where the last look-back began. */
  #looksBack = false;
  #lookedBackFrom: LanePosition | undefined;
  #headMs = 0;
  readonly #head = new HeadReads();

  /** The position at which the next search begins. */
  next(nowMs: number): LanePosition {
    if (this.#head.beginIfDue(nowMs)) return LANE_HEAD;
    if (!this.#looksBack) return this.#end;
    this.#looksBack = false;
    this.#lookedBackFrom = this.#beforeMark;
    return this.#beforeMark;
  }

  /**
   * Records a search from the head. The shorter of the last two durations counts, because a single slow search may have waited for
   * something other than the index.
   *
   * @param tookMs the time inside the database. With the round trip, every search in a distant database would seem slow
   * @param hasMore whether the lane filled all slots, so that it may have more jobs
   */
  lookedFromHead(tookMs: number, nowMs: number, hasMore: boolean): void {
    const usualMs = Math.min(tookMs, this.#headMs);
    this.#headMs = tookMs;
    // While the lane fills all slots, no search is needed to prove it empty, so skipping costs nothing.
    this.#head.ended(usualMs * REST_TIMES, nowMs, hasMore);
  }

  /**
   * Records that a search found too few jobs, and did not begin at the head.
   *
   * @returns for how many milliseconds the lane counts as empty, until the next search from the head. 0: it does not count as empty, and
   * the next search begins further back
   */
  foundTooFew(from: LanePosition, nowMs: number): number {
    if (!this.#head.areCostly) {
      this.lookFromHead();
      return 0;
    }
    // Searches from the head are slow, so the lane counts as empty without one, but only after a look-back has found too few jobs as well.
    // `from` is the very object that `next` returned, so the comparison says whether this search was that look-back. Without the look-back,
    // a job that committed just after jobs with later positions were leased would wait beside idle workers until the rest ends, for up to
    // REST_MS_MAX.
    if (from === this.#lookedBackFrom) return this.#head.restLeftMs(nowMs);
    this.#looksBack = true;
    return 0;
  }

  /** Makes the next search begin at the head. Call it when ready jobs may be before the remembered position. */
  lookFromHead(): void {
    this.#head.demand();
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

  /** Records a job that this server has queued. If its priority is higher than the remembered one, searches move back to find it. */
  queued(priority: number): void {
    this.#end = atLatest(this.#end, priority);
    this.#mark = atLatest(this.#mark, priority);
    this.#beforeMark = atLatest(this.#beforeMark, priority);
  }
}

/**
 * The earlier of two positions: the given one, and the first position of this priority. Without that step back, an urgent job would wait
 * for the next search from the head, while less urgent jobs start.
 */
function atLatest(start: LanePosition, priority: number): LanePosition {
  return priority > start.priority ? { priority, position: 0 } : start;
}
