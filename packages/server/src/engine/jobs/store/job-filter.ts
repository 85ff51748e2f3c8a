/** Conditions of filters on ids, errors, retries and the time of the end, on a row called `job`. */
import { jobIdsFrom, jobIdTimeMs } from "../../../base/job-id.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import { isFingerprint } from "../domain/error-fingerprint.ts";
import type { JobFilter } from "../domain/job-filter.ts";
import { FUNCTION_LANES, hasFingerprint, isInErrorGroup } from "./error-fingerprint.ts";
import { hasRunOn } from "./worker-release.ts";

/**
 * The condition that a live `job` is retrying. Filters and figures share it, so that a figure leads to the jobs that it counts. The state
 * says nothing: a retry is `queued` once it is due, and a job that was delayed on purpose is `scheduled` too. A job that has only snoozed
 * has come back without a failure. `returned_at` has the index `job_returned`.
 */
export const isRetrying = sql`(job.returned_at is not null and job.failure_count + job.lost_count > 0)`;

/** @param isLive whether the row is of the table of live jobs */
export function rarerConditions(filter: JobFilter, isLive: boolean): Statement {
  return sql`${prefixCondition(filter)} ${idCondition(filter, isLive)} ${errorCondition(filter, isLive)} ${finishedConditions(filter, isLive)}
    ${retryCondition(filter, isLive)} ${versionCondition(filter)} ${filter.hideEndedFunctions && !isLive ? NO_ENDED_FUNCTION : sql``}`;
}

const NO_ENDED_FUNCTION = sql`and (job.run_id is null or job.state = 'dead' or job.lane_id not in ${FUNCTION_LANES})`;

/** The assumed upper bound of the difference between the clock of a server, which ids carry, and that of the database. */
const CLOCK_DIFFERENCE_MS_MAX = 24 * 60 * 60 * 1_000;

function prefixCondition({ idPrefix }: JobFilter): Statement {
  if (idPrefix === undefined) return sql``;
  const [lowest, highest] = jobIdsFrom(idPrefix) ?? [];
  return sql`and job.id between ${lowest ?? null} and ${highest ?? null}`;
}

function idCondition({ jobIds }: JobFilter, isLive: boolean): Statement {
  if (jobIds === undefined) return sql``;
  const isOneOf = sql`and job.id = any(${jobIds}::uuid[])`;
  const [first] = [...jobIds].sort();
  if (isLive || first === undefined) return isOneOf;
  // Only an optimisation: no job ends before it is created, so PostgreSQL can skip the partitions of earlier days.
  const since = new Date(Math.max(0, jobIdTimeMs(first) - CLOCK_DIFFERENCE_MS_MAX));
  return sql`${isOneOf} and job.finished_at >= ${since}`;
}

/** The code of a row's error, as JSON text without quotes. `->>` fails for errors that contain a NUL. */
const errorCodeText = sql`substring(job.error::text from '^\\{"code"\\s*:\\s*"((?:[^"\\\\]|\\\\.)*)"')`;

function retryCondition(filter: JobFilter, isLive: boolean): Statement {
  if (filter.isRetrying === undefined) return sql``;
  const condition = isLive ? isRetrying : sql`false`;
  return filter.isRetrying ? sql`and ${condition}` : sql`and not ${condition}`;
}

function versionCondition({ version }: JobFilter): Statement {
  if (version === undefined) return sql``;
  return sql`and (${hasRunOn(sql`job`, version)}
                  or exists (select from baton.attempt where attempt.job_id = job.id and ${hasRunOn(sql`attempt`, version)}))`;
}

function errorCondition({ errorCode, includeRepaired }: JobFilter, isLive: boolean): Statement {
  if (errorCode === undefined) return sql``;
  if (isFingerprint(errorCode))
    return isLive
      ? sql`and ${isRetrying} and case when ${isRetrying} then ${hasFingerprint(errorCode)} end`
      : sql`and ${isInErrorGroup(errorCode, includeRepaired)}`;
  return sql`and ${errorCodeText} = ${JSON.stringify(errorCode).slice(1, -1)}`;
}

function finishedConditions(
  { finishedAfter, finishedBefore }: JobFilter,
  isLive: boolean,
): Statement {
  if (finishedAfter === undefined && finishedBefore === undefined) return sql``;
  if (isLive) return sql`and false`;
  const after = finishedAfter === undefined ? sql`` : sql`and job.finished_at >= ${finishedAfter}`;
  const before =
    finishedBefore === undefined ? sql`` : sql`and job.finished_at < ${finishedBefore}`;
  return sql`${after} ${before}`;
}
