/** Statements about the versions that workers have run. A trigger on `baton.worker` records them. */
import { sql, type Db, type Statement } from "../../../db/sql.ts";

/** A subquery with the `source` and `version` of an attempt, if it has any. @param attempt names a row with `worker_id` and `leased_at` */
export function releaseOf(attempt: Statement): Statement {
  return sql`(
    select source, version from baton.worker_release
     where worker_id = ${attempt}.worker_id and since <= ${attempt}.leased_at
     order by since desc
     limit 1)`;
}

/** The condition that an attempt has run on this version. */
export function hasRunOn(attempt: Statement, version: string): Statement {
  // The first test only saves a lookup for each attempt of other workers.
  return sql`(${attempt}.worker_id in (select worker_id from baton.worker_release where version = ${version})
              and (select version from ${releaseOf(attempt)} as release) = ${version})`;
}

/**
 * Deletes the versions of deleted workers, unless a stored attempt has run on them. Those workers left more than `daysKept` ago, so only
 * the few partitions that outlast the usual retention are read.
 */
export async function workerReleasePrune(db: Db, daysKept: number, limit: number): Promise<number> {
  const isOld = sql`finished_at < baton.clock() - ${daysKept}::integer * interval '1 day'`;
  const rows = await db.query(sql`
    delete from baton.worker_release
     where worker_id in (
             select worker_id from baton.worker_release as release
              where not exists (select from baton.worker where id = release.worker_id)
                and not exists (select from baton.job_finished where worker_id = release.worker_id and ${isOld})
                and not exists (select from baton.attempt where worker_id = release.worker_id and ${isOld})
              order by worker_id
              limit ${limit})
    returning worker_id`);
  return rows.length;
}
