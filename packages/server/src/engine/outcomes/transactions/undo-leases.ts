import type { Database } from "../../../db/db.ts";
import type { Owner } from "../../jobs/domain/job.ts";
import type { AttemptKey } from "../../jobs/store/fence.ts";
import { jobUnlease } from "../../lease/store/lease-transition.ts";
import { workerLockConnection, type WorkerKey } from "../../workers/store/worker.ts";
import { mergeEffects, NO_EFFECTS, type Effects } from "../../jobs/transactions/effects.ts";
import { endIdleJobs } from "./end-jobs.ts";
import { lockOwners, type JobOwners } from "../../jobs/transactions/job-owner.ts";
import { givePermitsBack } from "../../limits/transactions/permits.ts";

/**
 * Returns jobs that no handler has seen to their queue positions, as if they had not been leased. Those that were cancelled meanwhile end.
 * Changes nothing if the worker has a newer connection, whose server may have sent the jobs.
 *
 * Never retry it after a lost response. The next lease of a job has the same fence, so a retry could requeue a job that is running.
 */
export function undoLeases(
  database: Database,
  owners: JobOwners,
  worker: WorkerKey,
  jobs: readonly (AttemptKey & { readonly owner: Owner | undefined })[],
): Promise<Effects> {
  return database.transaction(async (tx) => {
    if (!(await workerLockConnection(tx, worker))) return NO_EFFECTS;
    await lockOwners(
      tx,
      owners,
      jobs.map(({ owner }) => owner),
    );
    const rows = await jobUnlease(tx, worker.id, jobs);
    const cancelledIds = rows.filter((row) => row.is_cancelled).map((row) => row.id);
    const ended = await endIdleJobs(tx, owners, cancelledIds, "cancelled");
    const queued = {
      requeuedLaneIds: [...new Set(rows.map((row) => row.lane_id))],
      changedJobIds: rows.map((row) => row.id),
    };
    return mergeEffects([queued, ended.effects, await givePermitsBack(tx, rows)]);
  });
}
