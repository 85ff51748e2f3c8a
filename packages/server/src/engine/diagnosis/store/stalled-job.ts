/**
 * Statements that find jobs which should have moved and have not, whatever the cause is. Each reads one snapshot, in which a healthy
 * system has no such job: the commit that frees a permit also wakes a waiting job, and the loops handle what is due within seconds.
 */
import { textArray, uuidArray } from "../../../db/array-parameter.ts";
import { sql, type Db } from "../../../db/sql.ts";
import type { AttemptOptions } from "../../jobs/domain/attempt-options.ts";
import { taskOptionsAtLease } from "../../jobs/store/attempt-options.ts";
import { keepersOf } from "../../limits/store/reservation.ts";
import { TICKET_PREFIX } from "../../limits/domain/permits.ts";
import { firstOf } from "../../ordering/store/ticket.ts";
import { isLanePaused } from "../../pauses/store/pause.ts";
import { FOUND_MAX, type RiskQuery } from "../../risks/domain/risk-list.ts";
import {
  isAsked,
  isAskedTask,
  isAskedWork,
  namespaceName,
  stalledBefore,
  type RiskRow,
} from "../../risks/store/risk.ts";

export type StalledRow = RiskRow<"jobId" | "task" | "queue"> & { readonly runId: string | null };

const jobColumns = sql`${namespaceName}, job.id as "jobId", job.run_id as "runId", lane.task, lane.queue`;
const isOfQuery = (query: RiskQuery) =>
  sql`${isAsked(query)} and ${isAskedTask(query, sql`lane.task`)} and ${isAskedWork(query, sql`job.id`)}`;

/** The jobs whose delay has long ended, or whose queue timeout or deadline has long passed, and which still wait. */
export function jobsOverdue(db: Db, query: RiskQuery): Promise<readonly StalledRow[]> {
  return db.query(sql`
    (select ${jobColumns}, job.run_at as since
       from baton.job
       join baton.lane on lane.id = job.lane_id
      where job.run_at < ${stalledBefore} and not lane.is_held and ${isOfQuery(query)}
      order by job.run_at
      limit ${FOUND_MAX})
    union all
    (select ${jobColumns}, least(start_by, finish_by)
       from baton.job
       join baton.lane on lane.id = job.lane_id
      where (start_by is not null or finish_by is not null) and least(start_by, finish_by) < ${stalledBefore}
        and job.state <> 'running' and not lane.is_held and ${isOfQuery(query)}
      order by least(start_by, finish_by)
      limit ${FOUND_MAX})`);
}

/** A queued job of each lane that is marked as paused although no pause applies. All other sources leave such a lane out. */
export function jobsHeldWithoutPause(db: Db, query: RiskQuery): Promise<readonly StalledRow[]> {
  return db.query(sql`
    with lane as materialized (select * from baton.lane where is_held and not ${isLanePaused})
    select ${jobColumns}, job.created_at as since
      from lane
     cross join lateral (
             select id, run_id, created_at from baton.job
              where job.lane_id = lane.id and job.is_in_line and job.state = 'queued'
              order by - job.priority, job.queue_position
              limit 1) as job
     where ${isOfQuery(query)}
     order by job.created_at
     limit ${FOUND_MAX}`);
}

/** The ids of the next unfinished jobs, of all namespaces. */
export async function jobIdsAfter(
  db: Db,
  after: string | undefined,
  most: number,
): Promise<readonly string[]> {
  const rows = await db.query<{ readonly id: string }>(sql`
    select id from baton.job
     where ${after === undefined ? sql`true` : sql`id > ${after}::uuid`}
     order by id
     limit ${most}`);
  return rows.map(({ id }) => id);
}

/** Returns the given jobs that no background loop will find again: waiting jobs without a key, and running jobs that no lease batch lists. */
export function jobsUntracked(
  db: Db,
  query: RiskQuery,
  ids: readonly string[],
): Promise<readonly StalledRow[]> {
  return db.query(sql`
    with untracked as materialized (
      select id, run_id, lane_id, coalesce(leased_at, created_at) as since
        from baton.job
       where id = any(${uuidArray(ids)}::uuid[])
         and case when coalesce(leased_at, created_at) > ${stalledBefore} then false
                  when state = 'running' then id not in (select unnest(job_ids) from baton.lease_batch)
                  else state = 'waiting' and waits_for is null end
    )
    select ${jobColumns}, since
      from untracked as job
      join baton.lane on lane.id = job.lane_id
     where ${isOfQuery(query)}`);
}

export interface LongAttempt extends StalledRow {
  readonly runningMs: number;
  /** Since its last heartbeat, or since its start. */
  readonly silentMs: number;
  /** Null: that of its task applies. */
  readonly timeoutMs: number | null;
  readonly cancelGraceMs: number | null;
  /** The options of its task when it was leased. */
  readonly taskOptions: AttemptOptions | null;
  readonly workerId: string;
  /** The name and slots of its worker. The slots are null for a worker that polls, which declares none. */
  readonly worker: string;
  readonly workerSlots: number | null;
  /** The items of a batch share one call of their handler. */
  readonly callId: string;
}

/** The attempts that began more than a few minutes ago, the oldest first. */
export function attemptsLong(db: Db, query: RiskQuery): Promise<readonly LongAttempt[]> {
  return db.query(sql`
    select ${jobColumns}, job.leased_at as since,
           date_part('epoch', baton.clock() - job.leased_at) * 1000 as "runningMs",
           date_part('epoch', baton.clock() - greatest(job.leased_at, job.heard_at)) * 1000 as "silentMs",
           (job.options->>'attemptTimeoutMs')::float8 as "timeoutMs", (job.options->>'cancelGraceMs')::float8 as "cancelGraceMs",
           ${taskOptionsAtLease} as "taskOptions",
           worker.id::text as "workerId", worker.name as worker, case when not worker.is_polling then worker.slots end as "workerSlots",
           coalesce(job.batch, job.id::text) as "callId"
      from baton.lease_batch as batch
     cross join lateral (
             select * from baton.job
              where job.id = any(batch.job_ids) and job.worker_id = batch.worker_id and job.leased_at <= batch.created_at
             offset 0) as job
      join baton.lane on lane.id = job.lane_id
     cross join lateral (select id, name, slots, is_polling from baton.worker where worker.id = job.worker_id offset 0) as worker
     -- A batch of a later generation was made anew, so it can be young although its jobs are old.
     where (batch.generation > 0 or batch.created_at < ${stalledBefore}) and job.leased_at < ${stalledBefore} and ${isOfQuery(query)}
     order by job.leased_at
     limit ${FOUND_MAX}`);
}

/** The next values of `waits_for`: limit keys, with a prefix for jobs that wait for their turn. It skips through the index, so it costs one probe for each key. */
export async function keysAwaited(db: Db, after = "", most: number): Promise<readonly string[]> {
  const rows = await db.query<{ readonly key: string }>(sql`
    with recursive awaited as (
      select ${after}::text collate "C" as key, 0 as count
      union all
      select (select job.waits_for from baton.job where job.waits_for > awaited.key order by job.waits_for limit 1), count + 1
        from awaited
       where key is not null and count < ${most}
    )
    select key from awaited where count > 0 and key is not null`);
  return rows.map(({ key }) => key);
}

/** With more woken jobs than this, their keys are not read. Their lanes are then behind, and are listed for that if it lasts. */
const WOKEN_READ_MAX = 5_000;

/**
 * Those of these keys whose first job has waited for long, although nothing is under way that will wake it. A key is not listed if it is
 * paused, if its rate opens later, or if another job has its permits or its turn. That job is judged by itself.
 */
export function keysStalled(
  db: Db,
  query: RiskQuery,
  keys: readonly string[],
): Promise<readonly (StalledRow & RiskRow<"id" | "limit" | "key">)[]> {
  return db.query(sql`
    with running as materialized (
      select distinct json_object_keys(job.permits) collate "C" as key
        from baton.lease_batch as batch
       cross join lateral (select permits from baton.job where job.id = any(batch.job_ids) and job.worker_id = batch.worker_id offset 0) as job
    ),
    woken as materialized (
      select job.permits
        from baton.lane
       cross join lateral (
               select permits from baton.job
                where job.lane_id = lane.id and job.is_in_line and job.state = 'queued'
                order by - job.priority, job.queue_position
                limit ${WOKEN_READ_MAX}) as job
       where lane.is_limited and ${isAsked(query)}
       limit ${WOKEN_READ_MAX}
    )
    select awaited.waits_for as id, ${jobColumns}, greatest(job.created_at, job.due_at) as since,
           coalesce((select name from baton.job_limit where id = split_part(awaited.key, ':', 1)::integer), '') as limit,
           substr(awaited.key, strpos(awaited.key, ':') + 1) as key
      from (select given collate "C" as waits_for, ltrim(given, ${TICKET_PREFIX}) collate "C" as key
              from unnest(${textArray(keys)}::text[]) as given) as awaited
     cross join lateral (
             select id, run_id, lane_id, created_at, due_at from baton.job
              where job.waits_for = awaited.waits_for
              order by job.lane_id, - job.priority, job.queue_position
              limit 1) as job
      join baton.lane on lane.id = job.lane_id
      left join baton.limit_key on limit_key.key = awaited.key
     where ${isAsked(query)}
       -- The order of the cases keeps the cheap tests first.
       and case when greatest(job.created_at, job.due_at) > ${stalledBefore} or lane.is_held or limit_key.is_held then false
                when greatest(limit_key.opens_at, limit_key.closed_until) > ${stalledBefore} then false
                when awaited.key in (select key from running) then false
                when awaited.waits_for <> awaited.key then not ${hasOtherTurn}
                when exists (select from ${keepersOf(sql`awaited.key`)}) then false
                when (select count(*) from woken) = ${WOKEN_READ_MAX} then false
                else awaited.key not in (select json_object_keys(permits) collate "C" from woken) end`);
}

/** The first job of the ordered key does not wait for its turn in that key. It is live, dead or the job of a quarantined event. */
const hasOtherTurn = sql`(
  select exists (select from baton.job as first where first.id = turn.id and first.waits_for is distinct from awaited.waits_for)
      or exists (select from baton.job_dead where id = turn.id)
      or exists (select from baton.app_delivery where coalesce(job_id, run_id) = turn.id and state = 'quarantined')
    from (select ${firstOf(sql`awaited.key`)} as id offset 0) as turn)`;
