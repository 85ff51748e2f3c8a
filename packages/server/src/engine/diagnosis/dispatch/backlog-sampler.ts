/** Samples how many jobs wait and for how long, for charts. The leader does it for all. */
import type { Db } from "../../../db/sql.ts";
import { jobMinuteAdd, laneBacklogs, lastQueuePosition } from "../store/job-minute.ts";
import { QueueClock } from "../../queues/dispatch/queue-clock.ts";

/** The most jobs that are counted in each lane. That takes about 50 ms of PostgreSQL's time. */
const COUNTED_MAX = 100_000;

export class BacklogSampler {
  readonly #queueClock = new QueueClock();

  async passOnce(db: Db, isLeader: boolean): Promise<void> {
    if (!isLeader) return;
    const nowMs = performance.now();
    this.#queueClock.note(await lastQueuePosition(db), nowMs);
    const lanes = await laneBacklogs(db, COUNTED_MAX);
    if (lanes.length === 0) return;
    await jobMinuteAdd(
      db,
      lanes.map(({ laneId, backlog, oldestAgeMs, firstPosition }) => {
        // A job's age overstates its wait if it was delayed or retried. Its queue position bounds the time since it became ready.
        const readyMs = this.#queueClock.mostAgoMs(firstPosition ?? 0, nowMs);
        return { laneId, backlog, waitMs: Math.max(0, Math.min(oldestAgeMs ?? 0, readyMs)) };
      }),
    );
  }
}
