/** Statements that create, list and count queues and lanes, and that store the definitions of tasks. */
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import { isAtMostOnce } from "../../jobs/domain/at-most-once.ts";
import { attemptOptions } from "../../jobs/domain/attempt-options.ts";
import { continuedHistory } from "../../jobs/store/attempt-options.ts";
import type { QueueView } from "../domain/queue-view.ts";
import type { TaskDefinition } from "../domain/task-view.ts";
import { ANYWHERE } from "../../jobs/domain/worker-selector.ts";
import { running } from "../../jobs/store/lease-batch.ts";
import { inNamespace } from "../../jobs/store/namespace.ts";
import { isLanePaused } from "../../pauses/store/pause.ts";

/** Slots that each job of a lane takes. */
export const slotsTaken = sql`(case when lane.wants = '' then 1 else coalesce((lane.wants::json ->> 'slots')::int, 1) end)`;

export interface LaneRow {
  readonly id: number;
  readonly namespaceId: number;
  readonly queue: string;
  readonly task: string;
  /** The worker selector of its jobs, as text. See engine/jobs/domain/worker-selector.ts. */
  readonly wants: string;
  /** Whether it is for jobs with limits. */
  readonly isLimited: boolean;
  /** Whether a pause keeps its jobs from starting. */
  readonly isHeld: boolean;
}

const laneColumns = sql`lane.id, lane.namespace_id as "namespaceId", lane.queue, lane.task, lane.is_limited as "isLimited",
         lane.wants, lane.is_held as "isHeld"`;

/** The lanes of all namespaces. If there are more than `limit`, those with the highest ids: the newest of the newest namespaces. */
export function laneList(db: Db, limit: number): Promise<readonly LaneRow[]> {
  return db.query<LaneRow>(sql`
    select ${laneColumns} from baton.lane order by id desc limit ${limit}`);
}

/** The name of a lane. */
export type LaneName = Pick<LaneRow, "queue" | "task"> &
  Partial<Pick<LaneRow, "isLimited">> & {
    /** The worker selector. Absent: any worker. */
    readonly wants?: string | undefined;
  };

/** Names as a relation. */
const named = (names: readonly LaneName[]): Statement => sql`unnest(
             ${names.map((name) => name.queue)}::text[],
             ${names.map((name) => name.task)}::text[],
             ${names.map((name) => name.isLimited ?? false)}::boolean[],
             ${names.map((name) => name.wants ?? ANYWHERE)}::text[]
           ) as name(queue, task, is_limited, wants)`;

/** Those of these lanes that exist. */
export function laneFind(
  db: Db,
  namespaceId: number,
  names: readonly LaneName[],
): Promise<readonly LaneRow[]> {
  return db.query<LaneRow>(sql`
    select ${laneColumns}
      from ${named(names)}
      join baton.lane
        on lane.namespace_id = ${namespaceId} and lane.queue = name.queue and lane.task = name.task
       and lane.is_limited = name.is_limited and lane.wants = name.wants`);
}

/** Lanes by id; for those that another server made. */
export function laneGet(db: Db, ids: readonly number[]): Promise<readonly LaneRow[]> {
  return db.query<LaneRow>(sql`
    select ${laneColumns} from baton.lane where id = any(${ids}::integer[])`);
}

/**
 * Creates lanes in existing queues, and leaves existing lanes alone. A new lane starts paused if a pause covers it, or its jobs would run
 * in spite of the pause.
 */
export async function laneCreate(
  db: Db,
  namespaceId: number,
  names: readonly LaneName[],
): Promise<void> {
  await db.query(sql`
    insert into baton.lane (namespace_id, queue, task, is_limited, wants, is_held)
    select lane.*, ${isLanePaused}
      from (select ${namespaceId}::integer as namespace_id, name.queue, name.task, name.is_limited, name.wants
              from ${named(names)}
             order by name.queue, name.task, name.is_limited, name.wants) as lane
    on conflict do nothing`);
}

/** Those of these queues that exist. */
export async function queueFind(
  db: Db,
  namespaceId: number,
  names: readonly string[],
): Promise<readonly string[]> {
  const rows = await db.query<{ name: string }>(sql`
    select name from baton.queue where namespace_id = ${namespaceId} and name = any(${names}::text[])`);
  return rows.map((row) => row.name);
}

/** Creates queues, and leaves existing ones alone. */
export async function queueCreate(
  db: Db,
  namespaceId: number,
  names: readonly string[],
): Promise<void> {
  await db.query(sql`
    insert into baton.queue (namespace_id, name)
    select ${namespaceId}::integer, name
      from unnest(${names}::text[]) as name
     order by name
    on conflict do nothing`);
}

/** How many queues, tasks and lanes a namespace has. */
export async function nameCounts(
  db: Db,
  namespaceId: number,
): Promise<{ readonly queues: number; readonly tasks: number; readonly lanes: number }> {
  const rows = await db.query<{ queues: number; tasks: number; lanes: number }>(sql`
    select (select count(*) from baton.queue where namespace_id = ${namespaceId}) as queues,
           (select count(*) from baton.task  where namespace_id = ${namespaceId}) as tasks,
           (select count(*) from baton.lane  where namespace_id = ${namespaceId}) as lanes`);
  return rows[0] ?? { queues: 0, tasks: 0, lanes: 0 };
}

/**
 * Queues with their numbers of live jobs. Counting stops at `most`, so that a list of queues does not read millions of rows. For queued
 * jobs, that bound applies to each queue. For waiting, scheduled and running jobs, it applies to the whole namespace, so a queue's count
 * can be too low when other queues have many such jobs.
 *
 * @param name only this one
 */
export async function queueList(
  db: Db,
  namespaceId: number,
  most: number,
  name?: string,
): Promise<readonly QueueView[]> {
  const rows = await db.query<{
    name: string;
    paused_at: Date | null;
    pause_reason: string | null;
    queued_count: number;
    waiting_count: number;
    scheduled_count: number;
    running_count: number;
    oldest_queued_at: Date | null;
  }>(sql`
    with ready as (
      select lane.queue, sum(ready.count)::bigint as count, min(ready.oldest) as oldest
        from baton.lane
       cross join lateral (
               select count(*) as count, min(created_at) as oldest
                 from (select job.created_at from baton.job
                        where job.lane_id = lane.id and job.is_in_line and job.state = 'queued'
                        order by - job.priority, job.queue_position
                        limit ${most}) as job
             ) as ready
       where lane.namespace_id = ${namespaceId}
       group by lane.queue
    ),
    waiting as (
      select lane.queue, count(*) as count
        from (select lane_id from baton.job where waits_for is not null and ${inNamespace(namespaceId)} limit ${most}) as job
        join baton.lane on lane.id = job.lane_id
       group by lane.queue
    ),
    scheduled as (
      select lane.queue, count(*) as count
        from (select lane_id from baton.job where run_at is not null and ${inNamespace(namespaceId)} limit ${most}) as job
        join baton.lane on lane.id = job.lane_id
       group by lane.queue
    ),
    running as (
      select lane.queue, count(*) as count
        from (select job.lane_id from ${running(namespaceId)} limit ${most}) as job
        join baton.lane on lane.id = job.lane_id
       group by lane.queue
    )
    select queue.name, pause.at as paused_at, pause.reason as pause_reason,
           least(coalesce(ready.count, 0), ${most}::bigint) as queued_count,
           coalesce(waiting.count, 0) as waiting_count,
           coalesce(scheduled.count, 0) as scheduled_count,
           coalesce(running.count, 0) as running_count,
           ready.oldest as oldest_queued_at
      from baton.queue
      left join baton.pause
        on pause.namespace_id = queue.namespace_id and pause.kind = 'queue' and pause.name = queue.name
      left join ready     on ready.queue     = queue.name
      left join waiting   on waiting.queue   = queue.name
      left join scheduled on scheduled.queue = queue.name
      left join running   on running.queue   = queue.name
     where queue.namespace_id = ${namespaceId}
       and (${name ?? null}::text is null or queue.name = ${name ?? null})
     order by queue.name`);
  return rows.map((row) => ({
    name: row.name,
    isPaused: row.paused_at !== null,
    pausedAt: row.paused_at ?? undefined,
    pauseReason: row.pause_reason ?? undefined,
    queuedCount: row.queued_count,
    waitingCount: row.waiting_count,
    scheduledCount: row.scheduled_count,
    runningCount: row.running_count,
    oldestQueuedAt: row.oldest_queued_at ?? undefined,
  }));
}

interface TaskRow {
  readonly namespace_id: number;
  readonly name: string;
  readonly definition: Omit<TaskDefinition, "name" | "updatedAt">;
  readonly updated_at: Date;
  readonly is_at_most_once: boolean;
}

const taskColumns = sql`task.namespace_id, task.name, task.definition, task.updated_at,
           (task.namespace_id, task.name) in (select worker.namespace_id, unnest(at_most_once_tasks)
                                                from baton.worker
                                               where gone_at is null) as is_at_most_once`;

/** Creates or replaces definitions; those that are the same stay as they are. */
export async function taskPut(
  db: Db,
  namespaceId: number,
  definitions: readonly TaskDefinition[],
  isNewOnly = false,
): Promise<void> {
  // Sorted, so that two workers that define the same tasks lock the rows in the same order, and cannot deadlock.
  const sorted = [...definitions].sort((a, b) => (a.name < b.name ? -1 : 1));
  await db.query(sql`
    insert into baton.task (namespace_id, name, definition, attempt_options)
    select ${namespaceId}::integer, task.name, task.definition,
           jsonb_build_array(jsonb_build_object('since', baton.clock(), 'options', task.options))
      from unnest(
             ${sorted.map((definition) => definition.name)}::text[],
             ${sorted.map(({ name: _name, updatedAt: _updatedAt, ...definition }) => JSON.stringify(definition))}::json[],
             ${sorted.map((definition) => JSON.stringify(attemptOptions(undefined, definition) ?? {}))}::jsonb[]
           ) with ordinality as task(name, definition, options, n)
     order by task.n
    on conflict (namespace_id, name) do update
       set definition = excluded.definition, updated_at = baton.clock(), attempt_options = ${continuedHistory}
     where not ${isNewOnly}::boolean and task.definition::text <> excluded.definition::text`);
}

/** Deletes the definition of a task. @returns false, and deletes nothing, if the task has a worker or an unfinished job */
export async function taskDeleteUnused(
  db: Db,
  namespaceId: number,
  name: string,
): Promise<boolean> {
  const rows = await db.query(sql`
    with unused as materialized (
      select
       where not exists (select from baton.worker where namespace_id = ${namespaceId} and gone_at is null and ${name} = any(tasks))
         and not exists (select from baton.job where lane_id in (select id from baton.lane where namespace_id = ${namespaceId} and task = ${name}))
    ), deleted as (delete from baton.task using unused where namespace_id = ${namespaceId} and name = ${name})
    select from unused`);
  return rows.length > 0;
}

/** Definitions by name; all when no names are given. */
export async function taskList(
  db: Db,
  namespaceId: number,
  limit: number,
  names?: readonly string[],
): Promise<readonly TaskDefinition[]> {
  const rows = await db.query<TaskRow>(sql`
    select ${taskColumns}
      from baton.task
     where namespace_id = ${namespaceId}
       and (${names ?? null}::text[] is null or name = any(${names ?? null}::text[]))
     order by name
     limit ${limit}`);
  return rows.map(toTask);
}

/** The definitions of all namespaces that changed last. */
export async function taskRecent(db: Db, limit: number): Promise<readonly TaskOfNamespace[]> {
  const rows = await db.query<TaskRow>(sql`
    select ${taskColumns}
      from baton.task
     order by updated_at desc
     limit ${limit}`);
  return rows.map((row) => ({ namespaceId: row.namespace_id, task: toTask(row) }));
}

/**
 * Those of these lanes whose task has `idempotent: false`: by its definition, or by the declaration of this worker. That counts although
 * the worker is gone, because its code ran the attempts. `taskColumns` sees only workers that are not gone, so `is_own` is needed when no
 * other worker declares it, and other code has replaced the stored definition. A submit copies the flag into the job's options, which the
 * caller checks too. So only a job that was submitted while the task lacked the flag would run a second time after this worker's crash. See
 * jobs/domain/at-most-once.ts.
 */
export async function lanesAtMostOnce(
  db: Db,
  laneIds: readonly number[],
  workerId: number,
): Promise<ReadonlySet<number>> {
  const rows = await db.query<TaskRow & { id: number; is_own: boolean | null }>(sql`
    select lane.id, ${taskColumns},
           (select task.name = any(at_most_once_tasks) from baton.worker where id = ${workerId}) as is_own
      from baton.lane
      join baton.task on task.namespace_id = lane.namespace_id and task.name = lane.task
     where lane.id = any(${laneIds}::integer[])`);
  const found = rows.filter((row) => row.is_own === true || isAtMostOnce(toTask(row)));
  return new Set(found.map(({ id }) => id));
}

export interface TaskOfNamespace {
  readonly namespaceId: number;
  readonly task: TaskDefinition;
}

function toTask(row: TaskRow): TaskDefinition {
  // While any worker declares the task as not idempotent, that overrides the stored definition, which other code may have replaced.
  // Otherwise, after the start of a worker with older code, new jobs would not get the flag, and attempts on that worker would be retried
  // although they may have charged a card. Attempts on the declaring worker are protected either way.
  const declared = row.is_at_most_once && { idempotent: false };
  return { name: row.name, ...row.definition, ...declared, updatedAt: row.updated_at };
}
