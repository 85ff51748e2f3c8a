/**
 * The queue of workers that pull jobs and do not say which tasks they have. They never get jobs that were not meant for them:
 * only jobs with the queue's name as a tag move, between this queue and the usual one of their task.
 *
 * - A job moves here from the default queue when such a worker has nothing to do, and no worker there has its task. The task
 *   must be known as one of theirs: they complete whatever they get, so a job of another task would succeed without being done.
 * - It moves back when a worker for its task connects.
 */
import { operation } from "../../base/operation.ts";
import { withConflictRetry, withRetry } from "../../db/retry.ts";
import { limitRedrivenBy } from "../../engine/limits/dispatch/apply-limits.ts";
import type { Workers } from "../../engine/workers/dispatch/workers.ts";
import { DEFAULT_QUEUE, queueOf } from "../../engine/jobs/domain/new-job.ts";
import { selectorText } from "../../engine/jobs/domain/worker-selector.ts";
import type { EngineContext, EngineDependencies } from "../../engine/context.ts";
import { OF_WORKER } from "../../engine/jobs/operations/job-policy.ts";
import {
  jobMove,
  jobTaggedLock,
  laneExists,
  laneWithJobs,
  type QueueLane,
} from "../../engine/queues/store/job-move.ts";
import { PULL_QUEUE, PULL_SILENT_MS_MAX, PULLED_TASK } from "../domain/pull-queue.ts";

/** Jobs of one task that move at once. Few move to the pull queue, because a worker for the task may yet connect. */
const TAKEN_MAX = 10;
const RETURNED_MAX = 1_000;

export const PULL_QUEUE_OPERATIONS = {
  /** The tasks that have ready jobs in the pull queue. When there are none, it takes in jobs that have no worker. */
  pullQueueFill: operation({
    // The handler itself leaves out the tasks that the caller may not use.
    ...OF_WORKER,
    run: async (context: EngineContext): Promise<readonly string[]> => {
      const { db, namespaceId, caller } = context;
      const lanesOf = async (queue: string, isUnserved: boolean): Promise<readonly QueueLane[]> =>
        (await withRetry(db, () => laneWithJobs(db, namespaceId, queue, isUnserved))).filter(
          ({ task }) => caller.tasks?.has(task) !== false,
        );
      const tasks = (await lanesOf(PULL_QUEUE, false)).map(({ task }) => task);
      if (tasks.length > 0) return tasks;
      for (const lane of await lanesOf(DEFAULT_QUEUE, true)) {
        const isTheirs =
          lane.task === PULLED_TASK ||
          (await withRetry(db, () => laneExists(db, namespaceId, PULL_QUEUE, lane.task)));
        if (isTheirs && (await moveJobs(context, namespaceId, lane, PULL_QUEUE)) > 0)
          tasks.push(lane.task);
      }
      return tasks;
    },
  }),
};

/** One pass: moves jobs back for which this server has a worker. Without a pull queue it runs no statement. */
export async function returnPulledOnce(parts: EngineDependencies, workers: Workers): Promise<void> {
  const { lanes } = parts;
  const pulled = Array.from(lanes.all()).filter(({ queue }) => queue === PULL_QUEUE);
  for (const lane of pulled) {
    const { namespaceId, task } = lane;
    const queue = queueOf({}, lanes.task(namespaceId, task));
    const isServed = Array.from(workers.groups()).some(
      (group) =>
        group.namespaceId === namespaceId && group.tasks.has(task) && group.queues.has(queue),
    );
    if (queue === PULL_QUEUE || !isServed) continue;
    while ((await moveJobs(parts, namespaceId, lane, queue)) === RETURNED_MAX);
  }
}

/** The limits of the new queue apply. @returns how many jobs have moved */
async function moveJobs(
  { db, lanes, announce }: EngineDependencies,
  namespaceId: number,
  from: QueueLane,
  queue: string,
): Promise<number> {
  const isPulled = queue === PULL_QUEUE;
  const wants = isPulled ? undefined : selectorText({}, lanes.task(namespaceId, from.task));
  const moved = await withConflictRetry(db, () =>
    db.transaction(async (tx) => {
      const ids = await jobTaggedLock(tx, from.id, PULL_QUEUE, isPulled ? TAKEN_MAX : RETURNED_MAX);
      if (ids.length === 0) return [];
      const to = await lanes.ensure(namespaceId, queue, from.task, from.isLimited, wants);
      const jobs = await jobMove(tx, ids, to.id, isPulled ? PULL_SILENT_MS_MAX : undefined);
      return limitRedrivenBy(lanes)(tx, namespaceId, jobs);
    }),
  );
  if (moved.length > 0)
    announce({ requeuedLaneIds: [...new Set(moved.map((job) => job.lane_id))] });
  return moved.length;
}
