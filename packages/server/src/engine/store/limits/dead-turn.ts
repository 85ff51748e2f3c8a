/** Statements about the turns of dead jobs, which block their keys. */
import { STEP_NUMBERS } from "../../../base/limits.ts";
import { integerArray, uuidArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import type { Blocker } from "../../domain/orders/blocker.ts";
import { FOUND_MAX, type RiskQuery } from "../../domain/risk-list.ts";
import { expiryOf } from "../event.ts";
import { errorMember } from "../jobs/error-fingerprint.ts";
import { isAsked, isAskedTask, isAskedWork, namespaceName, type RiskRow } from "../risk.ts";
import { firstOf, whenDeadOf } from "./turn.ts";

interface RunStep {
  readonly runId: string;
  readonly step: number;
}

/** Makes runs the holders of the turns of their dead jobs, and of those that these children held. @returns the runs that got any */
export async function deadTurnAdopt(
  tx: Db,
  runIds: readonly string[],
  children: readonly (RunStep & { readonly childId: string })[],
): Promise<ReadonlySet<string>> {
  const rows = await tx.query<{ readonly holder_id: string }>(
    sql`
    with found as materialized (
      select id, run_id, step
        from baton.job_dead
       where run_id = any(${uuidArray(runIds)}::uuid[]) and exists (select from baton.job_turn where is_dead)
       union all
      select turn.job_id, child.run_id, child.step
        from unnest(${uuidArray(children.map(({ childId }) => childId))}::uuid[],
                    ${uuidArray(children.map(({ runId }) => runId))}::uuid[],
                    ${integerArray(children.map(({ step }) => step))}::integer[]) as child(id, run_id, step)
       cross join lateral (select job_id from baton.job_turn where holder_id = child.id offset 0) as turn
    )
    update baton.job_turn
       set holder_id = found.run_id, holder_step = found.step % ${STEP_NUMBERS}::integer
      from found
     where job_id = any(array(select id from found)) and job_id = found.id and is_dead
    returning holder_id`,
    "dead_turn_adopt",
  );
  return new Set(rows.map((row) => row.holder_id));
}

/**
 * Lets the jobs of runs pass the turns that these hold, and ends the turns of failures that are handled.
 *
 * @param handled of these runs; without a step, all of its run
 * @returns the keys of all these turns
 */
export async function deadTurnPass(
  tx: Db,
  runIds: readonly string[],
  handled: readonly { readonly runId: string; readonly step?: number }[],
): Promise<readonly string[]> {
  const isHeld = sql`holder_id = any(${uuidArray(runIds)}::uuid[]) and is_dead`;
  const rows = await tx.query<{ readonly key: string }>(sql`
    with handled(run_id, step) as (
      select * from unnest(${handled.map(({ runId }) => runId)}::uuid[], ${handled.map(({ step }) => step ?? null)}::integer[])
    ),
    gone as (
      delete from baton.job_turn
       where ${isHeld} and exists (select from handled where run_id = holder_id and coalesce(step = holder_step, true))
      returning job_id
    ),
    saved as (
      delete from baton.inactive_limit_state
       where holder_id = any(${uuidArray(runIds)}::uuid[])
         and exists (select from handled where run_id = holder_id and coalesce(step = (state->>'holder_step')::integer, true))
    ),
    passed as (
      update baton.job_turn set passed_by = holder_id
       where ${isHeld} and passed_by is distinct from holder_id and job_id not in (select job_id from gone)
    )
    select distinct key from baton.job_turn where ${isHeld}`);
  return rows.map(({ key }) => key);
}

/** Moves dead jobs that block to today's partition before theirs is dropped, so they can still run. @returns how many of at most `limit` */
export async function blockerRenew(db: Db, daysKept: number, limit: number): Promise<number> {
  const isOld = sql`finished_at < ${expiryOf(daysKept)}`;
  const rows = await db.query(sql`
    update baton.job_dead set finished_at = baton.clock()
     where ${isOld} and id = any(array(
             select id from baton.job_dead
              where ${isOld} and id = any(array(select job_id from baton.job_turn where is_dead))
              limit ${limit}))
    returning id`);
  return rows.length;
}

/** Selects `run_id`: the runs whose repair would free a key. */
export const blockingRuns = sql`
  select coalesce(holder_id, (select run_id from baton.job_dead where id = job_id)) as run_id from baton.job_turn where is_dead`;

/** The first job of a key as a `Blocker` in JSON, if the row called `job` is behind it. */
export function blockerOf(key: Statement): Statement {
  return blockerJson(firstOf(key), sql`first.id <> job.id and ${whenDeadOf(key)} is not null`);
}

function blockerJson(id: Statement, condition: Statement): Statement {
  return sql`(
    select json_build_object(
             'jobId', first.id, 'state', coalesce(live.state, dead.state), 'errorCode', ${errorMember(sql`dead.error`, "code")},
             'task', (select task from baton.lane where id = coalesce(live.lane_id, dead.lane_id)),
             'runId', dead.holder_id,
             'runState', coalesce((select 'running' from baton.run where id = dead.holder_id),
                                  (select outcome::text from baton.run_finished where id = dead.holder_id limit 1)),
             'event', case when coalesce(live.state, dead.state) is null then (
               select json_build_object('name', event.name, 'id', event.id)
                 from baton.app_event as event
                where event.number = (select event_number from baton.app_delivery
                                       where state = 'quarantined' and job_id = first.id limit 1)) end)
      from (select ${id} as id offset 0) as first
      left join lateral (select state, lane_id from baton.job where id = first.id offset 0) as live on true
      left join lateral (
             select state, lane_id, error, coalesce((select holder_id from baton.job_turn where job_id = first.id limit 1), run_id) as holder_id
               from baton.job_dead where id = first.id offset 0) as dead on true
     where ${condition})`;
}

/** Behind all blocked keys together. */
const WAITING_COUNTED_MAX = 100_000;

/** The dead jobs that block, each with one of its keys. Those of one job or run come with all. */
export function blockedKeys(
  db: Db,
  query: RiskQuery,
): Promise<
  readonly (RiskRow<"limit" | "key"> & {
    readonly blocker: Blocker;
    readonly blockedCount: number;
  })[]
> {
  const ofJob = (column: Statement): Statement =>
    sql`(select ${column} from baton.job_dead where id = turn.job_id limit 1)`;
  return db.query(sql`
    with blocking as materialized (
      select distinct on (${query.workId === undefined ? sql`job_id` : sql`job_id, key`}) job_id, key, namespace_id, name
        from (select job_id, key, namespace_id, name
                from baton.job_turn as turn
                join baton.job_limit on job_limit.id = split_part(key, ':', 1)::integer
               where is_dead and ${isAsked(query)}
                 and ${isAskedTask(query, ofJob(sql`(select task from baton.lane where lane.id = lane_id)`))}
                 and (${isAskedWork(query, sql`job_id`)} or ${isAskedWork(query, sql`holder_id`)}
                      or job_id in (select id from baton.job_dead where ${isAskedWork(query, sql`run_id`)}))
               limit ${FOUND_MAX}) as dead
       order by job_id, key
    )
    select ${namespaceName}, name as limit, substr(key, strpos(key, ':') + 1) as key, ${ofJob(sql`finished_at`)} as since,
           ${blockerJson(sql`turn.job_id`, sql`true`)} as blocker,
           (select count(*) from (select from baton.job_turn as later
                                   where later.key = turn.key and not later.is_dead
                                   order by later.position
                                   limit (select ${WAITING_COUNTED_MAX}::integer / count(*) from blocking)) as later) as "blockedCount"
      from blocking as turn`);
}
