/** Counts, histories and approvals of runs, and changes of many. */
import { queryOptions } from "@tanstack/react-query";

import type { RunsQuestion } from "../bulk-question.ts";
import type {
  ApprovalList,
  Dismissals,
  RetryPlan,
  RunChanges,
  RunCounts,
  RunHistory,
  RunStep,
  StepDetails,
  StepExecutionPage,
  UnresolvedPage,
} from "../gen/api.ts";
import type { RunFilter } from "../run/run-address.ts";
import { call, get, parse } from "./client.ts";
import { bodyWithDecisions, type Repair, type Decisions } from "./decisions.ts";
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

/** Read anew for each dialog. With decisions, the plan lists the questions that are still open. */
export const repairPlan = (
  id: string,
  repair: Repair = { kind: "retry" },
  decisions: Decisions = new Map(),
) =>
  queryOptions({
    queryKey: ["repair plan", id, repair, [...decisions]],
    queryFn: async ({ signal }) => {
      const step = repair.kind === "retry" ? undefined : repair.step;
      const body = bodyWithDecisions({ kind: repair.kind, step }, decisions);
      const path = `runs/${encodeURIComponent(id)}/repair-plan`;
      return parse<RetryPlan>(await call("POST", path, { body, signal }));
    },
    staleTime: Infinity,
    gcTime: 0,
  });

export const approvals = (limit: number) =>
  pagesOf<ApprovalList>(["runs", "approvals", limit], "approvals", { limit }, SLOW_POLL_MS);

/** A step with its attempts, and its output as JSON text. It is read again when the step changes. */
export const stepDetails = (id: string, { name, state, attempt, finishedAt, dueAt }: RunStep) =>
  queryOptions({
    queryKey: ["step", id, name, state, attempt, finishedAt, dueAt],
    queryFn: async ({ signal }) => {
      const text = await call(
        "GET",
        `runs/${encodeURIComponent(id)}/steps/${encodeURIComponent(name)}`,
        { signal },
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

export interface RunsChange {
  readonly kind: RunsQuestion["kind"];
  readonly filter: object;
  readonly reason?: string | undefined;
  readonly isDryRun?: boolean;
  readonly limit?: number;
  readonly cursor?: string | undefined;
}

/** Changes one page of runs. */
export async function changeRuns(change: RunsChange, decisions?: Decisions): Promise<RunChanges> {
  const body =
    change.kind === "retry" ? bodyWithDecisions(change, decisions) : JSON.stringify(change);
  return parse<RunChanges>(await call("POST", "runs/changes", { body }));
}

export type ListedStep = UnresolvedPage["items"][number];

/** A dialog reads no further page once it has this number of steps. */
const LISTED_STEPS_MAX = 1_000;

/** Read once for each dialog, which dismisses nothing else. */
export const unresolvedSteps = (filter: RunFilter) =>
  queryOptions({
    queryKey: ["unresolved steps", filter],
    queryFn: async ({ signal }) => {
      const steps: ListedStep[] = [];
      let cursor: string | undefined;
      do {
        const query = { ...filter, cursor };
        const page = await get<UnresolvedPage>("runs/unresolved", { query, signal });
        steps.push(...page.items);
        cursor = page.nextCursor ?? undefined;
      } while (cursor !== undefined && steps.length < LISTED_STEPS_MAX);
      return { steps, hasMore: cursor !== undefined };
    },
    staleTime: Infinity,
    gcTime: 0,
  });

/** @param steps at most 100 */
export async function dismissSteps(steps: readonly ListedStep[]): Promise<Dismissals> {
  return parse<Dismissals>(
    await call("POST", "runs/dismissals", { body: JSON.stringify({ steps }) }),
  );
}
