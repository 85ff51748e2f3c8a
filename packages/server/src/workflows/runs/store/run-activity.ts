/**
 * Finds which runs have work and when the next timer is due, so that a test server can skip time. It reads whole tables, and is only for
 * throw-away databases.
 */
import { ms } from "../../../db/clock.ts";
import { sql, type Db } from "../../../db/sql.ts";

export interface ActivityRow {
  /** Of the runs that have work now. */
  readonly busy_ids: readonly string[];
  /** Until the next timer or delayed job of a run. Null: there is none. */
  readonly due_in_ms: number | null;
}

/** One snapshot, in which a run that can go on has a job or a timer that is due. @param hasAllJobs also the ids of jobs without a run */
export async function runActivity(db: Db, hasAllJobs: boolean): Promise<ActivityRow> {
  const [row] = await db.query<ActivityRow>(sql`
    with work as (
      select run_id as id, due_at from baton.timer
      union all
      select run_id, due_at from baton.run_outgoing where due_at <= baton.clock()
      union all
      select run_id, run_at from baton.job where run_id is not null and state = 'scheduled'
      union all
      select coalesce(run_id, id), '-infinity' from baton.job
       where state in ('queued', 'running') and (run_id is not null or ${hasAllJobs}::boolean)
    )
    select array(select distinct id::text from work where due_at <= baton.clock()) as busy_ids,
           (select ${ms(sql`min(due_at) - baton.clock()`)} + 1 from work where due_at > baton.clock()) as due_in_ms`);
  return row ?? { busy_ids: [], due_in_ms: null };
}
