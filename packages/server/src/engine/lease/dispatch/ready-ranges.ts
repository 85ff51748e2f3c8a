/**
 * Lets the leases of a lane with limits or batches skip dead entries of the ready index. While a backup holds a snapshot, every job leaves such
 * entries, and a search from the head of the lane would read them all, again for each lease. ADR 10 has the measurements.
 *
 * One remembered position, as in lease-start.ts, is not enough here. A parked job returns to its old position when it is woken, and a
 * search from there would read all entries up to the newest job. So this class knows where ready jobs can be:
 *
 * - in its **ranges**, which cover the jobs that the last survey has found, and the jobs that have returned since;
 * - or above its **floors**, which are the positions that new jobs got a few seconds ago.
 *
 * Before each lease, a survey reads just these parts, and the lease searches the ranges that still have jobs. A job can be elsewhere if its
 * wake-up was lost or its submit was very slow. So a full survey of the lane follows after a rest.
 *
 * None of this happens while the lane has few dead entries. Leases then search from the head, and a full survey now and then counts them.
 */
import type { Db } from "../../../db/db.ts";
import { restMsAfter, WRITE_MS_MAX } from "../../../db/dead-entries.ts";
import { HeadReads } from "../../../db/head-reads.ts";
import { mergedRanges, type PositionRange } from "../../jobs/domain/position-ranges.ts";
import { readySurvey, type Floors } from "../store/ready-survey.ts";

/** While searches begin at the head, at least one in this many is preceded by a full survey. */
const SEARCHES_PER_SURVEY = 50;
/** A full survey is also due after this many jobs were leased. */
const JOBS_PER_SURVEY = 2_000;
const NO_FLOORS: Floors = { ordinary: 0, shared: undefined };

interface SeenFloors {
  readonly floors: Floors;
  readonly atMs: number;
}

export class ReadyRanges {
  readonly #laneId: number;
  readonly #head = new HeadReads();
  #isSurveying = false;
  #searchCount = 0;
  /** The jobs that were leased since the last survey. */
  #leasedCount = 0;
  #ranges: readonly PositionRange[] = [];
  /** Kept apart from `#ranges`, because a survey that is under way replaces those, and may not have seen these jobs. */
  #returned: readonly PositionRange[] = [];
  #floors = NO_FLOORS;
  /** A job can commit some time after it has drawn its position, so new floors apply only when they are WRITE_MS_MAX old. */
  #nextFloors: SeenFloors | undefined;
  /** The floors that the last survey has seen. If the lane has been quiet since, they are old enough to apply, and are higher than `#nextFloors`. */
  #lastFloors: SeenFloors | undefined;
  #surveys: Promise<unknown> = Promise.resolve();

  constructor(laneId: number) {
    this.#laneId = laneId;
  }

  /** Records that jobs have become ready at their old positions. */
  returned(ranges: readonly PositionRange[]): void {
    if (!this.#head.areCostly && !this.#isSurveying) return;
    this.#returned = mergedRanges([...this.#returned, ...ranges]);
  }

  /** Records a lease. A few large leases can leave many dead entries, long before the number of searches calls for a survey. */
  leased(count: number): void {
    this.#leasedCount += count;
  }

  /** Makes the next survey a full one. Call it when jobs have become ready at unknown positions. */
  lookFromHead(): void {
    this.#head.demand();
  }

  /** @returns the ranges that the next lease must search; undefined if it should search from the head */
  next(db: Db, now: () => number): Promise<readonly PositionRange[] | undefined> | undefined {
    this.#searchCount += 1;
    const isDue = this.#searchCount >= SEARCHES_PER_SURVEY || this.#leasedCount > JOBS_PER_SURVEY;
    if (!this.#head.areCostly && !isDue) return undefined;
    [this.#searchCount, this.#leasedCount] = [0, 0];
    // Several worker groups lease from one lane. Of two surveys at once, the older could finish last, and drop the jobs that returned.
    const survey = this.#surveys.then(() => this.#survey(db, now));
    this.#surveys = survey.catch(() => this.lookFromHead());
    return survey;
  }

  async #survey(db: Db, now: () => number): Promise<readonly PositionRange[] | undefined> {
    const startMs = now();
    const isFull = this.#head.beginIfDue(startMs);
    const known = isFull ? [] : mergedRanges([...this.#ranges, ...this.#returned]);
    this.#returned = [];
    this.#isSurveying = true;
    const survey = await readySurvey(db, this.#laneId, isFull ? NO_FLOORS : this.#floors, known);
    this.#isSurveying = false;
    this.#ranges = mergedRanges(survey.ranges);
    this.#raiseFloors(survey.floors, startMs, now());
    if (isFull) this.#head.ended(restMsAfter(survey.entryCount), now());
    return this.#head.areCostly ? this.#ranges : undefined;
  }

  /** The survey that has just ended has put all jobs above the old floors into the ranges, so the floors can rise. */
  #raiseFloors(current: Floors, startMs: number, endMs: number): void {
    const last = this.#lastFloors;
    this.#lastFloors = { floors: current, atMs: endMs };
    const old = [last, this.#nextFloors].find((one) => one && startMs - one.atMs >= WRITE_MS_MAX);
    // After a failover, the new primary can give out the same positions again.
    if (last === undefined || isBelow(current, last.floors)) this.#floors = NO_FLOORS;
    else if (old === undefined) return;
    else this.#floors = old.floors;
    this.#nextFloors = this.#lastFloors;
  }
}

function isBelow(floors: Floors, earlier: Floors): boolean {
  return floors.ordinary < earlier.ordinary || (floors.shared ?? 0) < (earlier.shared ?? 0);
}
