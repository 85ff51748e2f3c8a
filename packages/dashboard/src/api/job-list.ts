/**
 * A list of jobs that stays calm: pages that were read stay as they are, jobs on the screen are kept up to date, and new
 * jobs wait until the user wants them. So what is asked of the server does not grow with the length of the list.
 */
import {
  type InfiniteData,
  infiniteQueryOptions,
  queryOptions,
  useQuery,
  useQueryClient,
} from "@tanstack/react-query";
import { useEffect, useMemo } from "react";
import type { Job, JobPage } from "../gen/api.ts";
import type { JobFilter } from "../job-filter.ts";
import { refreshMs } from "../live/follow.ts";
import { measured, restMs } from "../live/rest.ts";
import { useDebouncedText } from "../parts/debounced.ts";
import { get, type CallOptions } from "./client.ts";

const PAGE_ROWS = 50;
const PAGE_ROWS_MAX = 1_000;
/** Ids that one request names; above it answers have no reasons why jobs wait. */
export const SHOWN_ROWS_MAX = 100;
/** A list that was left is kept for so long, for those who come back to it. */
const KEPT_MS = 60_000;

/** The first jobs of a rare kind must be on the screen at once, and not at the end of a search through the history. */
export const FIRST_SEARCH_MS = 150;

interface PageParam {
  readonly cursor: string | undefined;
  readonly limit: number;
  readonly searchMs?: number;
}
export type JobPages = InfiniteData<JobPage>;

const FIRST_PAGE: PageParam = {
  cursor: undefined,
  limit: PAGE_ROWS,
  searchMs: FIRST_SEARCH_MS,
};

async function readPage(query: object, signal: AbortSignal, isShared = false): Promise<JobPage> {
  return getJobs<JobPage>("jobs", { query: { ...query }, signal, isShared });
}

/** Pages grow, so that scrolling through thousands of jobs needs few requests. */
export const jobPages = (filter: JobFilter) =>
  infiniteQueryOptions({
    queryKey: ["job pages", filter],
    queryFn: ({ pageParam, signal }) => readPage({ ...filter, ...pageParam }, signal),
    initialPageParam: FIRST_PAGE,
    getNextPageParam: ({ nextCursor }, pages) =>
      nextCursor === null
        ? undefined
        : { cursor: nextCursor, limit: Math.min(PAGE_ROWS_MAX, PAGE_ROWS * 2 ** pages.length) },
    staleTime: Infinity,
    gcTime: KEPT_MS,
    // Comparing 100,000 old jobs with new ones takes longer than drawing those on the screen.
    structuralSharing: false,
  });

/** The newest jobs of a filter, read again when something has changed. */
const newest = (filter: JobFilter) =>
  queryOptions({
    queryKey: ["jobs", "newest", filter],
    queryFn: ({ queryKey, signal }) =>
      measured(queryKey, () => readPage({ ...filter, ...FIRST_PAGE }, signal, true)),
    refetchInterval: (query) => Math.max(refreshMs(), restMs(query)),
    staleTime: 1_000,
  });

/** Jobs by their ids. @param task a key that is restricted to several tasks must name one */
export const namedJobs = (ids: readonly string[], task?: string) =>
  queryOptions({
    queryKey: ["jobs", "named", ids, task],
    queryFn: ({ queryKey, signal }) =>
      measured(queryKey, () => readPage({ jobId: ids, task, limit: SHOWN_ROWS_MAX }, signal)),
    refetchInterval: (query) => Math.max(refreshMs(), restMs(query)),
    enabled: ids.length > 0,
    gcTime: 0,
  });

/** Puts newer versions of jobs into the pages that hold them. @param goneIds the jobs that have been deleted, which it removes */
function withNews(pages: JobPages, jobs: readonly Job[], goneIds: readonly string[]): JobPages {
  const news = new Map(jobs.map((job) => [job.id, job]));
  const changedIds = [...news.keys(), ...goneIds];
  let isChanged = false;
  const next = pages.pages.map((page) => {
    const { items } = page;
    const top = items[0]?.id ?? "";
    const foot = items.at(-1)?.id ?? "";
    if (!changedIds.some((id) => id <= top && id >= foot)) return page;
    isChanged = true;
    const kept = items.filter(({ id }) => !goneIds.includes(id));
    return { ...page, items: kept.map((job) => news.get(job.id) ?? job) };
  });
  return isChanged ? { ...pages, pages: next } : pages;
}

/** The latest jobs that the pages lack. */
function newJobs({ pages }: JobPages, latest: JobPage | undefined): readonly Job[] {
  const listed = pages.flatMap(({ items }) => items).slice(0, 2 * PAGE_ROWS);
  const known = new Set(listed.map(({ id }) => id));
  return latest?.items.filter(({ id }) => !known.has(id)) ?? [];
}

/** Adds jobs that came since; starts anew when there may be others between them and the list. */
function withNewJobs(pages: JobPages, latest: JobPage): JobPages {
  // From these pages, and not from those that were drawn last: they may lack what was just added.
  const added = newJobs(pages, latest);
  if (added.length === 0) return pages;
  const [first] = pages.pages;
  if (first === undefined || (added.length === latest.items.length && latest.nextCursor !== null)) {
    return { pages: [latest], pageParams: [FIRST_PAGE] };
  }
  const items = [...first.items, ...added].sort((one, other) => (one.id < other.id ? 1 : -1));
  return { ...pages, pages: [{ ...first, items }, ...pages.pages.slice(1)] };
}

export interface JobList {
  readonly jobs: readonly Job[];
  /** Jobs that came since; `hasMoreNew` when there are more than so many. */
  readonly newCount: number;
  readonly hasMoreNew: boolean;
  readonly showNew: () => void;
}

/**
 * Follows a list whose first page was read.
 *
 * @param shown indexes of the jobs on the screen: the first, and the one after the last
 */
export function useLiveJobs(
  filter: JobFilter,
  pages: JobPages,
  shown: readonly [first: number, end: number],
): JobList {
  const client = useQueryClient();
  const { queryKey } = jobPages(filter);
  const jobs = useMemo(() => pages.pages.flatMap(({ items }) => items), [pages]);
  const [first] = pages.pages;
  const latest = useQuery({
    ...newest(filter),
    ...(first !== undefined && pages.pages.length === 1 && { initialData: first }),
  }).data;
  // Finished jobs are read again too, because someone else can redrive or delete them.
  const ids = useRested(
    jobs
      .slice(...shown)
      .slice(0, SHOWN_ROWS_MAX)
      .map(({ id }) => id)
      .filter((id) => latest?.items.some((job) => job.id === id) !== true),
  );
  const others = useQuery(namedJobs(ids, filter.task)).data;
  useEffect(() => {
    const news = [...(latest?.items ?? []), ...(others?.items ?? [])];
    // An answer with a further page may only have missed a job.
    const goneIds =
      others?.nextCursor === null ? ids.filter((id) => !news.some((job) => job.id === id)) : [];
    client.setQueryData<JobPages>(queryKey, (old) => old && withNews(old, news, goneIds));
  }, [client, latest, others]);

  const added = useMemo(() => newJobs(pages, latest), [pages, latest]);
  const showNew = () =>
    client.setQueryData<JobPages>(queryKey, (old) => old && latest && withNewJobs(old, latest));
  const isFirst = jobs.length === 0 && added.length > 0;
  useEffect(() => {
    if (isFirst) showNew();
  });
  return { jobs, newCount: added.length, hasMoreNew: added.length === PAGE_ROWS, showNew };
}

/** The value once it has stayed the same for a moment. */
function useRested(values: readonly string[]): readonly string[] {
  const rested = useDebouncedText(values.join(" "), "");
  return useMemo(() => (rested === "" ? [] : rested.split(" ")), [rested]);
}

/** Reads a list or count. A function leaves a job each time that it resumes, so those show only when their task or id is asked for. */
export function getJobs<Answer>(
  path: "jobs" | "jobs/count",
  options: CallOptions,
): Promise<Answer> {
  return get(path, { ...options, query: { ...options.query, hideEndedFunctions: "true" } });
}
