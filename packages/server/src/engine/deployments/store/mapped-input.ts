import { sql, type Db } from "../../../db/sql.ts";
import type { AttemptRef } from "../../jobs/domain/job.ts";
import type { Mapping } from "../domain/templates.ts";

/** Replaces the input of a running attempt with one that was made again, and adds a line to its log. Safe to repeat. */
export async function jobInputSet(
  db: Db,
  { jobId, attempt }: AttemptRef,
  {
    input,
    mapping,
    message,
  }: { readonly input: string; readonly mapping: Mapping; readonly message: string },
): Promise<void> {
  await db.query(sql`
    with mapped as (
      update baton.job set input = ${input}, options = options || ${JSON.stringify({ mapping })}::jsonb
       where id = ${jobId} and attempt = ${attempt} and state = 'running' and options #>> '{mapping,hash}' <> ${mapping.hash}
      returning id, attempt
    )
    insert into baton.log_line (job_id, attempt, at, level, message)
    select id, attempt, baton.clock(), 'info', ${message} from mapped`);
}
