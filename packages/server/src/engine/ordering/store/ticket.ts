/**
 * The order of jobs under ordered limits. A job has a turn in each of its ordered keys, from its insert until its end, or for as long as
 * it blocks as a dead job. It can be leased only while all its turns are the first of their keys. All turns of a job have one position,
 * so jobs with several keys never wait for each other in a cycle.
 *
 * Inserts take no locks, so a concurrent one can commit a lower position after another job has started. The limit's one permit holds it
 * back during that attempt, and a job moves to the front when an attempt ends without success.
 */
import { STEP_NUMBERS } from "../../../base/limits.ts";
import { textArray, uuidArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import type { JobState } from "../../jobs/domain/job.ts";
import { ticketsBatchedWith } from "./batched-ticket.ts";
import { insertJobEvents } from "../../jobs/store/event.ts";

/** Subtracted from a position, it makes that negative. */
const FRONT = sql`(1::bigint << 61)`;
/** Of a row called `job`. Positions are microseconds, so that jobs from before a limit can be sorted in. */
const createdPosition = sql`(extract(epoch from job.created_at) * 1000000)::bigint`;

/** Of a row called `job`. */
export const hasTicket = sql`case when job.permits is null then false else exists (select from baton.job_turn where job_id = job.id offset 0) end`;

/** The id of the job whose turn it is. A run that goes on after its dead job has that job's turn. */
export function firstOf(key: Statement): Statement {
  return sql`(
    select case when first.is_dead then coalesce(baton.turn_passer(first.key, first.passed_by), first.job_id) else first.job_id end
      from baton.job_turn as first where first.key = ${key} order by first.position, first.job_id limit 1)`;
}

/** `block` or `skip`; null if the key's limit is deleted or not ordered. */
export function whenDeadOf(key: Statement): Statement {
  return sql`(select coalesce(definition->>'whenDead', 'block') from baton.job_limit
               where job_limit.id = split_part(${key}, ':', 1)::integer and definition->>'ordered' = 'true')`;
}

/**
 * Makes the turns of jobs those of their present keys. A job that has a position keeps it.
 *
 * @param jobIds in their order, inserted or locked by this transaction
 * @param place of the others: behind all jobs of their keys, even if the clock was set back; or by the time of their creation
 */
export async function ticketTake(
  tx: Db,
  jobIds: readonly string[],
  place: "last" | "created",
): Promise<void> {
  const position =
    place === "created"
      ? sql`created`
      : sql`n + (select greatest((extract(epoch from baton.clock()) * 1000000)::bigint,
                                 max((select max(position) from baton.job_turn where job_turn.key = line.key)))
                   from (select distinct key from wanted) as line)`;
  await tx.query(
    sql`
    with given as materialized (
      select job.*, given.n, (select min(position) from baton.job_turn where job_id = given.id) as kept
        from unnest(${uuidArray(jobIds)}::uuid[]) with ordinality as given(id, n)
       cross join lateral (select job.id, job.permits, ${createdPosition} as created from baton.job where job.id = given.id offset 0) as job
    ),
    wanted as materialized (
      select given.id, given.n, given.kept, given.created, taken.key collate "C" as key
        from given
       cross join lateral json_object_keys(given.permits) as taken(key)
       where ${whenDeadOf(sql`taken.key`)} is not null
    ),
    gone as (
      delete from baton.job_turn
       where job_id = any(array(select id from given where kept is not null))
         and (job_id, key) not in (select id, key from wanted)
    )
    insert into baton.job_turn (job_id, key, position)
    select id, key, coalesce(kept, ${position}) from wanted
    on conflict (job_id, key) do update set is_dead = false where job_turn.is_dead`,
    `turn_take_${place}`,
  );
}

/**
 * Gives new jobs the turns of the dead jobs of their runs that they repeat. A retry keeps the idempotency key. A rerun or restart changes
 * it, so there the task and input must be the same, unless the rerun has replaced that step's input.
 *
 * @returns the keys of these turns
 */
export async function ticketInherit(tx: Db, jobIds: readonly string[]): Promise<readonly string[]> {
  const rows = await tx.query<{ readonly key: string }>(
    sql`
    with pair as materialized (
      select distinct on (heir.id) heir.id as heir_id, dead.id as dead_id
        from unnest(${uuidArray(jobIds)}::uuid[]) as given(id)
       cross join lateral (select key from baton.job_turn where job_id = given.id limit 1) as own
       cross join lateral (select job_id from baton.job_turn where key = own.key and is_dead offset 0) as blocker
       cross join lateral (select ${WORK} from baton.job where id = given.id offset 0) as heir
       cross join lateral (select ${WORK}, finished_at from baton.job_dead as job where id = blocker.job_id offset 0) as dead
       where heir.run_id = dead.run_id and heir.keys = dead.keys
         and (heir.effect_key = dead.effect_key
              or (heir.task, heir.step, heir.branch) is not distinct from (dead.task, dead.step, dead.branch)
                 and exists (select from baton.run_command as command
                              where command.run_id = dead.run_id and command.at >= dead.finished_at
                                and command.kind in ('rerun', 'restarted')
                                and (heir.input::text = dead.input::text or command.step = dead.step and command.input is not null)))
       order by heir.id, dead.id
    ),
    gone as (
      delete from baton.job_turn where job_id = any(array(select dead_id from pair)) and is_dead
      returning key, position, (select heir_id from pair where dead_id = job_id order by heir_id limit 1) as heir_id
    )
    update baton.job_turn
       set position = gone.position
      from gone
     where job_turn.job_id = any(array(select heir_id from pair)) and job_turn.job_id = gone.heir_id and job_turn.key = gone.key
    returning job_turn.key`,
    "turn_inherit",
  );
  return rows.map(({ key }) => key);
}

/** What identifies the work of a row called `job`. */
const WORK = sql`
  id, run_id, step % ${STEP_NUMBERS}::integer as step, branch, input, coalesce(options->>'effectKey', id::text) as effect_key,
  (select task from baton.lane where lane.id = job.lane_id) as task,
  array(select key from baton.job_turn where job_id = job.id order by key) as keys`;

export interface TicketEnd {
  readonly jobId: string;
  /** Absent: it is tried again. */
  readonly state?: JobState | undefined;
}

/**
 * Ends the turns of jobs that this transaction has ended, except those that block.
 *
 * @param hasRun whether these are the ends of attempts
 * @returns their keys
 */
export async function ticketEnd(
  tx: Db,
  ends: readonly TicketEnd[],
  hasRun: boolean,
): Promise<readonly string[]> {
  const idsIn = (wanted: JobState | undefined): Statement =>
    sql`${uuidArray(ends.flatMap(({ jobId, state }) => (state === wanted ? jobId : [])))}::uuid[]`;
  const blocks = sql`(job_id = any(${idsIn("dead")}) and ${whenDeadOf(sql`key`)} = 'block') is true`;
  const stays = sql`(job_id = any(${idsIn(undefined)}) or ${blocks})`;
  const isGiven = sql`job_id = any(${uuidArray(ends.map(({ jobId }) => jobId))}::uuid[])`;
  const rows = await tx.query<{ readonly key: string }>(
    sql`
    with kept as (
      update baton.job_turn
         set is_dead = ${blocks}, holder_id = null, passed_by = null, is_lent = false,
             position = case when ${hasRun} and position > 0 then position - ${FRONT} else position end
       where ${isGiven} and ${stays}
    )
    delete from baton.job_turn where ${isGiven} and not ${stays} returning key`,
    "turn_end",
  );
  return rows.map(({ key }) => key);
}

/** Ends the turns of a dead job, which retention may have deleted. @returns their keys */
export async function ticketSkip(
  tx: Db,
  namespaceId: number,
  jobId: string,
): Promise<readonly string[]> {
  const rows = await tx.query<{ readonly key: string }>(sql`
    with saved as (delete from baton.inactive_limit_state
                    where job_id = ${jobId} and namespace_id = ${namespaceId} and exists (select from baton.job_dead where id = ${jobId}))
    delete from baton.job_turn
     where job_id = ${jobId} and is_dead
       and split_part(key, ':', 1)::integer in (select id from baton.job_limit where namespace_id = ${namespaceId})
    returning key`);
  return rows.map(({ key }) => key);
}

/** Ends the turns of dead jobs whose limits no longer let them block. */
export async function ticketUnblock(db: Db): Promise<void> {
  await db.query(
    sql`delete from baton.job_turn where is_dead and ${whenDeadOf(sql`key`)} is distinct from 'block'`,
    "turn_unblock",
  );
}

/** Forgets the turns of deleted limits. @returns how many of at most `limit` */
export async function ticketPrune(db: Db, limit: number): Promise<number> {
  const rows = await db.query(sql`
    delete from baton.job_turn
     where ctid = any(array(select ctid from baton.job_turn
                             where split_part(key, ':', 1)::integer not in (select id from baton.job_limit)
                             limit ${limit} for update skip locked))
    returning key`);
  return rows.length;
}

/**
 * Queues the first job of each key, if it waits for its turn, and those that can share its batch. Of a key that has no order any more, it queues any `most`.
 *
 * @returns the lanes of these jobs
 */
export async function ticketWake(
  db: Db,
  keys: readonly string[],
  most: number,
): Promise<readonly number[]> {
  const rows = await db.query<{ readonly lane_id: number }>(
    sql`
    with line as materialized (
      select given.key, '~' || given.key as awaited, case when ${whenDeadOf(sql`given.key`)} is not null then ${firstOf(sql`given.key`)} end as first_id
        from unnest(${textArray(keys)}::text[]) as given(key)
    ),
    next as materialized (
      select job.id
        from line
       -- "is true" keeps the planner from searching all jobs that wait for the key.
       cross join lateral (select id from baton.job where id = any(line.first_id || ${ticketsBatchedWith(sql`line.key`, sql`line.first_id`)})
                              and (waits_for = line.awaited) is true
                              for update skip locked) as job
       union all
      select job.id
        from line
       cross join lateral (select id from baton.job where line.first_id is null and waits_for = line.awaited
                            order by lane_id, - priority, queue_position limit ${most} for update skip locked) as job
    ),
    moved as (
      update baton.job
         set state = 'queued', is_in_line = true, waits_for = null
       where job.id = any(array(select id from next))
      returning job.id, job.lane_id, job.attempt
    ),
    told as (${insertJobEvents(sql`moved`, "queued")}
    )
    select distinct lane_id from moved`,
    "turn_wake",
  );
  return rows.map((row) => row.lane_id);
}
