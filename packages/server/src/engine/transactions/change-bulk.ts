/** One step of a change of many jobs: some jobs and the progress of the change, in one transaction. */
import { BULK_CHANGE_IDS_MAX, BULK_CHANGE_STEP_JOBS } from "../../base/limits.ts";
import type { Database } from "../../db/db.ts";
import type { Transaction } from "../../db/transaction.ts";
import type { SkippedJob, SkipReason } from "../domain/bulk-change.ts";
import { LIVE_STATES } from "../domain/job.ts";
import {
  bulkChangeAdvance,
  bulkChangeLock,
  deadFind,
  type RunningChange,
} from "../store/jobs/bulk-change.ts";
import { jobFind } from "../store/jobs/job-change.ts";
import { cancelFound, redriveFound, statesWithin, type LimitRedriven } from "./change-jobs.ts";
import { NO_EFFECTS, type Effects } from "./effects.ts";
import type { JobOwners } from "./job-owner.ts";

export interface BulkStepParts {
  readonly owners: JobOwners;
  readonly limitRedriven: LimitRedriven;
}

interface Step {
  /** Jobs that were looked at, in the order of their ids. */
  readonly foundIds: readonly string[];
  readonly changedIds: ReadonlySet<string>;
  readonly skipReasonOf: (jobId: string) => SkipReason;
  readonly effects: Effects;
}

/** @returns undefined when the change is over, or another server works on it */
export function stepBulkChange(
  database: Database,
  { owners, limitRedriven }: BulkStepParts,
  id: string,
): Promise<Effects | undefined> {
  return database.transaction(async (tx) => {
    const change = await bulkChangeLock(tx, id);
    if (change === undefined) return undefined;
    const { foundIds, changedIds, skipReasonOf, effects } =
      change.kind === "cancel"
        ? await cancelStep(tx, owners, change)
        : await redriveStep(tx, limitRedriven, change);
    const skipped = foundIds
      .filter((jobId) => !changedIds.has(jobId))
      .map((jobId): SkippedJob => ({ jobId, reason: skipReasonOf(jobId) }));
    const isLast = foundIds.length < BULK_CHANGE_STEP_JOBS;
    const after = foundIds.at(-1) ?? change.after;
    const step = { after, changedIds: [...changedIds], skipped, isLast };
    await bulkChangeAdvance(tx, id, step, BULK_CHANGE_IDS_MAX);
    return effects;
  });
}

async function cancelStep(
  tx: Transaction,
  owners: JobOwners,
  { namespaceId, filter, reason, after }: RunningChange,
): Promise<Step> {
  const states = statesWithin(filter, LIVE_STATES, "cancel");
  const found = await jobFind(tx, namespaceId, states, filter, BULK_CHANGE_STEP_JOBS, after);
  const result = await cancelFound(tx, owners, found, states, reason);
  return {
    foundIds: found.map((job) => job.id),
    changedIds: new Set([...result.cancelledIds, ...result.requestedIds]),
    skipReasonOf: () => "changed_meanwhile",
    effects: result.effects,
  };
}

async function redriveStep(
  tx: Transaction,
  limitRedriven: LimitRedriven,
  change: RunningChange,
): Promise<Step> {
  const found = await deadFind(tx, change, BULK_CHANGE_STEP_JOBS);
  const foundIds = found.map((job) => job.id);
  if (found.length === 0) {
    const changedIds = new Set<string>();
    return { foundIds, changedIds, skipReasonOf: () => "changed_meanwhile", effects: NO_EFFECTS };
  }
  const { moved } = await redriveFound(
    tx,
    limitRedriven,
    change.namespaceId,
    { jobIds: foundIds },
    BULK_CHANGE_STEP_JOBS,
  );
  const jobs = new Map(found.map((job) => [job.id, job]));
  return {
    foundIds,
    changedIds: new Set(moved.map((job) => job.id)),
    skipReasonOf: (jobId) => {
      const job = jobs.get(jobId);
      if (job?.run_id) return "step_of_run";
      return job?.unique_key ? "unique_key_in_use" : "changed_meanwhile";
    },
    effects: {
      queuedLaneIds: [...new Set(moved.map((job) => job.lane_id))],
      changedJobIds: moved.map((job) => job.id),
    },
  };
}
