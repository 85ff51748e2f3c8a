/**
 * Keeps the parts of a screen together. Each query has its own pace, so a count that is read once a minute could stand beside a list that
 * is read every few seconds. When one part has changed, the slower parts are therefore read again soon.
 */
import type { Query, QueryClient } from "@tanstack/react-query";

import { SHARED_MS } from "../api/client.ts";
import { restMs } from "./rest.ts";

/** A slow part is slow because it is expensive. So it rests this many times as long as its last read took. */
const REST_FACTOR = 50;

interface Read {
  readonly askedAtMs: number;
  /** The data before this read. */
  readonly before: unknown;
}

const reads = new WeakMap<Query, Read>();
const tookMs = new WeakMap<Query, number>();
/** For each query that will be read again: the time of the latest change that it has to show. */
const due = new Map<Query, number>();

/** For how long a query's current or last read has been under way. */
export function askedAgoMs(query: Query): number {
  return performance.now() - (reads.get(query)?.askedAtMs ?? performance.now());
}

/** Lists of jobs are what people watch, so they keep their own short rest. */
function shortestRestMs(query: Query): number {
  const costMs = query.queryKey[0] === "jobs" ? 0 : (tookMs.get(query) ?? 0) * REST_FACTOR;
  return Math.max(restMs(query), costMs);
}

/** Reads a query again when it has rested, and until its answer cannot be older than the change. Answers may be shared for a while. */
export function readSoon(client: QueryClient, query: Query, changedAtMs: number): void {
  const isDue = due.has(query);
  due.set(query, changedAtMs);
  if (isDue) return;
  const { queryKey, state } = query;
  const read = async () => {
    const askedAtMs = performance.now();
    const which = { queryKey, exact: true, type: "active" } as const;
    await client.refetchQueries(which, { cancelRefetch: false });
    const latestAtMs = due.get(query) ?? changedAtMs;
    due.delete(query);
    const isOld = askedAtMs - latestAtMs < SHARED_MS;
    if (isOld && query.isActive()) readSoon(client, query, latestAtMs);
  };
  const readAtMs = Math.max(state.dataUpdatedAt, state.errorUpdatedAt);
  // A delay far below zero, as before the first answer, would turn into one of days.
  const delayMs = Math.max(0, readAtMs + shortestRestMs(query) - Date.now());
  window.setTimeout(() => void read(), delayMs);
}

/** Whether a query would miss a change for too long. The data of forms and previews must stay as it is, and says so in its options. */
function isSlowPart(query: Query): boolean {
  // The user's identity is on every screen, and is no part of any.
  if (query.state.data === undefined || query.queryKey[0] === "identity") return false;
  const intervals = query.observers.flatMap(({ options }) => {
    const { enabled, staleTime, refetchInterval: pace } = options;
    if (enabled === false || staleTime === Infinity || staleTime === "static") return [];
    const intervalMs = typeof pace === "function" ? pace(query) : pace;
    return intervalMs === false ? [] : [intervalMs ?? Infinity];
  });
  return intervals.length > 0 && Math.min(...intervals) > shortestRestMs(query);
}

/** Call it once, before the first query. */
export function keepTogether(client: QueryClient): void {
  const cache = client.getQueryCache();
  cache.subscribe((event) => {
    const query = cache.get(event.query.queryHash);
    if (event.type !== "updated" || query === undefined) return;
    const { action } = event;
    const nowMs = performance.now();
    if (action.type === "fetch") reads.set(query, { askedAtMs: nowMs, before: query.state.data });
    if (action.type !== "success" || action.manual === true) return;
    tookMs.set(query, askedAgoMs(query));
    // The cache keeps the old object if an answer is equal to it.
    const before = reads.get(query)?.before;
    if (before === undefined || before === query.state.data) return;
    for (const other of cache.findAll({ type: "active", predicate: isSlowPart }))
      if (other !== query) readSoon(client, other, nowMs);
  });
}
