/**
 * Statements that read the facts behind wait reasons: a lane's workers, free slots and pauses, and the limit keys that a job waits for.
 * They read the tables and not this server's memory, because a job's workers may be connected to any server. domain/wait-reasons.ts
 * explains each fact and decides what follows.
 */
import { textArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import type { LaneFacts, LimitFacts } from "../domain/wait-reasons.ts";
import type { Pause } from "../../pauses/domain/pause.ts";
import { ANYWHERE, readSelector, type Labels } from "../../jobs/domain/worker-selector.ts";
import { handlerCount } from "../../jobs/store/batch-membership.ts";
import { runsWith } from "../../jobs/store/lease-batch.ts";
import { slotsTaken, type LaneName } from "../../queues/store/lane.ts";
import { isPoison } from "../../lease/store/poison-job.ts";
import { isWorkerPaused } from "../../pauses/store/pause.ts";
import { breakerOf } from "../../limits/store/breaker.ts";
import { keepersOf } from "../../limits/store/reservation.ts";
import { overdueHolderOf } from "../../limits/store/overdue-attempt.ts";
import { blockerOf } from "../../ordering/store/dead-ticket.ts";
import { hasDrain } from "../../cluster/store/server.ts";
import { isOpen } from "../../workers/store/worker.ts";

/** The name of a lane, with its namespace. */
export interface LaneAddress extends LaneName {
  readonly namespaceId: number;
}

/** The condition that a worker is given jobs. */
const takesJobs = sql`(${isOpen} and not ${isWorkerPaused})`;

/** A lane, and the workers that have the labels and slots of its worker selector. */
interface LaneWithWorkers extends LaneAddress {
  /** Absent: all workers with the lane's task and queue. */
  readonly workerIds?: readonly number[] | undefined;
}

/** The labels and slots of the connected workers, to match worker selectors against. */
export function workerOffers(
  db: Db,
  namespaceIds: readonly number[],
): Promise<
  readonly (Readonly<Record<"id" | "namespaceId" | "slots", number>> & {
    readonly labels: Labels;
  })[]
> {
  return db.query(sql`
    select id, namespace_id as "namespaceId", labels, slots
      from baton.worker
     where namespace_id = any(${namespaceIds}::integer[]) and gone_at is null and detached_at is null`);
}

/** A row of pauses as JSON. */
type PauseJson = Omit<Pause, "at" | "until"> & {
  readonly at: string;
  readonly until: string | null;
};

function toPause({ kind, name, at, by, reason, until }: PauseJson): Pause {
  return {
    kind,
    name,
    at: new Date(at),
    by,
    reason: reason ?? undefined,
    until: until === null ? undefined : new Date(until),
  };
}

/**
 * Reads the facts about some lanes, of all servers. Looks at each job that is leased to their workers, to count the free slots.
 *
 * `ends_at` is a worker's deadline, and `lifetime_ms` the most time that it has had until its deadline. `longest_ms`, the largest of those
 * times, is null while a worker without a deadline takes the lane's jobs. Otherwise a job that this worker can run would be explained as
 * never fitting. Workers of the last day count for it, so that it is also known between two short-lived workers.
 *
 * `is_reserved` needs more than two crashes, because only then is a worker reserved for a poison job (`reservedMs`). With fewer, a job that
 * is about to start would be explained as waiting for poison jobs.
 *
 * @param names each lane only once, or its workers would be counted twice
 * @param hasLargeJobs whether jobs of these namespaces may take several slots
 */
export async function laneFacts(
  db: Db,
  names: readonly LaneWithWorkers[],
  hasLargeJobs: boolean,
): Promise<readonly (LaneAddress & { readonly facts: LaneFacts })[]> {
  const rows = await db.query<{
    namespace_id: number;
    queue: string;
    task: string;
    wants: string;
    pauses: readonly PauseJson[] | null;
    worker_count: number;
    slot_count: number;
    free_slots_max: number;
    slots_kept: number | null;
    is_reserved: boolean;
    has_drain: boolean;
    task_queues: readonly string[];
    paused_workers: readonly string[];
    worker_seen_at: Date | null;
    longest_ms: number | null;
    left_ms: number | null;
  }>(
    sql`
    with serving as materialized (
      select name.namespace_id, name.queue, name.task, name.wants,
             count(*) filter (where worker.takes_jobs and worker.listens) as worker_count,
             coalesce(sum(worker.slots) filter (where worker.takes_jobs and worker.listens), 0) as slot_count,
             coalesce(array_agg(worker.id) filter (where worker.takes_jobs and worker.listens), '{}') as worker_ids,
             max(worker.seen_at) filter (where worker.listens) as worker_seen_at,
             case when count(*) filter (where worker.takes_jobs and worker.listens and worker.ends_at is null) = 0
                  then max(worker.lifetime_ms) filter (where worker.has_queue and worker.ends_at > baton.clock() - interval '1 day')
             end as longest_ms,
             date_part('epoch', max(worker.ends_at) filter (where worker.takes_jobs and worker.listens) - baton.clock()) * 1000 as left_ms,
             coalesce(array_agg(worker.name order by worker.name) filter (where worker.is_paused and worker.listens), '{}')
               as paused_workers
        from unnest(
               ${names.map((name) => name.namespaceId)}::integer[],
               ${names.map((name) => name.queue)}::text[],
               ${names.map((name) => name.task)}::text[],
               ${names.map((name) => name.wants ?? ANYWHERE)}::text[],
               ${textArray(names.map(({ workerIds }) => workerIds && `{${workerIds.join(",")}}`))}::text[]
             ) as name(namespace_id, queue, task, wants, worker_ids)
        left join lateral (
               select worker.id, worker.name, worker.slots, coalesce(detached_at, gone_at) as seen_at, (name.queue = any(queues) and (name.worker_ids is null or worker.id = any(name.worker_ids::bigint[]))) as listens,
                      worker.ends_at, worker.lifetime_ms, name.queue = any(queues) as has_queue,
                      ${takesJobs} as takes_jobs, (${isOpen} and ${isWorkerPaused}) as is_paused
                 from baton.worker
                where worker.namespace_id = name.namespace_id and name.task = any(worker.tasks)
             ) as worker on true
       group by name.namespace_id, name.queue, name.task, name.wants
    ),
    -- Once for all lanes: one worker may serve many of them, and hold thousands of jobs.
    running as materialized (
      select held.worker_id, sum(held.count * ${slotsTaken}) as slots
        from (select job.worker_id, job.lane_id, ${handlerCount} as count
                from baton.job
               where ${runsWith(sql`array(select unnest(worker_ids) from serving)`)}
               group by job.worker_id, job.lane_id) as held
        join baton.lane on lane.id = held.lane_id
       group by held.worker_id
    ),
    -- Lanes of jobs that take several slots, and wait.
    large as materialized (
      select lane.namespace_id, lane.task, lane.queue, ${slotsTaken} as slots
        from baton.lane
       where ${hasLargeJobs} and lane.namespace_id = any(array(select namespace_id from serving)) and lane.wants like '%"slots"%'
         and exists (select from baton.job where job.lane_id = lane.id and job.is_in_line and job.state = 'queued')
    )
    select serving.namespace_id, serving.queue, serving.task, serving.wants, serving.worker_count, serving.slot_count,
           serving.worker_seen_at, serving.paused_workers, serving.longest_ms, serving.left_ms, ${hasDrain} as has_drain,
           (select json_agg(pause order by pause.at)
              from baton.pause
             where pause.namespace_id = serving.namespace_id
               and (pause.kind = 'namespace'
                    or (pause.kind = 'queue' and pause.name = serving.queue)
                    or (pause.kind = 'task' and pause.name = serving.task))) as pauses,
           coalesce((select max(worker.slots - coalesce(running.slots, 0))
                       from baton.worker
                       left join running on running.worker_id = worker.id
                      where worker.id = any(serving.worker_ids)), 0)::int as free_slots_max,
           (select max(large.slots)
              from large
             where large.namespace_id = serving.namespace_id and (large.task, large.queue) <> (serving.task, serving.queue)
               and exists (select
                             from baton.worker
                            where worker.id = any(serving.worker_ids) and worker.slots >= large.slots
                              and large.task = any(worker.tasks) and large.queue = any(worker.queues))) as slots_kept,
           exists (select
                     from (select distinct job.lane_id, job.worker_id
                             from baton.job
                            where ${isPoison} and job.crash_count > 2 and job.state in ('queued', 'running')) as suspect
                     join baton.lane on lane.id = suspect.lane_id and not lane.is_held
                     join baton.worker on worker.id = coalesce(suspect.worker_id, worker.id)
                    where worker.id = any(serving.worker_ids)
                      and lane.namespace_id = worker.namespace_id
                      and lane.task = any(worker.tasks) and lane.queue = any(worker.queues)) as is_reserved,
           array(select distinct unnest(worker.queues) as queue
                   from baton.worker
                  where worker.namespace_id = serving.namespace_id and serving.task = any(worker.tasks) and ${takesJobs}
                  order by queue) as task_queues
      from serving`,
    "lane_facts",
  );
  return rows.map((row) => ({
    namespaceId: row.namespace_id,
    queue: row.queue,
    task: row.task,
    wants: row.wants,
    facts: {
      requires: readSelector(row.wants).requires,
      slots: readSelector(row.wants).slots,
      slotsKept: row.slots_kept ?? undefined,
      isReserved: row.is_reserved,
      pauses: (row.pauses ?? []).map(toPause),
      workerCount: row.worker_count,
      slotCount: row.slot_count,
      freeSlotsMax: row.free_slots_max,
      taskQueues: row.task_queues,
      ...(row.has_drain && { hasDrain: true }),
      pausedWorkers: row.paused_workers,
      workerSeenAt: row.worker_seen_at ?? undefined,
      ...(row.longest_ms !== null && {
        times: { longestMs: row.longest_ms, leftMs: row.left_ms ?? undefined },
      }),
    },
  }));
}

/**
 * The limit keys that keep these jobs waiting, by the ids of the jobs: the key that a job waits for, its paused keys, and its ordered keys
 * in which another job comes first.
 *
 * `list` finds the job's whole key, a JSON list, when the row is about one member of that list. A key that ends in a colon has no value, so
 * its pause can be named by the limit alone, without `=`.
 */
export async function limitFacts(
  db: Db,
  jobIds: readonly string[],
): Promise<ReadonlyMap<string, readonly LimitFacts[]>> {
  const rows = await db.query<
    Omit<LimitFacts, "pause"> & { readonly id: string; readonly pause: PauseJson | null }
  >(
    sql`
    select job.id, job_limit.name as limit, substr(taken.key, strpos(taken.key, ':') + 1) as key, turn.blocker,
           (select min(substr(own.key, strpos(own.key, ':') + 1)) from json_object_keys(job.permits) as own(key)
             where own.key like job_limit.id || ':%[%]%' and length(own.key) > length(taken.key)) as list,
           job_limit.definition, job_limit.rate, job_limit.count, limit_key.in_use + (select count(*)::integer from ${keepersOf(sql`limit_key.key`)}) as "inUse",
           ${breakerOf(sql`taken.key`)} as breaker, limit_key.opens_at as "opensAt", row_to_json(pause) as pause, ${overdueHolderOf(sql`limit_key.key`)} as overdue
      from baton.job
     cross join lateral json_object_keys(job.permits) as taken(key)
     cross join lateral (select ${blockerOf(sql`taken.key`)} as blocker) as turn
      left join baton.limit_key on limit_key.key = taken.key
      join baton.job_limit on job_limit.id = split_part(taken.key, ':', 1)::integer
      left join baton.pause
        on limit_key.is_held
       and pause.namespace_id = job_limit.namespace_id and pause.kind = 'key'
       and pause.name in (job_limit.name || '=' || substr(limit_key.key, strpos(limit_key.key, ':') + 1),
                          case when limit_key.key like '%:' then job_limit.name end)
     where job.id = any(${jobIds}::uuid[])
       and (limit_key.key = job.waits_for or limit_key.is_held or turn.blocker is not null or ${breakerOf(sql`taken.key`)} ? 'trip')
     order by job.id, job_limit.name`,
    "limit_facts",
  );
  const facts = rows.map(({ pause, ...row }) => ({
    ...row,
    pause: pause ? toPause(pause) : undefined,
  }));
  return Map.groupBy(facts, ({ id }) => id);
}

/** For each key that jobs of a queue wait for, one of these jobs. @param most keys that are looked at */
export async function queueLimited(
  db: Db,
  namespaceId: number,
  queue: string,
  most: number,
): Promise<readonly string[]> {
  const rows = await db.query<{ readonly id: string }>(
    sql`
    with recursive waiting as (
      (select waits_for as key, 1 as n from baton.job where waits_for is not null order by waits_for limit 1)
      union all
      select (select job.waits_for from baton.job where job.waits_for > waiting.key order by job.waits_for limit 1),
             waiting.n + 1
        from waiting
       where waiting.key is not null and waiting.n < ${most}
    )
    select job.id
      from waiting
     cross join lateral (
             select job.id
               from baton.job
              where job.waits_for = waiting.key
                and job.lane_id in (select lane.id from baton.lane
                                     where lane.namespace_id = ${namespaceId} and lane.queue = ${queue} and lane.is_limited)
              limit 1
           ) as job`,
    "queue_limited",
  );
  return rows.map(({ id }) => id);
}
