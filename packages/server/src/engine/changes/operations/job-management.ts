/** Operations that change one waiting job, or delete one finished job. bulk-changes.ts has the same for a filter. */
import { AppError } from "../../../base/errors.ts";
import { operation } from "../../../base/operation.ts";
import { refuse } from "../../../base/pages.ts";
import { withConflictRetry, withRetry } from "../../../db/retry.ts";
import { checkReason } from "../../jobs/domain/check-spec.ts";
import { isFinal } from "../../jobs/domain/job.ts";
import { checkJobId, OF_JOB, requireJob } from "../../jobs/operations/job-policy.ts";
import { moveToQueueBy } from "../../limits/dispatch/move-to-queue.ts";
import { checkChange, type JobChange } from "../domain/job-change.ts";
import { jobWasDeleted } from "../store/job-delete.ts";
import { changeWaiting, type ChangedJobs } from "../transactions/change-waiting.ts";
import { deleteJobs } from "../transactions/delete-jobs.ts";
import type { EngineContext } from "../../context.ts";

export const JOB_MANAGEMENT = {
  /**
   * Gives a waiting job another start time, priority or queue. A write that may have committed is not repeated: the job may have run
   * and failed meanwhile, and "run now" would then skip a second delay.
   *
   * @throws AppError job_not_found, job_finished, change_refused, job_limit_reached, resource_exhausted
   */
  jobChange: operation({
    ...OF_JOB,
    permission: "jobs:change",
    payloads: "none",
    run: async (
      context: EngineContext,
      jobId: string,
      change: JobChange,
      reason: string | undefined,
    ): Promise<void> => {
      const { db, lanes, namespaceId, caller } = context;
      checkJobId(jobId);
      refuse(checkChange(change) ?? checkReason(reason));
      using _ = await context.changeTurns.enter(caller.name);
      const request = { namespaceId, change, reason, by: caller.name };
      const result = await withConflictRetry(db, () =>
        db.transaction((tx) => changeWaiting(tx, moveToQueueBy(lanes), [jobId], request)),
      );
      if (isDone(context, result)) return;
      const { state } = await requireJob(context, jobId);
      // A live job was dead when the change looked for it, and has been redriven since.
      const then = isFinal(state) ? state : "dead";
      const message = `Cannot change job ${jobId}: it ${then === "succeeded" ? "has" : "is"} already ${then}.`;
      throw new AppError("job_finished", message, { jobId, state: then });
    },
  }),
  /** Deletes a finished job. A repeat within a day succeeds too. @throws AppError job_not_found, change_refused, resource_exhausted */
  jobDelete: operation({
    ...OF_JOB,
    permission: "jobs:delete",
    payloads: "none",
    run: async (context: EngineContext, jobId: string): Promise<void> => {
      const { db, namespaceId } = context;
      checkJobId(jobId);
      using _ = await context.changeTurns.enter(context.caller.name);
      const result = await withRetry(db, () =>
        db.transaction((tx) => deleteJobs(tx, [jobId], { namespaceId, deletesInDoubt: true })),
      );
      if (isDone(context, result)) return;
      if (await withRetry(db, () => jobWasDeleted(db, namespaceId, jobId))) return;
      await requireJob(context, jobId);
      const message = `Cannot delete job ${jobId}: it has not finished. Cancel it first, or wait for its end.`;
      throw new AppError("change_refused", message, { jobId, reason: "changed_meanwhile" });
    },
  }),
};

/** Announces the effects for one job. @returns false if the job was not found in the expected table @throws AppError its refusal */
function isDone(
  { announce }: EngineContext,
  { changedIds, refusals, effects }: ChangedJobs,
): boolean {
  announce(effects);
  const [refusal] = refusals.values();
  if (refusal !== undefined) throw refusal.error;
  return changedIds.length > 0;
}
