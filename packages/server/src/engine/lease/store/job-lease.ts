/**
 * Statements that lease jobs to workers, and that read which jobs a worker has.
 *
 * The lease protocol. A job is leased by setting it running with the id of a worker and the next attempt number; the pair
 * (job id, attempt) is the fence of every later write, and a lease batch (jobs/store/lease-batch.ts) lists the jobs of each worker. Rows
 * carry no expiry: the job names its worker, the worker names its server, and the server renews its own row each second.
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
import type { AttemptOptions } from "../../jobs/domain/attempt-options.ts";
import { taskOptionsAtLease } from "../../jobs/store/attempt-options.ts";
import type { Membership } from "../../jobs/domain/batch-membership.ts";
import type { JobOptions } from "../../jobs/domain/check-spec.ts";
import type { Permits } from "../../limits/domain/job-limit.ts";
import type { JobError } from "../../jobs/domain/job.ts";
import type { PositionRange } from "../../jobs/domain/position-ranges.ts";
import { BLOCKED } from "../domain/poison-jobs.ts";
import { membershipText, runningBatch } from "../../jobs/store/batch-membership.ts";
import { fenceRows, runsUnder, type AttemptKey } from "../../jobs/store/fence.ts";
import { runsLongWith, runsWith } from "../../jobs/store/lease-batch.ts";
import { jobColumns, leaseTransition } from "./lease-transition.ts";
import type { OwnerColumns } from "../../jobs/store/owner.ts";
import { isPoison } from "./poison-job.ts";
import { fitsInto, type TimeFit } from "./time-fit.ts";
import { hasCode } from "../../jobs/store/error-fingerprint.ts";

/** What a worker receives about a job, except the input. */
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
  /** The options of its task when the attempt was leased. */
  readonly task_options: AttemptOptions | null;
  /** Its error, if that says that its handler has blocked a worker. */
  readonly blocked_error: JobError | null;
}

/** A job as handed to a worker. */
export interface LeasedJob extends JobRow {
  readonly input: string;
}

const runningColumns = sql`${jobColumns}, ${runningBatch} as batch, ${taskOptionsAtLease} as task_options,
    job.worker_id, job.cancel_requested_at is not null as is_cancel_requested,
    case when job.lost_count > 0 and ${hasCode(sql`job.error`, BLOCKED)} then job.error end as blocked_error`;

/** A position in the order in which a lane's jobs are leased: highest priority first, then lowest `queue_position`. */
export interface LanePosition {
  readonly priority: number;
  readonly position: number;
}

/** The position before all jobs. */
export const LANE_HEAD: LanePosition = { priority: PRIORITY_MAX, position: 0 };

/** A lease quota: a lane to lease from, where to start, and how many jobs to take. */
export interface LaneQuota {
  readonly laneId: number;
  /** The search starts here, and does not see earlier jobs. */
  readonly from: LanePosition;
  /** Only these parts of the lane are searched, and `from` does not count. Only {@link firstReady} reads them. */
  readonly ranges?: readonly PositionRange[] | undefined;
  /** The most jobs to take from this lane. */
  readonly most: number;
  /** A number: only poison jobs with this crash count. "any": all jobs. Absent: no poison jobs. The same in all quotas of a statement. */
  readonly crashes?: number | "any" | undefined;
  /** Leaves out quarantined jobs. The same in all quotas of a statement. Absent: all jobs. */
  readonly among?: Among | undefined;
  /** Leaves out jobs that a worker has no time for. The same in all quotas of a statement. Absent: the workers have no deadline. */
  readonly fit?: TimeFit | undefined;
}

/** Which of the ready jobs a lease may take. */
export type JobChoice = Pick<LaneQuota, "among" | "fit">;

/** The rows that a search for ready jobs has found, and what the search cost. */
export interface TimedSearch<Row> {
  readonly rows: readonly Row[];
  /** The duration of the search inside the database, in milliseconds, without the round trip. The clock may be adjusted meanwhile. */
  readonly searchMs: number;
}

/** The column `search_ms`. As a subquery it is evaluated once, after the search has finished. */
const searchCost = sql`(select date_part('epoch', clock_timestamp() - statement_timestamp()) * 1000) as search_ms`;

/**
 * Counts how many of the first `limit` ready jobs of these lanes are in each lane. Locks nothing, and skips paused lanes.
 *
 * Without these counts, a lease would lock up to `limit` rows in every lane, and other servers would skip jobs that it does not take.
 */
export async function laneQuotas(
  db: Db,
  quotas: readonly LaneQuota[],
  limit: number,
): Promise<TimedSearch<{ readonly lane_id: number; readonly count: number }>> {
  const rows = await db.query<
    { readonly search_ms: number } & (
      | { readonly lane_id: number; readonly count: number }
      | { readonly lane_id: null }
    )
  >(
    sql`
    with counted as (
      select first.lane_id, count(*) as count
        from (${firstReady(quotas, limit, { columns: sql`job.lane_id`, lock: sql`` })}) as first
       group by first.lane_id
    )
    -- One row at least: what the search cost counts also when it found nothing.
    select counted.*, ${searchCost} from (select) as always left join counted on true`,
    nameFor(quotas, "lane_shares"),
  );
  return {
    rows: rows.filter((row) => row.lane_id !== null),
    searchMs: rows[0]?.search_ms ?? 0,
  };
}

/**
 * Selects the first `limit` ready jobs of these lanes, in the order of leases. Besides `columns`, each has `priority` and `queue_position`.
 * The name of its statement must come from {@link nameFor}.
 */
export function firstReady(
  quotas: readonly LaneQuota[],
  limit: number,
  { columns, lock }: { readonly columns: Statement; readonly lock: Statement },
): Statement {
  const search = (lanes: Statement, bounds: Statement): Statement => sql`
      (with ${lanes}
       select ready.*
         from open_lane
        cross join lateral (
                select ${columns}, job.priority, job.queue_position
                  from baton.job
                 where ${isReadyIn(quotas)} ${bounds}
                 order by - job.priority, job.queue_position
                 limit open_lane.most
                 ${lock}
              ) as ready)`;
  const whole = search(openLane(quotas.filter(({ ranges }) => ranges === undefined)), sql``);
  // With an equality on the priority, the index scan ends at the range's last position.
  const inRange = sql`and - job.priority = open_lane.urgency::smallint
                   and job.queue_position between open_lane.position and open_lane.last`;
  const all = hasRanges(quotas)
    ? sql`${whole} union all ${search(openRanges(quotas), inRange)}`
    : whole;
  return sql`
    select ready.*
      from (${all}) as ready
     order by - ready.priority, ready.queue_position
     limit ${limit}`;
}

function hasRanges(quotas: readonly LaneQuota[]): boolean {
  return quotas.some(({ ranges }) => ranges !== undefined);
}

/** As {@link openLane}, with one row for each range of the quotas. */
function openRanges(quotas: readonly LaneQuota[]): Statement {
  const parts = quotas.flatMap((quota) => (quota.ranges ?? []).map((range) => ({ quota, range })));
  return sql`open_lane as (
      select lane.id, part.most, part.urgency, part.position, part.last
        from unnest(
               ${integerArray(parts.map(({ quota }) => quota.laneId))}::integer[],
               ${integerArray(parts.map(({ quota }) => quota.most))}::integer[],
               ${integerArray(parts.map(({ range }) => -range.priority))}::integer[],
               ${bigintArray(parts.map(({ range }) => range.first))}::bigint[],
               ${bigintArray(parts.map(({ range }) => range.last))}::bigint[]
             ) as part(lane_id, most, urgency, position, last)
        join baton.lane on lane.id = part.lane_id
       where not lane.is_held
    )`;
}

/** A leased job, with its worker and its queue position. */
export interface LeaseRow extends LeasedJob {
  readonly worker_id: number;
  readonly queue_position: number;
}

/**
 * Leases ready jobs, highest priority first, then in queue order, one for each entry of `workerIds`. It skips paused lanes, and rows that
 * another server is leasing.
 *
 * @param quotas where to search
 * @param workerIds one entry for each free slot, best slot first
 * @param inputBytesMax the job with which the inputs together reach this size is the last one, so a single large input is still leased
 * @returns the jobs in queue order. A job is missing if another server gave it back while the statement searched
 */
export async function jobLease(
  db: Db,
  quotas: readonly LaneQuota[],
  workerIds: readonly number[],
  inputBytesMax: number,
): Promise<TimedSearch<LeaseRow>> {
  // An optimisation: if all slots are of one worker, the rows need no numbering and no join. That saves 3.6 of 14 ms for 1,000 rows.
  const isForOne = workerIds.every((workerId) => workerId === workerIds[0]);
  const { assigned, workerId, matching } = isForOne
    ? toOneWorker(workerIds[0], inputBytesMax)
    : toWorkers(workerIds, inputBytesMax);
  const rows = await db.query<LeaseRow | { readonly id: null; readonly search_ms: number }>(
    sql`
    with ${openLane(quotas)},
    -- Materialized: as an inlined subquery it could run again for each joined row, and lock more than its limit.
    candidate as materialized (
      select ready.place, ready.priority, ready.queue_position, ready.input_bytes
        from open_lane
       cross join lateral (
               select job.ctid as place, job.priority, job.queue_position, octet_length(job.input) as input_bytes
                 from baton.job
                where ${isReadyIn(quotas)}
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
    nameFor(quotas, isForOne ? "job_lease" : "job_lease_slots"),
  );
  const leased: LeaseRow[] = [];
  let searchMs = 0;
  for (const row of rows) {
    if (row.id === null) searchMs = row.search_ms;
    else leased.push(row);
  }
  // The rows arrive almost in order. Sorting here is cheaper, because PostgreSQL would sort whole rows with their inputs.
  leased.sort(byPosition);
  return { rows: leased, searchMs };
}

/**
 * Leases one job that is not running, whatever its queue position, so that an outcome can be recorded for it. Only polling workers do
 * that, such as when a client reports on a job that it has snoozed before.
 *
 * @returns undefined if the job has started or ended meanwhile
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

/** Leases ready jobs that this transaction has locked. Either all of them have a batch, or none. @returns the jobs, in any order */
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

/** The SQL fragments that assign workers to the candidates of a lease. */
interface LeaseFragments {
  /** Selects the row addresses (`ctid`) of as many candidates as one response can carry. */
  readonly assigned: Statement;
  /** The expression for the worker of the row called `job`. */
  readonly workerId: Statement;
  /** The start of the update's `from` and `where`. A condition must follow. */
  readonly matching: Statement;
}

/** Candidates in their order, each with the bytes of all inputs before its own. @param more columns, each with its comma */
const numbered = (more: Statement): Statement => sql`
             (select place, ${more} sum(input_bytes) over line - input_bytes as bytes_before
                from candidate
              window line as (order by - priority, queue_position rows unbounded preceding)) as numbered`;

function toOneWorker(workerId: number | undefined, inputBytesMax: number): LeaseFragments {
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
function toWorkers(workerIds: readonly number[], inputBytesMax: number): LeaseFragments {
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

/** The CTE `open_lane`: the lanes of these quotas that are not paused. Otherwise a server that has missed a pause would start their jobs. */
export function openLane(quotas: readonly LaneQuota[]): Statement {
  return sql`open_lane as (
      select lane.id, share.most, share.urgency, share.position
        from unnest(
               ${integerArray(quotas.map((quota) => quota.laneId))}::integer[],
               ${integerArray(quotas.map((quota) => quota.most))}::integer[],
               ${integerArray(quotas.map((quota) => -quota.from.priority))}::integer[],
               ${bigintArray(quotas.map((quota) => quota.from.position))}::bigint[]
             ) as share(lane_id, most, urgency, position)
        join baton.lane on lane.id = share.lane_id
       where not lane.is_held
    )`;
}

/**
 * The condition that a row called `job` can be leased from {@link openLane}.
 *
 * Without `crashes`, poison jobs are left out. They keep their queue positions, so they would otherwise be leased together with the same
 * healthy jobs after every crash, until those die with `lost_too_often`. A number selects only the poison jobs with that crash count, for
 * the poison job leaser. "any" is for polling workers, on which poison jobs cannot be isolated, and for the search for bad jobs.
 */
export function isReadyIn(quotas: readonly LaneQuota[]): Statement {
  const { crashes, among, fit } = quotas[0] ?? {};
  const canStart = fit === undefined ? isReady : sql`${isReady} and ${fitsInto(fit)}`;
  const isTaken =
    among === undefined ? canStart : sql`${canStart} and ${isAmong(sql`job.id`, among)}`;
  if (crashes === undefined) return sql`${isTaken} and not ${isPoison}`;
  if (crashes === "any") return isTaken;
  return sql`${isTaken} and ${isPoison} and job.crash_count = ${crashes}`;
}

/**
 * The name of a prepared statement that contains {@link isReadyIn}. Each variant of that condition is other SQL, and needs its own name.
 */
export function nameFor(quotas: readonly LaneQuota[], statement: string): string {
  const { crashes, among, fit } = quotas[0] ?? {};
  const base = hasRanges(quotas) ? `${statement}_ranges` : statement;
  const stem = fit === undefined ? base : `${base}_fit`;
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
  const quotas = laneIds.map((laneId): LaneQuota => ({
    laneId,
    from: LANE_HEAD,
    most,
    crashes: "any",
    among,
  }));
  return db.query(sql`
    with ${openLane(quotas)}
    select ready.id, (select namespace_id from baton.lane where lane.id = open_lane.id) as namespace_id, 0 as due_in_ms
      from open_lane
     cross join lateral (
             select job.id, job.priority, job.queue_position
               from baton.job
              where ${isReadyIn(quotas)}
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

/**
 * A lease leaves `is_in_line` set, so only the test of `state` keeps a running job from being leased to a second worker. `start_by` is the
 * end of the job's queue timeout, and `finish_by` is its deadline. The sweep ends expired jobs, so their test matters only until the next
 * sweep, as after an outage. Without it, such a job would start late instead of dying. The comparison of positions is only an optimisation:
 * see dispatch/lease-start.ts.
 */
const isReady = sql`job.lane_id = open_lane.id
                  and job.is_in_line
                  and job.state = 'queued'
                  -- After an outage, the sweep may not have ended it yet.
                  and (least(job.start_by, job.finish_by) <= baton.clock()) is not true
                  and (- job.priority, job.queue_position) >= (open_lane.urgency::smallint, open_lane.position)`;

/** The jobs that are leased to these workers, with the sizes of their inputs. */
export function jobLeasedBy(
  db: Db,
  workerIds: readonly number[],
): Promise<
  readonly (RunningJob & { readonly input_bytes: number; readonly leased_ago_ms: number })[]
> {
  return db.query(sql`
    select ${runningColumns}, octet_length(job.input) as input_bytes,
           greatest(0, date_part('epoch', baton.clock() - job.leased_at) * 1000)::bigint as leased_ago_ms
      from baton.job
     where ${runsWith(sql`${bigintArray(workerIds)}::bigint[]`)}
     order by job.leased_at, job.id`);
}

/** Those of these jobs that are leased to this worker. */
export function jobLeasedAmong(
  tx: Db,
  workerId: number,
  ids: readonly string[],
): Promise<readonly RunningJob[]> {
  return tx.query<RunningJob>(sql`
    select ${runningColumns}
      from baton.job
     where job.id = any(${ids}::uuid[]) and job.worker_id = ${workerId}
     order by job.leased_at, job.id`);
}

/** The inputs of those of these attempts that still run. */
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

/** The attempts that have been leased to each of these workers for longer than `leasedMs`. A worker without any has no row. */
export function jobLeasedLong(
  db: Db,
  workerIds: readonly number[],
  leasedMs: number,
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
     where ${runsLongWith(sql`${workerIds}::bigint[]`, leasedMs)}
     group by worker_id`,
    "job_held_long",
  );
}

/** The jobs that still run under these fences. */
export function jobRunning(db: Db, fences: readonly AttemptKey[]): Promise<readonly RunningJob[]> {
  return db.query<RunningJob>(sql`
    with told as (${fenceRows(fences)})
    select ${runningColumns}
      from told
     cross join baton.job
     where ${runsUnder(sql`told`)}`);
}

/**
 * The attempts of these workers whose cancellation was requested, and that are older than `leasedMs`. A poll uses it in case the notice of
 * a cancellation was lost.
 */
export function jobCancelRequested(
  db: Db,
  workerIds: readonly number[],
  leasedMs: number,
): Promise<
  readonly { readonly id: string; readonly attempt: number; readonly worker_id: number }[]
> {
  return db.query(sql`
    select id, attempt, worker_id
      from baton.job
     where ${runsLongWith(sql`${workerIds}::bigint[]`, leasedMs)}
       and cancel_requested_at is not null`);
}
