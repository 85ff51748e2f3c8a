/**
 * Statements about the tickets of dead jobs, which block their ordered keys. The quarantined delivery of an app event can have such a
 * ticket too, for a job that does not exist yet: see app-events/store/held-turn.ts.
 *
 * If the dead job is a step, its run must be able to react, for example with a compensation under the same key. So the ticket records which
 * run has the failure (`holder_id`, `holder_step`), and which run's jobs may pass the dead job (`passed_by`). All other jobs wait until the
 * ticket is deleted. workflows/limits/transactions/dead-tickets.ts decides when each of these happens.
 *
 * The end of the file has the statements that show blocking jobs to operators.
 */
import { STEP_NUMBERS } from "../../../base/limits.ts";
import { integerArray, uuidArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import type { Blocker } from "../domain/blocker.ts";
import { FOUND_MAX, type RiskQuery } from "../../risks/domain/risk-list.ts";
import { repairCountOf } from "../../jobs/store/repair-count.ts";
import { errorMember } from "../../jobs/store/error-fingerprint.ts";
import {
  isAsked,
  isAskedTask,
  isAskedWork,
  namespaceName,
  type RiskRow,
} from "../../risks/store/risk.ts";
import { firstOf, whenDeadOf } from "./ticket.ts";

interface RunStep {
  readonly runId: string;
  readonly step: number;
}

/**
 * A condition on a row of `job_turn`. To end a deadlock, another run was allowed to pass this dead job, and that run still has a job under
 * the ordered key. If the permission were withdrawn before that job starts, the deadlock would return. If it were withdrawn later, a job of
 * the holder could run between two attempts of that job, because the key's permit keeps other jobs out only during an attempt.
 *
 * `baton.turn_passer(key, run)` is the id of the first job of that run or its descendants in the key, or null. It can also be a job that
 * has passed and died, hence `not other.is_dead`.
 */
const isBorrowed = sql`
  case when is_lent then exists (select from baton.job_turn as other
                                  where other.job_id = baton.turn_passer(job_turn.key, job_turn.passed_by) and not other.is_dead)
       else false end`;

/** Failures that a run has handled, so that their tickets can be deleted. */
export interface Handled {
  readonly runId: string;
  /** A `holder_step`. Absent: all steps of the run. */
  readonly step?: number;
  /** Leaves the tickets of steps with `keyOnFailure: "keep"` alone. */
  readonly sparesKept?: boolean;
}

/** The `holder_step` of a ticket whose step has `keyOnFailure`. No step has such a number. */
export const DECLARED_STEPS = { release: -1, keep: -2 } as const;

/**
 * Makes each run the holder of the tickets of its own dead jobs, and of the tickets whose holders are its failed `children`. A ticket that
 * a child has marked with `keep` stays so, unless the parent's step declares otherwise. The `exists` in `found` is only an optimisation.
 *
 * A ticket also keeps its `keyOnFailure` mark when the same run adopts it again, which happens at each further failure in the run. If the
 * step's number replaced the mark, a `keep` key would be freed once the function has moved on, and a `release` key could stay blocked.
 *
 * @param declared the steps that have just failed and have `keyOnFailure`
 * @returns the runs that have become holders
 */
export async function deadTicketAdopt(
  tx: Db,
  runIds: readonly string[],
  children: readonly (RunStep & { readonly childId: string })[],
  declared: readonly (RunStep & { readonly keyOnFailure: keyof typeof DECLARED_STEPS })[],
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
    ),
    declared(run_id, step, mark) as (
      select * from unnest(${uuidArray(declared.map(({ runId }) => runId))}::uuid[],
                           ${integerArray(declared.map(({ step }) => step))}::integer[],
                           ${integerArray(declared.map(({ keyOnFailure }) => DECLARED_STEPS[keyOnFailure]))}::integer[])
    )
    update baton.job_turn
       set holder_id = found.run_id,
           holder_step = coalesce(
             (select min(mark) from declared where declared.run_id = found.run_id and declared.step = found.step),
             case when holder_id = found.run_id and holder_step < 0
                    or holder_id is not null and holder_step = ${DECLARED_STEPS.keep}::integer then holder_step end,
             found.step % ${STEP_NUMBERS}::integer)
      from found
     where job_id = any(array(select id from found)) and job_id = found.id and is_dead
    returning holder_id`,
    "dead_turn_adopt",
  );
  return new Set(rows.map((row) => row.holder_id));
}

/**
 * Lets the jobs of these runs pass the dead tickets that the runs are holders of, and deletes the tickets of handled failures.
 *
 * It deletes saved copies of such tickets too, or they would block the key again when an inactive limit returns. A lent ticket stays with
 * the run that is using it, see {@link isBorrowed}.
 *
 * @param handled the failures that these runs have handled
 * @returns the keys of all these tickets, including the deleted ones
 */
export async function deadTicketRelease(
  tx: Db,
  runIds: readonly string[],
  handled: readonly Handled[],
): Promise<readonly string[]> {
  const isHandled = (step: Statement): Statement => sql`
    exists (select from handled
             where run_id = holder_id and coalesce(step = ${step}, true)
               and not (spares_kept and ${step} is not distinct from ${DECLARED_STEPS.keep}::integer))`;
  const isOfTheseRuns = sql`holder_id = any(${uuidArray(runIds)}::uuid[]) and is_dead`;
  const rows = await tx.query<{ readonly key: string }>(sql`
    with handled(run_id, step, spares_kept) as (
      select * from unnest(${handled.map(({ runId }) => runId)}::uuid[], ${handled.map(({ step }) => step ?? null)}::integer[],
                           ${handled.map(({ sparesKept }) => sparesKept === true)}::boolean[])
    ),
    gone as (
      delete from baton.job_turn
       where ${isOfTheseRuns} and ${isHandled(sql`holder_step`)}
      returning job_id
    ),
    saved as (
      delete from baton.inactive_limit_state
       where holder_id = any(${uuidArray(runIds)}::uuid[])
         and ${isHandled(sql`(state->>'holder_step')::integer`)}
    ),
    passed as (
      update baton.job_turn set passed_by = holder_id, is_lent = false
       where ${isOfTheseRuns} and passed_by is distinct from holder_id and not ${isBorrowed} and job_id not in (select job_id from gone)
    )
    select distinct key from baton.job_turn where ${isOfTheseRuns}`);
  return rows.map(({ key }) => key);
}

/** The most waits that one sweep for deadlocks reads. */
const WAITS_MAX = 1_000;

/**
 * A subquery for an outer row of `job_turn` that is named `turn`. It selects the jobs of runs that wait under the same ordered key, as
 * `job_id`. Each job appears once for its own run and once for each ancestor of that run, as `run_id`.
 */
const jobsBehind = sql`
  with recursive above as (
    select job.id as job_id, job.run_id
      from baton.job_turn as later
     cross join lateral (select id, run_id from baton.job where id = later.job_id offset 0) as job
     where later.key = turn.key and not later.is_dead and job.run_id is not null
     union all
    select above.job_id, run.parent_id
      from above
     cross join lateral (select parent_id from baton.run where id = above.run_id offset 0) as run
     where run.parent_id is not null
  )
  select job_id, run_id from above`;

/**
 * The edges of the graph in which deadlocks are searched. Each says that an unfinished run, which is the holder of a dead ticket, waits
 * behind the dead ticket of another such run. The waiting job can also belong to a descendant of the run.
 *
 * It leaves out a wait that can end by itself, because the job has a deadline (`start_by`, `finish_by`) or the run has a timer, as in a
 * race against a sleep. Passing a dead job breaks the order, so it is only the last resort.
 *
 * `passed_by = holder_id` selects the tickets whose holders have reacted to the failure, and that are not lent already. The count of
 * holders is only an optimisation: an edge needs two of them anyway.
 */
export function deadTicketWaits(db: Db): Promise<
  readonly {
    readonly runId: string;
    readonly holderId: string;
    /** The dead job. */
    readonly jobId: string;
    readonly key: string;
    readonly isKept: boolean;
  }[]
> {
  return db.query(sql`
    with held as materialized (
      select job_id, key, position, holder_id, holder_step, passed_by
        from baton.job_turn
       where holder_id is not null and is_dead and exists (select from baton.run where id = holder_id offset 0)
    )
    select distinct behind.run_id as "runId", turn.holder_id as "holderId", turn.job_id as "jobId", turn.key,
           turn.holder_step = ${DECLARED_STEPS.keep}::integer as "isKept"
      from (select * from held
             where passed_by = holder_id and (select count(distinct holder_id) from held) > 1
               and not exists (select from baton.job_turn as earlier where earlier.key = held.key and earlier.position < held.position)
            offset 0) as turn
     cross join lateral (${jobsBehind}) as behind
     cross join lateral (select run_id, waits_for, start_by, finish_by from baton.job where id = behind.job_id offset 0) as job
     where behind.run_id <> turn.holder_id and behind.run_id in (select holder_id from held)
       and job.waits_for is not null and job.start_by is null and job.finish_by is null
       and not exists (select from baton.timer where timer.run_id in (behind.run_id, job.run_id) and what <> 'run_timeout' offset 0)
     order by 1, 3, 4
     limit ${WAITS_MAX}`);
}

/**
 * Lends a dead ticket to another run, whose jobs may then pass it. It does nothing while a job that has passed the ticket is running,
 * because the right to start would move away from that job in the middle of its attempt. If the attempt then failed, the other run's job
 * would run before its retry.
 *
 * @param tx has locked the key
 * @returns whether the ticket was lent
 */
export async function deadTicketLend(
  tx: Db,
  { runId, jobId, key }: { readonly runId: string; readonly jobId: string; readonly key: string },
): Promise<boolean> {
  const rows = await tx.query(sql`
    update baton.job_turn
       set passed_by = ${runId}, is_lent = true
     where job_id = ${jobId} and key = ${key} and is_dead
       and not exists (select from baton.job
                        where id = baton.turn_passer(job_turn.key, job_turn.passed_by) and state = 'running')
    returning key`);
  return rows.length > 0;
}

/** Returns lent tickets to their holders, once the borrowing run has no job left in the key. @returns the keys of these tickets */
export async function deadTicketReclaim(db: Db): Promise<readonly string[]> {
  const rows = await db.query<{ readonly key: string }>(sql`
    update baton.job_turn
       set passed_by = holder_id, is_lent = false
     where holder_id is not null and is_lent and not ${isBorrowed}
    returning key`);
  return rows.map(({ key }) => key);
}

/** Selects `run_id`: the runs whose repair would free a key. A deletion keeps them. */
export const blockingRuns = sql`
  select coalesce(holder_id, (select run_id from baton.job_dead where id = job_id)) as run_id from baton.job_turn where is_dead`;

/** An expression for the first job of an ordered key, as a `Blocker` in JSON. It is null if the outer row named `job` is that job. */
export function blockerOf(key: Statement): Statement {
  return blockerJson(firstOf(key), sql`first.id <> job.id and ${whenDeadOf(key)} is not null`);
}

function blockerJson(id: Statement, condition: Statement): Statement {
  return sql`(
    select json_build_object(
             'jobId', first.id, 'state', coalesce(live.state, dead.state), 'errorCode', ${errorMember(sql`dead.error`, "code")},
             'task', (select task from baton.lane where id = coalesce(live.lane_id, dead.lane_id)),
             'runId', dead.holder_id, 'repairCount', ${repairCountOf(sql`dead.holder_id`)},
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

/** The most jobs that are counted behind all blocked keys together. */
const WAITING_COUNTED_MAX = 100_000;

/** The dead jobs that block a key, each with one of its keys. If the query names a job or run, there is a row for each key. */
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
