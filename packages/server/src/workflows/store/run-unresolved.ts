/** The index of the runs that have unresolved steps. It changes together with their states. */
import { integerArray, uuidArray } from "../../db/array-parameter.ts";
import { sql, type Db, type Statement } from "../../db/sql.ts";

/** By run, without those that have none. @param runs `state` is JSON text, which is parsed only if it can have any */
export function unresolvedCounts(
  runs: readonly { readonly id: string; readonly state: string }[],
): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const { id, state } of runs) {
    if (!state.includes('"unresolvedCount":')) continue;
    const count: unknown = Reflect.get(Object(JSON.parse(state)), "unresolvedCount");
    if (typeof count === "number" && count > 0) counts.set(id, count);
  }
  return counts;
}

/** Writes the counts of locked live runs, and an event for each count that rises. */
export async function unresolvedPut(tx: Db, counts: ReadonlyMap<string, number>): Promise<void> {
  await tx.query(sql`
    with new as (
      select id, count
        from unnest(${uuidArray([...counts.keys()])}::uuid[], ${integerArray([...counts.values()])}::integer[]) as new(id, count)
    ), put as (
      insert into baton.run_unresolved (run_id, step_count)
      select id, count from new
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

/** Deletes the entries of those runs that have no count. */
export function deleteResolved(
  runs: readonly { readonly id: string }[],
  counts: ReadonlyMap<string, number>,
): Statement {
  const ids = runs.map(({ id }) => id).filter((id) => !counts.has(id));
  return sql`delete from baton.run_unresolved where run_id = any(${uuidArray(ids)}::uuid[])`;
}

/** Deletes the entries of runs that are gone. */
export async function unresolvedPrune(db: Db): Promise<void> {
  await db.query(sql`
    delete from baton.run_unresolved
     where not exists (select from baton.run where id = run_id)
       and not exists (select from baton.run_finished where id = run_id)`);
}

/** Of the whole cluster. @param most runs counted */
export async function unresolvedStepCount(db: Db, most: number): Promise<number> {
  const [row] = await db.query<{ readonly count: number }>(sql`
    select coalesce(sum(step_count), 0) as count from (select step_count from baton.run_unresolved limit ${most}) as run`);
  return row?.count ?? 0;
}
