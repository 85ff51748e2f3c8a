/** The search over jobs, runs and app events. */
import { useInfiniteQuery } from "@tanstack/react-query";
import { useEffect } from "react";

import type { SearchPage } from "../gen/api.ts";
import { get } from "./client.ts";
import { useLacks } from "./identity.ts";

export type Hit = SearchPage["items"][number];

export interface SearchAddress {
  readonly q?: string;
  readonly kind?: string;
}

/** Of one request, so that hits and progress show while the search goes on. */
const PAGE_MS = 300;
/** Requests after which the user decides whether to go on. */
const UNASKED_PAGES = 30;

/** App events have a search of their own: they have no index, and must not delay the other hits. */
export function useHits({ q = "", kind }: SearchAddress, enough: number) {
  const addsEvents = !useLacks("app_events:read") && kind === undefined;
  const main = usePages({ q, ...(kind && { kind }) }, enough);
  const events = usePages({ q: addsEvents ? q : "", kind: "event" }, enough);
  const all = addsEvents ? [events, main] : [main];
  const isOpen = ({ state }: Hit) => state !== "delivered";
  return {
    // An event that has started nothing is the only trace of its work.
    hits: [
      ...events.hits.filter(isOpen),
      ...main.hits,
      ...events.hits.filter((hit) => !isOpen(hit)),
    ],
    error: main.query.error ?? events.query.error,
    isSearching: all.some(({ isSearching }) => isSearching),
    isComplete: all.every(({ last }) => last?.nextCursor === null),
    backTo: all
      .flatMap(({ last }) => last?.searchedBackTo ?? [])
      .toSorted()
      .at(-1),
    arePayloadsSearched: main.last?.arePayloadsSearched,
    searchOn: () => {
      for (const { query } of all) if (query.hasNextPage) void query.fetchNextPage();
    },
  };
}

/** Searches until there are `enough` hits, or for some seconds. */
function usePages({ q = "", kind }: SearchAddress, enough: number) {
  const query = useInfiniteQuery({
    queryKey: ["search", q, kind],
    queryFn: ({ pageParam: cursor, signal }) =>
      get<SearchPage>("search", { query: { q, kind, cursor, searchMs: PAGE_MS }, signal }),
    initialPageParam: undefined as string | undefined,
    getNextPageParam: ({ nextCursor }) => nextCursor ?? undefined,
    enabled: q !== "",
    // Reading all pages again would repeat the whole search.
    staleTime: Infinity,
    gcTime: 0,
  });
  const { data, hasNextPage, isFetching, fetchNextPage, error } = query;
  const pages = data?.pages ?? [];
  const hits = pages.flatMap(({ items }) => items);
  const goesOn =
    hasNextPage && error === null && hits.length < enough && pages.length % UNASKED_PAGES !== 0;
  useEffect(() => {
    if (goesOn && !isFetching) void fetchNextPage();
  }, [goesOn, isFetching, fetchNextPage, pages.length]);
  return { query, hits, last: pages.at(-1), isSearching: goesOn || isFetching };
}

export function kindOf({ kind, runId }: Hit): string {
  return kind === "job" && runId !== null ? "step" : kind;
}

export function linkOf({ kind, id, name, step, eventId }: Hit) {
  if (eventId) return { to: "/app-events/event", search: { name, id: eventId } } as const;
  const search = step === null ? {} : { step };
  return { to: kind === "run" ? "/runs/$id" : "/jobs/$id", params: { id }, search } as const;
}
