/**
 * Statements about `baton.run_unresolved`, which lists the runs with unresolved steps. It changes in the same transaction as their
 * states. Retention and the risk list find such runs only through this table, so a run that is missing here would be dropped with its
 * effects unaccounted for.
 */
import { integerArray, uuidArray } from "../../../db/array-parameter.ts";
import { sql, type Db } from "../../../db/sql.ts";
import { FOUND_MAX, type RiskQuery } from "../../../engine/risks/domain/risk-list.ts";
import {
  isAsked,
  isAskedWork,
  namespaceName,
  type RiskRow,
} from "../../../engine/risks/store/risk.ts";
import type { RunNotices } from "../domain/unresolved.ts";

/**
 * Writes the counts of locked live runs, and an event for each count that rises.
 *
 * The join with `old` sees the counts from before this statement. The event causes notifications, so without the comparison an operator
 * would be alerted again whenever they undo or dismiss one of several unresolved steps.
 */
export async function unresolvedPut(tx: Db, counts: ReadonlyMap<string, number>): Promise<void> {
  await tx.query(sql`
    with new as (
      select id, count
        from unnest(${uuidArray([...counts.keys()])}::uuid[], ${integerArray([...counts.values()])}::integer[]) as new(id, count)
    ), resolved as (
      delete from baton.run_unresolved where run_id = any(array(select id from new where count = 0))
    ), put as (
      insert into baton.run_unresolved (run_id, step_count, namespace_id)
      select id, count, (select namespace_id from baton.run where run.id = new.id) from new where count > 0
      on conflict (run_id) do update set step_count = excluded.step_count
    )
    insert into baton.event (sequence, kind, namespace_id, subject, data)
    select baton.event_sequence('run_unresolved'), 'run_unresolved', run.namespace_id, 'runs',
           json_build_object('runIds', json_agg(run.id), 'workflows', json_agg(run.workflow))
      from new
      join baton.run on run.id = new.id
      left join baton.run_unresolved as old on old.run_id = new.id
     where new.count > coalesce(old.step_count, 0)
     group by run.namespace_id`);
}

/** Deletes the entries of runs that are gone. */
export async function unresolvedPrune(db: Db): Promise<void> {
  await db.query(sql`
    delete from baton.run_unresolved
     where not exists (select from baton.run where id = run_id)
       and not exists (select from baton.run_finished where id = run_id)`);
}

/** Counts the unresolved steps of all namespaces. @param most the maximum number of runs to read */
export async function unresolvedStepCount(db: Db, most: number): Promise<number> {
  const [row] = await db.query<{ readonly count: number }>(sql`
    select coalesce(sum(step_count), 0) as count from (select step_count from baton.run_unresolved limit ${most}) as run`);
  return row?.count ?? 0;
}

/** The states of these runs, live or finished, with their unresolved steps. */
export function unresolvedRead(
  db: Db,
  ids: readonly string[],
): Promise<readonly { readonly id: string; readonly state: RunNotices }[]> {
  return db.query(sql`
    select id, state from baton.run where id = any(${uuidArray(ids)}::uuid[])
    union all
    select id, state from baton.run_finished where id = any(${uuidArray(ids)}::uuid[])`);
}

/**
 * The runs with unresolved steps, the latest first, each with its count of such steps.
 *
 * The outer `isAsked`, on the run's own row, decides about the namespace. The inner one only saves lookups. It must let entries without a
 * namespace pass, which servers from before schema 0171 have written. Otherwise their runs would be missing from their namespace's risks.
 */
export function unresolvedRuns(
  db: Db,
  query: RiskQuery,
): Promise<readonly (RiskRow<"runId" | "workflow"> & { readonly count: number })[]> {
  return db.query(sql`
    select ${namespaceName}, run_id as "runId", workflow, step_count as count, coalesce(since, created_at) as since
      from (select run_id, step_count, since from baton.run_unresolved
             where (${isAsked(query)} or namespace_id is null) and ${isAskedWork(query, sql`run_id`)}
             order by since desc nulls last, run_id desc) as open
     cross join lateral (
             select namespace_id, workflow, created_at from baton.run where id = open.run_id
              union all
             select namespace_id, workflow, created_at from baton.run_finished where id = open.run_id
              limit 1) as run
     where ${isAsked(query)}
     limit ${FOUND_MAX}`);
}
