/**
 * Moves waiting jobs to another queue on an operator's request. Limits can belong to a queue, so a job leaves the limits of its old queue
 * and comes under those of the new one, as if it had been submitted there.
 *
 * Unlike a submit, a move never cancels a job. At a full cap the job stays where it is, whatever `whenFull` says.
 */
import { AppError } from "../../../base/errors.ts";
import type { Db } from "../../../db/db.ts";
import type { ChangeRefusal, SkipReason } from "../../changes/domain/bulk-change.ts";
import type { MoveToQueue } from "../../changes/transactions/change-waiting.ts";
import { ticketTake } from "../../ordering/store/ticket.ts";
import type { Lanes } from "../../queues/dispatch/lanes.ts";
import { decideCaps, reachedText } from "../domain/when-full.ts";
import { jobPermitsPut, jobPositionRenew, jobsLiveById } from "../store/limit-change.ts";
import { memberAdd, memberRemove } from "../store/limit-member.ts";
import { lockCaps } from "../transactions/lock-caps.ts";
import { takeFairPositions, withLimits, type LimitedJob } from "./apply-limits.ts";

/** A job with the limits of its new queue, and as it was before. */
type MovingJob = LimitedJob & { readonly before: LimitedJob };

/** The caller must have `limitSearchLock`, so that no change of the limits misses the moved jobs. */
export function moveToQueueBy(lanes: Lanes): MoveToQueue {
  return async (tx, namespaceId, given, queue) => {
    await lanes.limits.load(tx);
    const refusals = new Map<string, ChangeRefusal>();
    const refuse = (
      jobId: string,
      reason: SkipReason,
      code: AppError["code"],
      why: string,
    ): void => {
      const message = `Cannot move job ${jobId} to the queue "${queue}": ${why}`;
      refusals.set(jobId, { reason, error: new AppError(code, message, { jobId, reason }) });
    };
    const remaining = (jobs: readonly MovingJob[]) => jobs.filter(({ id }) => !refusals.has(id));

    const all = await withBothLimits(
      tx,
      lanes,
      given.map(({ id }) => id),
      queue,
    );
    for (const job of all) {
      const { problem } = job.limits;
      if (problem !== undefined) refuse(job.id, "limit_reached", "change_refused", problem.message);
      else if (job.has_turn && orderOf(job) !== orderOf(job.before)) {
        const why =
          "other ordered limits apply there, so the job could overtake jobs of its key, or be overtaken.";
        refuse(job.id, "ordered", "change_refused", why);
      }
    }
    for (const [id, cap] of await refusedByCaps(tx, remaining(all)))
      refuse(id, "limit_reached", "job_limit_reached", reachedText(cap));

    const jobs = remaining(all);
    const names = jobs.map(({ task, wants, limits }) => ({
      queue,
      task,
      wants,
      isLimited: limits.permits !== undefined,
    }));
    const roomless = (await lanes.ensureAll(namespaceId, names)).find((one) => one !== undefined);
    if (roomless !== undefined) {
      for (const { id } of jobs) refuse(id, "limit_reached", roomless.code, roomless.message);
      return { laneIds: [], refusals };
    }
    const moved: LimitedJob[] = [];
    for (const job of jobs) {
      const lane = await lanes.ensure(
        namespaceId,
        queue,
        job.task,
        job.limits.permits !== undefined,
        job.wants,
      );
      moved.push({ ...job, lane_id: lane.id });
    }
    // A scheduled job gets its position when it is due.
    const scheduled = new Set(given.flatMap(({ id, state }) => (state === "scheduled" ? id : [])));
    if (moved.length > 0) await enter(tx, moved, scheduled);
    return { laneIds: moved.map((job) => job.lane_id), refusals };
  };
}

/** @returns the jobs in the order of their queue positions */
async function withBothLimits(
  tx: Db,
  lanes: Lanes,
  ids: readonly string[],
  queue: string,
): Promise<readonly MovingJob[]> {
  const jobs = await jobsLiveById(tx, ids);
  const before = await withLimits(tx, lanes, jobs);
  const after = await withLimits(
    tx,
    lanes,
    jobs.map((job) => ({ ...job, queue })),
  );
  return after.map((job, index) => ({ ...job, before: before[index] ?? job }));
}

function orderOf({ limits: { orderedKeys = [] } }: LimitedJob): string {
  return orderedKeys.toSorted().join("\n");
}

/** Only the caps that a job enters can refuse it. In the others, such as one of its task, it is counted already. */
async function refusedByCaps(tx: Db, jobs: readonly MovingJob[]) {
  const entering = jobs.map(({ id, limits, permits }) => ({
    id,
    caps: (limits.caps ?? [])
      .filter(({ key }) => permits?.[key] === undefined)
      .map((cap) => ({ ...cap, whenFull: "refuse" as const })),
  }));
  const keys = entering.flatMap(({ caps }) => caps.map(({ key }) => key));
  return decideCaps(entering, keys.length === 0 ? new Map() : await lockCaps(tx, keys)).refused;
}

async function enter(
  tx: Db,
  jobs: readonly LimitedJob[],
  scheduledIds: ReadonlySet<string>,
): Promise<void> {
  const idsOf = (isChosen: (job: LimitedJob) => boolean) =>
    jobs.filter(isChosen).map(({ id }) => id);
  const ids = idsOf(() => true);
  // A job that stayed a member of its old queue's cap would take up room there, and a new job could replace it.
  await memberRemove(tx, ids);
  await jobPermitsPut(
    tx,
    jobs.map(({ id, lane_id: laneId, limits: { permits } }) => ({ id, laneId, permits })),
  );
  await memberAdd(tx, ids);
  await jobPositionRenew(tx, ids);
  const orderedIds = idsOf(({ limits }) => limits.orderedKeys !== undefined);
  if (orderedIds.length > 0) await ticketTake(tx, orderedIds, "last");
  await takeFairPositions(
    tx,
    jobs.filter(({ id }) => !scheduledIds.has(id)),
  );
}
