/** Operations that read the figures of all tasks, or of all queues, in one request. */
import { checkWorkName } from "../../../base/names.ts";
import { IN_NAMESPACE, operation } from "../../../base/operation.ts";
import { refuse } from "../../../base/pages.ts";
import { LOCAL_ADMINISTRATOR } from "../../../base/scope.ts";
import { read } from "../../../db/read.ts";
import type { SharedRead } from "../../background/dispatch/shared-reads.ts";
import type { EngineContext } from "../../context.ts";
import { STALL_KINDS, stallsOf } from "../domain/task-stalls.ts";
import type { HealthQuery, Stall } from "../domain/work-health.ts";
import { pausedJobs } from "../store/paused-lane.ts";
import { HEALTH_BOUNDS, queueHealthList, taskHealthList } from "../store/work-health.ts";

const READS = {
  ...IN_NAMESPACE,
  permission: "queues:read",
  object: "none",
  payloads: "none",
} as const;

export const WORK_HEALTH = {
  /** The counts of finished jobs are a few seconds behind. @throws AppError invalid_argument */
  taskHealth: operation({
    ...READS,
    run: (context: EngineContext, query: HealthQuery, shared?: SharedRead) => {
      const { reads, namespaceId, sharedWorkHealth } = context;
      if (query.name !== undefined) refuse(checkWorkName("name", query.name));
      return sharedWorkHealth.read([namespaceId, "tasks", query], shared, async () => {
        const [list, stalls] = await Promise.all([
          read(reads, () => taskHealthList(reads, namespaceId, query, HEALTH_BOUNDS)),
          readStalls(context),
        ]);
        const isAsked = ({ task }: Stall): boolean => task === (query.name ?? task);
        return { ...list, stalls: stalls?.filter(isAsked) };
      });
    },
  }),
  queueHealth: operation({
    ...READS,
    run: ({ reads, namespaceId, sharedQueueHealth }: EngineContext, shared?: SharedRead) =>
      sharedQueueHealth.read(namespaceId, shared, () =>
        read(reads, () => queueHealthList(reads, namespaceId, HEALTH_BOUNDS)),
      ),
  }),
};

/**
 * Asks the list of risks, so that a task is marked as stalled exactly when the overview lists it. The answer is shared among callers, so it
 * must not depend on this caller's rights. It has only the names and counts of tasks and queues, which every caller of the operation may see.
 */
async function readStalls(context: EngineContext): Promise<readonly Stall[] | undefined> {
  const { reads, risks, namespaceId } = context;
  const found = await risks.find(
    { ...context, caller: LOCAL_ADMINISTRATOR },
    { kinds: STALL_KINDS },
  );
  return stallsOf(found, await read(reads, () => pausedJobs(reads, namespaceId)));
}
