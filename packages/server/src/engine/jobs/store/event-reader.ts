/**
 * Statements for readers that follow all events: notifications, and the listeners of plugins. Each reader has a cursor, a row of
 * `baton.event_reader`, so another server can continue where one has stopped. A reader stays below the horizon, or it would skip the
 * events of transactions that commit late (ADR 7).
 *
 * One server at a time uses a cursor. A reader that works inside a transaction locks the row (`readerLock`, `readerAdvance`). A reader
 * that calls a plugin leases the row for a time (`readerClaim`, `readerMove`, `readerRelease`).
 */
import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";

/** How far a reader has come. */
export interface ReaderRow {
  readonly sequence: number;
  /** The horizon: no running transaction can still write an event at or below this position. */
  readonly horizon: number;
  readonly seconds_since: number;
}

const columns = sql`sequence, baton.event_horizon() - 1 as horizon,
           abs(date_part('epoch', baton.clock() - read_at))::integer as seconds_since`;

/** Where a reader is, without a lock. */
export function readerGet(db: Db, name: string): Promise<readonly ReaderRow[]> {
  return db.query<ReaderRow>(
    sql`select ${columns} from baton.event_reader where name = ${name}`,
    "reader_get",
  );
}

/** Locks a reader's cursor. @returns no row while another server has it locked */
export function readerLock(tx: Db, name: string): Promise<readonly ReaderRow[]> {
  return tx.query<ReaderRow>(
    sql`select ${columns} from baton.event_reader where name = ${name} for no key update skip locked`,
    "reader_lock",
  );
}

/** Notes how far a locked reader has come. */
export async function readerAdvance(tx: Db, name: string, sequence: number): Promise<void> {
  await tx.query(
    sql`
    update baton.event_reader set sequence = ${sequence}::bigint, read_at = baton.clock() where name = ${name}`,
    "reader_advance",
  );
}

export interface EventPage {
  readonly afterSequence: number;
  /** The last position to read; see {@link ReaderRow.horizon}. */
  readonly upToSequence: number;
  readonly kinds: readonly string[];
  /** Successes in these lanes are read, whatever `kinds` are: jobs have died there, or a notification rule expects them to run. */
  readonly awaitedLaneIds: readonly number[];
  /** The number of rows. A page can have more: it never ends among the rows of one sequence, because the cursor would skip the rest. */
  readonly limit: number;
}

/** An event about jobs, runs or ticks. */
export interface AnyEventRow {
  readonly sequence: number;
  readonly at: Date;
  readonly kind: string;
  readonly job_ids: readonly string[] | null;
  readonly lane_ids: readonly number[] | null;
  readonly attempts: readonly number[] | null;
  readonly namespace_id: number | null;
  /** Tells rows of one sequence apart. */
  readonly number: number;
  readonly data: {
    readonly runIds?: readonly string[];
    readonly scheduleIds?: readonly string[];
    readonly workflows?: readonly string[];
    readonly workers?: readonly string[];
  } | null;
}

const eventColumns = sql`sequence, at, kind::text as kind, job_ids, lane_ids, attempts, namespace_id, data,
           row_number() over (partition by sequence order by at, job_ids::text, data::text) as number`;

/** Events by their kinds, in order. */
export function eventPage(tx: Db, page: EventPage): Promise<readonly AnyEventRow[]> {
  return tx.query<AnyEventRow>(
    sql`
    select ${eventColumns}
      from baton.event
     where sequence > ${page.afterSequence}::bigint
       and sequence <= ${page.upToSequence}::bigint
       and (kind = any(${page.kinds}::baton.event_kind[])
            or (kind = 'succeeded' and lane_ids && ${page.awaitedLaneIds}::integer[]))
     order by sequence
     fetch first (${page.limit}::integer) rows with ties`,
    "event_page",
  );
}

/** Events of all kinds, in order. */
export function eventPageAll(
  db: Db,
  page: Omit<EventPage, "kinds" | "awaitedLaneIds">,
): Promise<readonly AnyEventRow[]> {
  return db.query<AnyEventRow>(
    sql`
    select ${eventColumns}
      from baton.event
     where sequence > ${page.afterSequence}::bigint and sequence <= ${page.upToSequence}::bigint
     order by sequence
     fetch first (${page.limit}::integer) rows with ties`,
    "event_page_all",
  );
}

/** Makes a reader that begins with what happens from now on, if it is new. */
export async function readerCreate(db: Db, name: string): Promise<void> {
  await db.query(sql`
    insert into baton.event_reader (name, sequence) values (${name}, baton.event_horizon() - 1)
    on conflict do nothing`);
}

/** Takes or renews the lease on a reader's cursor. @returns no row while another server has the lease */
export function readerClaim(
  db: Db,
  name: string,
  holder: string,
  leaseMs: number,
): Promise<readonly ReaderRow[]> {
  return db.query<ReaderRow>(
    sql`
    update baton.event_reader
       set holder = ${holder}, held_until = baton.clock() + ${leaseMs}::integer * interval '1 ms'
     where name = ${name} and (holder is null or holder = ${holder} or held_until < baton.clock())
    returning ${columns}`,
    "reader_hold",
  );
}

/**
 * Moves a cursor, unless another server has taken over its lease. Otherwise a server whose plugin was slow could move the cursor back behind
 * its successor's progress, and the listener would get those events again.
 */
export async function readerMove(
  db: Db,
  name: string,
  holder: string,
  sequence: number,
): Promise<void> {
  await db.query(
    sql`
    update baton.event_reader set sequence = ${sequence}::bigint, read_at = baton.clock()
     where name = ${name} and holder = ${holder}`,
    "reader_move",
  );
}

/**
 * For how many days events must be kept, so that every listener gets those that it has not seen. `held_until` is the end of the cursor's
 * latest lease. Readers that lock their cursor never set it, so no events are kept for them. A listener that no server has run for a week
 * counts as turned off. Otherwise the cursor of a plugin that was removed would keep all later events forever.
 */
export async function readerUnsentDays(db: Db): Promise<number> {
  const [row] = await db.query<{ days: number | null }>(sql`
    select ceil(date_part('epoch', baton.clock() - min(unsent.at)) / 86400)::integer + 1 as days
      from baton.event_reader as reader
     cross join lateral (select at from baton.event where sequence > reader.sequence order by sequence limit 1) as unsent
     where reader.held_until > baton.clock() - interval '7 days'`);
  return row?.days ?? 0;
}

export interface PageEnd {
  /** The last position of the page. Null: no event waits. */
  readonly end_sequence: number | null;
  /** The age of the page's oldest event. */
  readonly age_ms: number | null;
  /** Events up to here were deleted. */
  readonly floor: number;
}

/** Ends a page after `rowsMax` rows, or with the row that reaches `jobsMax` jobs. @returns one row */
export function eventPageEnd(
  db: Db,
  range: { readonly afterSequence: number; readonly upToSequence: number },
  { rowsMax, jobsMax }: { readonly rowsMax: number; readonly jobsMax: number },
): Promise<readonly PageEnd[]> {
  return db.query<PageEnd>(
    sql`
    select max(sequence) as end_sequence, date_part('epoch', baton.clock() - min(at)) * 1000 as age_ms,
           (select sequence from baton.event_floor) as floor
      from (select sequence, at, sum(count) over (order by sequence rows unbounded preceding) - count as before
              from (select sequence, at, coalesce(cardinality(job_ids), 1) as count
                      from baton.event
                     where sequence > ${range.afterSequence}::bigint and sequence <= ${range.upToSequence}::bigint
                     order by sequence
                     limit ${rowsMax}) as first) as counted
     where before < ${jobsMax}::integer`,
    "event_page_end",
  );
}

/** Gives up the lease on a cursor, so that another server can take it at once. */
export async function readerRelease(db: Db, name: string, holder: string): Promise<void> {
  await db.query(
    sql`update baton.event_reader set holder = null where name = ${name} and holder = ${holder}`,
  );
}
