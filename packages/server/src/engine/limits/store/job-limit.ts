/**
 * Statements about `baton.job_limit`, the definitions of limits. A put that changes which permits jobs need also requests a backlog scan,
 * in the same statement (limit-change.ts). Otherwise existing jobs would never come under the new limit. A delete needs no scan, because
 * the key of a deleted limit blocks no job. The statements about keys and their permits are in permit.ts.
 */
import { COUNT_MAX, INTEGER_MAX } from "../../../base/limits.ts";
import { integerArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import type { StoredLimit } from "../domain/job-limit.ts";
import { RUNNING_QUOTA } from "../domain/running-quota.ts";
import type { JobLimit, JobLimitView, JobRate } from "../domain/limit-view.ts";
import { noteLimitChange } from "./limit-change.ts";
import { firstOf } from "../../ordering/store/ticket.ts";
import type { Renamed } from "../domain/renamed-order.ts";

interface LimitRow {
  readonly id: number;
  readonly namespace_id: number;
  readonly name: string;
  readonly count: number | null;
  readonly rate: JobRate | null;
  readonly definition: Omit<JobLimit, "name" | "count" | "rate" | "updatedAt">;
  readonly of_task: string | null;
  readonly updated_at: Date;
}

const columns = sql`id, namespace_id, name, count, rate, definition, of_task, updated_at`;

function toLimit(row: LimitRow): StoredLimit {
  const { id, name } = row;
  const count = row.count ?? undefined;
  const rate = row.rate ?? undefined;
  const { namespace_id: namespaceId, updated_at: updatedAt } = row;
  const ofTask = row.of_task ?? undefined;
  return { id, namespaceId, name, count, rate, ...row.definition, ofTask, updatedAt };
}

function rateText({ rate }: JobLimit): string | null {
  return rate === undefined ? null : JSON.stringify(rate);
}

/**
 * The JSON of the column `definition`: all fields except the name, count and rate. Defaults are left out and the order of the fields is
 * fixed, so equal definitions have equal texts. A difference in the text starts a backlog scan.
 */
export function definitionOf(limit: JobLimit): string {
  const { queue, task, key, permits, weight, whenFull, ordered, whenDead, counts, breaker } = limit;
  return JSON.stringify({
    ...{ queue, task, key, permits, weight },
    whenFull: whenFull === "wait" ? undefined : whenFull,
    ordered: ordered || undefined,
    whenDead: whenDead === "block" ? undefined : whenDead,
    counts: counts === "items" ? undefined : counts,
    sharedAs: limit.sharedAs,
    breaker: breaker && {
      ...{ failures: breaker.failures, probeMs: breaker.probeMs },
      ...{ probeMaxMs: breaker.probeMaxMs, giveUpMs: breaker.giveUpMs },
    },
  });
}

/** The names of the limits that have a paused key. */
export async function limitPausedList(db: Db, namespaceId: number): Promise<readonly string[]> {
  const rows = await db.query<{ readonly name: string }>(sql`
    select distinct split_part(name, '=', 1) as name
      from baton.pause
     where namespace_id = ${namespaceId} and kind = 'key'`);
  return rows.map(({ name }) => name);
}

/**
 * Lists limits by name.
 *
 * @param namespaceId lists the limits of this namespace, without its quota. Absent: those of all namespaces, with their quotas
 */
export async function limitList(db: Db, namespaceId?: number): Promise<readonly StoredLimit[]> {
  const rows = await db.query<LimitRow>(sql`
    select ${columns}
      from baton.job_limit
     where ${namespaceId ?? null}::integer is null or (namespace_id = ${namespaceId ?? null} and name <> ${RUNNING_QUOTA})
     order by namespace_id, name`);
  return rows.map(toLimit);
}

/**
 * Creates or replaces a limit. A replaced limit keeps its id, and so its keys keep their permits in use. If only the numbers of the count
 * or rate change, no backlog scan is requested.
 *
 * @param countMax the maximum number of limits in a namespace, not counting its quota
 * @returns undefined when the namespace has reached that maximum
 */
export async function limitPut(
  db: Db,
  namespaceId: number,
  limit: JobLimit,
  countMax: number,
): Promise<StoredLimit | undefined> {
  const { name } = limit;
  const isCounted = (limit.count ?? limit.rate) !== undefined;
  const rows = await db.query<LimitRow>(sql`
    with changed as (${noteLimitChange(
      namespaceId,
      sql`not exists (select from baton.job_limit
                       where namespace_id = ${namespaceId} and name = ${name}
                         and definition::text = ${definitionOf(limit)}
                         and (count is not null or rate is not null) = ${isCounted})`,
    )}
    )
    insert into baton.job_limit (namespace_id, name, count, rate, definition)
    select ${namespaceId}, ${name}, ${limit.count ?? null}::integer, ${rateText(limit)}::json, ${definitionOf(limit)}::json
     where ${name === RUNNING_QUOTA}
        or (select count(*) from baton.job_limit where namespace_id = ${namespaceId} and name not in (${name}, ${RUNNING_QUOTA})) < ${countMax}
    on conflict (namespace_id, name) do update
       set count = excluded.count, rate = excluded.rate, definition = excluded.definition, of_task = null, updated_at = baton.clock()
    returning ${columns}`);
  return rows.map(toLimit)[0];
}

/** Creates or replaces limits that tasks declare. @param limits with distinct names @returns the ids of those that changed */
export async function taskLimitPut(
  db: Db,
  namespaceId: number,
  limits: readonly (JobLimit & { readonly task: string })[],
): Promise<readonly number[]> {
  const rows = await db.query<{ id: number }>(sql`
    with wanted as (
      select * from unnest(
        ${limits.map(({ name }) => name)}::text[],
        ${limits.map(({ count }) => count ?? null)}::integer[],
        ${limits.map(rateText)}::json[],
        ${limits.map(definitionOf)}::json[],
        ${limits.map(({ task }) => task)}::text[]
      ) as wanted(name, count, rate, definition, task)
    ),
    written as (
      insert into baton.job_limit (namespace_id, name, count, rate, definition, of_task)
      select ${namespaceId}, name, count, rate, definition, task from wanted order by name
      on conflict (namespace_id, name) do update
         set count = excluded.count, rate = excluded.rate, definition = excluded.definition, of_task = excluded.of_task, updated_at = baton.clock()
       where job_limit.count is distinct from excluded.count or job_limit.rate::text is distinct from excluded.rate::text
          or job_limit.definition::text <> excluded.definition::text or job_limit.of_task is distinct from excluded.of_task
      returning id
    ),
    changed as (${noteLimitChange(namespaceId, sql`exists (select from written)`)}
    )
    select id from written`);
  return rows.map(({ id }) => id);
}

/** Renames a limit and the pauses of its keys. Keys and tickets refer to its id, which stays. @returns that id */
export async function limitRename(
  db: Db,
  namespaceId: number,
  { from, to }: Renamed,
): Promise<number | undefined> {
  const rows = await db.query<{ id: number }>(sql`
    with paused as (
      update baton.pause set name = ${to}::text || substr(name, length(${from}::text) + 1)
       where namespace_id = ${namespaceId} and kind = 'key' and split_part(name, '=', 1) = ${from}
    )
    update baton.job_limit set name = ${to}, updated_at = baton.clock() where namespace_id = ${namespaceId} and name = ${from} returning id`);
  return rows[0]?.id;
}

/** Deletes a limit and the pauses of its keys. @returns its id, if it existed */
export async function limitDelete(
  db: Db,
  namespaceId: number,
  name: string,
): Promise<number | undefined> {
  const rows = await db.query<{ id: number }>(sql`
    with gone as (
      delete from baton.job_limit where namespace_id = ${namespaceId} and name = ${name} returning id, name
    ),
    resumed as (
      delete from baton.pause
       where namespace_id = ${namespaceId} and kind = 'key'
         and split_part(name, '=', 1) in (select name from gone)
    )
    select id from gone`);
  return rows[0]?.id;
}

/** Keys shown of each limit. */
const KEYS_SHOWN_MAX = 10;

/**
 * The keys of each limit that are blocked, and those that use the most permits.
 *
 * A key is shown as blocked only by a dead job that comes first in it. While the job of a run may pass that dead job, the key is in use,
 * and is not shown as blocked.
 */
export function limitUse(
  db: Db,
  namespaceId: number,
): Promise<readonly (JobLimitView["keys"][number] & { readonly limitId: number })[]> {
  return db.query(sql`
    select job_limit.id as "limitId", substr(used.key, strpos(used.key, ':') + 1) as key, least(used.in_use, ${INTEGER_MAX}) as "inUse", used.job_id as "blockedBy",
           (select count(*) from (select from baton.job where waits_for in (used.key, '~' || used.key) limit ${COUNT_MAX}) as job) as "waitingCount"
      from baton.job_limit
     cross join lateral (
            (select key, 0 as in_use, job_id
               from baton.job_turn
              where is_dead and key >= job_limit.id || ':' and key < job_limit.id || ';' and job_id = ${firstOf(sql`job_turn.key`)}
              order by key
              limit ${KEYS_SHOWN_MAX})
              union all
            (select key, in_use, null
               from baton.limit_key
              where limit_id = job_limit.id and in_use > 0
              order by in_use desc, key
              limit ${KEYS_SHOWN_MAX})
           ) as used
     where job_limit.namespace_id = ${namespaceId}
     order by job_limit.id, used.job_id, used.in_use desc, used.key`);
}

/** Reads the limits with these ids, together with the database's clock, which windowed rates need. Deleted limits are missing. */
export async function limitGet(db: Db, ids: readonly number[]): Promise<readonly ClockedLimit[]> {
  const rows = await db.query<LimitRow & { readonly clock_ms: number }>(
    sql`
    select ${columns}, date_part('epoch', baton.clock()) * 1000 as clock_ms
      from baton.job_limit
     where id = any(${integerArray(ids)}::integer[])`,
    "limit_get",
  );
  return rows.map((row) => ({ ...toLimit(row), clockMs: row.clock_ms }));
}

export interface ClockedLimit extends StoredLimit {
  /** The database's clock when it was read, in milliseconds since 1970. */
  readonly clockMs: number;
}
