/**
 * Finds the first tickets of a key without reading the dead tickets before them, which stay while a backup holds a snapshot.
 *
 * The key's row has a **floor**: the position at which the search begins. A ticket below the floor must never be overlooked, or its job would
 * be overtaken. But such a ticket can still be written: for a retry or a redrive, by a slow transaction, or after the clock was set back.
 *
 * So the database has a **mark**, a position that only rises, and that the leader keeps near the present. Each ticket records the mark when
 * it is written. A ticket whose position is below its recorded mark is **early**. Early tickets have an index of their own, which is searched
 * from its start.
 *
 * A mark is **settled** when all transactions have ended that may have recorded a lower mark. A floor never rises above the settled mark. So
 * any ticket that appears below the floor afterwards is early, and is found. dispatch/ticket-marks.ts raises and settles marks.
 *
 * Marks rise only behind an old snapshot. At other times, the next job of a key removes its floor, and searches begin at the first ticket.
 */
import type { Db } from "../../../db/db.ts";
import { NO_FLOOR } from "../../../db/dead-entries.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import { newestKeyRow } from "./newest-key-row.ts";

/** An expression for the settled mark. It is null until the first old snapshot. */
const settledMark = sql`(select max(mark) from baton.settled_ticket_mark)`;

const nowPosition = sql`(extract(epoch from baton.clock()) * 1000000)::bigint`;

/**
 * An expression for whether keys should keep floors: the leader has raised the mark in the last ten seconds, so it sees an old snapshot.
 * Either answer is correct at any time, and only changes how many dead entries a search reads.
 */
export const areFloorsNeeded = sql`(select pg_sequence_last_value('baton.ticket_mark') > ${nowPosition} - 10000000)`;

/**
 * A subquery with the first tickets of a key, in their order.
 *
 * @param floor the key's `ticket_floor`, if the caller has read the key's row already
 */
export function firstTickets(key: Statement, most: Statement, floor?: Statement): Statement {
  const columns = sql`turn.job_id, turn.key, turn.position, turn.is_dead, turn.passed_by`;
  if (floor === undefined)
    return sql`(select first.*
                  from (select (select ticket_floor from ${newestKeyRow(key)} as limit_key) as floor offset 0) as known
                 cross join lateral ${firstTickets(key, most, sql`known.floor`)} as first)`;
  return sql`(
    select * from (
      (select ${columns} from baton.job_turn as turn
        where turn.key = ${key} and turn.position >= coalesce(${floor}, ${NO_FLOOR}) order by turn.position, turn.job_id limit ${most})
      union all
      (select ${columns} from baton.job_turn as turn
        where ${floor} is not null and turn.key || '' = ${key} and turn.position < ${floor} and (turn.position >= turn.mark) is not true
        order by turn.position, turn.job_id limit ${most})) as either
     order by position, job_id limit ${most})`;
}

/** For an outer row named `limit_key`: the key's next floor. It stays null in a key that has never had a ticket, as an unordered key. */
export const nextTicketFloor = sql`
  (select coalesce((select least(position, settled.mark) from baton.job_turn
                     where job_turn.key = limit_key.key and position >= coalesce(limit_key.ticket_floor, 0) order by position, job_id limit 1),
                   case when limit_key.ticket_floor is not null then settled.mark end)
     from (select ${settledMark} as mark offset 0) as settled
    where settled.mark is not null)`;

/** Raises the mark to the present. The lock keeps two servers from lowering it. @returns the new mark */
export async function ticketMarkRaise(db: Db): Promise<string | undefined> {
  const [row] = await db.query<{ readonly mark: string }>(
    sql`
    select setval('baton.ticket_mark', greatest(pg_sequence_last_value('baton.ticket_mark') + 1, ${nowPosition}))::text as mark
      from pg_advisory_xact_lock(hashtext('baton.ticket_mark'))`,
    "ticket_mark_raise",
  );
  return row?.mark;
}

/** The open transactions that may have written tickets. A statement locks the table of tickets before it reads the mark. */
export async function ticketWriters(db: Db): Promise<ReadonlySet<string>> {
  const rows = await db.query<{ readonly id: string }>(
    sql`
    select virtualtransaction as id from pg_locks
     where database = (select oid from pg_database where datname = current_database())
       and relation = 'baton.job_turn'::regclass and mode = 'RowExclusiveLock'`,
    "ticket_writers",
  );
  return new Set(rows.map(({ id }) => id));
}

/** Lets floors rise up to a mark. It does nothing if that mark is no longer the latest, as after a failover that has lost it. */
export async function ticketMarkSettle(db: Db, mark: string): Promise<void> {
  await db.query(
    sql`
    with added as (
      insert into baton.settled_ticket_mark (mark)
      select ${mark}::bigint where pg_sequence_last_value('baton.ticket_mark') = ${mark}::bigint
      on conflict do nothing
      returning mark
    )
    delete from baton.settled_ticket_mark where mark = ${settledMark} and mark < (select mark from added)`,
    "ticket_mark_settle",
  );
}
