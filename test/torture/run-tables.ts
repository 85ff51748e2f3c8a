/** Runs and the jobs of their steps, read on a connection of the test's own. */
import pg from "pg";

import type {
  RecordedRun,
  RecordedRuns,
  RecordedStepJob,
} from "../../packages/torture/src/run-faults.ts";

export async function readRunTables(connection: pg.ClientConfig): Promise<RecordedRuns> {
  const client = new pg.Client(connection);
  await client.connect();
  const rows = async <Row extends object>(text: string): Promise<Row[]> =>
    (await client.query<Row>(text)).rows;
  try {
    // One instant for all: a run must not be missed while it moves from one table to the other.
    await client.query("begin isolation level repeatable read");
    const runs = await rows<RecordedRun>(`
      select id, workflow, 'running' as outcome, parent_id as "parentId", limit_key as "limitKey"
        from baton.run
      union all
      select id, workflow, outcome::text, parent_id, limit_key
        from baton.run_finished`);
    const jobs = await rows<RecordedStepJob>(`
      select job.id, job.run_id as "runId", job.step || ' ' || coalesce(job.branch, -1) as place,
             program.program -> 'steps' -> (job.step & 16383) ->> 'name' as step
        from baton.job_finished as job
        join baton.run_finished as run on run.id = job.run_id
        join baton.program on program.id = run.program_id`);
    const live = await rows<{ readonly text: string }>(`
      select concat_ws(' ', workflow, id, case when is_waiting then 'waits for ' || limit_key end, state,
               (select json_agg(json_build_array(id, state, step)) from baton.job where job.run_id = run.id),
               (select json_agg(timer) from baton.timer where timer.run_id = run.id)) as text
        from baton.run`);
    const [timers] = await rows<{ readonly count: string }>("select count(*) from baton.timer");
    return { runs, jobs, live: live.map(({ text }) => text), timerCount: Number(timers?.count) };
  } finally {
    await client.end();
  }
}
