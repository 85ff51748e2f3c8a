/**
 * Statements that give jobs to workers and follow them.
 *
 * The lease protocol. A job is leased by setting it running with the id of a worker and the next attempt number; the pair
 * (job id, attempt) is the fence of every later write, and a batch of leases (lease-batch.ts) tells who holds what. Rows carry
 * no expiry: the row names its worker, the worker's row names its server, and the server renews its own row each second.
 *
 * A worker's lease is over when it has been detached for longer than its lease, or when its server has not renewed for that
 * long. A reaper measures that (engine/cluster/dispatch/lease-watch.ts), and counts no time in which it could not write to the database
 * itself. It then takes all the worker's jobs back in one transaction, and marks the worker gone.
 *
 * Until then the worker can renew its lease through any server (worker-renewal.ts), or reconnect to any server. Both change only the
 * worker's own row, and it keeps every job. A server that finds itself declared dead (its renewal matches no row) drops its workers,
 * which connect anew. ADR 35 has the reasons.
 */
import { isAmong, type Among, type DueItem } from "../../../db/among.ts";
import { PRIORITY_MAX } from "../../../base/limits.ts";
import { bigintArray, integerArray, textArray, uuidArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import type { Membership } from "../../jobs/domain/batch-membership.ts";
import type { JobOptions } from "../../jobs/domain/check-spec.ts";
import type { Permits } from "../../limits/domain/job-limit.ts";
import type { JobError } from "../../jobs/domain/job.ts";
import { BLOCKED } from "../domain/poison-jobs.ts";
import { membershipText, runningBatch } from "../../jobs/store/batch-membership.ts";
import { fenceRows, runsUnder, type AttemptKey } from "../../jobs/store/fence.ts";
import { runsLongWith, runsWith } from "../../jobs/store/lease-batch.ts";
import { jobColumns, leaseTransition } from "./lease-transition.ts";
import type { OwnerColumns } from "../../jobs/store/owner.ts";
import { isPoison } from "./poison-job.ts";
import { fitsInto, type TimeFit } from "./time-fit.ts";
import { hasCode } from "../../jobs/store/error-fingerprint.ts";

/** What its worker is told of a job, without its input. */
interface JobRow {
  readonly id: string;
  readonly attempt: number;
  readonly lane_id: number;
  readonly input_content_type: string | null;
  readonly priority: number;
  readonly max_attempts: number;
  readonly failure_count: number;
  readonly lost_count: number;
  readonly crash_count: number;
  /** Milliseconds since 1970: a number, as `pg` takes 2 µs to read an instant. */
  readonly created_ms: number;
  readonly tags: readonly string[] | null;
  readonly options: JobOptions | null;
  readonly batch?: Membership | null | undefined;
  readonly owner: OwnerColumns | null;
  readonly permits: Permits | null;
  /** Milliseconds from now. */
  readonly deadline_in_ms: number | null;
}

/** A running job without its input, which can be large and is read where it is needed. */
export interface RunningJob extends JobRow {
  readonly worker_id: number;
  readonly is_cancel_requested: boolean;
  /** Its error, if that says that its handler has blocked a worker. */
  readonly blocked_error: JobError | null;
}

/** A job as handed to a worker. */
export interface LeasedJob extends JobRow {
  readonly input: string;
}

const heldColumns = sql`${jobColumns}, ${runningBatch} as batch,
    job.worker_id, job.cancel_requested_at is not null as is_cancel_requested,
    case when job.lost_count > 0 and ${hasCode(sql`job.error`, BLOCKED)} then job.error end as blocked_error`;

/** A place in the order in which a lane's jobs are leased. */
export interface LanePosition {
  readonly priority: number;
  readonly position: number;
}

/** The place before all jobs. */
export const LANE_HEAD: LanePosition = { priority: PRIORITY_MAX, position: 0 };

/** A lane to lease from. */
export interface LaneQuota {
  readonly laneId: number;
  /** Jobs before this place are not seen. */
  readonly from: LanePosition;
  /** Jobs to take from it, at most. */
  readonly most: number;
  /** Only suspects with this crash count, or any job. The same in all shares of a statement. Absent: no suspects. */
  readonly crashes?: number | "any" | undefined;
  /** The same in all shares of a statement. Absent: all jobs. */
  readonly among?: Among | undefined;
  /** The same in all shares of a statement. Absent: the workers have no deadline. */
  readonly fit?: TimeFit | undefined;
}

/** Which of the ready jobs a lease may take. */
export type JobChoice = Pick<LaneQuota, "among" | "fit">;

/** What a statement found that looks for ready jobs, and what the search cost. */
export interface TimedSearch<Row> {
  readonly rows: readonly Row[];
  /**
   * How long the search took inside the database, in milliseconds: the distance to it is no part of that. By a clock that may
   * be set meanwhile.
   */
  readonly searchMs: number;
}

/** A column of every search, evaluated once, when what it searches is found. */
const searchCost = sql`(select date_part('epoch', clock_timestamp() - statement_timestamp()) * 1000) as search_ms`;

/**
 * Of the `limit` jobs that come first in these lanes' shares, how many stand in each: so that a lease locks rows that it takes,
 * and no others. Held lanes have none.
 */
export async function laneQuotas(
  db: Db,
  shares: readonly LaneQuota[],
  limit: number,
): Promise<TimedSearch<{ readonly lane_id: number; readonly count: number }>> {
  const rows = await db.query<
    { readonly search_ms: number } & (
      | { readonly lane_id: number; readonly count: number }
      | { readonly lane_id: null }
    )
  >(
    sql`
    with ${openLane(shares)},
    counted as (
      select first.lane_id, count(*) as count
        from (select ready.lane_id
                from open_lane
               cross join lateral (
                       select job.lane_id, job.priority, job.queue_position
                         from baton.job
                        where ${isReadyIn(shares)}
                        order by - job.priority, job.queue_position
                        limit open_lane.most
                     ) as ready
               order by - ready.priority, ready.queue_position
               limit ${limit}
             ) as first
       group by first.lane_id
    )
    -- One row at least: what the search cost counts also when it found nothing.
    select counted.*, ${searchCost} from (select) as always left join counted on true`,
    nameFor(shares, "lane_shares"),
  );
  return {
    rows: rows.filter((row) => row.lane_id !== null),
    searchMs: rows[0]?.search_ms ?? 0,
  };
}

/** A leased job, whose it is, and its place. */
export interface LeaseRow extends LeasedJob {
  readonly worker_id: number;
  readonly queue_position: number;
}

/**
 * Leases ready jobs, highest priority first, then in queue order, one for each entry of `workerIds`.
 * Rows that another server is leasing are passed over. Held lanes are left alone.
 *
 * @param shares where to look
 * @param workerIds one entry a free slot, best slot first
 * @param inputBytesMax ends with the job with which all inputs together reach it
 * @returns in their order. Fewer than there were, when one was given back by another server while the statement looked
 */
export async function jobLease(
  db: Db,
  shares: readonly LaneQuota[],
  workerIds: readonly number[],
  inputBytesMax: number,
): Promise<TimedSearch<LeaseRow>> {
  // All for one worker, as with few large ones, needs neither numbers nor a join: 3.6 ms of 14 for 1,000 rows.
  const isForOne = workerIds.every((workerId) => workerId === workerIds[0]);
  const { assigned, workerId, matching } = isForOne
    ? toOneWorker(workerIds[0], inputBytesMax)
    : toWorkers(workerIds, inputBytesMax);
  const rows = await db.query<LeaseRow | { readonly id: null; readonly search_ms: number }>(
    sql`
    with ${openLane(shares)},
    -- Materialized: as an inlined subquery it could run again for each joined row, and lock more than its limit.
    candidate as materialized (
      select ready.place, ready.priority, ready.queue_position, ready.input_bytes
        from open_lane
       cross join lateral (
               select job.ctid as place, job.priority, job.queue_position, octet_length(job.input) as input_bytes
                 from baton.job
                where ${isReadyIn(shares)}
                order by - job.priority, job.queue_position
                limit open_lane.most
                  for update skip locked
             ) as ready
       order by - ready.priority, ready.queue_position
       limit ${workerIds.length}
    ),
    assigned as (${assigned}
    ),
    -- By the row's own place: it is locked, so it stays there.
    ${leaseTransition({ workerId, rows: sql`${matching} job.ctid = any(array(select place from assigned))` })}
    -- A row of its own, so that no other carries it.
    select empty.*, ${searchCost}
      from (select count(*) from assigned) as found
      left join (select * from leased limit 0) as empty on true
    union all
    select leased.*, null from leased`,
    nameFor(shares, isForOne ? "job_lease" : "job_lease_slots"),
  );
  const leased: LeaseRow[] = [];
  let searchMs = 0;
  for (const row of rows) {
    if (row.id === null) searchMs = row.search_ms;
    else leased.push(row);
  }
  // They come nearly in this order; PostgreSQL would sort whole rows.
  leased.sort(byPosition);
  return { rows: leased, searchMs };
}

/**
 * Leases one job that waits to a worker, whatever its place in the queue, because an outcome for it has arrived already.
 *
 * @returns undefined when it does not wait any more
 */
export async function jobTake(
  db: Db,
  namespaceId: number,
  jobId: string,
  workerId: number,
): Promise<Pick<RunningJob, "attempt" | "permits"> | undefined> {
  const rows = sql`
        from baton.lane
       where job.id = ${jobId}::uuid and job.state in ('waiting', 'scheduled', 'queued')
         and lane.id = job.lane_id and lane.namespace_id = ${namespaceId}`;
  const [row] = await db.query<Pick<RunningJob, "attempt" | "permits">>(sql`
    with ${leaseTransition({ workerId: sql`${workerId}::bigint`, rows })}
    select attempt, permits from leased`);
  return row;
}

interface AssignedJob {
  readonly id: string;
  readonly workerId: number;
  readonly batch?: Membership;
}

/** Leases ready jobs that this transaction has locked. All or none have a batch. @returns them, in any order */
export function lockedLease(tx: Db, jobs: readonly AssignedJob[]): Promise<readonly LeaseRow[]> {
  const areItems = jobs[0]?.batch !== undefined;
  return tx.query(
    sql`
    with assigned as (
      select unnest(${uuidArray(jobs.map(({ id }) => id))}::uuid[]) as id,
             unnest(${bigintArray(jobs.map(({ workerId }) => workerId))}::bigint[]) as worker_id,
             unnest(${textArray(jobs.map(({ batch }) => batch && membershipText(batch)))}::text[]) as batch
    ),
    ${leaseTransition({
      workerId: sql`assigned.worker_id`,
      batch: areItems ? sql`assigned.batch` : undefined,
      rows: sql`from assigned where job.id = any(array(select id from assigned)) and job.id = assigned.id`,
    })}
    select leased.* from leased`,
    areItems ? "locked_items_lease" : "locked_lease",
  );
}

/** Sorts jobs as their lanes do. */
export function byPosition(a: LeaseRow, b: LeaseRow): number {
  return b.priority - a.priority || a.queue_position - b.queue_position;
}

/** How candidates get their workers. */
interface LeaseParts {
  /** Places of candidates, as many as one answer carries. */
  readonly assigned: Statement;
  /** Of the row called `job`. */
  readonly workerId: Statement;
  /** Ends where a condition follows. */
  readonly matching: Statement;
}

/** Candidates in their order, each with the bytes of all inputs before its own. @param more columns, each with its comma */
const numbered = (more: Statement): Statement => sql`
             (select place, ${more} sum(input_bytes) over line - input_bytes as bytes_before
                from candidate
              window line as (order by - priority, queue_position rows unbounded preceding)) as numbered`;

function toOneWorker(workerId: number | undefined, inputBytesMax: number): LeaseParts {
  return {
    assigned: sql`
      select place
        from candidate
       where (select sum(input_bytes) from candidate) <= ${inputBytesMax}
      union all
      select place
        from ${numbered(sql``)}
       where bytes_before < ${inputBytesMax}
         and (select sum(input_bytes) from candidate) > ${inputBytesMax}`,
    workerId: sql`${workerId}::bigint`,
    matching: sql`where`,
  };
}

/** The nth job goes to the nth slot. */
function toWorkers(workerIds: readonly number[], inputBytesMax: number): LeaseParts {
  const ofSlot = sql`(${bigintArray(workerIds)}::bigint[])[row_number() over line] as worker_id,`;
  return {
    assigned: sql`
      select place, worker_id
        from ${numbered(ofSlot)}
       where bytes_before < ${inputBytesMax}`,
    workerId: sql`assigned.worker_id`,
    matching: sql`from assigned where job.ctid = assigned.place and`,
  };
}

/** Those of these lanes that no pause holds. */
export function openLane(shares: readonly LaneQuota[]): Statement {
  return sql`open_lane as (
      select lane.id, share.most, share.urgency, share.position
        from unnest(
               ${integerArray(shares.map((share) => share.laneId))}::integer[],
               ${integerArray(shares.map((share) => share.most))}::integer[],
               ${integerArray(shares.map((share) => -share.from.priority))}::integer[],
               ${bigintArray(shares.map((share) => share.from.position))}::bigint[]
             ) as share(lane_id, most, urgency, position)
        join baton.lane on lane.id = share.lane_id
       where not lane.is_held
    )`;
}

/** The condition that a row called `job` can be leased from {@link openLane}. */
export function isReadyIn(shares: readonly LaneQuota[]): Statement {
  const { crashes, among, fit } = shares[0] ?? {};
  const canStart = fit === undefined ? isReady : sql`${isReady} and ${fitsInto(fit)}`;
  const isTaken =
    among === undefined ? canStart : sql`${canStart} and ${isAmong(sql`job.id`, among)}`;
  if (crashes === undefined) return sql`${isTaken} and not ${isPoison}`;
  if (crashes === "any") return isTaken;
  return sql`${isTaken} and ${isPoison} and job.crash_count = ${crashes}`;
}

/** The name of a prepared statement that contains {@link isReadyIn}. */
export function nameFor(shares: readonly LaneQuota[], statement: string): string {
  const { crashes, among, fit } = shares[0] ?? {};
  const stem = fit === undefined ? statement : `${statement}_fit`;
  const name = among === undefined ? stem : `${stem}_among`;
  if (crashes === undefined) return name;
  return crashes === "any" ? `${name}_any` : `${name}_suspects`;
}

/** The queued jobs that come first in these lanes. Locks nothing. */
export function jobsFirstReady(
  db: Db,
  laneIds: readonly number[],
  most: number,
  among: Among,
): Promise<readonly DueItem[]> {
  const shares = laneIds.map((laneId): LaneQuota => ({
    laneId,
    from: LANE_HEAD,
    most,
    crashes: "any",
    among,
  }));
  return db.query(sql`
    with ${openLane(shares)}
    select ready.id, (select namespace_id from baton.lane where lane.id = open_lane.id) as namespace_id, 0 as due_in_ms
      from open_lane
     cross join lateral (
             select job.id, job.priority, job.queue_position
               from baton.job
              where ${isReadyIn(shares)}
              order by - job.priority, job.queue_position
              limit open_lane.most
           ) as ready
     order by - ready.priority, ready.queue_position
     limit ${most}`);
}

/** Changes and reads queued jobs as a lease does, for no worker. The transaction must be rolled back. */
export async function jobLeaseProbe(tx: Db, jobIds: readonly string[]): Promise<void> {
  const rows = sql`
     where id = any(array(select id from baton.job
                           where id = any(${uuidArray(jobIds)}::uuid[]) and state = 'queued'
                             for update skip locked))`;
  await tx.query(sql`
    with ${leaseTransition({ workerId: sql`0`, rows })}
    select length(leased::text) from leased`);
}

const isReady = sql`job.lane_id = open_lane.id
                  and job.is_in_line
                  and job.state = 'queued'
                  -- After an outage, the sweep may not have ended it yet.
                  and (least(job.start_by, job.finish_by) <= baton.clock()) is not true
                  and (- job.priority, job.queue_position) >= (open_lane.urgency::smallint, open_lane.position)`;

/** The jobs that a worker holds, and how large their inputs are. */
export function jobLeasedBy(
  db: Db,
  workerIds: readonly number[],
): Promise<
  readonly (RunningJob & { readonly input_bytes: number; readonly leased_ago_ms: number })[]
> {
  return db.query(sql`
    select ${heldColumns}, octet_length(job.input) as input_bytes,
           greatest(0, date_part('epoch', baton.clock() - job.leased_at) * 1000)::bigint as leased_ago_ms
      from baton.job
     where ${runsWith(sql`${bigintArray(workerIds)}::bigint[]`)}
     order by job.leased_at, job.id`);
}

/** Of these jobs, those that a worker holds. */
export function jobLeasedAmong(
  tx: Db,
  workerId: number,
  ids: readonly string[],
): Promise<readonly RunningJob[]> {
  return tx.query<RunningJob>(sql`
    select ${heldColumns}
      from baton.job
     where job.id = any(${ids}::uuid[]) and job.worker_id = ${workerId}
     order by job.leased_at, job.id`);
}

/** The inputs of these attempts, as far as they still run. */
export function jobInputs(
  db: Db,
  attempts: readonly AttemptKey[],
): Promise<readonly (AttemptKey & { readonly input: string })[]> {
  return db.query(sql`
    with wanted as (${fenceRows(attempts)})
    select job.id, job.attempt, job.input
      from wanted
     cross join baton.job
     where ${runsUnder(sql`wanted`)}`);
}

/** The attempts that each of these workers has held for longer than `heldMs`; no row for a worker without any. */
export function jobLeasedLong(
  db: Db,
  workerIds: readonly number[],
  heldMs: number,
): Promise<
  readonly {
    readonly worker_id: number;
    readonly job_ids: readonly string[];
    readonly attempts: readonly number[];
  }[]
> {
  return db.query(
    sql`
    select worker_id, array_agg(id) as job_ids, array_agg(attempt) as attempts
      from baton.job
     where ${runsLongWith(sql`${workerIds}::bigint[]`, heldMs)}
     group by worker_id`,
    "job_held_long",
  );
}

/** Of these fences, the jobs that run. */
export function jobRunning(db: Db, fences: readonly AttemptKey[]): Promise<readonly RunningJob[]> {
  return db.query<RunningJob>(sql`
    with told as (${fenceRows(fences)})
    select ${heldColumns}
      from told
     cross join baton.job
     where ${runsUnder(sql`told`)}`);
}

/**
 * Of these workers, the attempts that should stop and run for longer than `heldMs`: for cancels whose notice was lost.
 */
export function jobCancelRequested(
  db: Db,
  workerIds: readonly number[],
  heldMs: number,
): Promise<
  readonly { readonly id: string; readonly attempt: number; readonly worker_id: number }[]
> {
  return db.query(sql`
    select id, attempt, worker_id
      from baton.job
     where ${runsLongWith(sql`${workerIds}::bigint[]`, heldMs)}
       and cancel_requested_at is not null`);
}

/** Lanes that have ready jobs, found by skipping through the ready index: costs one probe a lane, not one a job. */
export function laneReady(db: Db): Promise<readonly { readonly lane_id: number }[]> {
  return db.query(
    sql`
    with recursive ready as (
      (select lane_id from baton.job where is_in_line and state = 'queued' order by lane_id limit 1)
      union all
      select (select job.lane_id
                from baton.job
               where job.is_in_line and job.state = 'queued' and job.lane_id > ready.lane_id
               order by job.lane_id
               limit 1)
        from ready
       where ready.lane_id is not null
    )
    select lane_id from ready where lane_id is not null`,
    "lane_ready",
  );
}
