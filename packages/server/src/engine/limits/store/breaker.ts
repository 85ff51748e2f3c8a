/** Statements about `baton.breaker`, the state of the circuit breakers of jobs and steps. A healthy key has no row. */
import { textArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import { FOUND_MAX, type RiskQuery } from "../../risks/domain/risk-list.ts";
import { isAsked, namespaceName } from "../../risks/store/risk.ts";
import type { BreakerState, Suspect } from "../domain/breaker.ts";
import type { TrippedBreakerView } from "../domain/limit-view.ts";

/** The state of a key of jobs, or null. A limit that has lost its breaker ignores the state that is left. */
export function breakerOf(key: Statement): Statement {
  // The table is almost always empty, and PostgreSQL tests that once for all keys. The limit is read in the select list, so even beside a
  // failing key, a healthy one costs only one probe of an index.
  return sql`(select (select breaker.state from baton.job_limit
                       where id = split_part(breaker.key, ':', 1)::integer and definition->'breaker' is not null)
                from baton.breaker
               where (select exists (select from baton.breaker)) and breaker.key = ${key})`;
}

export async function breakerGet(
  tx: Db,
  namespaceId: number,
  keys: readonly string[],
): Promise<Map<string, BreakerState | undefined>> {
  const rows = await tx.query<{ readonly key: string; readonly state: BreakerState }>(
    sql`select key, state from baton.breaker where key = any(${textArray(keys)}::text[]) and namespace_id = ${namespaceId}`,
    "breaker_get",
  );
  return new Map(rows.map(({ key, state }) => [key, state]));
}

export interface BreakerRow {
  readonly key: string;
  readonly namespaceId: number;
  /** Undefined deletes the row. */
  readonly state: BreakerState | undefined;
}

/** Writes the states of distinct keys that this transaction has locked. */
export async function breakerPut(tx: Db, rows: readonly BreakerRow[]): Promise<void> {
  await tx.query(
    sql`
    with given as (
      select * from json_to_recordset(${JSON.stringify(rows)}::text::json) as given(key text, "namespaceId" integer, state jsonb)
    ),
    healthy as (
      delete from baton.breaker using given
       where given.state is null and breaker.key = given.key and breaker.namespace_id = given."namespaceId"
    )
    insert into baton.breaker (key, namespace_id, state)
    select key, "namespaceId", state from given where state is not null
        on conflict (key, namespace_id) do update set state = excluded.state, updated_at = baton.clock()`,
    "breaker_put",
  );
}

/** The tripped breakers. A key of steps is a JSON array of the limit's name and the value, and a key of jobs begins with its limit's id. */
const tripped = sql`(
  select breaker.namespace_id, breaker.key as id, breaker.state, is_of_steps,
         case when is_of_steps then breaker.key::json->>0 else job_limit.name end as limit_name,
         case when is_of_steps then coalesce(breaker.key::json->>1, '') else substr(breaker.key, strpos(breaker.key, ':') + 1) end as value
    from baton.breaker
   cross join lateral (select breaker.key like '[%' as is_of_steps) as kind
    left join baton.job_limit on job_limit.id::text = split_part(breaker.key, ':', 1)
   where breaker.state ? 'trip' and (is_of_steps or job_limit.definition->'breaker' is not null))`;

/** Lists tripped breakers, the oldest first. With `workId`, only those under which that job or run waits or probes. */
export async function breakerList(
  db: Db,
  query: RiskQuery,
): Promise<readonly (TrippedBreakerView & { readonly namespace: string })[]> {
  const { workId = null } = query;
  const rows = await db.query<
    Record<"namespace" | "limit_name" | "value", string> & {
      readonly is_of_steps: boolean;
      readonly state: Required<BreakerState>;
    }
  >(sql`
    select ${namespaceName}, limit_name, value, is_of_steps, state
      from ${tripped} as tripped
     where ${isAsked(query)}
       and (${workId}::uuid is null
            or id in (select json_object_keys(permits) from baton.job where job.id = ${workId} or job.run_id = ${workId}
                      union all
                      select unnest(keys) from baton.step_claim where run_id = ${workId})
            or state->'last'->>'workId' = ${workId}::uuid::text)
     order by state->'trip'->'atMs', id
     limit ${FOUND_MAX}`);
  return rows.map(({ state: { trip, last }, ...row }) => ({
    ...{ namespace: row.namespace, limit: row.limit_name, key: row.value },
    ...{ trippedAt: new Date(trip.atMs), nextProbeAt: new Date(trip.probeAtMs) },
    lastError: last.error,
    ...(row.is_of_steps ? { runId: last.workId } : { jobId: last.workId }),
  }));
}

export interface DeletedBreaker {
  readonly key: string;
  readonly state: BreakerState;
}

/** Forgets a tripped breaker. @returns the keys that had one. A limit of jobs and a limit of steps can have the same name */
export function breakerReset(
  tx: Db,
  namespaceId: number,
  limit: string,
  value: string,
): Promise<readonly (DeletedBreaker & { readonly is_of_steps: boolean })[]> {
  return tx.query(sql`
    delete from baton.breaker using ${tripped} as tripped
     where (breaker.key, breaker.namespace_id) = (tripped.id, tripped.namespace_id)
       and tripped.namespace_id = ${namespaceId} and limit_name = ${limit} and value = ${value}
    returning breaker.key, breaker.state, is_of_steps`);
}

/** Forgets the breakers of all keys of these limits of jobs. */
export function breakerDelete(
  tx: Db,
  limitIds: readonly number[],
): Promise<readonly DeletedBreaker[]> {
  return tx.query(sql`
    delete from baton.breaker
     where (key, namespace_id) in (
             select key, namespace_id from baton.breaker
              where split_part(key, ':', 1) = any(${textArray(limitIds.map(String))}::text[])
                for update skip locked)
    returning key, state`);
}

/** Ends the waits that these trips have imposed on their suspects. A job that is locked is being cancelled or promoted anyway. */
export async function suspectsRelease(tx: Db, ended: readonly BreakerState[]): Promise<void> {
  const suspects: readonly Suspect[] = ended.flatMap(({ trip }) => trip?.suspects ?? []);
  if (suspects.length === 0) return;
  await tx.query(sql`
    with waiting as (
      select job.id, to_timestamp(suspect."dueMs" / 1000) as due_at
        from json_to_recordset(${JSON.stringify(suspects)}::text::json) as suspect(id uuid, attempt integer, "dueMs" float8)
        join baton.job using (id, attempt)
       where job.state = 'scheduled'
         for update of job skip locked
    )
    update baton.job set run_at = least(run_at, greatest(baton.clock(), waiting.due_at)) from waiting where job.id = waiting.id`);
}

/** Deletes the states of keys in which no attempt has ended for a day. @returns how many */
export async function breakerPrune(db: Db, limit: number): Promise<number> {
  const rows = await db.query(sql`
    delete from baton.breaker
     where (key, namespace_id) in (
             select key, namespace_id from baton.breaker
              where updated_at < baton.clock() - interval '1 day'
              order by key, namespace_id
              limit ${limit}
                for update skip locked)
    returning namespace_id`);
  return rows.length;
}
