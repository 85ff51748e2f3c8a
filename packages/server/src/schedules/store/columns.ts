/** Expressions that the statements about schedules and backfills share. */
import { sql, type Statement } from "../../db/sql.ts";

// These two convert between timestamps and milliseconds with floating-point numbers, because PostgreSQL's exact numbers take 1 µs for each
// value. All instants of schedules are whole milliseconds, which the conversion preserves.
export const ms = (column: Statement): Statement =>
  sql`(date_part('epoch', ${column}) * 1000)::bigint`;
export const instant = (column: Statement): Statement =>
  sql`to_timestamp(${column} / 1000.0::float8)`;

/** The name and the namespace of the schedule that a row names by `schedule_id`. */
export const ofSchedule = sql`(select name from baton.schedule where schedule.id = schedule_id) as name,
           (select namespace_id from baton.schedule where schedule.id = schedule_id) as namespace_id`;

/** For a row of `baton.schedule`: whether its input refers to the start of a tick's period. */
export const hasPeriods: Statement = sql`(target::text like '%intervalStart%')`;
