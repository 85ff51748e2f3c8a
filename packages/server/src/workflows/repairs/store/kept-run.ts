/** Finds the runs in which later steps wait behind a step that an operator has kept. */
import { sql, type Db } from "../../../db/sql.ts";

/**
 * Only a repair with decisions keeps a step, so the search starts from the commands and reads the states of repaired runs alone. An index on
 * the state would slow down every step of every run.
 */
export function runsWithKeptSteps(db: Db): Promise<readonly { readonly id: string }[]> {
  return db.query(sql`
    select run.id
      from (select distinct run_id from baton.run_command where kind in ('retried', 'rerun', 'skipped')) as repaired
     cross join lateral (select id, state from baton.run where id = repaired.run_id offset 0) as run
     where strpos(run.state::text, '"keptWaiting":') > 0`);
}
