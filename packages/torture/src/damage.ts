/** Damaged rows in an embedded PostgreSQL. */
import { connected, type EmbeddedPostgres } from "@baton/server/internal";
import pg from "pg";

/** By table, the column with the id of a job, run or schedule. */
const ID_COLUMNS = { job: "id", timer: "run_id", schedule_due: "schedule_id" };

/** Makes every change of these jobs, timers of runs, and schedules fail. @returns what repairs them */
export async function damageRows(
  postgres: EmbeddedPostgres,
  ids: readonly string[],
): Promise<() => Promise<void>> {
  // One statement at a time: locks on two tables would deadlock with the servers.
  const run = (statements: readonly string[]): Promise<void> =>
    connected(postgres, async (client) => {
      for (const statement of statements) await client.query(statement);
    });
  const damaged = pg.escapeLiteral(`{${ids.join(",")}}`);
  await run([
    `create or replace function public.damaged() returns trigger language plpgsql
       as $$ begin raise exception 'baton torture has damaged this row'; end $$`,
    ...Object.entries(ID_COLUMNS).map(
      ([
        table,
        column,
      ]) => `create trigger damaged after update or delete on baton.${table} for each row
                              when (old.${column} = any(${damaged}::uuid[])) execute function public.damaged()`,
    ),
  ]);
  return () =>
    run(Object.keys(ID_COLUMNS).map((table) => `drop trigger damaged on baton.${table}`));
}
