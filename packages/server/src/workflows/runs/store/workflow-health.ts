/** The statement that reads the figures of all workflows at once. No statistics are kept of runs, so it sums up the newest finished runs. */
import { sql, type Db } from "../../../db/sql.ts";
import {
  BUCKETS,
  HEALTH_ITEMS_MAX,
  healthListOf,
  type HealthQuery,
  type HealthRow,
  type WorkHealthList,
} from "../../../engine/diagnosis/domain/work-health.ts";
import {
  bucketOf,
  RETRY_COLUMNS,
  RETRY_SUMS,
  returnedJobs,
  type HealthBounds,
} from "../../../engine/diagnosis/store/work-health.ts";

/**
 * The figures of the workflows that have had runs which ended in a period, or that have retrying jobs.
 *
 * `newest` selects only by the namespace and by whole partitions, which are days. A narrower condition there would bound the matches, and
 * not the rows that are read: an hour's runs of a rare workflow would then cost a scan of the whole day.
 */
export async function workflowHealthList(
  db: Db,
  namespaceId: number,
  { period, name }: HealthQuery,
  bounds: HealthBounds,
): Promise<WorkHealthList> {
  const isAsked = name === undefined ? sql`true` : sql`workflow = ${name}`;
  // The first bucket begins up to a minute later. The figures cover the whole period, like the list of runs that they lead to.
  const { stepMs, count } = BUCKETS[period];
  const start = sql`(baton.clock() - ${stepMs * count}::float8 * interval '1 ms')`;
  const [answer] = await db.query<{ rows: readonly HealthRow[] | null; run_count: number }>(sql`
    with newest as materialized (
      select workflow, outcome, finished_at, date_part('epoch', finished_at - created_at) * 1000 as duration_ms
        from baton.run_finished
       where namespace_id = ${namespaceId} and finished_at >= (select date_trunc('day', ${start}, 'UTC'))
       order by id desc
       limit ${bounds.rows}
    ),
    by_bucket as (
      select workflow, greatest(${bucketOf(period, sql`finished_at`)}, 0) as bucket, count(*) as finished,
             count(*) filter (where outcome = 'succeeded') as succeeded, count(*) filter (where outcome = 'failed') as failed,
             sum(duration_ms) as duration_ms, max(duration_ms) as longest_ms
        from newest
       where finished_at >= (select ${start}) and ${isAsked}
       group by 1, 2
    ),
    flow as (
      select workflow, sum(succeeded) as succeeded, sum(failed) as failed, sum(finished - succeeded - failed) as cancelled,
             sum(duration_ms) / sum(finished)::float8 as duration_ms, max(longest_ms) as longest_ms,
             json_agg(array[bucket, finished, failed]) as buckets
        from by_bucket
       group by workflow
    ),
    returned as materialized (select run_id, failures, is_retrying, is_cut_off from ${returnedJobs(namespaceId, bounds.rows)} as job),
    retries as (
      select workflow, ${RETRY_SUMS}
        from returned
       cross join lateral (select workflow from baton.run where run.id = returned.run_id limit 1) as run
       where returned.run_id is not null and is_retrying and ${isAsked}
       group by workflow
    )
    select (select count(*) from newest) as run_count,
           (select json_agg(listed)
              from (select workflow as name, coalesce(succeeded, 0) as succeeded, coalesce(failed, 0) as failed,
                           coalesce(cancelled, 0) as cancelled, ${RETRY_COLUMNS},
                           not exists (select from returned where is_cut_off) as "isRetryingExact",
                           null as "waitMs", duration_ms as "durationMs", longest_ms as "longestMs", buckets
                      from flow
                      full join retries using (workflow)
                     order by coalesce(failed, 0) + coalesce(retrying, 0) desc, coalesce(succeeded, 0) desc, workflow
                     limit ${HEALTH_ITEMS_MAX + 1}) as listed) as rows`);
  return healthListOf(period, answer?.rows ?? [], answer?.run_count === bounds.rows);
}
