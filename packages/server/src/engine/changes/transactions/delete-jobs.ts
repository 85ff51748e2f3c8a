/** Deletes finished jobs before their retention is over. One function serves a single job, a step of a bulk change, and any loop. */
import { AppError } from "../../../base/errors.ts";
import type { Db } from "../../../db/db.ts";
import type { ChangeRefusal, SkipReason, WorkKind } from "../domain/bulk-change.ts";
import * as store from "../store/job-delete.ts";
import type { ChangedJobs } from "./change-waiting.ts";

export interface Deletion {
  readonly namespaceId: number;
  /** Also deletes jobs in doubt. Such a job is the only record that an effect needs checking, so a person must have named it. */
  readonly deletesInDoubt: boolean;
  /** Ignores the jobs of failure hooks. It is for the end of a retention, because the job of a hook has that retention too, from its own end. */
  readonly leavesHooks?: true;
  /** Deletes nothing, and returns what a deletion would. */
  readonly isDryRun?: boolean;
}

/**
 * Deletes those of these jobs that are finished, and that nothing needs any more. Idempotency keys and receipts stay, so a repeated submit
 * does not run the work again. The jobs of a job's failure hook have a copy of its input, so they are deleted with it, but not listed.
 *
 * @param tx a transaction. Announce the effects after its commit
 * @param jobIds at most BULK_DELETE_STEP_JOBS. One that is not a finished job of the namespace is in neither list of the result
 */
export async function deleteJobs(
  tx: Db,
  jobIds: readonly string[],
  { namespaceId, deletesInDoubt, leavesHooks, isDryRun }: Deletion,
): Promise<ChangedJobs> {
  const lockedIds = await store.finishedLockMany(tx, namespaceId, jobIds);
  const refusals = new Map<string, ChangeRefusal>();
  for (const job of await store.finishedUses(tx, lockedIds)) {
    const refusal = refusalOf(job, deletesInDoubt);
    if (refusal !== undefined) refusals.set(job.id, refusal);
  }
  const isAccepted = (id: string): boolean => !refusals.has(id);
  const hooks = leavesHooks ? [] : await lockHooks(tx, namespaceId, lockedIds.filter(isAccepted));
  for (const { jobId, finishedId } of hooks)
    if (finishedId === null)
      refusals.set(jobId, refused(jobId, "hook_unfinished", HOOK_UNFINISHED));
  const changedIds = lockedIds.filter(isAccepted);
  const hookIds = hooks.flatMap(({ jobId, finishedId }) =>
    finishedId !== null && isAccepted(jobId) ? finishedId : [],
  );
  const deletedIds = isDryRun === true ? [] : [...new Set([...changedIds, ...hookIds])];
  await deleteLockedJobs(tx, deletedIds);
  return { changedIds, refusals, effects: { changedJobIds: deletedIds } };
}

/** Deletes locked jobs, without asking what needs them. */
export async function deleteLockedJobs(tx: Db, jobIds: readonly string[]): Promise<void> {
  if (jobIds.length === 0) return;
  await store.jobDelete(tx, jobIds);
  await deleteAttached(tx, "job", jobIds);
}

/** Deletes the streams, links and search entries of deleted work, and makes the large values unreadable that nothing else refers to. */
export async function deleteAttached(
  tx: Db,
  kind: WorkKind,
  ids: readonly string[],
): Promise<void> {
  const valueIds = await store.attachedDelete(tx, kind, ids);
  if (valueIds.length === 0) return;
  await store.valueLockMany(tx, valueIds);
  await store.valueAbandonUnowned(tx, valueIds);
}

const HOOK_UNFINISHED =
  "its failure hook has a copy of the input, and has not finished. Try again when the hook has ended.";

/** Finds the hooks of locked jobs, and locks the finished hook jobs. A hook job that was redriven in between counts as unfinished. */
async function lockHooks(
  tx: Db,
  namespaceId: number,
  jobIds: readonly string[],
): Promise<readonly store.HookCopy[]> {
  const hooks = jobIds.length === 0 ? [] : await store.hookCopies(tx, jobIds);
  const finishedIds = hooks.flatMap(({ finishedId }) => finishedId ?? []);
  if (finishedIds.length === 0) return hooks;
  const lockedIds = new Set<string | null>(
    await store.finishedLockMany(tx, namespaceId, finishedIds),
  );
  return hooks.map((hook) =>
    lockedIds.has(hook.finishedId) ? hook : { ...hook, finishedId: null },
  );
}

function refusalOf(job: store.FinishedUse, deletesInDoubt: boolean): ChangeRefusal | undefined {
  if (job.run_id !== null)
    return refused(
      job.id,
      "step_of_run",
      `it belongs to run ${job.run_id}, which needs it for its history and for repairs.`,
    );
  if (job.is_blocking)
    return refused(job.id, "blocks_key", "it blocks an ordered key. Redrive or skip it first.");
  if (job.is_in_doubt && !deletesInDoubt)
    return refused(
      job.id,
      "in_doubt",
      "it may have had its effect. Check that, and delete it by its id.",
    );
  if (job.has_pending_hook) return refused(job.id, "hook_unfinished", HOOK_UNFINISHED);
  return undefined;
}

function refused(jobId: string, reason: SkipReason, why: string): ChangeRefusal {
  const message = `Cannot delete job ${jobId}: ${why}`;
  return { reason, error: new AppError("change_refused", message, { jobId, reason }) };
}
