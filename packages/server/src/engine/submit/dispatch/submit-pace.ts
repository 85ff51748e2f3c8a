/**
 * Backpressure: delays bulks briefly when their workers are fast. A job that finds a free slot is written twice: inserted as leased, and
 * finished. A job that finds none is written three times, and later jobs must queue behind it. So one moment in which submits outrun the
 * workers would make every later job more expensive. ADR 4 has the measurements.
 *
 * This is only an optimisation. Bulks wait only where workers are so fast that PostgreSQL is the bottleneck, and not behind a long
 * backlog.
 *
 * Groups of submits are delayed in the same way (`roomFor`). A single submit never waits before its insert, but its answer may be sent
 * before its delivery (`answersFirst`).
 */
import { canPrefetch } from "../../workers/dispatch/prefetch-buffer.ts";
import type { WorkerGroup } from "../../workers/dispatch/worker-group.ts";
import type { Workers } from "../../workers/dispatch/workers.ts";
import { isDelayed, type CheckedJob, type SubmitCall } from "./submit-check.ts";

/** Bulks of fewer jobs never wait. */
export const PACED_JOBS_MIN = 100;
/** The longest that a batch of bulks waits, for all its chunks together. */
export const PACE_MS_MAX = 150;
/** The same for a group of submits, whose callers each wait for one job. */
const GROUP_PACE_MS_MAX = 40;

/**
 * Bulks wait only for workers whose `endedLately` is at least this, which means 3,000 to 6,000 attempts a second. At lower rates, the
 * database has time for the third write.
 */
const ENDED_LATELY_MIN = 1_500;
/** The same for groups of submits: 1,200 to 2,400 attempts a second. Their smaller statements reach the limit of the database sooner. */
const GROUP_ENDED_LATELY_MIN = 600;
/** The same for {@link SubmitPace.answersFirst}: 150 to 300 attempts a second. */
const LOOP_ENDED_LATELY_MIN = 75;
/** With more ready jobs than this, waiting gains nothing. */
const BACKLOG_MAX = 50_000;
/** During a backlog, waiting jobs are let in once this many attempts have ended for each of them. So the backlog shrinks. */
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
   * Waits until the workers have room for the first call, if they are fast enough for that to pay.
   *
   * @param deadlineMs the monotonic time at which it stops waiting
   * @returns the next chunk to write: the first of these calls, at least one
   */
  async nextPart(calls: readonly SubmitCall[], deadlineMs: number): Promise<readonly SubmitCall[]> {
    const { now } = this.#options;
    const group = this.#groupOf(calls[0]?.jobs[0]);
    const slots = calls[0]?.jobs.length ?? 0;
    // `group` is the workers that could run the first job, and `capacity` the jobs that they can have at once. With too few slots for two
    // such calls, they would be idle while the next call is written, so waiting would cost throughput.
    if (group === undefined || group.capacity < 2 * slots) return calls;
    const rows = calls.reduce((sum, call) => sum + call.jobs.length, 0);
    // `endedCount` is the running total of attempts that these workers have ended. During a backlog `hasRoom` stays false, so without this
    // second way out, each batch would wait until its deadline.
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

  /**
   * Whether to answer the submit of a lone job before the job is delivered. At a high rate, the caller probably sends its next job as
   * soon as it has the answer.
   */
  answersFirst(jobs: readonly CheckedJob[]): boolean {
    const group = jobs.length === 1 ? this.#groupOf(jobs[0]) : undefined;
    return group !== undefined && group.endedLately(this.#options.now()) >= LOOP_ENDED_LATELY_MIN;
  }

  /** The first group of workers that could run a job; undefined if the job is delayed or its lane is paused. */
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
