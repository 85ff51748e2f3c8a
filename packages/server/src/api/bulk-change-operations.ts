/** What doors may do about changes of many jobs. */
import type { BulkChangeKind, BulkChangeView } from "../domain/bulk-change.ts";
import { checkFilter, checkReason } from "../domain/check-spec.ts";
import { cutText } from "../domain/cut-text.ts";
import { isUuid, newJobId } from "../domain/job-id.ts";
import { LIVE_STATES } from "../domain/job.ts";
import { BULK_CHANGES_RUNNING_MAX, LIST_LIMIT_DEFAULT } from "../domain/limits.ts";
import type { Scope } from "../domain/scope.ts";
import type { JobCounts, JobFilter } from "../domain/views.ts";
import { AppError } from "../errors.ts";
import { statesWithin } from "../operations/change-jobs.ts";
import type { Effects } from "../operations/effects.ts";
import {
  bulkChangeEnd,
  bulkChangeGet,
  bulkChangeInsert,
  bulkChangeList,
} from "../store/bulk-change.ts";
import type { Database } from "../store/db.ts";
import { withRetry } from "../store/retry.ts";
import { refuse } from "./pages.ts";

export interface BulkChangeOperations {
  /**
   * Begins to cancel all unfinished jobs that match now, however many. The engine goes on when the caller is gone.
   *
   * @throws AppError invalid_argument, resource_exhausted
   */
  bulkCancel(filter: JobFilter, reason: string | undefined): Promise<BulkChangeView>;
  /** The same for dead jobs, which go back to their queues. */
  bulkRedrive(filter: JobFilter, reason: string | undefined): Promise<BulkChangeView>;
  /** The latest 50, newest first. */
  bulkList(): Promise<readonly BulkChangeView[]>;
  /** @throws AppError bulk_change_not_found */
  bulkGet(id: string): Promise<BulkChangeView>;
  /** Leaves the other jobs as they are. One that is over stays as it is. @throws AppError bulk_change_not_found */
  bulkStop(id: string): Promise<BulkChangeView>;
}

interface BulkChangeParts {
  readonly db: Database;
  readonly reads: Database;
  readonly announce: (effects: Effects) => void;
  readonly count: (filter: JobFilter) => Promise<JobCounts>;
}

export function bulkChangeOperations(
  { namespaceId, caller }: Scope,
  { db, reads, announce, count }: BulkChangeParts,
): BulkChangeOperations {
  const bulkGet = async (id: string): Promise<BulkChangeView> => {
    const change = isUuid(id)
      ? await withRetry(reads, () => bulkChangeGet(reads, namespaceId, id))
      : undefined;
    if (change === undefined) throw bulkChangeNotFound(id);
    return change;
  };
  const begin = async (
    kind: BulkChangeKind,
    given: JobFilter,
    reason: string | undefined,
  ): Promise<BulkChangeView> => {
    refuse(checkFilter(given));
    refuse(checkReason(reason));
    const states = statesWithin(given, kind === "cancel" ? LIVE_STATES : ["dead"], kind);
    const filter = { ...given, states };
    const { counts, isPartial } = await count(filter);
    const matchedCount = Object.values(counts).reduce((sum, one) => sum + one, 0);
    const id = newJobId(Date.now());
    const change = { id, namespaceId, kind, filter, reason, by: caller.name };
    const isRoom = await withRetry(db, () =>
      bulkChangeInsert(db, { ...change, matchedCount, isPartial }, BULK_CHANGES_RUNNING_MAX),
    );
    if (!isRoom) throw tooMany();
    announce({ dueInMs: 0 });
    return bulkGet(id);
  };
  return {
    bulkCancel: (filter, reason) => begin("cancel", filter, reason),
    bulkRedrive: (filter, reason) => begin("redrive", filter, reason),
    bulkList: () => withRetry(reads, () => bulkChangeList(reads, namespaceId, LIST_LIMIT_DEFAULT)),
    bulkGet,
    bulkStop: async (id) => {
      await bulkGet(id);
      await withRetry(db, () => bulkChangeEnd(db, id, "stopped"));
      return bulkGet(id);
    },
  };
}

export function bulkChangeNotFound(id: string): AppError {
  return new AppError(
    "bulk_change_not_found",
    `Bulk change ${JSON.stringify(cutText(id, 80))} not found.`,
  );
}

function tooMany(): AppError {
  return new AppError(
    "resource_exhausted",
    `Cannot start another bulk change: the limit is ${BULK_CHANGES_RUNNING_MAX} concurrent changes.`,
  );
}
