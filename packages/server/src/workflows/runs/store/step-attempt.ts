/** Statements about the attempts of the jobs of steps. */
import { sql, type Db } from "../../../db/sql.ts";

/** The earlier attempts of these jobs that have timed out. Their code may still run. */
export function attemptsTimedOut(
  db: Db,
  jobIds: readonly string[],
): Promise<readonly { readonly job_id: string }[]> {
  return db.query(sql`
    select job_id from baton.attempt where job_id = any(${jobIds}::uuid[]) and outcome = 'timed_out'`);
}
