/**
 * The source of risks for queued jobs. `laneHeads` finds the lanes that may not move, and the wait reason of each lane's head names the
 * cause. The kinds `worker_missing` and `queue_behind` are labels for that reason, so the list cannot contradict `baton explain`.
 * Healthy waiting must not be reported, because these risks raise alerts.
 */
import type { Db } from "../../../db/db.ts";
import { splitCodeVersions } from "../../jobs/domain/code-versions.ts";
import type { WaitReason } from "../../jobs/domain/wait-reason-view.ts";
import { readSelector, TEMPLATES_LABEL } from "../../jobs/domain/worker-selector.ts";
import { jobNeeds } from "../../lease/store/time-fit.ts";
import type { Lanes } from "../../queues/dispatch/lanes.ts";
import type { RiskSource } from "../../risks/dispatch/risk-reader.ts";
import { GROUPS_MAX, type Found } from "../../risks/domain/risk-list.ts";
import { BEHIND_MS_MIN } from "../../risks/domain/risks.ts";
import type { Workers } from "../../workers/dispatch/workers.ts";
import { waitReasonsOf } from "../domain/wait-reasons.ts";
import { isLaneStill, laneHeads, laneQueuedCounts, type LaneHead } from "../store/waiting-lane.ts";
import { factsKey, readLaneFacts } from "../transactions/read-lane-facts.ts";
import { isWithoutWorker } from "./wait-reason-reader.ts";

interface ExplainedHead extends LaneHead {
  /** Absent: a worker has a free slot for the job. */
  readonly reason: WaitReason | undefined;
}

export function waitingLanes(lanes: Lanes, workers: Workers): RiskSource {
  // The time for which a batch handler lets its batch fill is intended, and does not count.
  const isLate = ({ namespaceId, task, waitedMs, workerGapMs }: LaneHead): boolean =>
    waitedMs >
    BEHIND_MS_MIN + (lanes.task(namespaceId, task)?.batch?.waitMs ?? 0) + (workerGapMs ?? 0);
  return {
    kinds: ["worker_missing", "queue_behind"],
    find: async (db, query) => {
      const heads = await explainHeads(db, await laneHeads(db, query), { lanes, workers });
      const listed = heads
        .filter((head) => kindOf(head) === "worker_missing" && !isExcused(head, isLate(head)))
        .slice(0, GROUPS_MAX);
      const late = heads.filter((head) => kindOf(head) === "queue_behind" && isLate(head));
      for (const head of late.slice(0, GROUPS_MAX)) if (await isBehind(db, head)) listed.push(head);
      return listed.length === 0 ? [] : subjectsOf(db, listed);
    },
  };
}

async function explainHeads(
  db: Db,
  heads: readonly LaneHead[],
  { lanes, workers }: { readonly lanes: Lanes; readonly workers: Workers },
): Promise<readonly ExplainedHead[]> {
  if (heads.length === 0) return [];
  const facts = await readLaneFacts(db, heads, false, (id) => lanes.routings(id));
  const timedIds = heads.filter((one) => facts.get(factsKey(one))?.times).map(({ jobId }) => jobId);
  const needs = await jobNeeds(db, timedIds, (lane) => workers.usualTimeoutMs(lane));
  return heads.map((head) => {
    const lane = facts.get(factsKey(head));
    if (lane === undefined) return { ...head, reason: undefined };
    const job = { ...head, state: "queued", attempt: 0, createdAt: head.since } as const;
    // The time that the connected workers have left is ignored, because a job may wait for the next worker. So `time_missing` means that
    // the job never fits. Paused lanes have no head here, so a pause in the facts has only just begun, and is no cause.
    const times = lane.times && { ...lane.times, leftMs: undefined };
    const own = { ...lane, times, need: needs.get(head.jobId), pauses: [] };
    return { ...head, reason: waitReasonsOf(job, own, head.namespace)[0] };
  });
}

function kindOf({ reason }: ExplainedHead): "worker_missing" | "queue_behind" {
  const isMissing = reason && (reason.kind === "time_missing" || isWithoutWorker(reason));
  return isMissing ? "worker_missing" : "queue_behind";
}

/** Whether a lane that no worker can run is left out of the list nevertheless. */
function isExcused(head: ExplainedHead, isLate: boolean): boolean {
  if (head.reason?.kind === "time_missing") return false;
  // Workers with a deadline, such as those that cron starts, come and go. Jobs are meant to wait for the next one.
  if (!head.isServed) return head.isWorkerDue && !isLate;
  // Work that waits for another template, or for a code version that no worker has, is listed as `template_mismatch` or
  // `code_version_missing`, and would raise two alerts. If some worker has the version, something else is missing, such as a label.
  const { requires } = readSelector(head.wants);
  const isPinned = Object.keys(splitCodeVersions(requires).codeVersions).length > 0;
  return requires?.[TEMPLATES_LABEL] !== undefined || (isPinned && !head.hasVersion);
}

/**
 * Whether a lane with an old head is really behind. A job that a limit has just released, or that is being retried, can be old although
 * it has only just become ready. Such a lane counts only if the job has a wait reason, or if its task has stood still beside free slots.
 */
async function isBehind(db: Db, head: ExplainedHead): Promise<boolean> {
  return !head.mayBeReleased || head.reason !== undefined || (await isLaneStill(db, head));
}

async function subjectsOf(db: Db, heads: readonly ExplainedHead[]): Promise<readonly Found[]> {
  const counts = await laneQueuedCounts(
    db,
    heads.map(({ id }) => id),
  );
  const found = new Map<string, Found>();
  for (const head of heads) {
    const { id, namespace, task, queue, since, reason } = head;
    const kind = kindOf(head);
    // A task can have several lanes in one queue, which become one subject. The oldest lane comes first, and its fields win.
    const key = JSON.stringify([kind, namespace, task, queue]);
    const first = found.get(key);
    found.set(key, {
      ...{ kind, namespace, task, queue, since },
      name: `${task} in ${queue}`,
      ...(reason && {
        message: `Jobs of the task ${task} wait in the queue ${queue} of the namespace ${namespace}. ${reason.message}`,
      }),
      ...first,
      blockedCount: (first?.blockedCount ?? 0) + (counts.get(id) ?? 0),
    });
  }
  return [...found.values()];
}
