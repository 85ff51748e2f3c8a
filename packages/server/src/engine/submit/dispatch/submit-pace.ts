/**
 * Delays bulks briefly when their workers are fast. A job that finds a free slot is written twice: leased, and finished. One
 * that finds none is written three times, and the jobs after it must queue behind it. So one moment in which submissions are
 * faster than the workers would make every later job more expensive. Why, and with which figures: ADR 4.
 *
 * Bulks wait only where workers are so fast that PostgreSQL is the bottleneck, and not where many jobs are queued.
 */
import { canPrefetch } from "../../workers/dispatch/prefetch-buffer.ts";
import type { WorkerGroup } from "../../workers/dispatch/worker-group.ts";
import type { Workers } from "../../workers/dispatch/workers.ts";
import { isDelayed, type CheckedJob, type SubmitCall } from "./submit-check.ts";

/** Bulks of fewer jobs never wait. */
export const PACED_JOBS_MIN = 100;
/** A batch of bulks waits for so long at most, all its parts together. */
export const PACE_MS_MAX = 150;
/** The same for a group of submits, whose callers each wait for one job. */
const GROUP_PACE_MS_MAX = 40;

/** Ends in a moment, from 3,000 to 6,000 a second: with fewer the database has time for jobs that are written thrice. */
const ENDED_LATELY_MIN = 1_500;
/** From 1,200 to 2,400 a second. Smaller statements reach the limit of the database sooner. */
const GROUP_ENDED_LATELY_MIN = 600;
/** From 150 to 300 a second. */
const LOOP_ENDED_LATELY_MIN = 75;
/** With more ready jobs than this, waiting gains nothing. */
const BACKLOG_MAX = 50_000;
/** So many attempts end for each job that is let in while there is a backlog, so that it shrinks. */
const ENDED_PER_JOB = 1.5;

export interface SubmitPaceOptions {
  readonly workers: Pick<Workers, "groupsOf">;
  readonly now: () => number;
}

export class SubmitPace {
  readonly #options: SubmitPaceOptions;

  constructor(options: SubmitPaceOptions) {
    this.#options = options;
  }

  /**
   * Waits where that is worth while.
   *
   * @param deadlineMs until then
   * @returns those of these calls, from the first on, that are to be written now
   */
  async nextPart(calls: readonly SubmitCall[], deadlineMs: number): Promise<readonly SubmitCall[]> {
    const { now } = this.#options;
    const group = this.#groupOf(calls[0]?.jobs[0]);
    const slots = calls[0]?.jobs.length ?? 0;
    // Workers that can not hold two such calls would have nothing to do while the next one is written.
    if (group === undefined || group.capacity < 2 * slots) return calls;
    const rows = calls.reduce((sum, call) => sum + call.jobs.length, 0);
    const enough = group.endedCount + rows * ENDED_PER_JOB;
    const isOver = (): boolean => group.hasRoom(slots) || group.endedCount >= enough;
    // Another batch may have taken the slots that this one was woken for.
    for (
      let nowMs = now();
      !isOver() && nowMs < deadlineMs && isFast(group, nowMs);
      nowMs = now()
    ) {
      await group.until(isOver, deadlineMs - nowMs);
    }
    return group.hasRoom(slots) ? fitting(calls, group.freeCount) : calls;
  }

  /** The same for the jobs of a group of submits, which can also be prefetched. @returns undefined if they need not wait */
  roomFor(jobs: readonly CheckedJob[]): Promise<void> | undefined {
    const [first] = jobs;
    const group = this.#groupOf(first);
    if (
      !first ||
      !group ||
      !canPrefetch(first.lane) ||
      !isFast(group, this.#options.now(), GROUP_ENDED_LATELY_MIN)
    )
      return undefined;
    const enough = group.endedCount + jobs.length * ENDED_PER_JOB;
    const isOver = (): boolean => group.endedCount >= enough || group.hasRoomAhead(jobs.length);
    return isOver() ? undefined : group.until(isOver, GROUP_PACE_MS_MAX);
  }

  /** Whether the response to a lone job goes before its delivery. At such a rate, its caller is likely to have the next job ready. */
  answersFirst(jobs: readonly CheckedJob[]): boolean {
    const group = jobs.length === 1 ? this.#groupOf(jobs[0]) : undefined;
    return group !== undefined && group.endedLately(this.#options.now()) >= LOOP_ENDED_LATELY_MIN;
  }

  /** The workers whose slots a job could find; none when it starts later. */
  #groupOf(job: CheckedJob | undefined): WorkerGroup | undefined {
    if (job === undefined || job.lane.isHeld) return undefined;
    if (isDelayed(job)) return undefined;
    return this.#options.workers.groupsOf(job.lane)[0];
  }
}

function isFast(group: WorkerGroup, nowMs: number, endedMin = ENDED_LATELY_MIN): boolean {
  return group.endedLately(nowMs) >= endedMin && group.readyCount <= BACKLOG_MAX;
}

/** As many of these calls as find free slots, at least one. */
function fitting(calls: readonly SubmitCall[], freeCount: number): readonly SubmitCall[] {
  let rows = 0;
  const end = calls.findIndex((call) => {
    rows += call.jobs.length;
    return rows > freeCount;
  });
  return end === -1 ? calls : calls.slice(0, Math.max(1, end));
}
