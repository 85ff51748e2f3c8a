/**
 * Deletes a finished run with its children and their jobs. One function serves a single run, a filter, a retention and an erasure.
 *
 * A large run takes several transactions. Jobs go before their run, and children before their parent, so after a crash the next call
 * finds all that is left.
 */
import { AppError } from "../../../base/errors.ts";
import type { Db } from "../../../db/db.ts";
import type { ChangeRefusal } from "../../../engine/changes/domain/bulk-change.ts";
import { finishedLockMany, hookCopies } from "../../../engine/changes/store/job-delete.ts";
import {
  deleteAttached,
  deleteLockedJobs,
  type Deletion,
} from "../../../engine/changes/transactions/delete-jobs.ts";
import { incidentIsListed } from "../../../engine/risks/store/risk.ts";
import * as store from "../store/run-remove.ts";

/** The runs, and the jobs, that one call deletes at most. */
export const DELETED_MAX = 1_000;

export interface RunDeletion extends Omit<Deletion, "leavesHooks"> {
  /** Deletes only this run: its children stay, and only unresolved steps hold it up. */
  readonly isAlone?: true;
  /** An unread message may report a payment, so an erasure keeps the run until a person has dismissed that risk. */
  readonly keepsUnread?: true;
}

export interface DeletedRun {
  /** `partly`: call again. `absent`: it is no finished run of the namespace. */
  readonly outcome: "deleted" | "partly" | "absent" | ChangeRefusal;
  /** The runs and jobs that this call has deleted. */
  readonly ids: readonly string[];
}

const WHY = {
  unresolved: "it or a child has unresolved steps. Undo or dismiss them first.",
  step_of_run: "its parent needs it for its history and for repairs. Delete the parent.",
  unfinished: "one of its jobs or children has not finished. Try again when it has ended.",
  blocks_key:
    "it still holds an ordered or unique key. Repair or skip its step, or wait for the earlier runs of its key.",
  in_doubt: "one of its jobs may have had its effect. Check that, and delete the run by its id.",
  hook_unfinished:
    "the failure hook of one of its jobs has not finished. Try again when the hook has ended.",
} as const;

/** @param tx a transaction */
export async function deleteRun(tx: Db, runId: string, deletion: RunDeletion): Promise<DeletedRun> {
  const { namespaceId, isAlone, isDryRun } = deletion;
  const [topId] = await store.runFinishedLock(tx, namespaceId, [runId]);
  if (topId === undefined) return { outcome: "absent", ids: [] };
  const tree = isAlone ? [topId] : await store.runTreeIds(tx, topId);
  const runIds = await store.runFinishedLock(tx, namespaceId, tree.slice(0, DELETED_MAX));
  const reason = await reasonToKeep(tx, topId, tree, deletion);
  if (reason !== undefined) {
    const error = new AppError("change_refused", `Cannot delete run ${runId}: ${WHY[reason]}`, {
      runId,
      reason,
    });
    return { outcome: { reason, error }, ids: [] };
  }
  if (isDryRun === true) return { outcome: "deleted", ids: [] };

  const own = await store.runFinishedJobIds(tx, runIds, DELETED_MAX);
  const hookIds = (await hookCopies(tx, own)).flatMap(({ finishedId }) => finishedId ?? []);
  const jobIds = await finishedLockMany(tx, namespaceId, [...own, ...hookIds]);
  await deleteLockedJobs(tx, jobIds);
  if (own.length === DELETED_MAX) return { outcome: "partly", ids: jobIds };
  await store.runRemove(tx, namespaceId, runIds);
  await deleteAttached(tx, "run", runIds);
  return { outcome: runIds.includes(topId) ? "deleted" : "partly", ids: [...jobIds, ...runIds] };
}

async function reasonToKeep(
  tx: Db,
  topId: string,
  tree: readonly string[],
  { namespaceId, isAlone, deletesInDoubt, keepsUnread }: RunDeletion,
): Promise<keyof typeof WHY | undefined> {
  const use = await store.runTreeUse(tx, topId, tree);
  // The run has the only list of its remaining effects, such as a charge that was never refunded.
  if (use?.is_unresolved === true) return "unresolved";
  if (use === undefined || isAlone) return undefined;
  if (use.parent_id !== null) return "step_of_run";
  if (use.has_live_work) return "unfinished";
  if (use.is_blocking) return "blocks_key";
  if (use.is_in_doubt && !deletesInDoubt) return "in_doubt";
  const unread = { kind: "messages_unread", namespaceId, subjects: tree } as const;
  if (keepsUnread && (await incidentIsListed(tx, unread))) return "unresolved";
  const hooks = use.dead_job_ids.length === 0 ? [] : await hookCopies(tx, use.dead_job_ids);
  return hooks.some(({ finishedId }) => finishedId === null) ? "hook_unfinished" : undefined;
}
