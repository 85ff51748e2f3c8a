/** Counts, histories and approvals of runs. */
import { queryOptions } from "@tanstack/react-query";

import type {
  ApprovalList,
  Run,
  RunCounts,
  RunHistory,
  RunStep,
  StepDetails,
  StepExecutionPage,
} from "../gen/api.ts";
import { inGeneration, type RunFilter } from "../run/run-address.ts";
import { call, get, parse } from "./client.ts";
import { pagesOf, SLOW_POLL_MS } from "./pages.ts";
import { rawMembers } from "./raw-members.ts";

const COUNT_MS = 15_000;

export const runCounts = (filter: RunFilter) =>
  queryOptions({
    queryKey: ["runs", "counts", filter],
    queryFn: ({ signal }) => get<RunCounts>("runs/count", { query: filter, signal }),
    refetchInterval: COUNT_MS,
  });

export const runHistory = (id: string) =>
  queryOptions({
    queryKey: ["runs", "history", id],
    queryFn: ({ signal }) => get<RunHistory>(`runs/${encodeURIComponent(id)}/history`, { signal }),
    refetchInterval: SLOW_POLL_MS,
  });

export const approvals = (limit: number) =>
  pagesOf<ApprovalList>(["runs", "approvals", limit], "approvals", { limit }, SLOW_POLL_MS);

/** A step with its attempts, and its output as JSON text. It is read again when the step changes. */
export const stepDetails = (run: Run, { name, state, attempt, finishedAt, dueAt }: RunStep) =>
  queryOptions({
    queryKey: ["step", run.id, run.generation, name, state, attempt, finishedAt, dueAt],
    queryFn: async ({ signal }) => {
      const text = await call(
        "GET",
        `runs/${encodeURIComponent(run.id)}/steps/${encodeURIComponent(name)}`,
        { query: inGeneration(run), signal },
      );
      return { ...parse<StepDetails>(text), output: rawMembers(text).get("output") };
    },
    refetchInterval: state === "running" && SLOW_POLL_MS,
    gcTime: 0,
  });

export const executions = (id: string, step: string) =>
  pagesOf<StepExecutionPage>(
    ["runs", "executions", id, step],
    `runs/${encodeURIComponent(id)}/steps/${encodeURIComponent(step)}/executions`,
    {},
    SLOW_POLL_MS,
  );
