/**
 * Scans the finished jobs for those that match a filter, newest first, one stretch (a range of ids) at a time. Most filters have no index
 * there. If few of millions of jobs match, a single query would read for minutes and then time out. This search returns what it has found
 * when its time is up, and the id at which the next page continues.
 *
 * The list of jobs uses it, and so does the general search (app/operations/search.ts), which alone sets `foundMs` and `stretchMs`.
 */
import { AppError } from "../../../base/errors.ts";
import { jobIdTimeMs } from "../../../base/job-id.ts";
import {
  SEARCH_GROWTH,
  SEARCH_JOBS_FIRST,
  SEARCH_JOBS_MAX,
  SEARCH_MS_MAX,
} from "../../../base/limits.ts";

/** A range of ids: at least `downTo` (absent: no lower bound), and less than `before` (absent: no upper bound). */
export interface Stretch {
  readonly before: string | undefined;
  readonly downTo: string | undefined;
}

export interface JobSearch<Item> {
  /** The search ends when it has found this many items. */
  readonly limit: number;
  readonly before: string | undefined;
  /** No job that was created earlier matches. */
  readonly createdAfter: Date | undefined;
  /** Items of a stretch that match, newest first, at most `limit`. */
  readonly find: (stretch: Stretch, limit: number) => Promise<readonly Item[]>;
  /** The id of the `count`th finished job below `before`; undefined when there are fewer. */
  readonly idBelow: (before: string | undefined, count: number) => Promise<string | undefined>;
  /** After this time it answers with what it has found. @default SEARCH_MS_MAX */
  readonly searchMs?: number | undefined;
  /** The time limit that applies instead of `searchMs` once anything was found. @default searchMs */
  readonly foundMs?: number | undefined;
  /** The number of jobs in the first stretch. @default SEARCH_JOBS_FIRST */
  readonly firstCount?: number | undefined;
  /** The time that one stretch should take. The sizes of stretches adapt to it. @default any time */
  readonly stretchMs?: number | undefined;
  /** Monotonic milliseconds; injected so that tests are exact. */
  readonly nowMs?: () => number;
}

export interface SearchPage<Item> {
  readonly items: readonly Item[];
  /** Where the search stopped before it was over: jobs below this id were not looked at. */
  readonly stoppedAt: string | undefined;
}

/**
 * The time in an id comes from a server's clock, and `created_at` from the database's. The search goes this far past `createdAfter`, so
 * that a difference between the clocks hides no job.
 */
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
      // After a timeout, the stretches that were completed are still a useful page. Without any, the cursor would not advance, and a client
      // that follows it would loop forever.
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
