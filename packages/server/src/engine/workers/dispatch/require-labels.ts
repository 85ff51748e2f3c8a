import type { Database } from "../../../db/db.ts";
import { withRetry } from "../../../db/retry.ts";
import type { AttemptRef } from "../../jobs/domain/job.ts";
import { selectorText, type Labels } from "../../jobs/domain/worker-selector.ts";
import { jobLaneSet } from "../../queues/store/job-move.ts";
import type { Lane } from "../../queues/dispatch/lane.ts";
import type { Lanes } from "../../queues/dispatch/lanes.ts";

/** Lets a leased job wait for other workers next: in its own lane, the same idle one could get it each time. Never rejects. @returns whether it was moved */
export async function requireLabels(
  { db, lanes }: { readonly db: Database; readonly lanes: Lanes },
  ref: AttemptRef,
  lane: Lane,
  labels: Labels,
): Promise<boolean> {
  const wants = selectorText({ requires: { ...lane.wants.requires, ...labels } }, lane.wants);
  return (
    lanes
      .ensure(lane.namespaceId, lane.queue, lane.task, lane.isLimited, wants)
      .then(({ id }) => withRetry(db, () => jobLaneSet(db, ref, id)))
      .then(() => true)
      // The next such worker moves it.
      .catch(() => false)
  );
}
