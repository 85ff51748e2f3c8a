/** Changes of all jobs of a filter. */
import { queryOptions } from "@tanstack/react-query";
import type { BulkKind } from "../frozen-filter.ts";
import type {
  BulkChange,
  BulkChangeWithJobs,
  Job,
  JobCounts,
  JobPage,
  RedrivePreview,
} from "../gen/api.ts";
import type { JobFilter } from "../job-filter.ts";
import { call, get, parse } from "./client.ts";
import { items, type JobChange } from "./queries.ts";
import type { Send } from "./use-change.ts";

const SAMPLE_JOBS = 4;

/** What a change would do. */
export interface DryRun {
  readonly count: number;
  /** There may be more. */
  readonly isPartial: boolean;
  readonly sample: JobPage["items"];
  /** Only for a redrive: the jobs that match the filter but will be skipped. `count` does not include these jobs. */
  readonly skipped?: RedrivePreview;
}

/** What a change of jobs that are on the screen would do. */
export function dryRunOf(jobs: readonly Job[]): DryRun {
  return { count: jobs.length, isPartial: false, sample: jobs.slice(0, SAMPLE_JOBS) };
}

/** @param filter frozen */
export async function dryRun(filter: JobFilter, signal: AbortSignal): Promise<DryRun> {
  const [countText, pageText] = await Promise.all([
    call("GET", "jobs/count", { query: { ...filter }, signal }),
    call("GET", "jobs", { query: { ...filter, limit: SAMPLE_JOBS }, signal }),
  ]);
  const { counts, isPartial } = parse<JobCounts>(countText);
  const count = Object.values(counts).reduce((sum, one) => sum + one, 0);
  return { count, isPartial, sample: parse<JobPage>(pageText).items };
}

/** A redrive skips some of the jobs that match, so only the server can tell how many will run again. @param filter frozen */
export async function redriveDryRun(filter: JobFilter, signal: AbortSignal): Promise<DryRun> {
  const { state: _dead, ...query } = filter;
  const [skipped, { items: sample }] = await Promise.all([
    get<RedrivePreview>("jobs/redrive-preview", { query, signal }),
    get<JobPage>("jobs", { query: { ...filter, limit: SAMPLE_JOBS }, signal }),
  ]);
  const { matchedCount, stepCount, inDoubtCount, duplicateCount, isPartial } = skipped;
  const count = matchedCount - stepCount - inDoubtCount - duplicateCount;
  return { count, isPartial, sample, skipped };
}

/**
 * Begins to change all jobs of a filter. The server goes on when the browser is closed.
 *
 * @param filter frozen
 */
export async function beginBulkChange(
  send: Send,
  kind: BulkKind,
  { state: states, jobId: jobIds, ...others }: JobFilter,
  reason: string | undefined,
  change?: JobChange,
): Promise<BulkChange> {
  const body = JSON.stringify({ kind, filter: { ...others, states, jobIds }, reason, change });
  return parse<BulkChange>(await send("POST", "bulk-changes", { body }));
}

const RUNNING_MS = 500;
const LIST_MS = 5_000;

/** The latest changes of many jobs. */
export const bulkChanges = queryOptions({
  queryKey: ["bulk changes"],
  queryFn: ({ signal }) => items<BulkChange>("bulk-changes", signal),
  refetchInterval: LIST_MS,
});

export const bulkChange = (id: string) =>
  queryOptions({
    queryKey: ["bulk changes", id],
    queryFn: async ({ signal }) => {
      const path = `bulk-changes/${encodeURIComponent(id)}`;
      return get<BulkChangeWithJobs>(path, { signal });
    },
    refetchInterval: ({ state }) => state.data?.state === "running" && RUNNING_MS,
  });

export const stopBulkChange = (send: Send, id: string) =>
  send("POST", `bulk-changes/${encodeURIComponent(id)}/stop`, { body: "{}" });

/** The filter of a change as it stands in addresses. */
export function jobFilterOf({ filter }: Pick<BulkChange, "filter">): JobFilter {
  const { states, jobIds, ...others } = filter;
  const given = Object.entries(others).filter(([, value]) => value !== null);
  return {
    ...(states && { state: states }),
    ...Object.fromEntries(given),
    ...(jobIds && { jobId: jobIds }),
  };
}

/** Begins to erase all work that has a tag, or only to report what an erasure would do. */
export async function beginErasure(
  send: Send,
  tag: string,
  options: {
    readonly isDryRun: boolean;
    readonly cancelUnfinished: boolean;
    readonly reason: string | undefined;
  },
): Promise<BulkChange> {
  const body = JSON.stringify({ kind: "erase", filter: { tag }, ...options });
  return parse<BulkChange>(await send("POST", "bulk-changes", { body }));
}
