/**
 * Statements about `baton.limit_key`, which has a row for each key: its permits in use, the times of its rate, and its pause.
 *
 * Only running jobs have permits. The count changes in the transaction that starts a job or ends its attempt, under the lock of the key. So
 * it is exact after any crash, and needs no repair.
 */
import { dueIn, isAmong, type Among, type DueItem } from "../../../db/among.ts";
import { isDue, isDueSoon } from "../../../db/due-index.ts";
import { bigintArray, integerArray, textArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import type { BreakerState } from "../domain/breaker.ts";
import { breakerOf } from "./breaker.ts";
import { isAnyReserved, keepersOf } from "./reservation.ts";
import { keyRows, updateKeys } from "./key-row.ts";
import { hasParkedFloor, lowestParked, raiseParkedFloor } from "./parked-floor.ts";
import {
  areFloorsNeeded,
  firstTickets,
  nextTicketFloor,
} from "../../ordering/store/ticket-floor.ts";
import { firstOf } from "../../ordering/store/ticket.ts";

/** A row of `baton.limit_key` as a lease reads it. `PermitKey` in domain/permits.ts explains the fields. */
export interface KeyRow {
  readonly key: string;
  readonly limit_id: number;
  readonly in_use: number;
  readonly first_id: string | null;
  readonly has_followers: boolean;
  readonly kept_by: readonly string[] | null;
  /** Whether jobs may be parked for the key. */
  readonly has_waiting: boolean;
  readonly has_parked_floor: boolean;
  readonly next_in_ms: number | null;
  readonly closed_for_ms: number | null;
  readonly is_held: boolean;
  readonly larger: number | null;
  readonly overtaken: number;
  readonly breaker: BreakerState | null;
}

/**
 * The class of the advisory locks of keys. The next four numbers are the classes for fair shares, caps, limits of runs and backlog scans.
 * The value is arbitrary, but no other two-number advisory lock may use these five.
 */
export const KEY_LOCK = 7_340_100;

/**
 * Locks keys until the transaction ends, so that only one transaction at a time changes their permits.
 *
 * These are advisory locks, not row locks. After waiting for a row lock, PostgreSQL evaluates the query again for each row that has
 * changed. With a thousand keys, that took ten times as long as the rest of the transaction.
 *
 * @param locks ascending, so that two transactions never deadlock
 */
export async function limitKeyLock(tx: Db, locks: readonly number[]): Promise<void> {
  await tx.query(
    sql`
    select pg_advisory_xact_lock(${KEY_LOCK}, lock) from unnest(${integerArray(locks)}::integer[]) as lock`,
    "limit_key_lock",
  );
}

/**
 * For an outer row named `limit_key`: whether jobs may be parked until their tickets in this key are first. Behind a snapshot, the index of
 * parked jobs has a dead entry for each earlier follower. So in a key with a floor, the number of tickets answers instead.
 *
 * @param ticketsMin the fewest tickets with which the key can have a follower that matters to the caller
 */
function hasFollowers(ticketsMin: Statement): Statement {
  const isParked = sql`exists (select from baton.job where job.waits_for = '~' || limit_key.key offset 0)`;
  const tickets = firstTickets(sql`limit_key.key`, ticketsMin, sql`limit_key.ticket_floor`);
  return sql`case when limit_key.ticket_floor is null then ${isParked} else (select count(*) = ${ticketsMin} from ${tickets} as first) end`;
}

/** Reads the state of keys. A key that has no row is missing from the result. */
export function limitKeyGet(tx: Db, keys: readonly string[]): Promise<readonly KeyRow[]> {
  return tx.query<KeyRow>(
    sql`
    select key, limit_id, in_use, has_waiting, is_held, larger, overtaken, ${breakerOf(sql`limit_key.key`)} as breaker,
           ${firstOf(sql`limit_key.key`, sql`limit_key.ticket_floor`)} as first_id, ${hasFollowers(sql`2`)} as has_followers,
           parked_floor_until is not null as has_parked_floor,
           case when ${isAnyReserved} then array(select job.id::text from ${keepersOf(sql`limit_key.key`)}) end as kept_by,
           date_part('epoch', next_at - baton.clock()) * 1000 as next_in_ms,
           date_part('epoch', closed_until - baton.clock()) * 1000 as closed_for_ms
      from ${keyRows(sql`${textArray(keys)}::text[]`)} as limit_key`,
    "limit_key_get",
  );
}

/** Makes the rows of keys that are used for the first time, unless their limit was deleted. */
export async function limitKeyCreate(tx: Db, keys: readonly string[]): Promise<void> {
  await tx.query(
    sql`
    insert into baton.limit_key (key, limit_id)
    select given.key, job_limit.id
      from unnest(${textArray(keys)}::text[]) as given(key)
      join baton.job_limit on job_limit.id = split_part(given.key, ':', 1)::integer
     order by given.key
    on conflict do nothing`,
    "limit_key_create",
  );
}

/** How the permits of a key change. */
export interface KeyChange {
  readonly key: string;
  /** Permits that are given back; negative: taken. */
  readonly freed: number;
  /** The most parked jobs of each lane to wake. */
  readonly wake: number;
}

/**
 * Changes the permits in use of keys that this transaction has locked. The end of an attempt uses {@link limitKeyFree} instead.
 *
 * @param blockedKeys the keys for which this transaction parks jobs, each with the lowest queue position among those jobs
 */
export async function limitKeyCount(
  tx: Db,
  counts: readonly Pick<KeyChange, "key" | "freed">[],
  blockedKeys: ReadonlyMap<string, number> = new Map(),
): Promise<void> {
  const changes = sql`
      select unnest(${textArray(counts.map(({ key }) => key))}::text[]) collate "C" as key,
             unnest(${integerArray(counts.map(({ freed }) => freed))}::integer[]) as freed,
             unnest(${integerArray(counts.map(({ key }) => Number(blockedKeys.has(key))))}::integer[]) = 1 as is_blocked,
             unnest(${bigintArray(counts.map(({ key }) => blockedKeys.get(key) ?? 0))}::bigint[]) as position`;
  const assignments = sql`
    in_use = greatest(0, limit_key.in_use - change.freed),
    has_waiting = limit_key.has_waiting or change.is_blocked,
    parked_floor = least(limit_key.parked_floor, case when change.is_blocked then change.position end)`;
  await tx.query(
    sql`with ${updateKeys({ changes, assignments })} select from updated limit 0`,
    "limit_key_count",
  );
}

/**
 * Gives permits back to keys that this transaction has locked. Behind an old snapshot, it also raises their floors.
 *
 * @returns the keys that may have jobs to wake: jobs that are parked for permits, or behind a ticket
 */
export function limitKeyFree(
  tx: Db,
  freed: ReadonlyMap<string, number>,
): Promise<
  readonly (Pick<KeyRow, "key" | "has_waiting" | "has_followers"> & {
    readonly has_count: boolean;
  })[]
> {
  const changes = sql`
      select unnest(${textArray([...freed.keys()])}::text[]) collate "C" as key,
             unnest(${integerArray([...freed.values()])}::integer[]) as freed`;
  const found = sql`
    ${hasFollowers(sql`1`)} as has_followers,
    case when ${areFloorsNeeded} then ${nextTicketFloor} end as ticket_floor,
    case when limit_key.has_waiting and ${areFloorsNeeded} then ${lowestParked} end as lowest_parked,`;
  const assignments = sql`
    in_use = greatest(0, limit_key.in_use - change.freed),
    ticket_floor = change.ticket_floor,
    ${raiseParkedFloor(sql`change.lowest_parked`)}`;
  return tx.query(
    sql`
    with ${updateKeys({ changes, found, assignments })}
    select key, has_waiting, has_followers,
           exists (select from baton.job_limit where id = split_part(key, ':', 1)::integer and count is not null) as has_count
      from updated
     where has_waiting or has_followers`,
    "limit_key_free",
  );
}

/** The new times of a key that has a rate or is closed. An undefined time stays as it is. */
export interface KeyTimes {
  readonly key: string;
  readonly nextInMs: number | undefined;
  readonly opensInMs: number | undefined;
  /** How many parked jobs of each lane are woken when the key opens. */
  readonly opensFor: number;
}

/** Writes the next planned starts and the opening times of keys that this transaction has locked. */
export async function limitKeyTime(tx: Db, times: readonly KeyTimes[]): Promise<void> {
  const assignments = sql`
    next_at = coalesce(baton.clock() + change.next_in_ms * interval '1 ms', next_at),
    opens_at = coalesce(baton.clock() + change.opens_in_ms * interval '1 ms', opens_at),
    opens_for = change.opens_for`;
  const changes = sql`
      select * from unnest(
               ${times.map(({ key }) => key)}::text[],
               ${times.map(({ nextInMs }) => nextInMs ?? null)}::float8[],
               ${times.map(({ opensInMs }) => opensInMs ?? null)}::float8[],
               ${times.map(({ opensFor }) => opensFor)}::integer[]
             ) as given(key, next_in_ms, opens_in_ms, opens_for)`;
  await tx.query(
    sql`with ${updateKeys({ changes, assignments })} select from updated limit 0`,
    "limit_key_time",
  );
}

/** Writes the next planned starts of keys that this transaction has locked, after attempts have reported their real use. */
export async function limitKeySettle(tx: Db, nextInMs: ReadonlyMap<string, number>): Promise<void> {
  const changes = sql`select * from unnest(${[...nextInMs.keys()]}::text[], ${[...nextInMs.values()]}::float8[]) as given(key, next_in_ms)`;
  const assignments = sql`next_at = baton.clock() + change.next_in_ms * interval '1 ms'`;
  await tx.query(
    sql`with ${updateKeys({ changes, assignments })} select from updated limit 0`,
    "limit_key_settle",
  );
}

/** Divides the time until the next planned start of each key of a limit. Keys that a lease has locked are skipped, or the two could deadlock. */
export async function limitKeyHasten(tx: Db, limitId: number, times: number): Promise<void> {
  await tx.query(sql`
    update baton.limit_key set next_at = baton.clock() + (next_at - baton.clock()) / ${times}::float8
     where key = any(array(select key from baton.limit_key
                            where limit_id = ${limitId} and next_at > baton.clock()
                              for update skip locked))`);
}

/** Notes that larger jobs wait for keys that this transaction has locked, and how many permits others took meanwhile. */
export async function limitKeyOvertake(
  tx: Db,
  keys: ReadonlyMap<
    string,
    { readonly larger?: number | undefined; readonly overtaken?: number | undefined }
  >,
): Promise<void> {
  const rows = [...keys.values()];
  await tx.query(
    sql`
    update baton.limit_key
       set larger = given.larger, overtaken = given.overtaken
      from unnest(
             ${[...keys.keys()]}::text[],
             ${rows.map(({ larger }) => larger ?? null)}::integer[],
             ${rows.map(({ overtaken = 0 }) => overtaken)}::integer[]
           ) as given(key, larger, overtaken)
     where limit_key.key = given.key`,
    "limit_key_overtake",
  );
}

/** Notes whether pauses keep the jobs of these keys, which this transaction has locked, from starting. */
export async function limitKeyPause(
  tx: Db,
  keys: readonly string[],
  isPaused: boolean,
): Promise<void> {
  await tx.query(
    sql`
    update baton.limit_key set is_held = ${isPaused} where key = any(${textArray(keys)}::text[])`,
    "limit_key_hold",
  );
}

/** Closes keys that this transaction has locked. A shorter delay never shortens an earlier, longer one. */
export async function limitKeyClose(
  tx: Db,
  keys: readonly string[],
  forMs: number,
  opensFor: number,
): Promise<void> {
  await tx.query(
    sql`
    update baton.limit_key
       set closed_until = greatest(closed_until, baton.clock() + ${forMs}::float8 * interval '1 ms'),
           opens_at = greatest(closed_until, baton.clock() + ${forMs}::float8 * interval '1 ms'),
           opens_for = ${opensFor}
     where key = any(${keys}::text[])`,
    "limit_key_close",
  );
}

/** Clears the opening times that have come. @returns these keys, each with how many jobs of a lane the caller must wake */
export function limitKeyOpen(
  tx: Db,
  limit: number,
  among: Among,
): Promise<readonly { readonly key: string; readonly wake: number }[]> {
  return tx.query(
    sql`
    with due as (
      select key
        from baton.limit_key
       where ${isDue(sql`opens_at`, among)} and ${isAmong(sql`key`, among)}
       order by opens_at
       limit ${limit}
         for update skip locked
    )
    update baton.limit_key
       set opens_at = null
     where key = any(array(select key from due))
    returning key, opens_for as wake`,
    "limit_key_open",
  );
}

/** The keys that open soon, the earliest first. */
export function limitKeyNextOpening(
  db: Db,
  limit: number,
  among: Among,
): Promise<readonly DueItem[]> {
  return db.query(
    sql`
    select key as id, ${dueIn(sql`opens_at`)},
           (select namespace_id from baton.job_limit where job_limit.id = limit_id) as namespace_id
      from baton.limit_key
     where ${isDueSoon(sql`opens_at`, among)} and ${isAmong(sql`key`, among)}
     order by opens_at
     limit ${limit}`,
    "limit_key_next_opening",
  );
}

/** Clears `has_waiting` of those keys for which no job is parked. The transaction must have locked them. */
export async function limitKeyClearWaiting(tx: Db, keys: readonly string[]): Promise<void> {
  // While the key has a floor, the flag stays. A search from the head would be slow, and one from the floor could overlook a job. The offset
  // keeps the search from becoming a join with all jobs that wait.
  const condition = sql`case when ${hasParkedFloor} then false else not exists (select from baton.job where job.waits_for = limit_key.key offset 0) end`;
  const changes = sql`select unnest(${textArray(keys)}::text[]) as key`;
  await tx.query(
    sql`with ${updateKeys({ changes, assignments: sql`has_waiting = false`, condition })} select from updated limit 0`,
    "limit_key_look",
  );
}

/**
 * For an outer row named `limit_key`: whether deleting it loses nothing. No job runs or is parked under the key, the key is neither paused
 * nor closed, and no wake-up is planned (`opens_at`). Deleting it earlier would lose its count, or end the pause.
 *
 * The rate's next planned start (`next_at`) must have passed, or the rate would be reset. The further period matters only for a windowed
 * rate: there, a `next_at` in the past still records how much of the current window is used.
 */
const isUnused = sql`limit_key.in_use = 0
       and not limit_key.is_held
       and limit_key.opens_at is null
       and coalesce(limit_key.closed_until <= baton.clock(), true)
       and not exists (select from baton.job where job.waits_for = limit_key.key)
       and exists (select from baton.job_limit as of
                    where of.id = limit_key.limit_id
                      -- Starts count until the end of their window.
                      and coalesce(limit_key.next_at <= baton.clock() - coalesce((of.rate->>'perMs')::float8, 0) * interval '1 ms', true))`;

/** Keys that no job uses, in their order. */
export async function unusedKeys(db: Db, after: string, limit: number): Promise<readonly string[]> {
  const rows = await db.query<{ readonly key: string }>(sql`
    select key from baton.limit_key where key > ${after} and ${isUnused} order by key limit ${limit}`);
  return rows.map(({ key }) => key);
}

/** Forgets those of these keys, which this transaction has locked, that are still unused. */
export async function unusedKeyDelete(tx: Db, keys: readonly string[]): Promise<void> {
  await tx.query(
    sql`delete from baton.limit_key where key = any(${textArray(keys)}::text[]) and ${isUnused}`,
  );
}
