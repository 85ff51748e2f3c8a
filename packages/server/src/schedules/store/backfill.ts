/** Statements about the ranges of past ticks that are still to be run. */
import { isAmong, type Among, type DueItem } from "../../db/among.ts";
import { bigintArray, uuidArray } from "../../db/array-parameter.ts";
import { sql, type Db } from "../../db/sql.ts";
import type { TimeRange } from "../domain/rules-in-force.ts";
import { hasPeriods, instant, ms, ofSchedule } from "./columns.ts";

export interface BackfillRow {
  readonly id: string;
  readonly schedule_id: string;
  readonly from_ms: number;
  readonly to_ms: number;
}

export interface NewBackfill {
  readonly id: string;
  readonly scheduleId: string;
  readonly fromMs: number;
  /** Exclusive. */
  readonly toMs: number;
  /** The ticks of this backfill start one at a time, and only while no other tick of the schedule runs. */
  readonly isSerial: boolean;
}

export async function backfillInsert(
  tx: Db,
  { id, scheduleId, fromMs, toMs, isSerial }: NewBackfill,
): Promise<void> {
  await tx.query(sql`
    insert into baton.schedule_backfill (id, schedule_id, from_at, to_at, is_serial)
    values (${id}, ${scheduleId}, ${instant(sql`${fromMs}::bigint`)}, ${instant(sql`${toMs}::bigint`)}, ${isSerial})`);
}

/** Inserts backfills of one schedule whose ticks start side by side. */
export async function backfillInsertMany(
  tx: Db,
  scheduleId: string,
  ranges: readonly Pick<NewBackfill, "id" | "fromMs" | "toMs">[],
): Promise<void> {
  await tx.query(sql`
    insert into baton.schedule_backfill (id, schedule_id, from_at, to_at)
    select id, ${scheduleId}::uuid, ${instant(sql`from_ms`)}, ${instant(sql`to_ms`)}
      from unnest(${uuidArray(ranges.map(({ id }) => id))}::uuid[],
                  ${bigintArray(ranges.map(({ fromMs }) => fromMs))}::bigint[],
                  ${bigintArray(ranges.map(({ toMs }) => toMs))}::bigint[]) as given(id, from_ms, to_ms)`);
}

/**
 * The times around a range whose ticks have started, or belong to another backfill. One statement reads all three tables, because a
 * running backfill moves its ticks from one to the next.
 */
export function backfillStarted(
  db: Db,
  scheduleId: string,
  { fromMs, toMs }: TimeRange,
): Promise<readonly TimeRange[]> {
  const isOwn = sql`schedule_id = ${scheduleId}::uuid and cause <> 'run_now'
    and nominal_at >= ${instant(sql`${fromMs}::bigint`)} and nominal_at < ${instant(sql`${toMs}::bigint`)}`;
  return db.query(sql`
    select ${ms(sql`nominal_at`)} as "fromMs", ${ms(sql`nominal_at`)} + 1 as "toMs"
      from (select nominal_at from baton.tick where outcome = 'fired' and ${isOwn}
            union
            select nominal_at from baton.pending_tick where ${isOwn}) as started
    union all
    select ${ms(sql`from_at`)}, ${ms(sql`to_at`)} from baton.schedule_backfill where schedule_id = ${scheduleId}::uuid`);
}

/**
 * The times around a range whose ticks the history lists as skipped. It leaves out those that an edit has skipped if the schedule has
 * periods, because the period of the next tick has taken them in.
 */
export function backfillSkipped(
  db: Db,
  scheduleId: string,
  { fromMs, toMs }: TimeRange,
): Promise<readonly TimeRange[]> {
  return db.query(sql`
    select ${ms(sql`nominal_at`)} as "fromMs", ${ms(sql`last_nominal_at`)} + 1 as "toMs"
      from baton.tick
     where schedule_id = ${scheduleId}::uuid and outcome = 'skipped' and cause <> 'run_now'
       and last_nominal_at >= ${instant(sql`${fromMs}::bigint`)} and nominal_at < ${instant(sql`${toMs}::bigint`)}
       and (reason <> 'edited' or not (select ${hasPeriods} from baton.schedule where id = ${scheduleId}::uuid))`);
}

export interface DueBackfill extends DueItem {
  readonly schedule_id: string;
  readonly is_serial: boolean;
}

/** The backfills that can start a tick, the oldest first. Of a schedule's serial ones, only that with the earliest ticks can. */
export function backfillNext(db: Db, limit: number, among: Among): Promise<readonly DueBackfill[]> {
  return db.query(
    sql`
    select id, ${ofSchedule}, 0 as due_in_ms, schedule_id, is_serial
      from baton.schedule_backfill as backfill
     where ${isAmong(sql`id`, among)}
       and (not is_serial
            or exists (select from baton.schedule_due as due
                         join baton.schedule on schedule.id = due.schedule_id
                        where due.schedule_id = backfill.schedule_id and due.activity is null and schedule.paused_at is null)
               and not exists (select from baton.schedule_backfill as earlier
                                where earlier.schedule_id = backfill.schedule_id and earlier.is_serial and earlier.from_at < backfill.from_at))
     order by id
     limit ${limit}`,
    "backfill_next",
  );
}

/** Locks a backfill, unless another server works on it. */
export function backfillLock(tx: Db, id: string): Promise<readonly BackfillRow[]> {
  return tx.query<BackfillRow>(
    sql`
    select id, schedule_id, ${ms(sql`from_at`)} as from_ms, ${ms(sql`to_at`)} as to_ms
      from baton.schedule_backfill
     where id = ${id}
       for update skip locked`,
    "backfill_lock",
  );
}

/** Notes how far a locked backfill has come. @param fromMs where it goes on; undefined when it is done */
export async function backfillAdvance(
  tx: Db,
  id: string,
  fromMs: number | undefined,
): Promise<void> {
  await tx.query(
    fromMs === undefined
      ? sql`delete from baton.schedule_backfill where id = ${id}`
      : sql`update baton.schedule_backfill set from_at = ${instant(sql`${fromMs}::bigint`)} where id = ${id}`,
  );
}
