/** Statements about calendars. */
import { sql, type Db, type Statement } from "../../db/sql.ts";
import { isActiveSchedule } from "../../engine/pauses/store/pause.ts";
import type { Calendar } from "../domain/rule.ts";
import { hasPeriods } from "./columns.ts";

/** Calendars of a namespace, by name. */
export async function calendarList(
  db: Db,
  namespaceId: number,
  names?: readonly string[],
): Promise<readonly Calendar[]> {
  const rows = await db.query<{ definition: Calendar }>(
    sql`
    select definition
      from baton.calendar
     where namespace_id = ${namespaceId}
       and (${names ?? null}::text[] is null or name = any(${names ?? null}::text[]))
     order by name`,
  );
  return rows.map((row) => row.definition);
}

export async function calendarPut(tx: Db, namespaceId: number, calendar: Calendar): Promise<void> {
  await tx.query(sql`
    insert into baton.calendar (namespace_id, name, definition)
    values (${namespaceId}, ${calendar.name}, ${JSON.stringify(calendar)})
    on conflict (namespace_id, name) do update set definition = excluded.definition, updated_at = baton.clock()`);
}

/** Past rules that name the calendar keep a copy of it, for backfills. @returns the calendar's name when there was one */
export function calendarDelete(
  tx: Db,
  namespaceId: number,
  name: string,
): Promise<readonly { readonly name: string }[]> {
  return tx.query(sql`
    with gone as (
      delete from baton.calendar where namespace_id = ${namespaceId} and name = ${name} returning name, definition
    ),
    copied as (
      update baton.schedule_past_rule
         set deleted_calendars = array_append(deleted_calendars, gone.definition)
        from gone
       where schedule_id in (select id from baton.schedule where namespace_id = ${namespaceId})
         and ${namesCalendar(name)}
         and not exists (select from unnest(deleted_calendars) as kept (calendar) where kept.calendar ->> 'name' = gone.name)
    )
    select name from gone`);
}

function namesCalendar(name: string): Statement {
  return sql`(rule::jsonb->'calendars'->'leaveOut' ? ${name} or rule::jsonb->'calendars'->'keep' ? ${name})`;
}

/** Schedules whose rules name a calendar, in the order of their ids. */
export function scheduleOfCalendar(
  db: Db,
  namespaceId: number,
  name: string,
): Promise<
  readonly {
    readonly id: string;
    readonly name: string;
    readonly isActive: boolean;
    readonly hasPeriods: boolean;
    readonly catchesUp: boolean;
  }[]
> {
  return db.query(sql`
    select id, name, ${isActiveSchedule} as "isActive", ${hasPeriods} as "hasPeriods",
           policy->>'catchUp' is not distinct from 'all' as "catchesUp"
      from baton.schedule
     where namespace_id = ${namespaceId}
       and ${namesCalendar(name)}
     order by id`);
}
