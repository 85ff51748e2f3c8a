/** Attempts that keep their permits beyond a cancel or timeout, because their handlers still run. */
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import type { AttemptRef } from "../../jobs/domain/job.ts";

const stillRuns = sql`holder.id = overdue_attempt.job_id and holder.attempt = overdue_attempt.attempt and holder.worker_id is not null`;

/** Records an overdue attempt, and deletes the rows of those that have ended. */
export async function overdueAttemptPut(db: Db, { jobId, attempt }: AttemptRef): Promise<void> {
  await db.query(sql`
    with ended as (
      delete from baton.overdue_attempt
       where job_id <> ${jobId} and not exists (select from baton.job as holder where ${stillRuns})
    )
    insert into baton.overdue_attempt (job_id, attempt)
    values (${jobId}, ${attempt})
    on conflict (job_id) do update set attempt = excluded.attempt`);
}

/** An expression for the oldest overdue attempt that has permits of a key, as JSON. It explains why other jobs wait. */
export function overdueHolderOf(key: Statement): Statement {
  return sql`(
    select json_build_object('jobId', holder.id, 'worker', worker.name,
                             'task', (select task from baton.lane where id = holder.lane_id))
      from baton.overdue_attempt
      join baton.job as holder on ${stillRuns}
      join baton.worker on worker.id = holder.worker_id
     where holder.permits -> ${key} is not null
     order by holder.leased_at
     limit 1)`;
}
