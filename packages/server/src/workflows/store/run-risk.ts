/** Statements that find the runs which cannot go on by themselves. */
import { sql, type Db } from "../../db/sql.ts";
import { FOUND_MAX, type RiskQuery } from "../../engine/domain/risk-list.ts";
import { isAsked, isAskedWork, namespaceName, type RiskRow } from "../../engine/store/risk.ts";

/** Bounds of the search for deadlocks. */
const WAITS_READ_MAX = 100_000;
const CYCLE_RUNS_MAX = 10;

/** Runs that reach themselves through asks and joins. The row of a cancelled step stays for a while, but its run no longer names it. */
export function runsDeadlocked(db: Db, query: RiskQuery): Promise<readonly RiskRow<"runId">[]> {
  return db.query(sql`
  with recursive old as materialized (
    select id, run_id, target_id, namespace_id, created_at
      from baton.run_outgoing
     where target_id is not null and created_at < (select baton.clock() - interval '1 minute') and ${isAsked(query)}
       -- Most runs that are explained wait for no other.
       and exists (select from baton.run_outgoing where target_id is not null and ${isAskedWork(query, sql`run_id`)})
     limit ${WAITS_READ_MAX}
  ),
  wait as materialized (
    select run_id, target_id, namespace_id, created_at
      from (select id, run_id, target_id, namespace_id, created_at from old
             where (run_id in (select target_id from old) and target_id in (select run_id from old)) is true
             limit ${FOUND_MAX}) as linked
     where (select strpos(run.state::text, linked.id::text) > 0 from baton.run where run.id = linked.run_id)
  ),
  reached as (
    select run_id, target_id, 1 as length from wait
     union
    select reached.run_id, wait.target_id, length + 1
      from reached
      join wait on wait.run_id = reached.target_id
     where length < ${CYCLE_RUNS_MAX}
  )
  select ${namespaceName}, run_id as "runId", max(created_at) as since
    from wait
   where run_id in (select run_id from reached where run_id = target_id) and ${isAskedWork(query, sql`run_id`)}
   group by namespace_id, run_id`);
}

export function runsPausedByServer(
  db: Db,
  query: RiskQuery,
): Promise<readonly RiskRow<"runId" | "workflow" | "detail">[]> {
  return db.query(sql`
    select ${namespaceName}, id as "runId", workflow, paused_at as since, coalesce(pause_reason, '') as detail
      from baton.run
     where paused_at is not null and paused_by = 'baton' and ${isAsked(query)} and ${isAskedWork(query, sql`id`)}
     limit ${FOUND_MAX}`);
}
