/** Lists that are read page by page. */
import { infiniteQueryOptions } from "@tanstack/react-query";

import { measured, restMs } from "../live/rest.ts";
import { get, type Query } from "./client.ts";

/** The polling interval of lists that change rarely. */
export const SLOW_POLL_MS = 5_000;

export interface ItemPage<Item> {
  readonly items: readonly Item[];
  readonly nextCursor: string | null;
}

/** It polls only while one page is loaded, so that a list does not move under its reader. */
export const pagesOf = <Page extends ItemPage<unknown>>(
  queryKey: readonly unknown[],
  path: string,
  query: Query,
  pollMsMin = 0,
) =>
  infiniteQueryOptions({
    queryKey,
    queryFn: ({ pageParam: cursor, signal }) =>
      measured(queryKey, () => get<Page>(path, { query: { ...query, cursor }, signal })),
    initialPageParam: undefined as string | undefined,
    getNextPageParam: ({ nextCursor }) => nextCursor ?? undefined,
    refetchInterval: (read) =>
      (read.state.data?.pages.length ?? 1) === 1 && Math.max(pollMsMin, restMs(read)),
  });
