/**
 * The rule that lets a caller that waits get its results: **a wait for an unfinished job keeps the namespace's jobs that were submitted
 * before the wait began, unless they had expired before the awaited job was submitted.**
 *
 * The server cannot know which other handles the caller has, but they are among those jobs. The first limit lets a flood of later jobs
 * expire during a long wait. The second keeps an endless series of waits for new jobs from postponing an expiry for ever.
 */
import { uuidArray } from "../../../db/array-parameter.ts";
import { sql, type Db } from "../../../db/sql.ts";

/** A row is renewed once a minute, and an SDK keeps trying to reach a server for five minutes. */
const isCurrent = sql`job_wait.seen_at > (select baton.clock() - interval '6 minutes')`;

/**
 * Bounds the table, which each batch of expiries reads. No result is lost by it: the new row of the oldest job keeps all that the rows of
 * the others would keep, and those get their turn in later writes.
 */
const NEW_WAITS_MAX = 10;

/** Records or renews those of these waits that have an unfinished job. @param waits for each, the ids of its jobs */
export async function jobWaitPut(
  db: Db,
  namespaceId: number,
  waits: readonly (readonly string[])[],
): Promise<void> {
  const firstIds = waits.flatMap((ids) => ids.map((id) => ids[0] ?? id));
  await db.query(sql`
    with wait as materialized (
      select first_id, min(job.created_at) as submitted_at,
             (select seen_at from baton.job_wait where namespace_id = ${namespaceId} and job_id = first_id and ${isCurrent}) as seen_at
        from unnest(${uuidArray(firstIds)}::uuid[], ${uuidArray(waits.flat())}::uuid[]) as awaited(first_id, id)
       cross join lateral (select created_at, lane_id from baton.job where job.id = awaited.id offset 0) as job
        join baton.lane on lane.id = job.lane_id and lane.namespace_id = ${namespaceId}
       group by first_id
    )
    insert into baton.job_wait (namespace_id, job_id, submitted_at, began_at, seen_at)
    select ${namespaceId}::integer, first_id, submitted_at, baton.clock(), baton.clock()
      from (select * from wait where seen_at < baton.clock() - interval '1 minute'
             union all
            (select * from wait where seen_at is null order by submitted_at limit ${NEW_WAITS_MAX})) as written
     order by first_id
        on conflict (namespace_id, job_id) do update
       set submitted_at = least(job_wait.submitted_at, excluded.submitted_at), seen_at = excluded.seen_at,
           began_at = case when ${isCurrent} then job_wait.began_at else excluded.began_at end`);
}

/** Lets the waits for these jobs count as begun just now. */
export async function jobWaitRestart(db: Db, jobIds: readonly string[]): Promise<void> {
  await db.query(sql`
    update baton.job_wait
       set began_at = baton.clock()
     where (namespace_id, job_id) in (select namespace_id, job_id from baton.job_wait
                                       where job_id = any(${uuidArray(jobIds)}::uuid[]) order by 1, 2 for update)`);
}

/**
 * Postpones those of these locked expiries whose jobs a wait keeps.
 *
 * A job from an outbox can be inserted long after the caller has begun to wait, but its id has the time of the caller's submit. The added
 * minute covers a job that is submitted just after the wait has begun.
 *
 * @returns the ids of the postponed jobs
 */
export async function jobWaitPostpone(
  tx: Db,
  jobIds: readonly string[],
  delayMs: number,
): Promise<ReadonlySet<string>> {
  const ids = sql`${uuidArray(jobIds)}::uuid[]`;
  const timeOfId = sql`to_timestamp(('x' || left(replace(id::text, '-', ''), 12))::bit(48)::bigint / 1000.0)`;
  const rows = await tx.query<{ readonly job_id: string }>(sql`
    with wait as materialized (
      select namespace_id, min(submitted_at) as submitted_at, max(began_at) + interval '1 minute' as until
        from baton.job_wait
       where ${isCurrent}
       group by namespace_id, date_trunc('minute', began_at)
    ), ended as materialized (
      select id, least(created_at, ${timeOfId}) as submitted_at, (select namespace_id from baton.lane where lane.id = job.lane_id) as namespace_id
        from baton.job_finished as job
       where id = any(${ids}) and exists (select from wait)
    )
    update baton.job_expiry
       set expired_at = coalesce(expired_at, delete_at), delete_at = baton.clock() + ${delayMs}::integer * interval '1 ms'
      from ended
     where job_id = any(${ids}) and job_id = ended.id
       and exists (select from wait
                    where wait.namespace_id = ended.namespace_id and ended.submitted_at <= wait.until
                      and wait.submitted_at <= coalesce(expired_at, delete_at))
    returning job_id`);
  return new Set(rows.map((row) => row.job_id));
}

/** Deletes the waits that keep nothing any more. */
export async function jobWaitPrune(db: Db): Promise<void> {
  await db.query(sql`
    delete from baton.job_wait where ctid = any(array(select ctid from baton.job_wait where not ${isCurrent} for update skip locked))`);
}
