/**
 * Statements about namespaces and their quotas, and the conditions that restrict a statement to the jobs of one namespace. A job's row
 * has no namespace, only a lane. Without one of these conditions, a statement would show or change the jobs of other namespaces.
 */
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import type { JobFilter } from "../domain/job-filter.ts";
import type { NamespaceView } from "../domain/namespace-view.ts";

/**
 * For namespaces with at least this id, a lane's id contains its namespace: `lane_id >> 17`. migrations/0006-lists.sql has the same
 * numbers.
 */
const INDEXED_NAMESPACE_MIN = 2_000;

/**
 * Lets a partial index find the jobs of one namespace, so that those of others are not read. It is only an optimisation, and no filter:
 * for "default" and other namespaces with low ids, which that index omits, it is always true. 262144000 is `2000 << 17`.
 */
export function isIndexedFor(namespaceId: number): Statement {
  if (namespaceId < INDEXED_NAMESPACE_MIN) return sql`true`;
  return sql`job.lane_id >= 262144000 and job.lane_id >> 17 = ${namespaceId}`;
}

/**
 * The condition that a row called `job` is of a namespace, and of one queue or task of it, for statements that look through
 * many jobs. Each row is checked against a hashed set of lanes. A plain `in` would be a join, for which PostgreSQL stops
 * reading jobs in the order that the statement asks for: with 2 million finished jobs the first page of a queue took 5 s.
 */
export function inNamespace(
  namespaceId: number,
  { queue, task }: Pick<JobFilter, "queue" | "task"> = {},
): Statement {
  const ofQueue = queue === undefined ? sql`` : sql`and lane.queue = ${queue}`;
  const ofTask = task === undefined ? sql`` : sql`and lane.task = ${task}`;
  return sql`${isIndexedFor(namespaceId)} and (job.lane_id in (
              select lane.id from baton.lane where lane.namespace_id = ${namespaceId} ${ofQueue} ${ofTask})) is true`;
}

/** The same for statements that read one job by its id. */
export function isOfNamespace(namespaceId: number): Statement {
  return sql`(select lane.namespace_id from baton.lane where lane.id = job.lane_id) = ${namespaceId}`;
}

/**
 * Locks a namespace's row, so that transactions which add names to it, or change its pauses, run one at a time. It does not block inserts
 * that only refer to the row.
 */
export async function namespaceLock(tx: Db, namespaceId: number): Promise<void> {
  await tx.query(sql`select from baton.namespace where id = ${namespaceId} for no key update`);
}

/** Serializes the transactions that write one named resource, whether it exists or not. */
export async function resourceLock(
  tx: Db,
  namespaceId: number,
  kind: "calendar" | "limit" | "record" | "secret",
  name: string,
): Promise<void> {
  await tx.query(
    sql`select pg_advisory_xact_lock(hashtextextended(${`${kind} ${name}`}, ${namespaceId}))`,
  );
}

/** @returns the id of a namespace, when it exists */
export async function namespaceFind(db: Db, name: string): Promise<number | undefined> {
  const rows = await db.query<{ id: number }>(sql`
    select id from baton.namespace where name = ${name}`);
  return rows[0]?.id;
}

export async function namespaceCount(db: Db): Promise<number> {
  const rows = await db.query<{ count: number }>(
    sql`select count(*) as count from baton.namespace`,
  );
  return rows[0]?.count ?? 0;
}

/** @returns the id of the new namespace */
export async function namespaceCreate(tx: Db, name: string): Promise<number> {
  const rows = await tx.query<{ id: number }>(sql`
    insert into baton.namespace (name) values (${name}) returning id`);
  const id = rows[0]?.id;
  if (id === undefined) throw new Error("insert … returning gave no row");
  return id;
}

/** All namespaces by name. */
export function namespaceList(db: Db): Promise<readonly NamespaceView[]> {
  return db.query(sql`select name, created_at as "createdAt" from baton.namespace order by name`);
}

/** The names of these namespaces, by id. */
export async function namespaceNames(
  db: Db,
  ids: readonly number[],
): Promise<ReadonlyMap<number, string>> {
  const rows = await db.query<{ id: number; name: string }>(sql`
    select id, name from baton.namespace where id = any(${ids}::integer[])`);
  return new Map(rows.map(({ id, name }) => [id, name]));
}

/** Absent: there is no such bound. */
export interface Quota {
  /** Jobs that wait, scheduled ones included. */
  readonly queuedMax?: number | undefined;
  readonly submitsPerSecond?: number | undefined;
  readonly storedBytesMax?: number | undefined;
}

/** The namespaces that have quotas of jobs. */
export async function quotaList(
  db: Db,
): Promise<readonly (Quota & { readonly namespaceId: number })[]> {
  const rows = await db.query<{ id: number; queued: number | null; submits: number | null }>(
    sql`
    select id, queued_max as queued, submits_per_second as submits
      from baton.namespace
     where queued_max is not null or submits_per_second is not null
     order by id`,
    "quota_list",
  );
  return rows.map(({ id, queued, submits }) => ({
    namespaceId: id,
    queuedMax: queued ?? undefined,
    submitsPerSecond: submits ?? undefined,
  }));
}

export async function quotaPut(db: Db, namespaceId: number, quota: Quota): Promise<void> {
  await db.query(sql`
    update baton.namespace
       set queued_max = ${quota.queuedMax ?? null}, submits_per_second = ${quota.submitsPerSecond ?? null},
           stored_bytes_max = ${quota.storedBytesMax ?? null}
     where id = ${namespaceId}`);
}

/**
 * Counts the jobs that wait for a worker, a time or a limit.
 *
 * @param most the bound of each count: of the scheduled jobs, the waiting ones, and the queued ones of each lane
 */
export async function quotaWaitingCount(
  db: Db,
  namespaceId: number,
  most: number,
): Promise<number> {
  const countOf = (condition: Statement): Statement => sql`
           (select count(*) from (select from baton.job where ${condition} limit ${most}) as counted)`;
  const isReady = sql`job.lane_id = lane.id and job.is_in_line and job.state = 'queued' order by - job.priority, job.queue_position`;
  const [row] = await db.query<{ count: number }>(sql`
    select (select coalesce(sum(${countOf(isReady)}), 0)::bigint from baton.lane where namespace_id = ${namespaceId})
           + ${countOf(sql`run_at is not null and ${inNamespace(namespaceId)}`)}
           + ${countOf(sql`waits_for is not null and ${inNamespace(namespaceId)}`)} as count`);
  return row?.count ?? 0;
}
