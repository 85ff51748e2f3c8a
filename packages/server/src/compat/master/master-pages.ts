/** Offset paging, as proto.MasterService wants it, over cursors. */
import { performance } from "node:perf_hooks";
import type { Operations } from "../../app/operations.ts";
import { AppError } from "../../base/errors.ts";
import { LIST_LIMIT_MAX } from "../../base/limits.ts";
import type { JobState } from "../../engine/jobs/domain/job.ts";
import { Job } from "../gen/conductor/master.ts";
import { masterJobMessage, statesOf } from "./master-job.ts";

/** Skipping reads what it skips, so a far offset costs the database as much as all pages before it. */
const OFFSET_MAX = 100_000;
/** As many as a client of this service asks for to count its jobs. */
const LIMIT_MAX = 10_000;
/** Clients of gRPC take messages of 4 MiB by default; 1 KiB is for what stands around the jobs. */
const PAGE_BYTES_MAX = 4 * 1024 * 1024 - 1024;
/** Tag and length of a job in the answer. */
const JOB_ENVELOPE_BYTES = 5;
/** Jobs that are read before their size is known. */
const FIRST_JOBS = 50;

export interface OffsetPage {
  /** With payloads; fewer than asked for when more do not fit into one message. */
  readonly jobs: readonly Job[];
  /** Jobs known to match: those skipped and those here. */
  readonly seenCount: number;
  readonly hasMore: boolean;
}

/**
 * Jobs from an offset on, newest first.
 *
 * @param states undefined: all; an empty list matches nothing
 * @throws AppError invalid_argument for an offset or a limit out of range
 */
export async function jobsAtOffset(
  operations: Pick<Operations, "jobList">,
  states: readonly JobState[] | undefined,
  range: { readonly limit: number; readonly offset: number },
  limitDefault: number,
): Promise<OffsetPage> {
  checkRange("offset", range.offset, OFFSET_MAX, "Narrow the list by status instead.");
  checkRange("limit", range.limit, LIMIT_MAX, "Ask for several pages.");
  if (states?.length === 0) return { jobs: [], seenCount: 0, hasMore: false };
  const filter = { states };

  const skipped = await skip(operations, states, range.offset);
  let { cursor } = skipped;
  if (range.offset > 0 && cursor === undefined) {
    return { jobs: [], seenCount: skipped.count, hasMore: false };
  }

  const wantedCount = range.limit === 0 ? limitDefault : range.limit;
  const jobs: Job[] = [];
  let bytes = 0;
  do {
    const fittingCount =
      jobs.length === 0 ? FIRST_JOBS : Math.ceil((PAGE_BYTES_MAX / bytes - 1) * jobs.length) + 1;
    const limit = Math.min(LIST_LIMIT_MAX, wantedCount - jobs.length, fittingCount);
    const page = await operations.jobList({ filter, limit, cursor, includePayloads: true });
    for (const item of page.items) {
      const job = masterJobMessage(item);
      bytes += Job.encode(job).finish().length + JOB_ENVELOPE_BYTES;
      if (bytes > PAGE_BYTES_MAX && jobs.length > 0) {
        return { jobs, seenCount: skipped.count + jobs.length, hasMore: true };
      }
      jobs.push(job);
    }
    cursor = page.nextCursor;
  } while (cursor !== undefined && jobs.length < wantedCount);
  return { jobs, seenCount: skipped.count + jobs.length, hasMore: cursor !== undefined };
}

/** Passes over the first `count` jobs. @returns how many there were, and where the list goes on */
async function skip(
  operations: Pick<Operations, "jobList">,
  states: readonly JobState[] | undefined,
  count: number,
): Promise<{ readonly count: number; readonly cursor: string | undefined }> {
  let cursor: string | undefined;
  let skippedCount = 0;
  while (skippedCount < count) {
    const limit = Math.min(LIST_LIMIT_MAX, count - skippedCount);
    const page = await operations.jobList({ filter: { states }, limit, cursor });
    skippedCount += page.items.length;
    cursor = page.nextCursor;
    if (cursor === undefined) break;
  }
  return { count: skippedCount, cursor };
}

/** Counting stops here, so a client learns only "at least 10,000". */
const COUNT_MAX = 10_000;
/** How long a count of finished jobs is reused, since counting reads all of them. */
const FRESH_MS = 10_000;

/** How many jobs have a status: exact up to 10,000, and beyond that always more than the caller has seen. */
export type JobTotal = (statusFilter: string, page: OffsetPage) => Promise<number>;

/** @param nowMs monotonic milliseconds; injected so that tests are exact */
export function createJobTotal(
  operations: Pick<Operations, "jobCounts" | "jobList">,
  nowMs: () => number = () => performance.now(),
): JobTotal {
  const counted = new Map<string, { readonly untilMs: number; readonly count: Promise<number> }>();

  const countRead = (statusFilter: string): Promise<number> => {
    const known = counted.get(statusFilter);
    if (known !== undefined && nowMs() < known.untilMs) return known.count;
    const count = skip(operations, statesOf(statusFilter), COUNT_MAX).then((all) => all.count);
    counted.set(statusFilter, { untilMs: nowMs() + FRESH_MS, count });
    count.catch(() => counted.delete(statusFilter));
    return count;
  };
  const count = async (statusFilter: string): Promise<number> => {
    switch (statusFilter) {
      case "pending":
        return (await operations.jobCounts()).pending;
      case "running":
        return (await operations.jobCounts()).running;
      case "failed":
        return (await operations.jobCounts()).dead;
      default:
        return countRead(statusFilter);
    }
  };
  return async (statusFilter, { seenCount, hasMore }) =>
    hasMore ? Math.max(seenCount + 1, await count(statusFilter)) : seenCount;
}

function checkRange(field: string, value: number, most: number, advice: string): void {
  if (value >= 0 && value <= most) return;
  throw new AppError(
    "invalid_argument",
    `${field} must be a whole number from 0 to ${most}, got ${value}. ${advice}`,
    { field },
  );
}
