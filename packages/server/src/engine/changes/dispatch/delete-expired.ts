/** Deletes finished jobs whose own retention is over, by the same rules as a deletion on request, except that the jobs of hooks do not hold it up. */
import { BULK_DELETE_STEP_JOBS } from "../../../base/limits.ts";
import type { Database } from "../../../db/db.ts";
import type { DueWork } from "../../background/dispatch/due-batches.ts";
import { mergeEffects, type Effects } from "../../jobs/transactions/effects.ts";
import { jobWaitPostpone } from "../../retention/store/job-wait.ts";
import { expiryDelete, expiryLockDue, expiryNext, expiryPostpone } from "../store/job-expiry.ts";
import { deleteJobs } from "../transactions/delete-jobs.ts";

/** How long until the next look at a job that had to be kept, because it is in doubt, blocks an ordered key, has a pending hook, or may be read by a caller that waits. */
export const KEPT_RECHECK_MS = 10 * 60_000;

export function expiredDeletions(db: Database): DueWork {
  return {
    loop: "delete_expired_jobs",
    noun: "finished job",
    batchMax: BULK_DELETE_STEP_JOBS,
    index: "job_expiry_due",
    next: (most, among) => expiryNext(db, most, among),
    take: (limit, among) =>
      db.transaction(async (tx) => {
        const due = await expiryLockDue(tx, limit, among);
        const dueIds = due.map(({ jobId }) => jobId);
        const awaited = await jobWaitPostpone(tx, dueIds, KEPT_RECHECK_MS);
        const expired = due.filter(({ jobId }) => !awaited.has(jobId));
        const effects: Effects[] = [];
        for (const [namespaceId, own] of Map.groupBy(expired, (job) => job.namespaceId)) {
          const jobIds = own.map(({ jobId }) => jobId);
          const deleted = await deleteJobs(tx, jobIds, {
            namespaceId,
            deletesInDoubt: false,
            leavesHooks: true,
          });
          // A job that was redriven meanwhile is neither deleted nor refused. Its next end inserts a new row.
          const doneIds = jobIds.filter((id) => !deleted.refusals.has(id));
          await expiryDelete(tx, doneIds);
          await expiryPostpone(tx, [...deleted.refusals.keys()], KEPT_RECHECK_MS);
          effects.push(deleted.effects);
        }
        return { count: due.length, effects: mergeEffects(effects) };
      }),
  };
}
