/**
 * Gives waiting jobs another start time, priority or queue. One function serves a single job and a step of a bulk change.
 *
 * A job gets the whole change or none of it. A change never ends or starts a job, so owners are not locked, and limits, order and pauses
 * apply at the lease as they do for any other job.
 */
import { AppError } from "../../../base/errors.ts";
import type { Transaction } from "../../../db/transaction.ts";
import { SYSTEM_QUEUE } from "../../jobs/domain/check-spec.ts";
import { FUNCTION_TASK_PREFIX } from "../../jobs/domain/job.ts";
import { mergeEffects, type Effects } from "../../jobs/transactions/effects.ts";
import { limitSearchLock } from "../../limits/store/limit-change.ts";
import { queueReplacements } from "../../limits/transactions/permits.ts";
import { logAppend } from "../../outcomes/store/job-notes.ts";
import type { ChangeRefusal, SkipReason } from "../domain/bulk-change.ts";
import { changeNote, type Author, type JobChange } from "../domain/job-change.ts";
import {
  waitingGet,
  waitingLock,
  waitingPrioritySet,
  waitingTimeSet,
  type WaitingJob,
} from "../store/waiting-job.ts";

/**
 * Moves locked jobs that wait to a queue, under that queue's limits.
 *
 * @returns the lanes that the jobs have entered, and by id the jobs that stay where they are
 */
export type MoveToQueue = (
  tx: Transaction,
  namespaceId: number,
  jobs: readonly Pick<WaitingJob, "id" | "state">[],
  queue: string,
) => Promise<{
  readonly laneIds: readonly number[];
  readonly refusals: ReadonlyMap<string, ChangeRefusal>;
}>;

export interface WaitingChange extends Author {
  readonly namespaceId: number;
  readonly change: JobChange;
}

export interface ChangedJobs {
  /** Includes the jobs that already were as the change asks. */
  readonly changedIds: readonly string[];
  /** By id. A job that is not live is in neither list. */
  readonly refusals: ReadonlyMap<string, ChangeRefusal>;
  readonly effects: Effects;
}

/** @param jobIds of which this transaction has locked none */
export async function changeWaiting(
  tx: Transaction,
  moveToQueue: MoveToQueue,
  jobIds: readonly string[],
  request: WaitingChange,
): Promise<ChangedJobs> {
  const { namespaceId, change } = request;
  const { queue } = change;
  // A backlog scan takes this lock before it locks jobs, so the opposite order could deadlock with it.
  if (queue !== undefined) await limitSearchLock(tx, namespaceId, "redrive");
  const locked = await waitingGet(tx, await waitingLock(tx, namespaceId, jobIds), change);
  const refusals = new Map<string, ChangeRefusal>();
  for (const job of locked) {
    const refusal = refusalOf(job, change);
    if (refusal !== undefined) refusals.set(job.id, refusal);
  }
  const isAccepted = ({ id }: WaitingJob): boolean => !refusals.has(id);
  const hasTime = (change.delayMs ?? change.runAt) !== undefined;
  const runAt = locked[0]?.newRunAt ?? null;
  const moving = locked.filter((job) => isAccepted(job) && job.queue !== (queue ?? job.queue));
  const { laneIds = [], refusals: unmoved = [] } =
    queue === undefined || moving.length === 0
      ? {}
      : await moveToQueue(
          tx,
          namespaceId,
          moving.map(({ id, state }) => ({ id, state: runAt === null ? state : "scheduled" })),
          queue,
        );
  for (const [id, refusal] of unmoved) refusals.set(id, refusal);

  const jobs = locked.filter(isAccepted);
  const changedIds = jobs.map(({ id }) => id);
  if (hasTime) await waitingTimeSet(tx, changedIds, runAt);
  await waitingPrioritySet(tx, changedIds, change.priority);
  const lines = jobs.flatMap((job) => {
    const after = {
      runAt: hasTime ? runAt : job.runAt,
      priority: change.priority ?? job.priority,
      queue: queue ?? job.queue,
    };
    const note = changeNote(job, after, request);
    return note === undefined
      ? []
      : { jobId: job.id, attempt: 0, at: job.now, level: "info", ...note };
  });
  if (lines.length > 0) await logAppend(tx, lines);
  // A ready job may have been woken for a free permit. If it leaves, another parked job must be woken in its place.
  const leaving = jobs.filter(
    (job) => job.state === "queued" && (runAt !== null || job.queue !== (queue ?? job.queue)),
  );
  const effects = mergeEffects([
    await queueReplacements(tx, leaving),
    {
      // Includes the lanes of refused jobs: a lease may have skipped their locked rows, and marked the lanes as empty.
      requeuedLaneIds: [...new Set([...locked.map(({ laneId }) => laneId), ...laneIds])],
      changedJobIds: changedIds,
      dueInMs: hasTime ? 0 : undefined,
    },
  ]);
  return { changedIds, refusals, effects };
}

function refusalOf(job: WaitingJob, { queue }: JobChange): ChangeRefusal | undefined {
  const refused = (reason: SkipReason, why: string): ChangeRefusal => ({
    reason,
    error: new AppError("change_refused", `Cannot change job ${job.id}: ${why}`, {
      jobId: job.id,
      reason,
    }),
  });
  if (job.state === "running") return refused("changed_meanwhile", "it is already running.");
  if (job.runId !== null && job.task.startsWith(FUNCTION_TASK_PREFIX))
    return refused(
      "step_of_run",
      `it runs the function of run ${job.runId}, which decides when and where it continues.`,
    );
  if (queue !== undefined && job.queue === SYSTEM_QUEUE)
    return refused("system_queue", "servers run it themselves, so it cannot leave its queue.");
  const { newRunAt, finishBy } = job;
  if (newRunAt !== null && finishBy !== null && newRunAt >= finishBy)
    return refused(
      "past_deadline",
      `it would reach its deadline at ${finishBy.toISOString()} before it starts. Choose an earlier time.`,
    );
  return undefined;
}
