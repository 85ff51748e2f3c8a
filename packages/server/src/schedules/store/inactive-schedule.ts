/** Statements about schedules that have left the code, and about the ticks that they have missed. */
import { queryViews, sql, type Db, type Statement } from "../../db/sql.ts";
import { FOUND_MAX, type RiskQuery } from "../../engine/risks/domain/risk-list.ts";
import { isActiveSchedule } from "../../engine/pauses/store/pause.ts";
import { isAsked, namespaceName, type RiskRow } from "../../engine/risks/store/risk.ts";
import { GAP_DAYS, type Inactivity } from "../domain/inactivity.ts";
import { INACTIVE_DAYS } from "../../base/limits.ts";

const LISTED_MAX = 1_000;

const sinceOf: Statement = sql`to_timestamp((inactivity ->> 'sinceMs')::float8 / 1000)`;

/** Marks a locked schedule that is paused. Without a version, any code that returns can write it. */
export async function scheduleDeactivate(
  tx: Db,
  id: string,
  inactivity: Inactivity,
): Promise<void> {
  await tx.query(sql`
    update baton.schedule
       set revision = revision + 1, inactive_revision = revision + 1, inactivity = ${JSON.stringify(inactivity)}, source_version = null
     where id = ${id}`);
}

/** Removes the inactive mark of a locked schedule. The schedule's pause stays. */
export async function scheduleActivate(tx: Db, id: string, version: string): Promise<void> {
  await tx.query(sql`
    update baton.schedule
       set revision = revision + 1, inactive_revision = null, inactivity = null, source_version = ${version}
     where id = ${id}`);
}

export function scheduleListInactive(
  db: Db,
  namespaceId: number,
): Promise<readonly { readonly name: string; readonly task: string; readonly since: Date }[]> {
  return queryViews(
    db,
    sql`
    select name, target -> 'job' ->> 'task' as task, ${sinceOf} as since
      from baton.schedule
     where namespace_id = ${namespaceId} and not ${isActiveSchedule}
     order by name
     limit ${LISTED_MAX}`,
  );
}

/** Forgets schedules that have been inactive for too long, and old gaps. @returns how many schedules */
export async function scheduleInactivePrune(db: Db, limit: number): Promise<number> {
  // The revision of the locked row is the present one, so a schedule that has returned during this statement stays.
  const rows = await db.query(sql`
    with gaps as (delete from baton.schedule_gap where listed_at < baton.clock() - ${GAP_DAYS}::integer * interval '24 hours'),
    expired as (
      select id
        from baton.schedule
        join baton.schedule_due as due on due.schedule_id = id and due.revision = inactive_revision
       where not ${isActiveSchedule} and ${sinceOf} < baton.clock() - ${INACTIVE_DAYS}::integer * interval '24 hours'
       limit ${limit}
         for no key update of due skip locked
    )
    delete from baton.schedule where id in (select id from expired) returning 1`);
  return rows.length;
}

/** A range of ticks that an operator can replay. */
export interface Gap {
  readonly fromMs: number;
  /** Exclusive. */
  readonly toMs: number;
  readonly tickCount: number;
  readonly replacement: string | null;
}

const gapColumns: Statement = sql`from_ms as "fromMs", to_ms as "toMs", tick_count as "tickCount", replacement`;

export async function gapInsert(tx: Db, scheduleId: string, gaps: readonly Gap[]): Promise<void> {
  if (gaps.length === 0) return;
  await tx.query(sql`
    insert into baton.schedule_gap (schedule_id, from_ms, to_ms, tick_count, replacement)
    select ${scheduleId}, *
      from json_to_recordset(${JSON.stringify(gaps)}::json) as given("fromMs" bigint, "toMs" bigint, "tickCount" bigint, replacement text)`);
}

/** Deletes the gaps of a locked schedule that overlap a range. @returns them */
export function gapTake(
  tx: Db,
  scheduleId: string,
  fromMs: number,
  toMs: number,
): Promise<readonly Gap[]> {
  return tx.query(sql`
    delete from baton.schedule_gap
     where schedule_id = ${scheduleId} and from_ms < ${toMs}::bigint and to_ms > ${fromMs}::bigint
    returning ${gapColumns}`);
}

/** Lists the gaps of active schedules only, because an inactive schedule cannot be replayed. */
export function gapsListed(
  db: Db,
  query: RiskQuery,
): Promise<readonly (RiskRow<"schedule"> & Gap)[]> {
  return db.query(sql`
    select ${namespaceName}, name as schedule, listed_at as since, ${gapColumns}
      from baton.schedule_gap
      join baton.schedule on id = schedule_id
     where ${isActiveSchedule} and ${isAsked(query)}
     order by from_ms
     limit ${FOUND_MAX}`);
}
