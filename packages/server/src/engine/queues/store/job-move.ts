/**
 * Statements that find jobs and move them to another lane. Deployments use them to route a job to another version of the code, and
 * app/operations/pull-queue.ts to move jobs between the pull queue and the queue of their task. `jobLaneSet` also keeps the job of a pinned
 * run on its code version, and a job with opaque values away from workers that cannot read them.
 *
 * A moved job keeps its priority and queue position. Ready jobs are locked with `skip locked`, so a move never waits for a lease.
 */
import { uuidArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { queryViews, sql } from "../../../db/sql.ts";
import type { AttemptRef } from "../../jobs/domain/job.ts";
import { errorMember } from "../../jobs/store/error-fingerprint.ts";

const isReady = sql`job.lane_id = lane.id and job.is_in_line and job.state = 'queued'`;

export interface QueueLane {
  readonly id: number;
  readonly task: string;
  readonly isLimited: boolean;
}

/**
 * The lanes of a queue that have ready jobs and no pause. With `isUnserved`, it returns only lanes whose jobs may move to the pull queue:
 * those without a worker selector (`wants`) and without a worker. The caller moves only jobs with the pull queue's tag (`jobTaggedLock`),
 * so other jobs are safe either way. Without `isUnserved`, a pulling client would get tagged jobs that require labels, or that the task's
 * own worker should run. A worker that is reconnecting still counts.
 */
export function laneWithJobs(
  db: Db,
  namespaceId: number,
  queue: string,
  isUnserved: boolean,
): Promise<readonly QueueLane[]> {
  return db.query(sql`
    select lane.id, lane.task, lane.is_limited as "isLimited"
      from baton.lane
     cross join lateral (select from baton.job where ${isReady} limit 1) as job
     where lane.namespace_id = ${namespaceId} and lane.queue = ${queue} and not lane.is_held
       and (not ${isUnserved}::boolean
            or lane.wants = '' and not exists (
                 select from baton.worker
                  where worker.namespace_id = lane.namespace_id and worker.gone_at is null
                    and lane.queue = any(worker.queues) and lane.task = any(worker.tasks)))
     order by lane.id`);
}

/** Whether a task has ever had jobs in a queue. */
export async function laneExists(
  db: Db,
  namespaceId: number,
  queue: string,
  task: string,
): Promise<boolean> {
  const rows = await db.query(sql`
    select from baton.lane where namespace_id = ${namespaceId} and queue = ${queue} and task = ${task} limit 1`);
  return rows.length > 0;
}

/** Locks the first ready jobs of a lane that have a tag, unless it is paused. */
export async function jobTaggedLock(
  tx: Db,
  laneId: number,
  tag: string,
  limit: number,
): Promise<readonly string[]> {
  const rows = await tx.query<{ readonly id: string }>(sql`
    select job.id
      from baton.job, baton.lane
     where lane.id = ${laneId} and not lane.is_held and ${isReady} and job.tags @> array[${tag}::text]
     order by - job.priority, job.queue_position
     limit ${limit}
       for no key update of job skip locked`);
  return rows.map(({ id }) => id);
}

/** Moves jobs that this transaction has locked to a lane. @param heartbeatTimeoutMs their new timeout. Undefined: that of their task */
export function jobMove(
  tx: Db,
  ids: readonly string[],
  laneId: number,
  heartbeatTimeoutMs: number | undefined,
): Promise<readonly { readonly id: string; readonly lane_id: number }[]> {
  return tx.query(sql`
    update baton.job
       set lane_id = ${laneId},
           options = nullif((coalesce(options, '{}') - 'heartbeatTimeoutMs') || ${JSON.stringify({ heartbeatTimeoutMs })}::jsonb, '{}')
     where id = any(${uuidArray(ids)}::uuid[])
    returning id, lane_id`);
}

/** Gives a running job the lane in which it will wait next. */
export async function jobLaneSet(
  db: Db,
  { jobId, attempt }: AttemptRef,
  laneId: number,
): Promise<void> {
  await db.query(sql`
    update baton.job set lane_id = ${laneId} where id = ${jobId} and attempt = ${attempt} and state = 'running'`);
}

/** Moves the first ready jobs of a lane to another one. @returns how many of at most `limit` */
export async function readyMove(
  db: Db,
  fromId: number,
  toId: number,
  limit: number,
): Promise<number> {
  const rows = await db.query(sql`
    update baton.job
       set lane_id = ${toId}
     where id = any(array(select id from baton.job
                           where lane_id = ${fromId} and is_in_line and state = 'queued'
                           order by - priority, queue_position
                           limit ${limit}
                             for no key update skip locked))
    returning 1`);
  return rows.length;
}

export interface JobInput {
  readonly input: string;
  /** Undefined for JSON. */
  readonly inputContentType?: string | undefined;
}

export interface StoredInput extends JobInput {
  /** The code of the error with which the job's last attempt ended. Empty without one. */
  readonly errorCode: string;
}

const errorCode = sql`${errorMember(sql`error`, "code")} as "errorCode"`;

/** The input of an attempt. Undefined if it no longer runs. */
export async function runningInput(
  db: Db,
  { jobId, attempt }: AttemptRef,
): Promise<StoredInput | undefined> {
  const [job] = await queryViews<StoredInput>(
    db,
    sql`
    select input, input_content_type as "inputContentType", ${errorCode}
      from baton.job
     where id = ${jobId} and attempt = ${attempt} and state = 'running'`,
  );
  return job;
}

/** A page of the ready jobs of a lane, in their order. It ends with the job whose input reaches `bytesMax`. */
export function readyInputs(
  db: Db,
  laneId: number,
  page: { readonly offset: number; readonly limit: number; readonly bytesMax: number },
): Promise<readonly (StoredInput & { readonly id: string })[]> {
  return queryViews(
    db,
    sql`
    select id, input, input_content_type as "inputContentType", ${errorCode}
      from (select id, input, input_content_type, error, priority, queue_position,
                   sum(octet_length(input)) over (order by - priority, queue_position rows unbounded preceding) - octet_length(input) as bytes_before
              from (select id, input, input_content_type, error, priority, queue_position from baton.job
                     where lane_id = ${laneId} and is_in_line and state = 'queued'
                     order by - priority, queue_position
                    offset ${page.offset} limit ${page.limit}) as ready) as sized
     where bytes_before < ${page.bytesMax}
     order by - priority, queue_position`,
  );
}

/**
 * Moves those of these jobs that are still ready in a lane to another one.
 *
 * The caller has read the jobs without a lock, so their lane and state are checked again. Otherwise it would overwrite the lane of a job
 * that has started meanwhile, or that another server has just sent to another version. Nothing would run twice: the lane decides only which
 * workers get the job's next attempt.
 *
 * @returns how many
 */
export async function readyMoveSome(
  db: Db,
  ids: readonly string[],
  fromId: number,
  toId: number,
): Promise<number> {
  const rows = await db.query(sql`
    update baton.job
       set lane_id = ${toId}
     where id = any(array(select id from baton.job
                           where id = any(${uuidArray(ids)}::uuid[]) and lane_id = ${fromId} and is_in_line and state = 'queued'
                             for no key update skip locked))
    returning 1`);
  return rows.length;
}
