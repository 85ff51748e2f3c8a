import type { Database } from "../../../db/db.ts";
import { withRetry } from "../../../db/retry.ts";
import type { AttemptRef } from "../../jobs/domain/job.ts";
import { selectorText, type Labels } from "../../jobs/domain/worker-selector.ts";
import { jobLaneSet } from "../../queues/store/job-move.ts";
import type { Lane } from "../../queues/dispatch/lane.ts";
import type { Lanes } from "../../queues/dispatch/lanes.ts";

/**
 * Moves a running job to a lane that also requires these labels, for its next attempt. If it stayed in its lane, the same idle worker that
 * cannot run it could get it again each time. Never rejects.
 *
 * @returns false if the move has failed
 */
export async function requireLabels(
  { db, lanes }: { readonly db: Database; readonly lanes: Lanes },
  ref: AttemptRef,
  lane: Lane,
  labels: Labels,
): Promise<boolean> {
  const selector = selectorText({ requires: { ...lane.wants.requires, ...labels } }, lane.wants);
  return lanes
    .ensure(lane.namespaceId, lane.queue, lane.task, lane.isLimited, selector)
    .then(({ id }) => withRetry(db, () => jobLaneSet(db, ref, id)))
    .then(() => true)
    // The job stays in its lane. The next worker that cannot run it tries the move again.
    .catch(() => false);
}
