/**
 * Operations that list, count and watch the jobs of a filter. The finished jobs can be millions and have few indexes, so lists stop after
 * a time, and counts at a number of jobs. Their answers say when they are partial.
 */
import { encodeCursor } from "../../../base/cursor.ts";
import { jobIdTimeMs } from "../../../base/job-id.ts";
import { COUNT_MAX, LIST_LIMIT_DEFAULT, LIST_LIMIT_MAX } from "../../../base/limits.ts";
import { IN_NAMESPACE, operation, stream } from "../../../base/operation.ts";
import type { Page } from "../../../base/page.ts";
import {
  checkLimit,
  page,
  positionOf,
  refuse,
  withoutInstants,
  type PageOptions,
} from "../../../base/pages.ts";
import { read } from "../../../db/read.ts";
import { searchJobs } from "../dispatch/search-jobs.ts";
import type { SharedRead } from "../../background/dispatch/shared-reads.ts";
import { checkFilter } from "../domain/check-spec.ts";
import { isFinal } from "../domain/job.ts";
import type { JobFilter } from "../domain/job-filter.ts";
import type { JobCounts } from "../domain/job-statistics.ts";
import type { EventPosition, JobEventView, JobView } from "../domain/job-view.ts";
import { deadCountSkipped } from "../store/job-change.ts";
import { jobCount } from "../store/job-count.ts";
import { finishedJobBelow, historyOf, isRareTag, jobCounts, jobList } from "../store/job-read.ts";
import type { EngineContext } from "../../context.ts";
import { JOB_PAYLOADS, OF_FILTER, withinTasks, withoutRunPayloads } from "./job-policy.ts";

/** The matching jobs of each table at which an exact count stops. That can take seconds of PostgreSQL's time. */
const EXACT_COUNT_MAX = 1_000_000;

/**
 * If fewer finished jobs than this have a tag, a list reads all of them by the tag's index, and sorts them. If more have it, scanning
 * from the newest job fills a page sooner.
 */
const TAGGED_JOBS_MAX = 20_000;

/** Finished jobs that a quick count looks at. That takes about a tenth of a second. */
const QUICK_COUNT_JOBS = 100_000;

export interface JobListOptions extends PageOptions {
  readonly filter?: JobFilter | undefined;
  readonly includePayloads?: boolean | undefined;
  /** After this time a search through the history answers with what it has found. @default SEARCH_MS_MAX */
  readonly searchMs?: number | undefined;
  readonly shared?: SharedRead | undefined;
}

const READS = { ...OF_FILTER, permission: "jobs:read", payloads: "none" } as const;

export const JOB_LISTS = {
  /** Newest first. A page may be short, and say so, when few of many jobs match. @throws AppError invalid_cursor, invalid_argument */
  jobList: operation({
    permission: "jobs:read",
    namespace: "existing",
    tasks: {
      narrowed: (options, tasks) => ({
        ...options,
        filter: withinTasks(options.filter ?? {}, tasks),
      }),
    },
    object: "none",
    payloads: { items: JOB_PAYLOADS },
    withoutRuns: (found) => ({ ...found, items: found.items.map(withoutRunPayloads) }),
    run: async (context: EngineContext, options: JobListOptions): Promise<Page<JobView>> => {
      const { filter = {}, limit = LIST_LIMIT_DEFAULT, shared } = options;
      checkLimit(limit, LIST_LIMIT_MAX);
      refuse(checkFilter(filter));
      // The caller's tasks are part of the cache key. The filter already keeps a restricted caller to the jobs of one task. But their wait
      // reasons are censored for the caller, so a page that was made for another caller could name the jobs of tasks that this one may not
      // see.
      const tasks = context.caller.tasks && [...context.caller.tasks];
      const effective = [context.namespaceId, tasks, withoutInstants(filter)];
      return context.sharedJobs.read(effective, shared, () =>
        jobPage(context, filter, limit, options),
      );
    },
  }),
  /**
   * By state; counting stops at 1,000,000 in each table. If the filter needs a scan of the finished jobs, `isQuick` stops at 10,000, and
   * looks only at the latest 100,000 jobs of each finished table, unless the filter has a tag.
   */
  jobCount: operation({
    ...READS,
    run: async (
      context: EngineContext,
      filter: JobFilter,
      options?: { readonly isQuick?: boolean; readonly includeKinds?: boolean | undefined },
    ): Promise<JobCounts> => {
      refuse(checkFilter(filter));
      // The TypeScript SDK waits for a bulk by counting its jobs again and again.
      if (filter.jobIds !== undefined)
        context.watchers.waits.note(context.namespaceId, filter.jobIds);
      return options?.isQuick === true
        ? countQuickly(context, filter, options.includeKinds)
        : countExactly(context, filter, options?.includeKinds);
    },
  }),
  /** How many dead jobs match, and how many of them a redrive by this filter would skip. */
  redrivePreview: operation({
    ...READS,
    run: ({ reads, namespaceId }: EngineContext, filter: JobFilter) => {
      refuse(checkFilter(filter));
      return read(reads, () => deadCountSkipped(reads, namespaceId, filter, EXACT_COUNT_MAX));
    },
  }),
  /** Totals by state, each exact up to 10,000, for the compatibility API in compat/master. */
  jobCounts: operation({
    ...READS,
    ...IN_NAMESPACE,
    object: "none",
    run: ({ reads, namespaceId }: EngineContext) =>
      read(reads, () => jobCounts(reads, namespaceId, COUNT_MAX)),
  }),
  /** Changes of matching jobs, from now on or after a sequence. @throws AppError resource_exhausted (too slow) */
  watchEvents: stream({
    ...READS,
    run: (
      context: EngineContext,
      filter: JobFilter,
      afterSequence: number | undefined,
      signal: AbortSignal,
      includesPositions?: boolean,
    ): AsyncIterable<JobEventView | EventPosition> => {
      refuse(checkFilter(filter));
      return context.watchers.watchEvents(
        context,
        filter,
        afterSequence,
        signal,
        includesPositions,
      );
    },
  }),
};

async function jobPage(
  context: EngineContext,
  filter: JobFilter,
  limit: number,
  { cursor, includePayloads = false, searchMs }: JobListOptions,
): Promise<Page<JobView>> {
  const { reads, namespaceId, holds: waitReasons } = context;
  // A cursor is valid only for the filter that it was made for. Hiding does not count, because `baton list` hides only without
  // `--json`, and a cursor from one form of its output must continue the other.
  const list = ["jobs", withoutInstants({ ...filter, hideEndedFunctions: undefined })];
  const { tag } = filter;
  // Only an optimisation: a rare tag is read by its index in one query. The scan in stretches finds the same jobs, over more pages.
  const isLookedUp =
    tag !== undefined &&
    scansHistory(filter) &&
    (await read(reads, () => isRareTag(reads, tag, TAGGED_JOBS_MAX)));
  const { items, stoppedAt } = await searchJobs({
    limit: limit + 1,
    before: positionOf(list, cursor),
    createdAfter: filter.createdAfter,
    searchMs,
    find: ({ before: beforeId, downTo: downToId }, most) =>
      read(reads, () =>
        jobList(reads, namespaceId, {
          filter,
          limit: most,
          beforeId,
          downToId,
          includePayloads,
          isTagRare: isLookedUp,
        }),
      ),
    // Without a lower bound, the search is a single query. That suffices if the filter needs no scan of the finished jobs.
    idBelow: async (before, count) =>
      scansHistory(filter) && !isLookedUp
        ? read(reads, () =>
            finishedJobBelow(reads, namespaceId, before, count, historyOf(filter.states)),
          )
        : undefined,
  });
  // A search that ran out of time has a short page, perhaps an empty one. `page` would take that for the last page, and the caller would
  // never see the older jobs that match. So the cursor is made from the id at which the search stopped.
  const found =
    stoppedAt === undefined
      ? page(list, items, limit, (job) => job.id)
      : {
          items,
          nextCursor: encodeCursor(list, stoppedAt),
          searchedBackTo: new Date(jobIdTimeMs(stoppedAt)),
        };
  return { ...found, items: await waitReasons.explain(context, found.items) };
}

function countExactly(
  { reads, namespaceId }: EngineContext,
  filter: JobFilter,
  includeKinds?: boolean,
): Promise<JobCounts> {
  return read(reads, () =>
    jobCount(reads, namespaceId, filter, { most: EXACT_COUNT_MAX, includeKinds }),
  );
}

/**
 * Counts within the bounds for screens. `isPartial` says if a bound was reached, or if there are older finished jobs that were not looked
 * at.
 */
export async function countQuickly(
  context: EngineContext,
  filter: JobFilter,
  includeKinds?: boolean,
): Promise<JobCounts> {
  if (!scansHistory(filter)) return countExactly(context, filter, includeKinds);
  const { reads, namespaceId } = context;
  const [found, older] = await Promise.all([
    read(reads, () =>
      jobCount(reads, namespaceId, filter, {
        most: COUNT_MAX,
        latest: QUICK_COUNT_JOBS,
        includeKinds,
      }),
    ),
    read(reads, () => finishedJobBelow(reads, namespaceId, undefined, QUICK_COUNT_JOBS)),
  ]);
  return { ...found, isPartial: found.isPartial || older !== undefined };
}

/** Whether a filter makes PostgreSQL look through the history. */
function scansHistory({ states = [], jobIds, idPrefix, isRetrying }: JobFilter): boolean {
  if (isRetrying === true) return false;
  return (
    jobIds === undefined && idPrefix === undefined && (states.length === 0 || states.some(isFinal))
  );
}
