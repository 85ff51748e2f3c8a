/** Queues scheduled jobs when they are due. */
import { ELSEWHERE_MS, nextDueIn } from "../../../base/due-service.ts";
import { SWEEP_BATCH_MAX } from "../../../base/limits.ts";
import type { Db } from "../../../db/db.ts";
import { jobNextDue, jobPromote } from "../../store/jobs/job-change.ts";
import type { Effects } from "../../transactions/effects.ts";

/**
 * One pass: queues all due jobs.
 *
 * @param promote queues one batch
 * @returns milliseconds until the next one is due, at most SLOW_POLL_MS: another server may schedule an earlier one
 */
export async function promoteOnce(
  db: Db,
  announce: (effects: Effects) => void,
  promote = (most: number) => jobPromote(db, most),
): Promise<number> {
  for (;;) {
    const dueInMs = await nextDueIn(jobNextDue(db));
    if (dueInMs > 0) return dueInMs;
    const moved = await promote(SWEEP_BATCH_MAX);
    if (moved.length === 0) return ELSEWHERE_MS;
    announce({ queuedLaneIds: [...new Set(moved.map((row) => row.lane_id))] });
    if (moved.length < SWEEP_BATCH_MAX) return Math.max(0, await nextDueIn(jobNextDue(db)));
  }
}
