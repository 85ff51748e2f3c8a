/** Counts, histories and approvals of runs, and changes of many. */
import { infiniteQueryOptions, queryOptions } from "@tanstack/react-query";

import type { RunsQuestion } from "../bulk-question.ts";
import type {
  ApprovalList,
  RunChanges,
  RunCounts,
  RunHistory,
  StepExecutionPage,
} from "../gen/api.ts";
import { measured, restMs } from "../live/rest.ts";
import type { RunFilter } from "../run/run-address.ts";
import { call, parse, type Query } from "./client.ts";

const COUNT_MS = 15_000;
const WATCH_MS = 5_000;

export const runCounts = (filter: RunFilter) =>
  queryOptions({
    queryKey: ["runs", "counts", filter],
    queryFn: async ({ signal }) =>
      parse<RunCounts>(await call("GET", "runs/count", { query: filter, signal })),
    refetchInterval: COUNT_MS,
  });

export const runHistory = (id: string) =>
  queryOptions({
    queryKey: ["runs", "history", id],
    queryFn: async ({ signal }) =>
      parse<RunHistory>(await call("GET", `runs/${encodeURIComponent(id)}/history`, { signal })),
    refetchInterval: WATCH_MS,
  });

/** A list with pages. A user who reads far down in it is not disturbed. */
export const pagesOf = <Page extends { readonly nextCursor: string | null }>(
  key: string,
  path: string,
  query: Query,
) =>
  infiniteQueryOptions({
    queryKey: [key, path, query],
    queryFn: ({ queryKey, pageParam: cursor, signal }) =>
      measured(queryKey, async () =>
        parse<Page>(await call("GET", path, { query: { ...query, cursor }, signal })),
      ),
    initialPageParam: undefined as string | undefined,
    getNextPageParam: ({ nextCursor }) => nextCursor ?? undefined,
    refetchInterval: (read) =>
      (read.state.data?.pages.length ?? 1) === 1 && Math.max(WATCH_MS, restMs(read)),
  });

export const approvals = (limit: number) => pagesOf<ApprovalList>("runs", "approvals", { limit });

export const executions = (id: string, step: string) =>
  pagesOf<StepExecutionPage>(
    "runs",
    `runs/${encodeURIComponent(id)}/steps/${encodeURIComponent(step)}/executions`,
    {},
  );

export interface RunsChange {
  readonly kind: RunsQuestion["kind"];
  readonly filter: object;
  readonly reason?: string | undefined;
  readonly isDryRun?: boolean;
  readonly limit?: number;
  readonly cursor?: string | undefined;
}

/** Changes one page of runs. */
export async function changeRuns(change: RunsChange): Promise<RunChanges> {
  return parse<RunChanges>(await call("POST", "runs/changes", { body: JSON.stringify(change) }));
}
