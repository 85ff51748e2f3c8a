/**
 * Statements about the rows of servers: start, renewal, drain, stop and death. A connected worker's lease depends on its server's row, so
 * the statements that end a server also detach its workers. The header of lease/store/job-lease.ts describes the lease protocol.
 */
import assert from "node:assert/strict";

import { isPermitted, type Scope } from "../../../base/scope.ts";
import type { Db } from "../../../db/db.ts";
import { errorCode } from "../../../db/error-code.ts";
import { lastMigration } from "../../../db/migrate.ts";
import { sql } from "../../../db/sql.ts";
import type { ServerView } from "../domain/server-view.ts";
import { leadershipPassed } from "./leadership.ts";
import { incidentInsert } from "../../risks/store/risk.ts";
import { dependsOn, detached, lockedWorkers } from "../../workers/store/worker.ts";

/** How many of the workers that depend on a draining server are named. */
const DEPENDENT_NAMES_MAX = 20;

/** What a server writes with each renewal. */
export interface ServerFacts {
  /** `host:port` */
  readonly grpcAddress: string | undefined;
  /** `http://host:port` */
  readonly httpAddress: string | undefined;
  /** Its clock, Unix time. */
  readonly nowMs: number;
  /** The origin of the database that the server has joined. After a restore it differs, and the renewal fails. */
  readonly originId: string | null;
  /**
   * The lease that the server relies on. Its row never gets a shorter one, so it is safe if the server misses the response that announces a
   * shorter setting.
   */
  readonly leaseMs: number;
  /** Whether it has acted on a drain, and turns new workers away. */
  readonly isClosed: boolean;
}

/** The lease times that the cluster has stored. */
export interface StoredLeases {
  readonly server_lease_ms: number;
  readonly worker_lease_ms: number;
}

/** What a server learns from each renewal. */
export interface Renewal extends StoredLeases {
  /** How many others are alive. */
  readonly other_count: number;
  /** Whether another server is alive and not draining. */
  readonly has_successor: boolean;
  /** The term of this server's leadership; null if it is not the leader. */
  readonly term: number | null;
  readonly is_draining: boolean;
  /** Whether another server of the same name was there first and is alive. */
  readonly has_namesake: boolean;
  readonly renewal_count: number;
  /** Whether commits wait for a standby. */
  readonly is_synchronous: boolean;
}

export async function leaseSettingsGet(db: Db): Promise<StoredLeases> {
  const [row] = await db.query<StoredLeases>(sql`
    select server_lease_ms, worker_lease_ms from baton.lease_setting`);
  assert(row !== undefined, "the migration inserts the row");
  return row;
}

/**
 * Inserts the row of a starting server, with the default lease until its first renewal.
 *
 * @param formerId of the same process before it was declared dead: a drained server stays drained
 * @returns its id
 */
export async function serverStart(
  db: Db,
  name: string,
  version: string,
  formerId?: number,
): Promise<number> {
  const rows = await db.query<{ id: number }>(sql`
    insert into baton.server (name, version, last_migration, is_draining)
    values (${name}, ${version}, ${lastMigration()}, exists (select from baton.server where id = ${formerId ?? null} and is_draining))
    returning id`);
  const id = rows[0]?.id;
  if (id === undefined) throw new Error("insert … returning gave no row");
  return id;
}

/** Whether the trigger `require_schema` has refused a start or a renewal, because of an offline migration that this server does not know. */
export function isShutOut(error: unknown): error is Error {
  return errorCode(error) === "BT300";
}

/**
 * Renews a server's lease, and makes it the leader if there is none.
 *
 * A stopped row is not renewed. That is how a server learns that it was declared dead, and must rejoin under a new id. Otherwise it would
 * keep accepting workers under the dead id, and the other servers would keep detaching them (`detachAbsentOnce`), so that they could lose
 * their jobs.
 *
 * A server with a namesake stops. So an older row of the same name counts only if it was renewed after this server had started. Otherwise a
 * server that restarts after a crash would take its own former row for a namesake, and fail to come back.
 *
 * @returns no row if it was declared dead, or the database was restored
 */
export function serverRenew(
  db: Db,
  serverId: number,
  { grpcAddress, httpAddress, nowMs, originId, leaseMs, isClosed }: ServerFacts,
): Promise<readonly Renewal[]> {
  return db.query(
    sql`
    with renewed as (
      update baton.server
         set renewed_at = baton.clock(),
             renewal_count = renewal_count + 1,
             lease_ms = greatest(server_lease_ms, ${leaseMs}::integer),
             is_closed = is_draining and ${isClosed}::boolean,
             grpc_address = ${grpcAddress ?? null}::text,
             http_address = ${httpAddress ?? null}::text,
             clock_ahead_ms = ${nowMs}::bigint - (extract(epoch from clock_timestamp()) * 1000)::bigint
        from baton.lease_setting
       where id = ${serverId} and stopped_at is null and baton.origin_id() = ${originId}::uuid
      returning id, name, started_at, is_draining, renewal_count, server_lease_ms, worker_lease_ms
    ),
    taken as (
      update baton.leadership
         set server_id = renewed.id, term = term + 1, taken_at = baton.clock()
        from renewed
       where not renewed.is_draining
         and not exists (select from baton.server as leader
                          where leader.id = leadership.server_id and leader.stopped_at is null)
      returning term
    )
    select (select count(*) from baton.server as other
             where other.stopped_at is null and other.id <> renewed.id) as other_count,
           exists (select from baton.server as other
                    where other.stopped_at is null and not other.is_draining and other.id <> renewed.id) as has_successor,
           coalesce((select term from taken),
                    (select term from baton.leadership where server_id = renewed.id)) as term,
           is_draining, renewal_count, server_lease_ms, worker_lease_ms,
           current_setting('synchronous_standby_names') <> '' and current_setting('synchronous_commit') <> 'local' as is_synchronous,
           -- One that was killed does not renew any more.
           exists (select from baton.server as other
                    where other.stopped_at is null
                      and other.name = renewed.name
                      and other.id < renewed.id
                      and other.renewed_at > renewed.started_at + interval '100 ms') as has_namesake
      from renewed`,
    "server_renew",
  );
}

/** Marks a server as drained, or ends that. The server acts on it after its next renewal. @returns whether it is alive */
export async function serverDrain(db: Db, serverId: number, isDraining: boolean): Promise<boolean> {
  const rows = await db.query(sql`
    update baton.server
       set is_draining = ${isDraining}, is_closed = is_closed and ${isDraining}::boolean
     where id = ${serverId} and stopped_at is null
    returning id`);
  return rows.length > 0;
}

/**
 * Counts the connected workers of each other server that accepts workers. A server's own worker for the system queue is left out, because
 * it cannot move.
 */
export async function serverLoads(
  db: Db,
  serverId: number,
  systemQueue: string,
): Promise<readonly number[]> {
  const rows = await db.query<{ count: number }>(
    sql`
    select count(worker.id) as count
      from baton.server
      left join baton.worker on worker.server_id = server.id
                            and worker.detached_at is null
                            and worker.gone_at is null
                            and worker.queues <> array[${systemQueue}::text]
     where server.stopped_at is null and not server.is_draining and server.id <> ${serverId}
     group by server.id`,
    "server_loads",
  );
  return rows.map(({ count }) => count);
}

/**
 * Records an orderly stop: passes the leadership on, and detaches the server's workers, whose leases then start to run.
 *
 * @param extraLeaseMs added to the leases of the workers that have not reached another server yet
 */
export async function serverStop(db: Db, serverId: number, extraLeaseMs = 0): Promise<void> {
  await db.query(sql`
    with stopped as (
      update baton.server set stopped_at = baton.clock() where id = ${serverId} and stopped_at is null returning id
    ),
    -- After the server's row, which a late renewal locks first, too.
    passed as (${leadershipPassed(serverId)} and exists (select from stopped))
    update baton.worker
       set detached_at = baton.clock(), lease_ms = worker.lease_ms + ${extraLeaseMs}::integer
     where worker.id = any(${lockedWorkers(sql`server_id = (select id from stopped)`)})`);
}

/**
 * Declares a server dead, unless it has renewed since the caller read its row. Its workers keep what is left of their leases.
 *
 * @param version of its row, as `leaseFind` returned it
 * @param silentMs how long it had not renewed
 * @returns whether it is dead
 */
export async function serverBury(
  db: Db,
  serverId: number,
  version: number,
  silentMs: number,
): Promise<boolean> {
  const rows = await db.query(
    sql`
    with buried as (
      update baton.server
         set stopped_at = baton.clock()
       where id = ${serverId} and xmin::text::bigint = ${version} and stopped_at is null
      returning id, name
    ),
    noted as (${incidentInsert("server_lost", sql`select 0, name from buried`)}),
    detached as (
      update baton.worker
         set ${detached(sql`${Math.round(silentMs)}::bigint`)}
       where worker.id = any(${lockedWorkers(sql`server_id = (select id from buried)`)})
    )
    select id from buried`,
    "server_bury",
  );
  return rows.length > 0;
}

/** Fails unless the database accepts writes; a demoted primary still answers reads. Changes nothing. */
export async function writeCheck(db: Db): Promise<void> {
  await db.query(sql`update baton.server set renewed_at = renewed_at where false`);
}

/** Forgets servers that stopped long ago and that no worker names. */
export async function serverPrune(db: Db, daysKept: number, limit: number): Promise<number> {
  const rows = await db.query(sql`
    delete from baton.server
     where id in (
             select id from baton.server
              where stopped_at < baton.clock() - ${daysKept}::integer * interval '1 day'
                and not exists (select from baton.worker where worker.server_id = server.id)
              order by id
              limit ${limit}
                for update skip locked)
    returning id`);
  return rows.length;
}

/** Whether a running server is draining or drained. */
export const hasDrain = sql`exists (select from baton.server where stopped_at is null and is_draining)`;

/**
 * Lists the servers. For a caller that is restricted to namespaces, only the workers of the scope's namespace are counted and named.
 * `isDrained` always considers all workers.
 */
export async function serverList(
  db: Db,
  { namespaceId, caller }: Pick<Scope, "namespaceId" | "caller">,
): Promise<readonly ServerView[]> {
  const isSeen = sql`(${caller.namespaces === undefined}::boolean or worker.namespace_id = ${namespaceId})`;
  const rows = await db.query<{
    id: number;
    name: string;
    version: string;
    started_at: Date;
    renewed_at: Date;
    is_alive: boolean;
    worker_count: number;
    term: number | null;
    is_draining: boolean;
    is_drained: boolean;
    dependent_names: readonly string[];
    grpc_address: string | null;
    http_address: string | null;
    clock_ahead_ms: number;
  }>(sql`
    select id, name, version, started_at, renewed_at, stopped_at is null as is_alive,
           is_draining, grpc_address, http_address, clock_ahead_ms,
           (select term from baton.leadership where leadership.server_id = server.id) as term,
           stopped_at is null and is_draining and is_closed and dependent.total = 0 as is_drained,
           coalesce(dependent.names[1:${DEPENDENT_NAMES_MAX}::integer], '{}') as dependent_names,
           case when is_draining then dependent.seen_count
                else (select count(*) from baton.worker
                       where worker.server_id = server.id and ${isSeen} and gone_at is null and detached_at is null)
           end as worker_count
      from baton.server
     cross join lateral (
             select count(*) as total, count(*) filter (where ${isSeen}) as seen_count,
                    array_agg(worker.name || case when worker.namespace_id = ${namespaceId} then '' else ' (namespace ' || namespace.name || ')' end
                              order by worker.name) filter (where ${isSeen}) as names
               from baton.worker
               join baton.namespace on namespace.id = worker.namespace_id
              where server.is_draining and server.stopped_at is null and ${dependsOn(sql`server.name`)}
           ) as dependent
     where stopped_at is null or stopped_at > baton.clock() - interval '1 hour'
     order by stopped_at is not null, id
     limit 1000`);
  return rows.map((row) => ({
    id: String(row.id),
    name: row.name,
    version: row.version,
    startedAt: row.started_at,
    renewedAt: row.renewed_at,
    isAlive: row.is_alive,
    workerCount: row.worker_count,
    term: row.term ?? undefined,
    isDraining: row.is_draining,
    isDrained: row.is_drained,
    dependentWorkers: isPermitted(caller, "workers:read") ? row.dependent_names : [],
    grpcAddress: row.grpc_address ?? undefined,
    httpAddress: row.http_address ?? undefined,
    clockAheadMs: row.clock_ahead_ms,
  }));
}
