/**
 * Statements about the rows of workers. The header of lease/store/job-lease.ts has the lease protocol.
 *
 * A worker is connected, then detached (`detached_at`: its stream has ended, but it keeps its jobs for its lease), then gone (`gone_at`).
 * It can reconnect to any server at any time. So the statements that detach it or mark it gone check its connection number or its row
 * version: a late statement must not take the jobs of a worker that has come back.
 */
import type { Caller } from "../../../base/scope.ts";
import { ALL, isAmong, type Among } from "../../../db/among.ts";
import { bigintArray, integerArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import type { WorkerHealth, WorkerState, WorkerView } from "../domain/worker-view.ts";
import { splitCodeVersions } from "../../jobs/domain/code-versions.ts";
import { HIDDEN_LABELS } from "../../jobs/domain/worker-selector.ts";
import type { WorkerHello } from "../domain/worker-hello.ts";
import { handlerCount } from "../../jobs/store/batch-membership.ts";
import { SYSTEM_QUEUE } from "../../jobs/domain/new-job.ts";
import { runsWith } from "../../jobs/store/lease-batch.ts";
import { slotsTaken } from "../../queues/store/lane.ts";
import { isWorkerPaused } from "../../pauses/store/pause.ts";

type HelloField = "instance" | "connection" | "name" | "host" | "pid" | "sdk" | "slots" | "labels";

/** A worker as it introduces itself. */
export interface NewWorker extends Pick<WorkerHello, HelloField | "sources"> {
  readonly namespaceId: number;
  readonly serverId: number;
  readonly tasks: readonly string[];
  readonly atMostOnceTasks?: readonly string[] | undefined;
  readonly queues: readonly string[];
  readonly leaseMs: number;
  /** Kept as `is_polling` by its first connection: see {@link workerDetachedPolling}. */
  readonly outlivesServer?: boolean | undefined;
  /** Absent without access control. */
  readonly caller?: Pick<Caller, "name" | "credentialId"> | undefined;
}

/**
 * The condition that a row called `worker` belongs to another identity. Viewers can read a worker's id, and a connection with that id gets
 * the worker's jobs, so such a connection must be refused. An identity is a name, which a refreshed token keeps. If a key is replaced under
 * a new name, the id becomes free when the old key is revoked or expires.
 *
 * @param callerName an expression of type text, which is null without access control
 */
export function isOfOther(callerName: Statement): Statement {
  return sql`(
    worker.gone_at is null and (worker.caller <> ${callerName}) is true
    and not exists (select from baton.credential
                     where credential.id = worker.credential_id
                       and (revoked_at is not null or kind = 'key' and expires_at <= baton.clock())))`;
}

/** One connection of a worker. */
export interface WorkerKey {
  readonly id: number;
  readonly connection: number;
}

/**
 * Attaches workers to a server, except those that have a newer connection. The statements of two servers can arrive in any
 * order, so only the worker's own numbers tell which connection is newer. When a worker is gone, every number is accepted:
 * a restarted process may use the same id and count from 1.
 *
 * A connection without a number takes the next one. A late statement can then displace a newer connection, whose server finds
 * that by {@link workerReplaced} and makes the worker reconnect within its lease.
 *
 * Without the comparison of numbers, a late statement would make the server of the live connection drop it as replaced. Without `isRepeat`,
 * a retry would be refused because of the row that its own first try has written.
 *
 * @param workers no two with the same `instance`
 * @param isRepeat the response to an earlier try was lost, so the rows may have these very connections already
 * @returns a key for each worker, or undefined when its row has the same or a higher number, or belongs to another identity
 */
export async function workerAttach(
  db: Db,
  workers: readonly NewWorker[],
  isRepeat = false,
): Promise<readonly (WorkerKey | undefined)[]> {
  const given = workers.map((worker) => ({
    namespace_id: worker.namespaceId,
    instance: worker.instance,
    connection: worker.connection,
    server_id: worker.serverId,
    name: worker.name,
    host: worker.host,
    pid: worker.pid,
    sdk: worker.sdk,
    slots: worker.slots,
    tasks: worker.tasks,
    queues: worker.queues,
    labels: worker.labels,
    lease_ms: worker.leaseMs,
    is_polling: worker.outlivesServer === true,
    caller: worker.caller?.name,
    credential_id: worker.caller?.credentialId,
    sources: worker.sources,
    at_most_once_tasks: worker.atMostOnceTasks,
  }));
  // PostgreSQL refuses the escape of a lone surrogate, which the driver would replace in a text parameter.
  const json = JSON.stringify(given, (_key, value: unknown) =>
    typeof value === "string" ? value.toWellFormed() : value,
  );
  const rows = await db.query<WorkerKey & { readonly instance: string }>(
    sql`
    insert into baton.worker (namespace_id, instance, connection, server_id, name, host, pid, sdk, slots, tasks, queues,
                              labels, lease_ms, is_polling, caller, credential_id, sources, at_most_once_tasks)
    select namespace_id, instance, connection, server_id, name, host, pid, sdk, slots, tasks, queues,
           labels, lease_ms, is_polling, caller, credential_id, sources, at_most_once_tasks
      from jsonb_populate_recordset(null::baton.worker, ${json}::jsonb)
     order by ${LOCK_ORDER}
    on conflict (namespace_id, instance) do update
       set server_id = excluded.server_id, name = excluded.name, host = excluded.host, pid = excluded.pid,
           sdk = excluded.sdk, slots = excluded.slots, tasks = excluded.tasks, queues = excluded.queues,
           labels = excluded.labels, lease_ms = excluded.lease_ms, is_draining = false,
           caller = excluded.caller, credential_id = excluded.credential_id, sources = excluded.sources,
           at_most_once_tasks = excluded.at_most_once_tasks,
           connection = coalesce(nullif(excluded.connection, 0), worker.connection + 1),
           connected_at = baton.clock(), detached_at = null, gone_at = null
     where not ${isOfOther(sql`excluded.caller`)}
       and (worker.connection < excluded.connection
            or excluded.connection = 0
            or worker.gone_at is not null
            or (${isRepeat}::boolean
                and worker.connection = excluded.connection
                and worker.server_id = excluded.server_id))
    returning id, connection, instance`,
    "worker_attach",
  );
  const keys = new Map(rows.map(({ instance, ...key }) => [instance, key]));
  return workers.map(({ instance }) => keys.get(instance.toLowerCase()));
}

/** Statements that change several workers lock them in this order. Otherwise a server's stop would deadlock with its workers' arrival elsewhere. */
const LOCK_ORDER = sql`namespace_id, instance`;

/** The ids of the connected workers that meet a condition, locked. */
export function lockedWorkers(condition: Statement): Statement {
  return sql`array(
    select id from baton.worker
     where ${condition} and detached_at is null and gone_at is null
     order by ${LOCK_ORDER}
       for no key update)`;
}

/** Stores when a worker with a deadline ends, and the most time that it has reported. */
export async function workerDeadline(db: Db, id: number, leftMs: number): Promise<void> {
  await db.query(sql`
    update baton.worker
       set ends_at = baton.clock() + ${leftMs}::float8 * interval '1 ms', lifetime_ms = greatest(lifetime_ms, ${leftMs}::bigint)
     where id = ${id}`);
}

/** Whether this worker's id belongs to another identity. See {@link isOfOther}. */
export async function workerIsOfOther(db: Db, worker: NewWorker): Promise<boolean> {
  const rows = await db.query(sql`
    select from baton.worker
     where namespace_id = ${worker.namespaceId} and instance = ${worker.instance} and ${isOfOther(sql`${worker.caller?.name ?? null}::text`)}`);
  return rows.length > 0;
}

/** The tasks that the worker with this id offers, unless it has left in order, and the tasks of the jobs that are leased to it. */
export async function workerTasks(
  db: Db,
  namespaceId: number,
  instance: string,
): Promise<readonly string[]> {
  const rows = await db.query<{ task: string }>(sql`
    select task
      from baton.worker
     cross join lateral (
             select unnest(worker.tasks) where worker.gone_at is null or worker.detached_at is not null
              union
             select lane.task
               from baton.job
               join baton.lane on lane.id = job.lane_id
              where ${runsWith(sql`array[worker.id]`)}
           ) as own (task)
     where worker.namespace_id = ${namespaceId} and worker.instance = ${instance}`);
  return rows.map(({ task }) => task);
}

/**
 * Returns those of a server's connections that are no longer attached to it: replaced, detached or gone. Each server runs
 * this once a second for all of its workers; for 1,000 workers it takes PostgreSQL 0.7 ms.
 */
export function workerReplaced(
  db: Db,
  serverId: number,
  keys: readonly WorkerKey[],
): Promise<readonly WorkerKey[]> {
  const ids = bigintArray(keys.map((key) => key.id));
  const connections = integerArray(keys.map((key) => key.connection));
  return db.query(
    sql`
    select id, connection
      from unnest(${ids}::bigint[], ${connections}::integer[]) as session (id, connection)
    except
    select id, connection
      from baton.worker
     where server_id = ${serverId} and detached_at is null and gone_at is null`,
    "worker_replaced",
  );
}

/**
 * Columns of a worker that has no connection from now on. `lease_ms` becomes what is left of its lease.
 *
 * The silence is subtracted, or the jobs of a dead worker would wait for a second full lease. But a worker that was silent on its stream
 * may have renewed its lease by a separate call to any server. Only such calls set `renewed_at` (connections/store/worker-renewal.ts).
 * After a recent one, the worker keeps its whole lease. Otherwise its jobs would start on another worker while it still runs them and
 * trusts its lease. The extra minute covers a step of the database's clock.
 *
 * @param silentMs how long nothing had been heard of it, as an expression of type bigint
 */
export function detached(silentMs: Statement): Statement {
  return sql`
    detached_at = baton.clock(),
    lease_ms = case when worker.renewed_at > baton.clock() - worker.lease_ms * interval '1 ms' - interval '1 minute' then worker.lease_ms
                    else greatest(0, worker.lease_ms - ${silentMs}) end`;
}

/** Makes the worker's next connection wait for this transaction. @returns false if the worker has a newer connection already */
export async function workerLockConnection(
  tx: Db,
  { id, connection }: WorkerKey,
): Promise<boolean> {
  const rows = await tx.query(sql`
    select from baton.worker where id = ${id} and connection = ${connection} for share`);
  return rows.length > 0;
}

/** A connection that has ended. */
export interface Detachment extends WorkerKey {
  /** How long nothing had been heard of the worker. @default 0 */
  readonly silentMs?: number;
}

/** Records that these connections have ended. A worker that has a newer connection is left alone. */
export async function workerDetach(db: Db, ended: readonly Detachment[]): Promise<void> {
  const ids = sql`${bigintArray(ended.map(({ id }) => id))}::bigint[]`;
  const connections = integerArray(ended.map(({ connection }) => connection));
  const silences = bigintArray(ended.map(({ silentMs = 0 }) => Math.round(silentMs)));
  await db.query(sql`
    update baton.worker
       set ${detached(sql`ended.silent_ms`)}
      from unnest(${ids}, ${connections}::integer[], ${silences}::bigint[]) as ended (id, connection, silent_ms)
     where worker.id = any(${lockedWorkers(sql`id = any(${ids})`)})
       and worker.id = ended.id and worker.connection = ended.connection`);
}

/** Workers that count as connected to this server but are not among its sessions, or that count as connected to a stopped one. */
export function workerAbsent(
  db: Db,
  serverId: number,
  presentIds: readonly number[],
): Promise<readonly (WorkerKey & Pick<NewWorker, "instance">)[]> {
  return db.query(
    sql`
    select worker.id, worker.connection, worker.instance
      from baton.worker
      join baton.server on server.id = worker.server_id
     where worker.gone_at is null
       and worker.detached_at is null
       and (server.stopped_at is not null
            or (server.id = ${serverId} and worker.id <> all(${bigintArray(presentIds)}::bigint[])))`,
    "worker_absent",
  );
}

/**
 * The condition that a worker depends on the server with this name: its lease runs, and it has not arrived at another server. The name is
 * compared because a server that was declared dead continues under a new id. A worker of the system queue ends with its server, so it
 * counts only while it has jobs.
 */
export function dependsOn(serverName: Statement): Statement {
  return sql`(
    worker.gone_at is null
    and worker.server_id in (select namesake.id from baton.server as namesake where namesake.name = ${serverName})
    and (worker.queues <> array[${SYSTEM_QUEUE}::text] or exists (select from baton.job where ${runsWith(sql`array[worker.id]`)})))`;
}

/** Whether the worker with this id depends on the server. See {@link dependsOn}. */
export async function workerBelongsTo(
  db: Db,
  serverId: number,
  namespaceId: number,
  instance: string,
): Promise<boolean> {
  const rows = await db.query(sql`
    select from baton.worker
     where namespace_id = ${namespaceId} and instance = ${instance}
       and ${dependsOn(sql`(select name from baton.server where id = ${serverId})`)}`);
  return rows.length > 0;
}

export async function workerDrain(db: Db, workerId: number): Promise<void> {
  await db.query(sql`update baton.worker set is_draining = true where id = ${workerId}`);
}

/** Marks a worker gone that has left in order, and locks it. @returns no row if the worker has reconnected since, or is gone already */
export function workerLeave(
  tx: Db,
  { id, connection }: WorkerKey,
): Promise<readonly { readonly id: number; readonly name: string }[]> {
  return tx.query(sql`
    update baton.worker
       set gone_at = baton.clock()
     where id = ${id} and connection = ${connection} and gone_at is null
    returning id, name`);
}

/** Writes the event that workers are gone. */
export async function workerEventInsert(
  tx: Db,
  kind: "worker_lost" | "worker_left",
  workerIds: readonly number[],
): Promise<void> {
  await tx.query(
    sql`
    insert into baton.event (sequence, kind, namespace_id, subject, data)
    select baton.event_sequence(${kind}::baton.event_kind), ${kind}::baton.event_kind, namespace_id, 'workers',
           json_build_object('workers', json_agg(name))
      from baton.worker
     where id = any(${bigintArray(workerIds)}::bigint[])
     group by namespace_id`,
    "worker_event_insert",
  );
}

/** A worker without connection that nobody has marked gone. */
export const detachedWorker = sql`gone_at is null and detached_at is not null`;

export type DetachedWorker = WorkerKey & Omit<NewWorker, "serverId" | "leaseMs">;

/**
 * Polling workers that have lost their server. Another server takes them over, with their attempts.
 * The column `is_polling` is set only for polling workers with `outlivesServer`.
 */
export function workerDetachedPolling(db: Db, limit: number): Promise<readonly DetachedWorker[]> {
  return db.query(
    sql`
    select id, connection, namespace_id as "namespaceId", instance, name, host, pid, sdk, slots, tasks, queues, labels
      from baton.worker
     where ${detachedWorker} and is_polling
     order by detached_at
     limit ${limit}`,
    "worker_detached_polling",
  );
}

/** Keeps servers from taking a worker over: its jobs go back at the end of its lease. */
export async function workerEndPolling(db: Db, workerId: number): Promise<void> {
  await db.query(sql`update baton.worker set is_polling = false where id = ${workerId}`);
}

/** The version of a worker's row that a reaper has seen. */
export interface WorkerVersion {
  readonly id: number;
  /** Changes with each connection and each renewal. */
  readonly version: number;
}

/**
 * Marks a worker gone whose lease has expired, and locks it.
 *
 * @returns no row if the worker has reconnected or renewed its lease since the reaper saw it, or if another server has locked it
 */
export function workerTakeLost(
  tx: Db,
  { id, version }: WorkerVersion,
): Promise<readonly { readonly id: number; readonly name: string }[]> {
  return tx.query(
    sql`
    update baton.worker
       set gone_at = baton.clock()
     where id in (
             select id from baton.worker
              where id = ${id} and xmin::text::bigint = ${version} and ${detachedWorker}
                for update skip locked)
    returning id, name`,
    "worker_take_lost",
  );
}

/** Whether there is a worker with this name or id. Workers that are gone count until their rows are pruned. */
export async function workerIsKnown(db: Db, namespaceId: number, name: string): Promise<boolean> {
  const rows = await db.query(sql`
    select from baton.worker
     where namespace_id = ${namespaceId} and (name = ${name} or instance::text = lower(${name}))
     limit 1`);
  return rows.length > 0;
}

/** The workers, of all servers, that have a lease batch and so may have running jobs. */
export function workerWithLeases(db: Db): Promise<readonly { readonly worker_id: number }[]> {
  return db.query(sql`select distinct worker_id from baton.lease_batch`, "worker_holding");
}

/**
 * Locks workers that are gone but still have a lease batch. A lease that was in progress when such a worker went has given it jobs, which
 * would otherwise stay `running` for ever.
 */
export function workerGoneWithLeases(
  tx: Db,
  limit: number,
  among: Among = ALL,
): Promise<readonly { readonly id: number; readonly name: string }[]> {
  return tx.query(
    sql`
    select worker.id, worker.name
      from baton.worker
     where worker.gone_at is not null
       and worker.id = any(array(select distinct worker_id from baton.lease_batch))
       and ${isAmong(sql`worker.id`, among)}
     order by worker.id
     limit ${limit}
       for update of worker skip locked`,
    "worker_gone_holding",
  );
}

/** Whether a worker that is gone was lost. A worker that left in order has no `detached_at`. */
export async function workerWasLost(db: Db, workerId: number): Promise<boolean> {
  const rows = await db.query(sql`
    select from baton.worker where id = ${workerId} and detached_at is not null`);
  return rows.length > 0;
}

/**
 * Deletes workers that have been gone for longer than attempts are kept. One with a lease batch stays, or its jobs would never be taken
 * back.
 */
export async function workerPrune(db: Db, daysKept: number, limit: number): Promise<number> {
  const rows = await db.query(sql`
    delete from baton.worker
     where id in (
             select id from baton.worker
              where gone_at < baton.clock() - ${daysKept}::integer * interval '1 day'
                and id <> all(array(select worker_id from baton.lease_batch))
              order by gone_at
              limit ${limit}
                for update skip locked)
    returning id`);
  return rows.length;
}

/** For an outer row named `worker`: selects the `count` of its running jobs, and the `slots` that they take. */
export const workerRunning = sql`
    select coalesce(sum(held.count), 0)::int as count, coalesce(sum(held.handlers * ${slotsTaken}), 0)::int as slots
      from (select job.lane_id, count(*) as count, ${handlerCount} as handlers
              from baton.job
             where ${runsWith(sql`array[worker.id]`)}
             group by job.lane_id) as held
      join baton.lane on lane.id = held.lane_id`;

/** Connected workers of a namespace first, then detached ones, then those gone in the last hour; at most 10,000. */
export async function workerList(db: Db, namespaceId: number): Promise<readonly WorkerView[]> {
  const rows = await db.query<{
    instance: string;
    name: string;
    state: WorkerState;
    health: WorkerHealth;
    server: string;
    host: string;
    pid: number;
    sdk: string;
    slots: number;
    running_count: number;
    busy_slots: number;
    tasks: readonly string[];
    queues: readonly string[];
    labels: Readonly<Record<string, string>>;
    connected_at: Date;
    seen_at: Date;
  }>(sql`
    select worker.instance, worker.name, server.name as server, worker.host, worker.pid, worker.sdk, worker.slots,
           worker.tasks, worker.queues, worker.labels - ${HIDDEN_LABELS}::text[] as labels, worker.connected_at,
           case when worker.gone_at is not null then 'gone'
                when worker.detached_at is not null then 'detached'
                when worker.is_draining then 'draining'
                when ${isWorkerPaused} then 'paused'
                else 'active' end as state,
           case when worker.gone_at is not null then case when worker.detached_at is null then 'left' else 'failed' end
                when worker.detached_at is not null then 'suspected'
                when worker.connection > 1 and worker.connected_at > baton.clock() - interval '1 minute' then 'recovered'
                else 'active' end as health,
           coalesce(worker.detached_at, server.renewed_at) as seen_at,
           running.count as running_count,
           -- Prefetched jobs take none yet.
           least(running.slots, worker.slots) as busy_slots
      from baton.worker
     cross join lateral (${workerRunning}) as running
      join baton.server on server.id = worker.server_id
     where worker.namespace_id = ${namespaceId}
       and (worker.gone_at is null or worker.gone_at > baton.clock() - interval '1 hour')
     order by worker.gone_at is not null, worker.detached_at is not null, worker.id
     limit 10000`);
  return rows.map((row) => ({
    id: row.instance,
    name: row.name,
    state: row.state,
    health: row.health,
    server: row.server,
    host: row.host,
    pid: row.pid,
    sdk: row.sdk,
    slots: row.slots,
    runningCount: row.running_count,
    busySlots: row.busy_slots,
    tasks: row.tasks,
    queues: row.queues,
    ...splitCodeVersions(row.labels),
    connectedAt: row.connected_at,
    seenAt: row.seen_at,
  }));
}

/** The condition that a worker is connected and wants jobs. */
export const isOpen = sql`(worker.gone_at is null and worker.detached_at is null and not worker.is_draining)`;
