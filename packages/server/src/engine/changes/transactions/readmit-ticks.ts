/** Tells schedules that the jobs of their ticks are redriven, and delays those that must wait. */
import { jobAwaitTick, jobsWithTicket } from "../../jobs/store/awaited-tick.ts";
import type { LimitRedriven } from "./change-jobs.ts";
import type { JobOwners } from "../../jobs/transactions/job-owner.ts";

/**
 * Wraps the step that applies limits to redriven jobs, so that schedules decide about their ticks first.
 *
 * @param limit runs second, because the lock order puts a schedule before the keys of limits
 */
export function readmittingTicks(owners: JobOwners, limit: LimitRedriven): LimitRedriven {
  return async (tx, namespaceId, jobs) => {
    const ticks = jobs.flatMap(({ id, schedule_id: ownerId }) => (ownerId ? { id, ownerId } : []));
    if (ticks.length > 0 && owners.schedule?.readmit !== undefined) {
      const withTicket = await jobsWithTicket(
        tx,
        ticks.map(({ id }) => id),
      );
      const waitingIds = await owners.schedule.readmit(
        tx,
        ticks.map((tick) => ({ ...tick, hasTicket: withTicket.has(tick.id) })),
      );
      if (waitingIds.length > 0) await jobAwaitTick(tx, waitingIds);
    }
    return limit(tx, namespaceId, jobs);
  };
}
