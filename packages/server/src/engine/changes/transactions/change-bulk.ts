/**
 * One step of a bulk change: it acts on the next jobs after the change's cursor, and moves the cursor, in one transaction.
 * Every job that the step finds is recorded as changed or as skipped. The cursor passes both, so a job that cannot be changed does not
 * stall the change.
 */
import assert from "node:assert/strict";

import { isDatabaseTrouble } from "../../../db/errors.ts";
import { isolate } from "../../../db/isolate.ts";
import { quarantineNote } from "../../background/store/quarantine.ts";
import {
  BULK_CHANGE_IDS_MAX,
  BULK_CHANGE_STEP_JOBS,
  BULK_DELETE_STEP_JOBS,
} from "../../../base/limits.ts";
import type { Database } from "../../../db/db.ts";
import type { Transaction } from "../../../db/transaction.ts";
import {
  STATES_OF_KIND,
  type SkippedJob,
  type SkipReason,
  type WorkKind,
} from "../domain/bulk-change.ts";
import { LIVE_STATES } from "../../jobs/domain/job.ts";
import {
  bulkChangeAdvance,
  bulkChangeLock,
  deadFind,
  type BulkStep,
  type RunningChange,
} from "../store/bulk-change.ts";
import { finishedFind } from "../store/job-delete.ts";
import { changeWaiting, type ChangedJobs, type MoveToQueue } from "./change-waiting.ts";
import { deleteJobs } from "./delete-jobs.ts";
import { jobFind } from "../../jobs/store/job-change.ts";
import { jobRivals } from "../../jobs/store/work-copy.ts";
import { cancelFound, redriveFound, statesWithin, type LimitRedriven } from "./change-jobs.ts";
import { mergeEffects, NO_EFFECTS, type Effects } from "../../jobs/transactions/effects.ts";
import type { JobOwners } from "../../jobs/transactions/job-owner.ts";

export interface BulkStepDependencies {
  readonly owners: JobOwners;
  readonly limitRedriven: LimitRedriven;
  readonly moveToQueue: MoveToQueue;
  /** Empty in an engine without runs and app events. */
  readonly eraser?: Partial<Eraser>;
}

/** The parts of bulk changes that concern runs and app events too, which the engine does not know. */
export interface Eraser {
  /** One step of an erasure, whose row is locked. */
  readonly step: (
    tx: Transaction,
    erasure: RunningChange,
  ) => Promise<BulkStep & Pick<Step, "effects">>;
  /** What a deletion of jobs by this tag leaves, and an erasure would not. */
  readonly leftovers: (
    tx: Transaction,
    namespaceId: number,
    tag: string,
  ) => Promise<readonly SkippedJob[]>;
}

/** What became of some jobs. */
export interface Step {
  readonly changedIds: readonly string[];
  readonly skipped: readonly SkippedJob[];
  readonly effects: Effects;
}

/** @returns undefined when the change is over, or another server works on it */
export function stepBulkChange(
  database: Database,
  dependencies: BulkStepDependencies,
  id: string,
): Promise<Effects | undefined> {
  return database.transaction(async (tx) => {
    const change = await bulkChangeLock(tx, id);
    if (change === undefined) return undefined;
    const { kind, filter } = change;
    const { eraser } = dependencies;
    if (kind === "erase") {
      assert(eraser?.step !== undefined, "a server has an eraser");
      const step = await eraser.step(tx, change);
      await bulkChangeAdvance(tx, id, step, BULK_CHANGE_IDS_MAX);
      return step.effects;
    }
    const steps = await stepOfKind(tx, dependencies, { ...change, kind });
    const changedIds = steps.flatMap((step) => step.changedIds);
    const skipped = steps.flatMap((step) => step.skipped);
    const foundIds = [...changedIds, ...skipped.map(({ jobId }) => jobId)].sort();
    // A step that finds fewer jobs than it may take has reached the end of the filter.
    const isLast =
      foundIds.length < (change.kind === "delete" ? BULK_DELETE_STEP_JOBS : BULK_CHANGE_STEP_JOBS);
    const after = foundIds.at(-1) ?? change.after;
    // A caller that deletes by a tag alone may mean to erase a person's data, and must not take the result for complete.
    const isByTagAlone =
      (filter.task ?? filter.queue ?? filter.jobIds ?? filter.errorCode ?? filter.version) ===
      undefined;
    if (isLast && kind === "delete" && isByTagAlone && filter.tag !== undefined)
      skipped.push(...((await eraser?.leftovers?.(tx, change.namespaceId, filter.tag)) ?? []));
    await bulkChangeAdvance(tx, id, { after, changedIds, skipped, isLast }, BULK_CHANGE_IDS_MAX);
    return mergeEffects(steps.map((step) => step.effects));
  });
}

function stepOfKind(
  tx: Transaction,
  { owners, limitRedriven, moveToQueue }: BulkStepDependencies,
  change: RunningChange & { readonly kind: Exclude<RunningChange["kind"], "erase"> },
): Promise<readonly Step[]> {
  switch (change.kind) {
    case "cancel":
      return cancelStep(tx, owners, change);
    case "redrive":
      return redriveStep(tx, limitRedriven, change);
    case "change":
      return changeStep(tx, moveToQueue, change);
    case "delete":
      return deleteStep(tx, change);
  }
}

async function cancelStep(
  tx: Transaction,
  owners: JobOwners,
  change: RunningChange,
): Promise<readonly Step[]> {
  const { namespaceId, filter, reason, after } = change;
  const states = statesWithin(filter, LIVE_STATES, "cancel");
  const found = await jobFind(tx, namespaceId, states, filter, BULK_CHANGE_STEP_JOBS, after);
  return changeEach(tx, change, found, async (savepoint, jobs) => {
    const { cancelledIds, requestedIds, effects } = await cancelFound(
      savepoint,
      owners,
      jobs,
      states,
      reason,
    );
    return stepOf(jobs, [...cancelledIds, ...requestedIds], effects, () => "changed_meanwhile");
  });
}

async function redriveStep(
  tx: Transaction,
  limitRedriven: LimitRedriven,
  change: RunningChange,
): Promise<readonly Step[]> {
  // Also finds the jobs that `redriveFound` leaves out, so that they can be reported with a reason.
  const found = await deadFind(tx, change, BULK_CHANGE_STEP_JOBS);
  return changeEach(tx, change, found, async (savepoint, jobs) => {
    const jobIds = jobs.map((job) => job.id);
    const { moved } = await redriveFound(
      savepoint,
      limitRedriven,
      change.namespaceId,
      { jobIds },
      BULK_CHANGE_STEP_JOBS,
    );
    const changedJobIds = moved.map((job) => job.id);
    const queuedLaneIds = [...new Set(moved.map((job) => job.lane_id))];
    const copies = await jobRivals(savepoint, jobIds);
    return stepOf(jobs, changedJobIds, { queuedLaneIds, changedJobIds }, (job) => {
      // The reason is inferred from the row as it was found. A job with a unique key gets `unique_key_in_use` even if it was left out because
      // another transaction had it locked.
      if (job.run_id) return "step_of_run";
      if (copies.has(job.id)) return "repaired";
      if (job.is_in_doubt) return "in_doubt";
      return job.unique_key ? "unique_key_in_use" : "changed_meanwhile";
    });
  });
}

async function changeStep(
  tx: Transaction,
  moveToQueue: MoveToQueue,
  change: RunningChange,
): Promise<readonly Step[]> {
  const { namespaceId, filter, after } = change;
  const states = statesWithin(filter, STATES_OF_KIND.change, "change");
  const found = await jobFind(tx, namespaceId, states, filter, BULK_CHANGE_STEP_JOBS, after);
  return changeEach(tx, change, found, async (savepoint, jobs) =>
    stepWithRefusals(
      jobs,
      await changeWaiting(
        savepoint,
        moveToQueue,
        jobs.map(({ id }) => id),
        change,
      ),
    ),
  );
}

async function deleteStep(tx: Transaction, change: RunningChange): Promise<readonly Step[]> {
  const { namespaceId, filter } = change;
  const states = statesWithin(filter, STATES_OF_KIND.delete, "delete");
  const found = await finishedFind(tx, change, states, BULK_DELETE_STEP_JOBS);
  return changeEach(tx, change, found, async (savepoint, jobs) =>
    stepWithRefusals(
      jobs,
      await deleteJobs(
        savepoint,
        jobs.map(({ id }) => id),
        { namespaceId, deletesInDoubt: false },
      ),
    ),
  );
}

export function stepWithRefusals(
  jobs: readonly { readonly id: string }[],
  { changedIds, refusals, effects }: ChangedJobs,
): Step {
  return stepOf(
    jobs,
    changedIds,
    effects,
    ({ id }) => refusals.get(id)?.reason ?? "changed_meanwhile",
  );
}

/**
 * Changes jobs together, under a savepoint. If that fails, it halves them. A job that fails alone is quarantined and skipped, so that the
 * others are still changed. Trouble of the database is rethrown instead, and the step is tried again. Otherwise a deadlock or a timeout
 * would make the cursor pass a healthy job for good.
 */
export function changeEach<Job extends { readonly id: string; readonly kind?: WorkKind }>(
  tx: Transaction,
  { namespaceId }: RunningChange,
  found: readonly Job[],
  change: (savepoint: Transaction, jobs: readonly Job[]) => Promise<Step>,
): Promise<readonly Step[]> {
  return isolate(
    found,
    (jobs) => tx.savepoint((savepoint) => change(savepoint, jobs)),
    async (job, error) => {
      await quarantineNote(tx, {
        loop: "bulk_changes",
        item: `${job.kind ?? "job"} ${job.id}`,
        namespaceId,
        error,
        isRetried: false,
      });
      return stepOf([job], [], NO_EFFECTS, () => "set_aside");
    },
    isDatabaseTrouble,
  );
}

export function stepOf<Job extends { readonly id: string }>(
  jobs: readonly Job[],
  changedIds: readonly string[],
  effects: Effects,
  skipReasonOf: (job: Job) => SkipReason,
): Step {
  const changed = new Set(changedIds);
  const skipped = jobs
    .filter(({ id }) => !changed.has(id))
    .map((job) => ({ jobId: job.id, reason: skipReasonOf(job) }));
  return { changedIds: [...changed], skipped, effects };
}
