/** Finds the queued jobs that a pause keeps from starting. */
import { sql, type Db } from "../../../db/sql.ts";
import { FOUND_MAX, GROUPS_MAX } from "../../risks/domain/risk-list.ts";

export interface PausedJobs {
  readonly task: string;
  readonly queue: string;
  readonly count: number;
}

/** Counts up to 1,000 jobs in each of at most 100 lanes. The pause may be one of the task, of the queue or of the namespace. */
export function pausedJobs(db: Db, namespaceId: number): Promise<readonly PausedJobs[]> {
  return db.query(sql`
    select task, queue, sum(count)::integer as count
      from (select lane.task, lane.queue, queued.count
              from baton.lane
             cross join lateral (
                     select count(*) as count
                       from (select from baton.job
                              where job.lane_id = lane.id and job.is_in_line and job.state = 'queued'
                              order by - job.priority, job.queue_position
                              limit ${FOUND_MAX}) as job) as queued
             where lane.namespace_id = ${namespaceId} and lane.is_held and queued.count > 0
             order by lane.id
             limit ${GROUPS_MAX}) as paused
     group by task, queue
     order by task, queue`);
}
