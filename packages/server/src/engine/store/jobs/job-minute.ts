/** Statements about how many jobs came and ended in each minute. */
import { MINUTE_QUEUES_MAX } from "../../../base/limits.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import type { JobFlow } from "../../domain/views/job-statistics.ts";

/** Jobs of one lane that came and ended since the last time. */
export interface LaneFlow {
  readonly laneId: number;
  readonly submitted: number;
  readonly succeeded: number;
  readonly dead: number;
  readonly cancelled: number;
}

/** Adds to the counts of the current minute, by queue and by task. Those that come when there are too many share a row. */
export async function jobMinuteAdd(db: Db, flows: readonly LaneFlow[]): Promise<void> {
  await db.query(sql`
    with flow as materialized (
      select lane.namespace_id, lane.queue, lane.task, submitted, succeeded, dead, cancelled
        from json_to_recordset(${JSON.stringify(flows)}::json)
             as flow("laneId" integer, submitted bigint, succeeded bigint, dead bigint, cancelled bigint)
        join baton.lane on lane.id = flow."laneId"
    ),
    of_tasks as (${minuteAdd(sql`baton.task_minute`, sql`task`)})
    ${minuteAdd(sql`baton.job_minute`, sql`queue`)}`);
}

/** @param name the column that tells the rows of a minute apart */
function minuteAdd(table: Statement, name: Statement): Statement {
  return sql`
    insert into ${table} as known
           (namespace_id, minute, ${name}, submitted_count, succeeded_count, dead_count, cancelled_count)
    select namespace_id, date_trunc('minute', baton.clock()),
           case when place <= ${MINUTE_QUEUES_MAX} then ${name} else '' end,
           sum(submitted), sum(succeeded), sum(dead), sum(cancelled)
      from (select namespace_id, ${name},
                   sum(submitted) as submitted, sum(succeeded) as succeeded,
                   sum(dead) as dead, sum(cancelled) as cancelled,
                   row_number() over (partition by namespace_id order by ${name}) as place
              from flow
             group by namespace_id, ${name}) as part
     group by 1, 2, 3
     -- Servers that write at the same time lock the rows in the same order.
     order by 1, 2, 3
    on conflict (namespace_id, minute, ${name}) do update
       set submitted_count = known.submitted_count + excluded.submitted_count,
           succeeded_count = known.succeeded_count + excluded.succeeded_count,
           dead_count      = known.dead_count      + excluded.dead_count,
           cancelled_count = known.cancelled_count + excluded.cancelled_count`;
}

/** Jobs of one queue, or of one task. */
export type MinutesOf = { readonly queue: string } | { readonly task: string };

/** Counts from a time on, in steps, without those in which nothing happened; oldest first. */
export async function jobMinuteList(
  db: Db,
  namespaceId: number,
  range: { readonly after: Date; readonly stepMs: number; readonly of?: MinutesOf | undefined },
): Promise<readonly JobFlow[]> {
  const { after, stepMs, of } = range;
  const isOne =
    of === undefined
      ? sql``
      : "task" in of
        ? sql`and task = ${of.task}`
        : sql`and queue = ${of.queue}`;
  return db.query<JobFlow>(sql`
    select date_bin(${stepMs} * interval '1 ms', minute, timestamptz '1970-01-01Z') as at,
           sum(submitted_count)::float8 as submitted,
           sum(succeeded_count)::float8 as succeeded,
           sum(dead_count)::float8      as dead,
           sum(cancelled_count)::float8 as cancelled
      from ${of !== undefined && "task" in of ? sql`baton.task_minute` : sql`baton.job_minute`}
     where namespace_id = ${namespaceId}
       and minute >= date_bin(${stepMs} * interval '1 ms', ${after}::timestamptz, timestamptz '1970-01-01Z')
       ${isOne}
     group by 1
     order by 1`);
}

/** @returns how many of at most `limit` of each kind */
export async function jobMinutePrune(db: Db, keptDays: number, limit: number): Promise<number> {
  const counts = await Promise.all(
    [sql`baton.job_minute`, sql`baton.task_minute`].map(async (table) => {
      const rows = await db.query(sql`
        delete from ${table}
         where ctid in (select ctid
                          from ${table}
                         where minute < baton.clock() - ${keptDays} * interval '1 day'
                         order by minute
                         limit ${limit})
        returning minute`);
      return rows.length;
    }),
  );
  return Math.max(...counts);
}
