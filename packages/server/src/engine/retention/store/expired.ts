/** Statements that remove the expired rows of jobs and runs, and spare those that kept.ts has marked. */
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import { today } from "./kept.ts";

/** For each table: itself, the column with the id of the job or run, the column by which it is partitioned, and the first column's name. */
const TABLES = {
  job_ended: [sql`baton.job_ended`, sql`id`, sql`finished_at`, "id"],
  job_dead: [sql`baton.job_dead`, sql`id`, sql`finished_at`, "id"],
  attempt: [sql`baton.attempt`, sql`job_id`, sql`finished_at`, "job_id"],
  log_line: [sql`baton.log_line`, sql`job_id`, sql`stored_at`, "job_id"],
  run_finished: [sql`baton.run_finished`, sql`id`, sql`finished_at`, "id"],
  run_step: [sql`baton.run_step`, sql`run_id`, sql`at`, "run_id"],
} as const;

export interface Expiry {
  readonly table: keyof typeof TABLES;
  readonly daysKept: number;
  /** Whether work stays for being in the list of risks. */
  readonly keepsListed: boolean;
  /** The day of the review, as YYYY-MM-DD. The clock would not do: after midnight it would expire a day that no review has seen. */
  readonly day: string;
}

export async function dayGet(db: Db): Promise<string> {
  const [row] = await db.query<{ readonly day: string }>(
    sql`select to_char(${today}, 'YYYY-MM-DD') as day`,
  );
  return row?.day ?? "";
}

/** The partitions whose retention is over, the oldest first. */
export async function expiredPartitions(db: Db, expiry: Expiry): Promise<readonly string[]> {
  const rows = await db.query<{ readonly name: string }>(sql`
    select relname as name
      from pg_inherits
      join pg_class on pg_class.oid = inhrelid
     where inhparent = ${`baton.${expiry.table}`}::regclass
       and substring(relname from '_([0-9]{8})$') < to_char(${firstDay(expiry)}, 'YYYYMMDD')
     order by relname`);
  return rows.map(({ name }) => name);
}

/** Drops a partition, and moves its kept rows to the default partition. It does nothing if they are too many to move under a lock. */
export async function partitionRetire(db: Db, expiry: Expiry, name: string): Promise<void> {
  const [, , , ownerName] = TABLES[expiry.table];
  await db.query(sql`
    select baton.partition_retire(${expiry.table}, ${name}, ${ownerName}, ${firstDay(expiry)}, ${expiry.keepsListed})`);
}

/**
 * Deletes the expired rows of one page of jobs or runs. It finds those of the default partition, and of a partition that had to stay.
 *
 * @returns the last id of the page; undefined after the last page
 */
export async function expiredDelete(
  db: Db,
  expiry: Expiry,
  { afterId, limit }: { readonly afterId: string; readonly limit: number },
): Promise<string | undefined> {
  const [table, owner, time] = TABLES[expiry.table];
  const isOld = sql`${time} < (${firstDay(expiry)})::timestamp at time zone 'UTC'`;
  const [last] = await db.query<{ readonly id: string }>(sql`
    with page as materialized (
      select distinct ${owner} as id from ${table} where ${isOld} and ${owner} > ${afterId}::uuid order by 1 limit ${limit}
    ), deleted as (
      delete from ${table}
       where ${isOld} and ${owner} = any(array(
               select id from page
                where not exists (select from baton.kept_ids(${firstDay(expiry)}, ${expiry.keepsListed}) as kept where kept.id = page.id offset 0)))
    )
    select id from page order by id offset ${limit - 1} limit 1`);
  return last?.id;
}

/**
 * Deletes the attempts and log lines of one page of expired jobs, if an erasure may look for them. It finds them through their jobs, so
 * it would miss those that outlive their job. The lines of other jobs go with their partitions.
 *
 * @returns the last id of the page; undefined after the last page
 */
export async function expiredTracesDelete(
  db: Db,
  expiry: Expiry & { readonly table: "job_ended" | "job_dead" },
  { afterId, limit }: { readonly afterId: string; readonly limit: number },
): Promise<string | undefined> {
  const [table] = TABLES[expiry.table];
  const end = sql`(${firstDay(expiry)})::timestamp at time zone 'UTC'`;
  const isTrace = (time: Statement): Statement => sql`
    job_id = any(array(select id from erasable))
    and ${time} between (select min(created_at) - interval '1 day' from erasable) and ${end} + interval '1 day'`;
  const [last] = await db.query<{ readonly id: string }>(sql`
    with page as materialized (
      select id, created_at, tags is not null or run_id is not null or options ? 'startedBy' as is_erasable
        from ${table}
       where finished_at < ${end} and id > ${afterId}::uuid
       order by id
       limit ${limit}
    ), erasable as materialized (
      select id, created_at from page
       where is_erasable
         and not exists (select from baton.kept_ids(${firstDay(expiry)}, ${expiry.keepsListed}) as kept where kept.id = page.id offset 0)
    ), attempts as (
      delete from baton.attempt where ${isTrace(sql`finished_at`)}
    ), lines as (
      delete from baton.log_line where ${isTrace(sql`stored_at`)}
    )
    select id from page order by id offset ${limit - 1} limit 1`);
  return last?.id;
}

/** The first day whose rows are still within the retention. */
function firstDay({ day, daysKept }: Expiry): Statement {
  return sql`${day}::date - ${daysKept}::integer`;
}
