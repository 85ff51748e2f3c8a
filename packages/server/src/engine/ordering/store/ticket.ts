/**
 * Statements about tickets, the rows of `baton.job_turn`, which keep the jobs of an ordered key in sequence.
 *
 * A job has one ticket in each of its ordered keys, from its insert until its end, or for as long as it blocks as a dead job. It can be
 * leased only while its ticket is the first in every one of these keys. All tickets of a job have the same position, so jobs with several
 * keys never wait for each other in a cycle.
 *
 * Inserts do not lock the key. So job A can start, and a concurrent submit can then commit job B with a lower position. While A runs, B
 * cannot get the limit's only permit. If A's attempt fails, A's tickets move to the front. Otherwise B would run between two attempts of A,
 * although the first may already have had an effect.
 */
import { STEP_NUMBERS } from "../../../base/limits.ts";
import { textArray, uuidArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import type { JobState } from "../../jobs/domain/job.ts";
import { ticketsBatchedWith } from "./batched-ticket.ts";
import { firstTickets } from "./ticket-floor.ts";
import { rangesOf, type LaneRange, type PlacedJob } from "../../jobs/domain/position-ranges.ts";
import { insertJobEvents } from "../../jobs/store/event.ts";

/** Subtracting this from a position moves the ticket to the front: the position becomes negative, and moved tickets keep their order. */
const FRONT = sql`(1::bigint << 61)`;
/** For an outer row named `job`. Positions are microseconds since 1970, so jobs that are older than the limit can be sorted in by age. */
const createdPosition = sql`(extract(epoch from job.created_at) * 1000000)::bigint`;

/** For an outer row named `job`: whether it has a ticket. The `case` only saves the lookup for jobs without limits. */
export const hasTicket = sql`case when job.permits is null then false else exists (select from baton.job_turn where job_id = job.id offset 0) end`;

/**
 * An expression for the id of the only job that may start in a key: the job with the first ticket.
 *
 * If that job is dead and a run may pass it, this is the first job of that run or its descendants in the key. Without such a job, it is the
 * dead job's id, so nothing starts.
 *
 * @param floor see {@link firstTickets}
 */
export function firstOf(key: Statement, floor?: Statement): Statement {
  return sql`(
    select case when first.is_dead then coalesce(baton.turn_passer(first.key, first.passed_by), first.job_id) else first.job_id end
      from ${firstTickets(key, sql`1`, floor)} as first)`;
}

/** `block` or `skip`; null if the key's limit is deleted or not ordered. */
export function whenDeadOf(key: Statement): Statement {
  return sql`(select coalesce(definition->>'whenDead', 'block') from baton.job_limit
               where job_limit.id = split_part(${key}, ':', 1)::integer and definition->>'ordered' = 'true')`;
}

/**
 * Gives jobs a ticket in each of their current ordered keys, and deletes their tickets in other keys.
 *
 * A job that already has a ticket keeps that position in all its keys. So a redriven job is still ahead of the jobs that it has blocked.
 *
 * @param jobIds in their order, inserted or locked by this transaction
 * @param placement for jobs without a ticket. `last`: behind all jobs of their keys, even if the clock was set back. `created`: by the time
 *   of their creation
 */
export async function ticketTake(
  tx: Db,
  jobIds: readonly string[],
  placement: "last" | "created",
): Promise<void> {
  const now = sql`(extract(epoch from baton.clock()) * 1000000)::bigint`;
  // Only a position after the present matters. The bound keeps the search from reading the dead tickets of an empty key.
  const last = sql`(select max(position) from baton.job_turn where job_turn.key = line.key and position > ${now})`;
  const position =
    placement === "created"
      ? sql`created`
      : sql`n + (select greatest(${now}, max(${last})) from (select distinct key from wanted) as line)`;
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
    `turn_take_${placement}`,
  );
}

/**
 * Gives each new job that repeats a dead job of its run the position of that job, and deletes the dead job's tickets.
 *
 * A repair creates a new job for a dead step. With a new ticket, that job would run after the jobs that have waited for the dead one. But a
 * job that only resembles the dead one must not free the key. So both must have the same run and ordered keys, and do the same work. A
 * retry keeps the idempotency key. A rerun or restart changes that key, so there the task, step and input must be the same, unless the
 * rerun has replaced that step's input.
 *
 * @returns the keys of these tickets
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

/**
 * For an outer row named `job`: the columns by which {@link ticketInherit} recognises the same work. `effect_key` is the job's idempotency
 * key. `keys` are its ordered keys.
 */
const WORK = sql`
  id, run_id, step % ${STEP_NUMBERS}::integer as step, branch, input, coalesce(options->>'effectKey', id::text) as effect_key,
  (select task from baton.lane where lane.id = job.lane_id) as task,
  array(select key from baton.job_turn where job_id = job.id order by key) as keys`;

export interface TicketEnd {
  readonly jobId: string;
  /** The job's final state. Absent: only an attempt has ended, and the job will run again. */
  readonly state?: JobState | undefined;
}

/**
 * Updates the tickets of jobs whose attempts or lives this transaction has ended.
 *
 * A job that will run again keeps its tickets. A dead job keeps them as dead tickets, unless the limit has `whenDead: "skip"`. All other
 * tickets are deleted.
 *
 * A ticket moves to the front only once (`position > 0`). Repeated subtractions would overflow the bigint after a few attempts, and the end
 * of the attempt could not be recorded.
 *
 * @param hasRun whether these are the ends of attempts. The tickets that stay then move to the front; the file's header says why
 * @returns the keys of the deleted tickets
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

/**
 * Deletes the tickets of a dead job, and their saved copies in inactive limits. Retention may have deleted the job, so the namespace of a
 * ticket is checked through its limit.
 *
 * @returns the keys of the deleted tickets
 */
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

/** Deletes the tickets of dead jobs whose limit was deleted, is no longer ordered, or has changed to `whenDead: "skip"`. */
export async function ticketUnblock(db: Db): Promise<void> {
  await db.query(
    sql`delete from baton.job_turn where is_dead and ${whenDeadOf(sql`key`)} is distinct from 'block'`,
    "turn_unblock",
  );
}

/** Deletes the tickets of deleted limits. @returns how many of at most `limit` */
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
 * Queues the first job of each key, if it is parked behind a ticket of that key, and the jobs that can share its batch. In a key that is no
 * longer ordered, it queues up to `most` of the parked jobs.
 *
 * It skips locked jobs, so it is safe to call under the locks of keys. Waking grants nothing: the lease checks the order again.
 *
 * @returns the lanes of these jobs
 */
export async function ticketWake(
  db: Db,
  keys: readonly string[],
  most: number,
): Promise<readonly LaneRange[]> {
  const rows = await db.query<PlacedJob>(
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
      returning job.id, job.lane_id, job.attempt, job.priority, job.queue_position
    ),
    told as (${insertJobEvents(sql`moved`, "queued")}
    )
    select lane_id, priority, queue_position from moved`,
    "turn_wake",
  );
  return rangesOf(rows);
}
