/** Finds unfinished work in queues from which the new workers would take no jobs. */
import { TASKS_MAX } from "../../../base/limits.ts";
import { show } from "../../../base/names.ts";
import { targetText } from "../../../engine/deployments/domain/manifest.ts";
import { DEFAULT_QUEUE } from "../../../engine/jobs/domain/new-job.ts";
import type { WorkerHello } from "../../../engine/workers/domain/worker-hello.ts";
import { memberOf } from "../../../engine/workers/domain/input-schemas.ts";
import { taskList } from "../../../engine/queues/store/lane.ts";
import type { ScheduleContext } from "../../../schedules/operations/schedule-views.ts";
import { counted } from "../../domain/deployments/counted.ts";
import type { Danger } from "../../domain/deployments/deployment-view.ts";
import {
  jobCountIn,
  runningDefinitions,
  taskQueues,
  workerQueues,
  type Place,
} from "../../store/unfinished-work.ts";

/** @param hello without `queues`, the workers may have any, so only a task that changes its own queue counts */
export async function unservedQueues(
  context: ScheduleContext,
  hello: WorkerHello,
): Promise<readonly Danger[]> {
  const { reads, namespaceId } = context;
  const places = await placesLeft(context, hello);
  const definitions = places.length === 0 ? [] : await runningDefinitions(reads, namespaceId);
  const dangers: Danger[] = [];
  for (const place of places) {
    const jobCount = await jobCountIn(reads, namespaceId, place);
    const runCount = definitions
      .filter(({ definition }) => sendsJobsTo(definition, place))
      .reduce((sum, { count }) => sum + count, 0);
    const work = [
      ...(jobCount > 0 ? [counted(jobCount, "unfinished job")] : []),
      ...(runCount > 0 ? [counted(runCount, "unfinished run")] : []),
    ];
    const message = `The new workers would not take the ${targetText(place.task)} from the queue ${show(place.queue)}, which would strand ${work.join(" and ")}. Add that queue to the workers' queues, or keep an old worker until that work is done.`;
    if (work.length > 0) dangers.push({ kind: "queue_unserved", message });
  }
  return dangers;
}

async function placesLeft(
  { reads, namespaceId }: ScheduleContext,
  { tasks, queues }: WorkerHello,
): Promise<readonly Place[]> {
  const queueOf = new Map(tasks.map(({ name, queue = DEFAULT_QUEUE }) => [name, queue]));
  const names = [...queueOf.keys()];
  const served = queues.length > 0 ? queues : [DEFAULT_QUEUE, ...queueOf.values()];
  const stored = await taskList(reads, namespaceId, TASKS_MAX, names);
  const moved = stored
    .map(({ name, queue = DEFAULT_QUEUE }) => ({ task: name, queue }))
    .filter(({ task, queue }) => queueOf.get(task) !== queue && !served.includes(queue));
  if (queues.length === 0) return moved;
  const workers = await workerQueues(reads, namespaceId);
  // An application can have a pool of workers for each queue, and the check is about one of the pools.
  const hasOtherPool = ({ task, queue }: Place): boolean => {
    const pools = workers.filter((one) => one.tasks.includes(task));
    const own = pools.filter((one) => one.queues.some((name) => served.includes(name)));
    return own.length > 0 && pools.some((one) => !own.includes(one) && one.queues.includes(queue));
  };
  const dropped = (await taskQueues(reads, namespaceId, names)).filter(
    (place) =>
      !served.includes(place.queue) &&
      !hasOtherPool(place) &&
      !moved.some(({ task, queue }) => task === place.task && queue === place.queue),
  );
  return [...moved, ...dropped];
}

/** A run keeps the queues that its version names for its function or its steps. Without one, it follows the task. */
function sendsJobsTo(part: unknown, place: Place): boolean {
  if (typeof part !== "object" || part === null) return false;
  return (
    (memberOf(part, "task") === place.task && memberOf(part, "queue") === place.queue) ||
    Object.values(part).some((member) => sendsJobsTo(member, place))
  );
}
