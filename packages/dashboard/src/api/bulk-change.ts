/** Changes of all jobs of a filter. */
import { queryOptions } from "@tanstack/react-query";
import type { BulkKind } from "../frozen-filter.ts";
import type {
  BulkChange,
  BulkChangeWithJobs,
  JobCounts,
  JobPage,
  RedrivePreview,
} from "../gen/api.ts";
import type { JobFilter } from "../job-filter.ts";
import { get, parse } from "./client.ts";
import { items, type JobChange } from "./queries.ts";
import type { Send } from "./use-change.ts";

const SAMPLE_JOBS = 4;
/** The ids that one request names. With more, its URL would be longer than the 8 kB that proxies allow. */
const NAMED_JOBS_MAX = 150;

export type JobKindCount = NonNullable<JobCounts["kinds"]>[number];

/** What a change would do. */
export interface DryRun {
  readonly count: number;
  /** There may be more. */
  readonly isPartial: boolean;
  readonly kinds: readonly JobKindCount[];
  readonly sample: JobPage["items"];
  /** Only for a redrive: the jobs that match the filter but will be skipped. `count` does not include these jobs. */
  readonly skipped?: RedrivePreview | undefined;
}

/** @param filter frozen */
export async function dryRun(
  kind: BulkKind,
  filter: JobFilter,
  signal: AbortSignal,
): Promise<DryRun> {
  const [first = filter, ...others] = partsOf(filter);
  const [{ items: sample }, counts] = await Promise.all([
    get<JobPage>("jobs", { query: { ...first, limit: SAMPLE_JOBS }, signal }),
    countsOf(kind, first, signal),
  ]);
  let sum = counts;
  for (const part of others) sum = added(sum, await countsOf(kind, part, signal));
  return { ...sum, sample };
}

function partsOf(filter: JobFilter): readonly JobFilter[] {
  const { jobId = [] } = filter;
  return Array.from({ length: Math.ceil(jobId.length / NAMED_JOBS_MAX) }, (_, index) => ({
    ...filter,
    jobId: jobId.slice(index * NAMED_JOBS_MAX, (index + 1) * NAMED_JOBS_MAX),
  }));
}

type Counts = Omit<DryRun, "sample">;

/** A redrive skips some of the jobs that match, so only the server can tell how many will run again. */
async function countsOf(kind: BulkKind, filter: JobFilter, signal: AbortSignal): Promise<Counts> {
  const { state: _dead, ...query } = filter;
  const [{ kinds, isPartial }, skipped] = await Promise.all([
    get<JobCounts>("jobs/count", { query: { ...filter, includeKinds: true }, signal }),
    kind === "redrive" ? get<RedrivePreview>("jobs/redrive-preview", { query, signal }) : undefined,
  ]);
  const count =
    skipped === undefined
      ? (kinds ?? []).reduce((sum, one) => sum + one.count, 0)
      : SKIPS.reduce((rest, name) => rest - skipped[name], skipped.matchedCount);
  return { count, isPartial, kinds: kinds ?? [], skipped };
}

const SKIPS = ["stepCount", "inDoubtCount", "repairedCount", "duplicateCount"] as const;

function added(one: Counts, other: Counts): Counts {
  const skipped = one.skipped && { ...one.skipped };
  for (const name of ["matchedCount", ...SKIPS] as const)
    if (skipped !== undefined) skipped[name] += other.skipped?.[name] ?? 0;
  const groups = Map.groupBy([...one.kinds, ...other.kinds], ({ kind, task }) => `${kind} ${task}`);
  const kinds = [...groups.values()].map((same) =>
    same.reduce((a, b) => {
      const times = [a, b]
        .flatMap((own) => [own.firstRunAt ?? [], own.lastRunAt ?? []].flat())
        .sort();
      return {
        ...a,
        count: a.count + b.count,
        firstRunAt: times[0] ?? null,
        lastRunAt: times.at(-1) ?? null,
      };
    }),
  );
  return { count: one.count + other.count, isPartial: false, kinds, skipped };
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
