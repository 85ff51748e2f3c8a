/** Removes a run before its retention is over. */
import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";

/** Deletes a finished run and all that its jobs left. Its child runs stay. @returns whether it was there, finished and without unresolved steps */
export async function runRemove(db: Db, namespaceId: number, id: string): Promise<boolean> {
  const rows = await db.query(sql`
    with removed as (
      delete from baton.run_finished
       where id = ${id} and namespace_id = ${namespaceId} and not exists (select from baton.run_unresolved where run_id = id)
      returning id
    ), jobs as (
      delete from baton.job_finished where run_id in (select id from removed) returning id
    ), attempts as (
      delete from baton.attempt where job_id in (select id from jobs)
    ), lines as (
      delete from baton.log_line where job_id in (select id from jobs)
    ), steps as (
      delete from baton.run_step where run_id in (select id from removed)
    ), entries as (
      delete from baton.run_entry where run_id in (select id from removed)
    ), records as (
      delete from baton.function_record where run_id in (select id from removed)
    ), generations as (
      delete from baton.run_generation where run_id in (select id from removed)
    ), messages as (
      delete from baton.run_message where run_id in (select id from removed)
    ), published as (
      delete from baton.run_published where run_id in (select id from removed)
    ), commands as (
      delete from baton.run_command where run_id in (select id from removed)
    ), values_left as (
      delete from baton.run_value where run_id in (select id from removed)
    )
    select id from removed`);
  return rows.length > 0;
}
