/** Statements that find the runs which cannot go on by themselves. */
import { sql, type Db } from "../../../db/sql.ts";
import { FOUND_MAX, type RiskQuery } from "../../../engine/risks/domain/risk-list.ts";
import { errorText, isUnrepaired } from "../../../engine/jobs/store/error-fingerprint.ts";
import { isRunCopied } from "../../../engine/jobs/store/work-copy.ts";
import {
  dayAgo,
  incidentInsert,
  isAsked,
  isAskedWork,
  namespaceName,
  type RiskRow,
} from "../../../engine/risks/store/risk.ts";
import { isUndismissed } from "../../../engine/risks/store/dismissal.ts";

/** Bounds of the search for deadlocks. */
const WAITS_READ_MAX = 100_000;
const CYCLE_RUNS_MAX = 10;

/**
 * Finds runs that wait for each other in a cycle of asks and joins, each older than a minute.
 *
 * The outgoing row of a cancelled step stays until its next recheck. So a row counts only if the state of its run still contains the
 * row's id. Otherwise a cycle that a timeout has already broken would be reported.
 */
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

/** `isOlderForm`: a function has paused because `durable` cannot continue its history. */
export function runsPausedByServer(
  db: Db,
  query: RiskQuery,
): Promise<
  readonly (RiskRow<"runId" | "workflow" | "detail"> & { readonly isOlderForm: boolean })[]
> {
  // The state is searched as text, because PostgreSQL's JSON operators fail on a `\u0000` anywhere in it.
  return db.query(sql`
    select ${namespaceName}, id as "runId", workflow, paused_at as since, coalesce(pause_reason, '') as detail,
           strpos(state::text, '"needsOlderForm":true') > 0 as "isOlderForm"
      from baton.run
     where paused_at is not null and paused_by = 'baton' and ${isAsked(query)} and ${isAskedWork(query, sql`id`)}
     limit ${FOUND_MAX}`);
}

/**
 * Records an incident for each of these failed runs that has no dead job and no failed child; those are in the risk list already. Finding
 * such runs later would need an index on all finished runs. Send it after the statements that end the runs and their jobs, because it reads
 * their results. The caller leaves out the runs that failed because an approval was rejected.
 */
export async function runsFailedNote(tx: Db, ids: readonly string[]): Promise<void> {
  const rows = sql`
    select namespace_id, id::text
      from baton.run_finished as failed
     where id = any(${ids}::uuid[]) and finished_at > ${dayAgo}
       and not exists (select from baton.job_dead as job
                        where job.run_id = failed.id and job.finished_at > ${dayAgo} and ${isUnrepaired} offset 0)
       and not exists (select from baton.run_finished as child
                        where child.parent_id = failed.id and child.finished_at > ${dayAgo} and child.outcome = 'failed' offset 0)`;
  await tx.query(incidentInsert("runs_failed", rows));
}

/**
 * The runs that {@link runsFailedNote} has recorded, unless they were retried, copied, dismissed or deleted since.
 *
 * The hour around the incident lets PostgreSQL skip the other daily partitions of finished runs.
 */
export function runsFailed(
  db: Db,
  query: RiskQuery,
): Promise<readonly RiskRow<"runId" | "workflow" | "detail">[]> {
  return db.query(sql`
    select ${namespaceName}, subject as "runId", workflow, at as since, ${errorText(sql`error`)} as detail
      from (select namespace_id, subject, at from baton.incident
             where kind = 'runs_failed' and ${isAsked(query)} and ${isUndismissed(sql`incident`, sql`'runs_failed'`, sql`incident.subject`)}
             order by at desc
             limit ${FOUND_MAX}) as noted
     cross join lateral (
             select workflow, error from baton.run_finished
              where id = subject::uuid and finished_at between at - interval '1 hour' and at + interval '1 hour' and outcome = 'failed'
                and not ${isRunCopied(sql`run_finished.id`)}
              limit 1) as run`);
}
