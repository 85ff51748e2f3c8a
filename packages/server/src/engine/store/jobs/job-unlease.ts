import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import type { Permits } from "../../domain/job-limit.ts";
import { insertJobEvents } from "../event.ts";
import { fenceRows, runsUnder, type AttemptKey } from "./fence.ts";

interface UnleasedJob {
  readonly id: string;
  readonly lane_id: number;
  readonly permits: Permits | null;
  /** Its cancellation was requested, or it is superseded: the transaction must end it. */
  readonly is_cancelled: boolean;
}

/** Reverses the leases that a worker has under these fences. See transactions/undo-leases.ts. */
export function jobUnlease(
  tx: Db,
  workerId: number,
  fences: readonly AttemptKey[],
): Promise<readonly UnleasedJob[]> {
  return tx.query<UnleasedJob>(
    sql`
    with told as (${fenceRows(fences)}),
    held as materialized (
      select job.id
        from told
       cross join baton.job
       where ${runsUnder(sql`told`)} and job.worker_id = ${workerId}
       order by job.id
         for update of job
    ),
    moved as (
      update baton.job
         set state = 'queued', is_in_line = true, attempt = attempt - 1, worker_id = null, leased_at = null,
             -- Later leases of older servers leave the column as it is.
             start_by = case when attempt = 1 then leased_start_by end
       where id = any(array(select id from held))
      returning id, lane_id, attempt, permits,
                cancel_requested_at is not null or options->'isSuperseded' is not null as is_cancelled
    ),
    announced as (${insertJobEvents(sql`moved`, "queued")}
    )
    select id, lane_id, permits, is_cancelled from moved`,
    "job_unlease",
  );
}
