/**
 * The sources of risks for jobs that need a person: dead jobs by error group, dead jobs that block an ordered key, and queued jobs that
 * have no worker or have waited too long. Healthy waiting must not be reported, because these risks raise alerts.
 */
import type { Db } from "../../../db/db.ts";
import { blockerRepairs } from "../../ordering/domain/blocker.ts";
import { mayHaveWorked } from "../../jobs/domain/at-most-once.ts";
import {
  FOUND_MAX,
  GROUPS_MAX,
  type Found,
  type SuggestedCommand,
  type RiskQuery,
} from "../../risks/domain/risk-list.ts";
import { BEHIND_MS_MIN } from "../../risks/domain/risks.ts";
import type { ErrorGroupView } from "../../jobs/domain/job-statistics.ts";
import { hasLabels, readSelector, TEMPLATES_LABEL } from "../../jobs/domain/worker-selector.ts";
import { splitCodeVersions } from "../../jobs/domain/code-versions.ts";
import { missingTimeText } from "../../jobs/domain/time-fit.ts";
import { drainExists } from "../../cluster/store/server.ts";
import { DRAIN_ADVICE } from "../domain/wait-reasons.ts";
import { laneFacts } from "../store/wait-facts.ts";
import { deadLanes, errorGroups, GROUPED_JOBS_MAX } from "../store/error-group.ts";
import { jobNeeds } from "../../lease/store/time-fit.ts";
import { blockedKeys } from "../../ordering/store/dead-ticket.ts";
import { isLaneStill, laneHeads, laneQueuedCounts, type LaneHead } from "../store/waiting-lane.ts";
import type { Lanes } from "../../queues/dispatch/lanes.ts";
import type { Workers } from "../../workers/dispatch/workers.ts";
import type { RiskSource } from "../../risks/dispatch/risk-reader.ts";

export const DEAD_JOBS: readonly RiskSource[] = [
  { kinds: ["jobs_dead"], find: (db, query) => findDead(db, query, false) },
  { kinds: ["jobs_in_doubt"], find: (db, query) => findDead(db, query, true) },
];

/**
 * Finds the error groups that are not known, or have new jobs since they were marked. Dead jobs count at any age: an invoice
 * that failed on Friday must still be listed on Monday.
 */
async function findDead(db: Db, query: RiskQuery, isInDoubt: boolean): Promise<readonly Found[]> {
  const found: Found[] = [];
  for (const { namespaceId, namespace, task } of await deadLanes(db, query, isInDoubt)) {
    const group = (most: number) =>
      errorGroups(
        db,
        namespaceId,
        { task: task ?? undefined },
        { limit: FOUND_MAX, most, isInDoubt },
      );
    const first = await group(FOUND_MAX);
    // The first read groups only the latest jobs, to be cheap. If all of those have known errors, it reads more, or a flood of a known
    // error would hide an older, unknown one.
    const { groups, isPartial } =
      first.isPartial && !first.groups.some(isOpen) ? await group(GROUPED_JOBS_MAX) : first;
    found.push(
      ...groups
        .filter(isOpen)
        .slice(0, GROUPS_MAX)
        .map((one) => deadGroup(namespace, one, isPartial)),
    );
  }
  return isInDoubt ? found.map((one) => ({ ...one, kind: "jobs_in_doubt" })) : found;
}

function isOpen({ known }: ErrorGroupView): boolean {
  return known === undefined || known.sinceCount > 0;
}

/**
 * The subject for one error group.
 *
 * @param isPartial older jobs than those that were counted may belong to it
 */
function deadGroup(namespace: string, group: ErrorGroupView, isPartial: boolean): Found {
  const { task, workflow, fingerprint, jobId, runId, code, known, firstAt } = group;
  const start = new Date(isPartial ? 0 : firstAt.getTime() - 1);
  const count = known?.sinceCount ?? group.count;
  const since = known && known.at > firstAt ? known.at : firstAt;
  // The time range keeps the redrive to the jobs of this subject: not older or known ones, nor those that die after the list was read. The
  // end is 1 ms later, because the database's instants have microseconds.
  const end = new Date(group.lastAt.getTime() + 1);
  const flags = {
    error: fingerprint,
    "finished-after": (known && known.at > start ? known.at : start).toISOString(),
    "finished-before": end.toISOString(),
    yes: true,
  };
  const redrive: SuggestedCommand = {
    summary: "Once the cause is fixed, and unless the work was done otherwise, run it again",
    name: "dlq redrive",
    ...(count === 1 ? { operands: [jobId] } : { flags }),
  };
  return {
    kind: "jobs_dead",
    ...{ namespace, task, workflow, fingerprint, jobId, runId, count, since },
    name: workflow ?? task,
    dismissedAs: fingerprint,
    dismissedBefore: end,
    isCountExact: !isPartial,
    detail: `${code}: ${group.message}`,
    ...(mayHaveWorked(code) && {
      message: `Check each job's effect before you redrive it. The latest is ${jobId}.`,
    }),
    // No redrive is offered for steps, which are repeated by retrying their runs, or for jobs whose effect it could repeat.
    repairs: group.stepCount > 0 || mayHaveWorked(code) ? [] : [redrive],
  };
}

export const BLOCKED_KEYS: RiskSource = {
  kinds: ["key_blocked"],
  explains: ["job", "run"],
  find: async (db, query) =>
    (await blockedKeys(db, query)).map(({ blocker, ...row }) => ({
      kind: "key_blocked",
      ...row,
      name: blocker.jobId,
      message: `It blocks a key of the limit "${row.limit}".`,
      jobId: blocker.jobId,
      task: blocker.task ?? undefined,
      runId: blocker.runId ?? undefined,
      event: blocker.event?.name,
      eventId: blocker.event?.id,
      repairs: blockerRepairs(blocker),
    })),
};

/** Finds the lanes that no worker can serve (`worker_missing`), and those whose oldest job has waited too long (`queue_behind`). */
export function waitingJobs(lanes: Lanes, workers: Workers): RiskSource {
  // The time for which a batch handler lets its batch fill is intended, and does not count.
  const isLate = ({ namespaceId, task, waitedMs, workerGapMs }: LaneHead): boolean =>
    waitedMs >
    BEHIND_MS_MIN + (lanes.task(namespaceId, task)?.batch?.waitMs ?? 0) + (workerGapMs ?? 0);
  // Workers with a deadline, such as those that cron starts, come and go. Jobs are meant to wait for the next one.
  const awaitsNextWorker = (head: LaneHead): boolean =>
    head.workers.length === 0 && head.isWorkerDue && !isLate(head);
  return {
    kinds: ["worker_missing", "queue_behind"],
    find: async (db, query) => {
      const heads = await laneHeads(db, query);
      const unfit = await neverFitting(db, heads, workers);
      const missing = heads
        .filter((one) => unfit.has(one.id) || (lacksWorker(one) && !awaitsNextWorker(one)))
        .slice(0, GROUPS_MAX);
      const late = heads.filter(
        (one) => ableWorkers(one).length > 0 && isLate(one) && !unfit.has(one.id),
      );
      const troubled = [...missing, ...(await withoutReleased(db, late.slice(0, GROUPS_MAX)))];
      if (troubled.length === 0) return [];
      const counts = await laneQueuedCounts(
        db,
        troubled.map(({ id }) => id),
      );
      const advice = missing.length > 0 && (await drainExists(db)) ? ` ${DRAIN_ADVICE}` : "";
      const found = new Map<string, Found>();
      for (const head of troubled) {
        const { id, namespace, task, queue, since } = head;
        const kind = missing.includes(head) ? "worker_missing" : "queue_behind";
        // A task can have several lanes in one queue, which become one subject. The oldest lane comes first, and its fields win.
        const key = JSON.stringify([kind, namespace, task, queue]);
        const first = found.get(key);
        const lack =
          head.workers.length === 0 ? "takes them" : "has the labels and slots that they need";
        const cause = unfit.has(id)
          ? `. ${unfit.get(id)}`
          : `, and no connected worker ${lack}.${advice}`;
        found.set(key, {
          kind,
          ...{ namespace, task, queue, since },
          name: `${task} in ${queue}`,
          ...(kind === "worker_missing" && {
            message: `Jobs of the task ${task} wait in the queue ${queue} of the namespace ${namespace}${cause}`,
          }),
          ...first,
          blockedCount: (first?.blockedCount ?? 0) + (counts.get(id) ?? 0),
        });
      }
      return [...found.values()];
    },
  };
}

/**
 * Finds the lanes whose oldest job has a timeout longer than any of its workers with deadlines ever had. Such a job would otherwise seem
 * to wait only for the next worker.
 *
 * @returns the explanations, by the id of the lane
 */
async function neverFitting(
  db: Db,
  heads: readonly LaneHead[],
  workers: Workers,
): Promise<ReadonlyMap<number, string>> {
  const reasons = new Map<number, string>();
  const timed = heads.filter(({ hasDeadlines }) => hasDeadlines).slice(0, GROUPS_MAX);
  for (const [namespaceId, own] of Map.groupBy(timed, (head) => head.namespaceId)) {
    const rows = await laneFacts(db, namespaceId, own, false);
    const needs = await jobNeeds(
      db,
      own.map(({ jobId }) => jobId),
      (task) => workers.usualTimeoutMs({ namespaceId, task }),
    );
    for (const { id, jobId, task, queue } of own) {
      const times = rows.find((row) => row.task === task && row.queue === queue)?.facts.times;
      const need = needs.get(jobId);
      const reason = need && times && missingTimeText(need, { ...times, leftMs: undefined });
      if (reason !== undefined) reasons.set(id, reason);
    }
  }
  return reasons;
}

function ableWorkers({ wants, workers }: LaneHead): LaneHead["workers"] {
  const { requires, slots = 1 } = readSelector(wants);
  return workers.filter((worker) => worker.slots >= slots && hasLabels(worker.labels, requires));
}

/**
 * Whether a lane counts as `worker_missing`. It does not if its task and queue have workers, and the lane waits for another template or for
 * a code version that no worker has. Those cases are reported as `template_mismatch` and `code_version_missing`, and would raise two
 * alerts. If some worker has the version (`hasVersion`), something else is missing, such as a label, and the lane is reported here.
 */
function lacksWorker(head: LaneHead): boolean {
  const { requires } = readSelector(head.wants);
  if (head.workers.length === 0) return true;
  if (requires?.[TEMPLATES_LABEL] !== undefined || ableWorkers(head).length > 0) return false;
  return Object.keys(splitCodeVersions(requires).codeVersions).length === 0 || head.hasVersion;
}

/**
 * Drops the lanes that only seem late. A job that a limit has just released, or that is being retried, can be old although it has only just
 * become ready. `mayBeReleased` is true for any lane with limits, and for a head that has had an attempt. Such a lane counts as late only
 * if no worker has enough free slots for the job, or if its task has stood still beside free slots.
 */
async function withoutReleased(db: Db, heads: readonly LaneHead[]): Promise<readonly LaneHead[]> {
  const late = heads.filter(({ mayBeReleased }) => !mayBeReleased);
  const unsure = heads.filter(({ mayBeReleased }) => mayBeReleased);
  for (const head of unsure) {
    const workerIds = head.wants === "" ? undefined : ableWorkers(head).map(({ id }) => id);
    const [lane] = await laneFacts(db, head.namespaceId, [{ ...head, workerIds }], false);
    if (lane && lane.facts.freeSlotsMax < (lane.facts.slots ?? 1)) late.push(head);
    else if (await isLaneStill(db, head)) late.push(head);
  }
  return late;
}
