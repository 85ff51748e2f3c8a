/**
 * Statements that keep what handlers say while they run: progress, heartbeats and log lines.
 *
 * `jobHear`, `jobHeard` and `logCount` serve only polling clients, which can report to any server. For other workers, the session keeps
 * heartbeats and the count of lines in memory.
 */
import { storableText } from "../../../base/cut-text.ts";
import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import type { NewLogLine } from "../../jobs/domain/job.ts";
import { fenceRows, runsUnder, type AttemptKey } from "../../jobs/store/fence.ts";

export interface ProgressReport {
  readonly jobId: string;
  readonly attempt: number;
  /** JSON text. */
  readonly value: string;
}

/** Keeps the latest progress of running attempts. @param reports distinct fences */
export async function jobProgress(db: Db, reports: readonly ProgressReport[]): Promise<void> {
  await db.query(sql`
    with report as (
      select * from unnest(
        ${reports.map((report) => report.jobId)}::uuid[],
        ${reports.map((report) => report.attempt)}::integer[],
        ${reports.map((report) => report.value)}::json[]
      ) as report(id, attempt, value)
    )
    update baton.job
       set progress = report.value
      from report
     where ${runsUnder(sql`report`)}`);
}

/** Stores a polling worker's heartbeat for the server that has delivered the attempt. Changes nothing if the attempt has ended. */
export async function jobHear(db: Db, namespaceId: number, fence: AttemptKey): Promise<void> {
  await db.query(sql`
    with told as (${fenceRows([fence])})
    update baton.job
       set heard_at = baton.clock()
      from told, baton.lane
     where ${runsUnder(sql`told`)}
       and lane.id = job.lane_id and lane.namespace_id = ${namespaceId}`);
}

/**
 * The time since {@link jobHear}, for those of these attempts that have such a heartbeat.
 *
 * `heard_at` is null until `jobHear` sets it, and the comparison with `leased_at` matters only because it drops these jobs. (A heartbeat of
 * an earlier attempt would be harmless: the caller keeps the later of this time and its own.) `greatest` ignores a null, so jobs without a
 * heartbeat would seem to have been heard just now, and the attempt of a dead client would never reach its heartbeat timeout.
 */
export function jobHeard(
  db: Db,
  fences: readonly AttemptKey[],
): Promise<readonly (AttemptKey & { readonly ago_ms: number })[]> {
  return db.query(sql`
    with told as (${fenceRows(fences)})
    select job.id, job.attempt, greatest(0, date_part('epoch', baton.clock() - job.heard_at) * 1000) as ago_ms
      from told
     cross join baton.job
     where ${runsUnder(sql`told`)}
       and job.heard_at >= job.leased_at`);
}

/** How many log lines an attempt has written. @returns undefined when it does not run */
export async function logCount(
  db: Db,
  namespaceId: number,
  fence: AttemptKey,
): Promise<number | undefined> {
  const [row] = await db.query<{ readonly count: number }>(sql`
    with told as (${fenceRows([fence])})
    select (select count(*)::integer from baton.log_line where job_id = job.id and attempt = job.attempt) as count
      from told
     cross join baton.job
      join baton.lane on lane.id = job.lane_id
     where ${runsUnder(sql`told`)}
       and lane.namespace_id = ${namespaceId}`);
  return row?.count;
}

/** Appends log lines in the order given. */
export async function logAppend(db: Db, lines: readonly NewLogLine[]): Promise<void> {
  await db.query(sql`
    insert into baton.log_line (job_id, attempt, at, level, message, fields)
    select line.job_id, line.attempt, line.at, line.level, line.message, line.fields
      from unnest(
             ${lines.map((line) => line.jobId)}::uuid[],
             ${lines.map((line) => line.attempt)}::integer[],
             ${lines.map((line) => line.at)}::timestamptz[],
             ${lines.map((line) => line.level)}::text[],
             ${lines.map((line) => storableText(line.message))}::text[],
             ${lines.map((line) => line.fields ?? null)}::json[]
           ) with ordinality as line(job_id, attempt, at, level, message, fields, n)
     order by line.n`);
}
