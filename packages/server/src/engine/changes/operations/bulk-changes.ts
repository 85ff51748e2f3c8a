/**
 * Operations that begin, show and stop bulk changes. Beginning one only stores a row. dispatch/bulk-changer.ts then carries it out in
 * steps, also when the caller is gone.
 */
import { cutText } from "../../../base/cut-text.ts";
import { AppError } from "../../../base/errors.ts";
import { isUuid, newJobId } from "../../../base/job-id.ts";
import { BULK_CHANGES_RUNNING_MAX, LIST_LIMIT_DEFAULT } from "../../../base/limits.ts";
import { IN_NAMESPACE, itself, operation, type AllowedTasks } from "../../../base/operation.ts";
import { refuse } from "../../../base/pages.ts";
import { read } from "../../../db/read.ts";
import { withRetry } from "../../../db/retry.ts";
import { STATES_OF_KIND, type BulkChangeView } from "../domain/bulk-change.ts";
import { checkChange, type JobChange } from "../domain/job-change.ts";
import { checkFilter, checkReason } from "../../jobs/domain/check-spec.ts";
import type { JobFilter } from "../../jobs/domain/job-filter.ts";
import {
  bulkChangeEnd,
  bulkChangeGet,
  bulkChangeInsert,
  bulkChangeList,
} from "../store/bulk-change.ts";
import { statesWithin } from "../transactions/change-jobs.ts";
import type { EngineContext } from "../../context.ts";
import { countQuickly } from "../../jobs/operations/job-lists.ts";
import { OF_FILTER } from "../../jobs/operations/job-policy.ts";

const OF_CHANGE = {
  namespace: "existing",
  tasks: { owned: requireOwn },
  object: itself,
  payloads: "none",
} as const;

export const BULK_CHANGES = {
  /** Begins to cancel all unfinished jobs that match now. @throws AppError invalid_argument, resource_exhausted */
  bulkCancel: operation({
    ...OF_FILTER,
    permission: "jobs:change",
    payloads: "none",
    run: (context: EngineContext, filter: JobFilter, reason: string | undefined) =>
      begin(context, { kind: "cancel", filter, reason }),
  }),
  /** The same for dead jobs, which go back to their queues. */
  bulkRedrive: operation({
    ...OF_FILTER,
    permission: "jobs:redrive",
    payloads: "none",
    run: (context: EngineContext, filter: JobFilter, reason: string | undefined) =>
      begin(context, { kind: "redrive", filter, reason }),
  }),
  /** The same for waiting jobs, which get another start time, priority or queue. */
  bulkChange: operation({
    ...OF_FILTER,
    permission: "jobs:change",
    payloads: "none",
    run: (
      context: EngineContext,
      filter: JobFilter,
      change: JobChange,
      reason: string | undefined,
    ) => begin(context, { kind: "change", filter, change, reason }),
  }),
  /** The same for finished jobs, which are deleted. */
  bulkDelete: operation({
    ...OF_FILTER,
    permission: "jobs:delete",
    payloads: "none",
    run: (context: EngineContext, filter: JobFilter, reason: string | undefined) =>
      begin(context, { kind: "delete", filter, reason }),
  }),
  /** Begins to erase all work that has a tag, and all that it has started. @throws AppError invalid_argument, resource_exhausted */
  bulkErase: operation({
    ...IN_NAMESPACE,
    permission: "jobs:delete",
    alsoNeeds: (_context, _filter, { cancelUnfinished }) =>
      cancelUnfinished === true ? ["jobs:change", "runs:change"] : [],
    object: ({ tag }, { isDryRun }) => `${tag}${isDryRun === true ? " (dry run)" : ""}`,
    payloads: "none",
    run: (
      context: EngineContext,
      { tag, ...others }: JobFilter,
      options: Pick<BulkChangeView, "reason" | "isDryRun" | "cancelUnfinished">,
    ) => {
      if (tag === undefined || Object.values(others).some((value) => value !== undefined))
        refuse({
          field: "filter",
          message: "The filter of an erasure must have a tag, and no other condition.",
        });
      return begin(context, { ...options, kind: "erase", filter: { tag } });
    },
  }),
  /** The latest 50, newest first. */
  bulkList: operation({
    permission: "jobs:read",
    namespace: "existing",
    tasks: { listed: (all, tasks) => all.filter((change) => isOwn(change, tasks)) },
    object: "none",
    payloads: "none",
    run: ({ reads, namespaceId }: EngineContext) =>
      read(reads, () => bulkChangeList(reads, namespaceId, LIST_LIMIT_DEFAULT)),
  }),
  bulkGet: operation({ ...OF_CHANGE, permission: "jobs:read", run: requireChange }),
  /** Stops a change after its current step. Jobs that it has changed stay changed. A change that is over stays as it is. */
  bulkStop: operation({
    ...OF_CHANGE,
    permission: "jobs:change",
    run: async (context: EngineContext, id: string) => {
      await requireChange(context, id);
      await withRetry(context.db, () => bulkChangeEnd(context.db, id, "stopped"));
      return requireChange(context, id);
    },
  }),
};

async function begin(
  context: EngineContext,
  request: Pick<
    BulkChangeView,
    "kind" | "filter" | "change" | "reason" | "isDryRun" | "cancelUnfinished"
  >,
): Promise<BulkChangeView> {
  const { kind, filter: given, reason } = request;
  const { db, namespaceId, caller, announce } = context;
  refuse(checkFilter(given));
  refuse(checkReason(reason));
  refuse(request.change && checkChange(request.change));
  const states = statesWithin(given, STATES_OF_KIND[kind], kind);
  const filter = kind === "erase" ? given : { ...given, states };
  const { counts, isPartial } =
    kind === "erase"
      ? { counts: { queued: 0 }, isPartial: true }
      : await countQuickly(context, { ...filter, includeRepaired: kind === "redrive" });
  const matchedCount = Object.values(counts).reduce((sum, one) => sum + one, 0);
  // The id is made outside the retry, so that a repeated insert cannot begin a second change.
  const id = newJobId(Date.now());
  const change = { ...request, id, namespaceId, filter, by: caller.name };
  const isRoom = await withRetry(db, () =>
    bulkChangeInsert(db, { ...change, matchedCount, isPartial }, BULK_CHANGES_RUNNING_MAX),
  );
  if (!isRoom) throw tooMany();
  // Wakes the loop that carries out changes.
  announce({ dueInMs: 0 });
  return requireChange(context, id);
}

/** @throws AppError bulk_change_not_found */
async function requireChange(
  { reads, namespaceId }: EngineContext,
  id: string,
): Promise<BulkChangeView> {
  const change = isUuid(id)
    ? await read(reads, () => bulkChangeGet(reads, namespaceId, id))
    : undefined;
  if (change === undefined) throw bulkChangeNotFound(id);
  return change;
}

async function requireOwn(context: EngineContext, id: string, tasks: AllowedTasks): Promise<void> {
  if (!isOwn(await requireChange(context, id), tasks)) throw bulkChangeNotFound(id);
}

/**
 * A caller that is restricted to tasks sees a change only if its filter names one of them. Any other change may list the jobs of other
 * tasks.
 */
function isOwn({ filter }: BulkChangeView, tasks: AllowedTasks): boolean {
  return filter.task !== undefined && tasks.has(filter.task);
}

function bulkChangeNotFound(id: string): AppError {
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
