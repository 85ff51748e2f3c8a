/**
 * Statements about the event log, the daily partitions of history tables, and wake-ups between servers.
 *
 * An event's position (`sequence`) derives from its transaction's id, so an event can become visible after one with a higher position.
 * Readers therefore stop at the horizon, below the oldest running transaction (ADR 7).
 */
import type { Client } from "pg";

import { answerWithin } from "../../../db/connection-watch.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import type { JobState } from "../domain/job.ts";

/** One event: jobs that went to a state in one transaction. */
export interface EventRow {
  readonly sequence: number;
  readonly at: Date;
  readonly state: JobState;
  readonly job_ids: readonly string[];
  readonly lane_ids: readonly number[];
  readonly attempts: readonly number[];
}

/**
 * Writes the events of jobs that changed, one row for each state.
 *
 * @param changed a relation with `id`, `lane_id` and `attempt`
 * @param state of all of them; absent: the relation's column `state`
 */
export function insertJobEvents(changed: Statement, state?: JobState): Statement {
  const kind = state === undefined ? sql`state::text` : sql`${state}::text`;
  const groups = state === undefined ? sql`group by state` : sql``;
  return sql`
      insert into baton.event (sequence, kind, job_ids, lane_ids, attempts)
      select baton.event_sequence(${kind}::baton.event_kind), ${kind}::baton.event_kind,
             array_agg(id), array_agg(lane_id), array_agg(attempt)
        from ${changed}
       ${groups}
      having count(*) > 0`;
}

/** The horizon: no running transaction can still write an event at or below this position. */
export async function eventHorizon(db: Db): Promise<number> {
  const rows = await db.query<{ horizon: number }>(
    sql`select baton.event_horizon() - 1 as horizon`,
  );
  return rows[0]?.horizon ?? 0;
}

/** The latest position that is visible; 0 before the first event. */
export async function eventLatest(db: Db): Promise<number> {
  const rows = await db.query<{ sequence: number }>(
    sql`select sequence from baton.event order by sequence desc limit 1`,
  );
  return rows[0]?.sequence ?? 0;
}

/** The position up to which events may have been dropped; 0 while all are kept. */
export async function eventFloor(db: Db): Promise<number> {
  const rows = await db.query<{ sequence: number }>(sql`select sequence from baton.event_floor`);
  return rows[0]?.sequence ?? 0;
}

/**
 * Translates a position that a watcher saved before migration 0003 renumbered its event; returns any other unchanged. A position
 * that fits both numberings counts as new, which may repeat events but skips none.
 *
 * That migration gave each transaction 64 positions instead of 16. Untranslated, an old position points too far back, so its watcher would
 * get old events again, or `sequence_expired`. Translating a new position by mistake would skip events. So a position counts as old only
 * if its translation is among the renumbered events, and one of these holds:
 * - its remainder is 16 or more, which no job event has in the new numbering;
 * - no event has that position. This proves something only above the floor, because events below it were deleted.
 */
export async function eventPosition(db: Db, saved: number): Promise<number> {
  // Inside a batch, a watcher's position is one below that of its event.
  const rows = await db.query<{ renumbered: number }>(sql`
    select renumbered
      from baton.event_floor,
           (select ${saved}::bigint as saved) as given,
           lateral (select saved / 16 * 64 + saved % 16 as renumbered) as translated
     where renumbered <= renumbered_max
       and (saved % 64 >= 16
            or (saved > event_floor.sequence
                and not exists (select from baton.event where event.sequence in (saved, saved + 1))))`);
  return rows[0]?.renumbered ?? saved;
}

/**
 * Events of jobs after a position, in order. It stops at the horizon: a watcher whose cursor went beyond it would miss the events of
 * transactions that are still running.
 */
export function eventList(
  db: Db,
  afterSequence: number,
  limit: number,
): Promise<readonly EventRow[]> {
  return db.query<EventRow>(
    sql`
    select sequence, at, kind::text as state, job_ids, lane_ids, attempts
      from baton.event
     where sequence > ${afterSequence}::bigint
       and sequence < baton.event_horizon()
       and job_ids is not null
     order by sequence
     limit ${limit}`,
    "event_list",
  );
}

/** Makes the partitions of today and the next days. Each table has a transaction of its own, so that no lock waits for another table. */
export async function partitionEnsure(db: Db, daysAhead: number): Promise<void> {
  for (const table of PARTITIONED)
    await db.query(sql`select baton.partition_ensure(${daysAhead}, ${table})`);
}

export const PARTITIONED = [
  "job_ended",
  "job_dead",
  "attempt",
  "log_line",
  "event",
  "tick",
  "delivery",
  "audit",
  "run_finished",
  "run_step",
  "run_generation",
] as const;
export type Partitioned = (typeof PARTITIONED)[number];

/**
 * The instant before which rows are about to be dropped with their partitions. It includes one more day, because midnight can pass
 * between this statement and the drop.
 */
export function expiryOf(daysKept: number): Statement {
  return sql`(select date_trunc('day', baton.clock(), 'UTC') - make_interval(hours => 24 * ${Math.max(0, daysKept - 1)}::integer))`;
}

/** Drops partitions whose day ended more than `daysKept` days ago. @returns their names */
export async function partitionDrop(
  db: Db,
  table: Partitioned,
  daysKept: number,
): Promise<readonly string[]> {
  const rows = await db.query<{ name: string }>(sql`
    select baton.partition_drop(${table}, ${daysKept}) as name`);
  return rows.map((row) => row.name);
}

/** The start of the first day whose partition has not been dropped. */
export async function partitionsKeptSince(db: Db, table: Partitioned): Promise<Date> {
  const [row] = await db.query<{ day: Date | null }>(sql`
    select min(to_date(right(relation.relname, 8), 'YYYYMMDD'))::timestamp at time zone 'UTC' as day
      from pg_inherits
      join pg_class as relation on relation.oid = pg_inherits.inhrelid
     where pg_inherits.inhparent = ${`baton.${table}`}::regclass and relation.relname ~ '_[0-9]{8}$'`);
  return row?.day ?? new Date(0);
}

/** Wakes the other servers. @param payload at most 8,000 bytes, PostgreSQL's bound */
export async function notify(db: Db, payload: string): Promise<void> {
  await db.query(sql`select pg_notify('baton', ${payload})`);
}

/** A connection that leaves `listen` without an answer for this time is dead. */
const LISTEN_ANSWER_MS_MAX = 3_000;

/**
 * Makes a connection hear what {@link notify} sends. Changes nothing when it does already, which shows that it lives.
 *
 * @throws when there is no answer in time; the connection is closed then
 */
export async function listen(client: Client): Promise<void> {
  await answerWithin(client, LISTEN_ANSWER_MS_MAX, () => client.query("listen baton"));
}
