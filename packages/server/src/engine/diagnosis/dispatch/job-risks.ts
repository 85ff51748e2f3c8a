/** The sources of risks for dead jobs: their error groups, and the ordered keys that they block. */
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
import type { ErrorGroupView } from "../../jobs/domain/job-statistics.ts";
import { deadLanes, errorGroups, GROUPED_JOBS_MAX } from "../store/error-group.ts";
import { blockedKeys } from "../../ordering/store/dead-ticket.ts";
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
