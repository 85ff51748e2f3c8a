/**
 * Statements about the permits of limits. They count running jobs alone, and change in the transaction that starts a job or ends its
 * attempt, behind the lock of their key. So they are exact after every crash.
 */
import { dueIn, isAmong, type Among, type DueItem } from "../../../db/among.ts";
import { integerArray, textArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import { isAnyReserved, keepersOf } from "./reservation.ts";
import { firstOf } from "../../ordering/store/ticket.ts";

export interface KeyRow {
  readonly key: string;
  readonly limit_id: number;
  readonly in_use: number;
  readonly first_id: string | null;
  readonly has_followers: boolean;
  readonly kept_by: readonly string[] | null;
  /** Whether jobs may wait for it. */
  readonly has_waiting: boolean;
  readonly next_in_ms: number | null;
  readonly closed_for_ms: number | null;
  readonly is_held: boolean;
  readonly larger: number | null;
  readonly overtaken: number;
}

/** Numbers of this kind's locks, and the next two: any that no other lock with two numbers has. */
export const KEY_LOCK = 7_340_100;

/**
 * Makes transactions that change permits take turns, until they end.
 *
 * Not by locks of the keys' rows: who waited for one must have its query checked again for each row that changed meanwhile, and with a
 * thousand keys that took ten times as long as all the rest.
 *
 * @param locks ascending, so that two transactions never wait for each other
 */
export async function limitKeyLock(tx: Db, locks: readonly number[]): Promise<void> {
  await tx.query(
    sql`
    select pg_advisory_xact_lock(${KEY_LOCK}, lock) from unnest(${integerArray(locks)}::integer[]) as lock`,
    "limit_key_lock",
  );
}

/** Whether jobs wait for their turns in a row called `limit_key`. */
const hasFollowers = sql`exists (select from baton.job where job.waits_for = '~' || limit_key.key offset 0)`;

/** Keys of which permits were used. */
export function limitKeyGet(tx: Db, keys: readonly string[]): Promise<readonly KeyRow[]> {
  return tx.query<KeyRow>(
    sql`
    select key, limit_id, in_use, has_waiting, is_held, larger, overtaken,
           ${firstOf(sql`limit_key.key`)} as first_id, ${hasFollowers} as has_followers,
           case when ${isAnyReserved} then array(select job.id::text from ${keepersOf(sql`limit_key.key`)}) end as kept_by,
           date_part('epoch', next_at - baton.clock()) * 1000 as next_in_ms,
           date_part('epoch', closed_until - baton.clock()) * 1000 as closed_for_ms
      from baton.limit_key
     where key = any(${textArray(keys)}::text[])`,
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
  /** Jobs of each lane that return to the line, at most. */
  readonly wake: number;
}

/**
 * Changes permits in use of keys that this transaction has locked.
 *
 * @param blockedKeys those that jobs wait for now
 * @returns those that jobs may wait for, or for their turns in them
 */
export function limitKeyCount(
  tx: Db,
  changes: readonly Pick<KeyChange, "key" | "freed">[],
  blockedKeys: ReadonlySet<string> = new Set(),
): Promise<readonly Pick<KeyRow, "key" | "has_waiting" | "has_followers">[]> {
  return tx.query(
    sql`
    with change as materialized (
      select unnest(${textArray(changes.map(({ key }) => key))}::text[]) collate "C" as key,
             unnest(${integerArray(changes.map(({ freed }) => freed))}::integer[]) as freed,
             unnest(${integerArray(changes.map(({ key }) => Number(blockedKeys.has(key))))}::integer[]) = 1 as is_blocked
    ),
    counted as (
      update baton.limit_key
         set in_use = greatest(0, limit_key.in_use - change.freed),
             has_waiting = limit_key.has_waiting or change.is_blocked
        from change
       where limit_key.key = any(array(select key from change))
         and limit_key.key = change.key
      returning limit_key.key, limit_key.has_waiting, change.freed >= 0 and ${hasFollowers} as has_followers
    )
    select * from counted where has_waiting or has_followers`,
    "limit_key_count",
  );
}

/** What changes of keys with rates, and of closed ones. */
export interface KeyTimes {
  readonly key: string;
  readonly nextInMs: number | undefined;
  readonly opensInMs: number | undefined;
  /** Jobs of each lane that return to the line then. */
  readonly opensFor: number;
}

/** Notes when jobs can start that wait for keys that this transaction has locked. */
export async function limitKeyTime(tx: Db, times: readonly KeyTimes[]): Promise<void> {
  await tx.query(
    sql`
    update baton.limit_key
       set next_at = coalesce(baton.clock() + given.next_in_ms * interval '1 ms', next_at),
           opens_at = coalesce(baton.clock() + given.opens_in_ms * interval '1 ms', opens_at),
           opens_for = given.opens_for
      from unnest(
             ${times.map(({ key }) => key)}::text[],
             ${times.map(({ nextInMs }) => nextInMs ?? null)}::float8[],
             ${times.map(({ opensInMs }) => opensInMs ?? null)}::float8[],
             ${times.map(({ opensFor }) => opensFor)}::integer[]
           ) as given(key, next_in_ms, opens_in_ms, opens_for)
     where limit_key.key = any(${times.map(({ key }) => key)}::text[])
       and limit_key.key = given.key`,
    "limit_key_time",
  );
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
  isHeld: boolean,
): Promise<void> {
  await tx.query(
    sql`
    update baton.limit_key set is_held = ${isHeld} where key = any(${textArray(keys)}::text[])`,
    "limit_key_hold",
  );
}

/** Lets no job start that needs one of these keys, which this transaction has locked. */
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

/** Keys whose time has come. @returns how many jobs of each lane return */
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
       where opens_at <= baton.clock() and ${isAmong(sql`key`, among)}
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

/** Closed keys, in the order in which they open. */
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
     where opens_at is not null and ${isAmong(sql`key`, among)}
     order by opens_at
     limit ${limit}`,
    "limit_key_next_opening",
  );
}

/** Notes of keys that this transaction has locked whether jobs wait for them. */
export async function limitKeyLook(tx: Db, keys: readonly string[]): Promise<void> {
  await tx.query(
    sql`
    update baton.limit_key
       set has_waiting = false
     where key = any(${textArray(keys)}::text[])
       -- The offset keeps this from becoming a join with all jobs that wait.
       and not exists (select from baton.job where job.waits_for = limit_key.key offset 0)`,
    "limit_key_look",
  );
}

/** A row called `limit_key` says nothing that a new one would not say: no job has the key, and its rate has rested. */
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
