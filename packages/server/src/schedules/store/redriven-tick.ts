/** Statements about the jobs and runs of ticks that an operator tries again. */
import { bigintArray, uuidArray } from "../../db/array-parameter.ts";
import { sql, type Db } from "../../db/sql.ts";
import type { RunningTick, TickCause } from "../domain/advance-schedule.ts";

/** The ticks that have started these jobs or runs, as far as the ledger still has them. */
export function tickOfRedriven(
  db: Db,
  scheduleId: string,
  jobIds: readonly string[],
): Promise<readonly (RunningTick & { readonly cause: TickCause })[]> {
  return db.query(sql`
    select job_id as "jobId", (date_part('epoch', nominal_at) * 1000)::bigint as "nominalMs", cause
      from baton.tick
     where schedule_id = ${scheduleId} and job_id = any(${uuidArray(jobIds)}::uuid[])`);
}

export async function redriveInsert(
  tx: Db,
  scheduleId: string,
  ticks: readonly RunningTick[],
): Promise<void> {
  await tx.query(sql`
    insert into baton.schedule_redrive (schedule_id, job_id, nominal_ms)
    select ${scheduleId}, *
      from unnest(${uuidArray(ticks.map(({ jobId }) => jobId))}::uuid[], ${bigintArray(ticks.map(({ nominalMs }) => nominalMs))}::bigint[])
        on conflict do nothing`);
}

/** Takes the oldest waiting tick of a locked schedule, and forgets those before it that were cancelled meanwhile. */
export async function redriveTakeNext(
  tx: Db,
  scheduleId: string,
): Promise<(RunningTick & { readonly isRun: boolean }) | undefined> {
  const [next] = await tx.query<RunningTick & { readonly isRun: boolean }>(sql`
    with next as (
      select job_id, nominal_ms
        from baton.schedule_redrive
       where schedule_id = ${scheduleId}
         and (exists (select from baton.job where id = job_id) or exists (select from baton.run where id = job_id))
       order by job_id
       limit 1
    ), taken as (
      delete from baton.schedule_redrive
       where schedule_id = ${scheduleId} and coalesce(job_id <= (select job_id from next), true)
    )
    select job_id as "jobId", nominal_ms as "nominalMs", exists (select from baton.run where id = job_id) as "isRun" from next`);
  return next;
}
