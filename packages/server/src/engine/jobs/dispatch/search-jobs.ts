/**
 * Looks for jobs in the history, newest first, a stretch at a time. Finished jobs have no index but their ids, so a filter
 * that few of millions match would otherwise read for minutes and then fail. Here it answers with what it found, and with
 * how far it came.
 */
import { AppError } from "../../../base/errors.ts";
import { jobIdTimeMs } from "../../../base/job-id.ts";
import {
  SEARCH_GROWTH,
  SEARCH_JOBS_FIRST,
  SEARCH_JOBS_MAX,
  SEARCH_MS_MAX,
} from "../../../base/limits.ts";

/** Jobs from the id `downTo` on (absent: from the first) to below `before` (absent: to the latest). */
export interface Stretch {
  readonly before: string | undefined;
  readonly downTo: string | undefined;
}

export interface JobSearch<Item> {
  /** As many items are enough. */
  readonly limit: number;
  readonly before: string | undefined;
  /** No job that was created earlier matches. */
  readonly createdAfter: Date | undefined;
  /** Items of a stretch that match, newest first, at most `limit`. */
  readonly find: (stretch: Stretch, limit: number) => Promise<readonly Item[]>;
  /** Id of the finished job so many places below `before`; undefined when there are fewer. */
  readonly idBelow: (before: string | undefined, count: number) => Promise<string | undefined>;
  /** After this time it answers with what it has found. @default SEARCH_MS_MAX */
  readonly searchMs?: number | undefined;
  /** The same once it has found anything. @default searchMs */
  readonly foundMs?: number | undefined;
  /** Jobs of the first stretch. @default SEARCH_JOBS_FIRST */
  readonly firstCount?: number | undefined;
  /** Stretches grow only as far as they then take about this long. @default any time */
  readonly stretchMs?: number | undefined;
  /** Monotonic milliseconds; injected so that tests are exact. */
  readonly nowMs?: () => number;
}

export interface SearchPage<Item> {
  readonly items: readonly Item[];
  /** Where the search stopped before it was over: jobs below this id were not looked at. */
  readonly stoppedAt: string | undefined;
}

/** Ids carry the clock of the server that made them, which may differ from the database's by so much. */
const CLOCK_DIFFERENCE_MS_MAX = 24 * 60 * 60 * 1_000;

/** @throws AppError query_timed_out when not even the first stretch could be read in time */
export async function searchJobs<Item>(search: JobSearch<Item>): Promise<SearchPage<Item>> {
  const { limit, find, idBelow, searchMs = SEARCH_MS_MAX } = search;
  const { nowMs = () => performance.now(), foundMs = searchMs, stretchMs = Infinity } = search;
  const sinceMs = (search.createdAfter?.getTime() ?? 0) - CLOCK_DIFFERENCE_MS_MAX;
  const startMs = nowMs();
  let tookMs = 0;
  const items: Item[] = [];
  let { before } = search;
  const { firstCount = SEARCH_JOBS_FIRST } = search;
  let count = firstCount;
  for (;;) {
    try {
      const downTo = await idBelow(before, count);
      items.push(...(await find({ before, downTo }, limit - items.length)));
      if (items.length >= limit || downTo === undefined || jobIdTimeMs(downTo) < sinceMs) {
        return { items, stoppedAt: undefined };
      }
      before = downTo;
    } catch (error) {
      const isProgress = before !== search.before;
      if (!isProgress || !(error instanceof AppError) || error.code !== "query_timed_out")
        throw error;
      return { items, stoppedAt: before };
    }
    const lastMs = nowMs() - startMs - tookMs;
    tookMs += lastMs;
    if (tookMs >= (items.length > 0 ? foundMs : searchMs)) return { items, stoppedAt: before };
    const growth = Math.min(SEARCH_GROWTH, Math.max(1 / SEARCH_GROWTH, stretchMs / lastMs));
    // On a busy database planning alone can take `stretchMs`, and stretches would shrink to one row.
    count = Math.min(Math.max(firstCount, Math.ceil(count * growth)), SEARCH_JOBS_MAX);
  }
}
