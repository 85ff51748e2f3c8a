/** Statements that lift old jobs which jobs of higher priority keep waiting. See dispatch/ageing.ts. A level is a lane and a priority. */
import { integerArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";

/** Jobs with different priorities that compete: ready ones of a namespace, or those that wait for one key of a limit. */
export interface MixedLevels {
  /** The id of the namespace, or the limit key. */
  readonly name: string;
  /** The limit key that the jobs wait for. null: they are ready. */
  readonly key: string | null;
  /** The lane and the priority whose jobs come first. */
  readonly top_lane_id: number;
  readonly top_priority: number;
  /** The levels with lower priorities, as parallel arrays. */
  readonly lane_ids: readonly number[];
  readonly priorities: readonly number[];
}

/**
 * Finds namespaces whose ready jobs have different priorities, by one probe for each lane and priority.
 *
 * Paused lanes are left out. Their urgent jobs delay no other job, so other jobs would be lifted to their priority for no reason.
 *
 * @param serverId the calling server. Nothing is found unless it is the leader, so that only one server lifts jobs
 */
export function levelsMixed(db: Db, serverId: number): Promise<readonly MixedLevels[]> {
  return db.query<MixedLevels>(
    sql`
    with recursive level as (
      (select lane_id, - priority as urgency
         from baton.job
        where is_in_line and state = 'queued'
          and exists (select from baton.leadership where server_id = ${serverId})
        order by lane_id, - priority
        limit 1)
      union all
      select next.lane_id, next.urgency
        from level
       cross join lateral (
               select job.lane_id, - job.priority as urgency
                 from baton.job
                where job.is_in_line and job.state = 'queued' and (job.lane_id, - job.priority) > (level.lane_id, level.urgency)
                order by job.lane_id, - job.priority
                limit 1
             ) as next
    ),
    ranked as (
      select lane.namespace_id, level.lane_id, - level.urgency as priority,
             first_value(level.lane_id) over first as top_lane_id, - first_value(level.urgency) over first as top_priority
        from level
        join baton.lane on lane.id = level.lane_id
       where not lane.is_held
      window first as (partition by lane.namespace_id order by level.urgency, level.lane_id)
    )
    select namespace_id::text as name, null::text as key, top_lane_id, top_priority,
           array_agg(lane_id) as lane_ids, array_agg(priority) as priorities
      from ranked
     where priority < top_priority
     group by namespace_id, top_lane_id, top_priority`,
    "levels_mixed",
  );
}

/** Finds the limit keys for which jobs with different priorities wait, as the leader only. @param most the most levels to read */
export function levelsMixedWaiting(
  db: Db,
  serverId: number,
  most: number,
): Promise<readonly MixedLevels[]> {
  return db.query<MixedLevels>(
    sql`
    with recursive level as (
      (select waits_for as key, lane_id, - priority as urgency, 1 as n
         from baton.job
        where waits_for is not null
          and exists (select from baton.leadership where server_id = ${serverId})
        order by waits_for, lane_id, - priority
        limit 1)
      union all
      select next.key, next.lane_id, next.urgency, level.n + 1
        from level
       cross join lateral (
               select job.waits_for as key, job.lane_id, - job.priority as urgency
                 from baton.job
                where job.waits_for is not null
                  and (job.waits_for, job.lane_id, - job.priority) > (level.key, level.lane_id, level.urgency)
                order by job.waits_for, job.lane_id, - job.priority
                limit 1
             ) as next
       where level.n < ${most}
    ),
    ranked as (
      select key, lane_id, - urgency as priority,
             first_value(lane_id) over first as top_lane_id, - first_value(urgency) over first as top_priority
        from level
      window first as (partition by key order by urgency, lane_id)
    )
    select key as name, key, top_lane_id, top_priority, array_agg(lane_id) as lane_ids, array_agg(priority) as priorities
      from ranked
     where priority < top_priority
     group by key, top_lane_id, top_priority`,
    "levels_mixed_waiting",
  );
}

/**
 * Lifts old jobs: gives them the top priority, and every nth queue position among the jobs of the top level.
 *
 * If the top level has fewer than `every` jobs, one job is still lifted, to the position behind them. Otherwise a short queue of urgent
 * jobs that never runs empty would starve the old jobs for ever.
 *
 * @param options `liftedIds` are the jobs of earlier lifts. No job of a lane is lifted while one of these still waits there, or each pass
 * would put more old jobs ahead of the urgent ones. This holds for each lane separately: a lifted job in a lane without a worker never
 * starts, and would stop the lifts of all other lanes
 * @returns the lifted jobs
 */
export function jobLift(
  db: Db,
  levels: MixedLevels,
  options: {
    readonly ageMs: number;
    readonly every: number;
    readonly most: number;
    readonly liftedIds: readonly string[];
  },
): Promise<readonly { readonly id: string; readonly lane_id: number }[]> {
  const { ageMs, every, most, liftedIds } = options;
  const { key } = levels;
  const isThere =
    key === null
      ? sql`job.is_in_line and job.state = 'queued'`
      : sql`job.waits_for = ${key} and job.state = 'waiting'`;
  return db.query(
    sql`
    with spot as materialized (
      select queue_position, place / ${every} as n
        from (select queue_position, row_number() over (order by queue_position) as place
                from (select queue_position
                        from baton.job
                       where lane_id = ${levels.top_lane_id} and ${isThere}
                         and - priority = - ${levels.top_priority}::smallint
                       order by queue_position
                       limit ${every * most}) as ready) as numbered
       where place % ${every} = 0
    ),
    old as materialized (
      select head.id, head.created_at
        from unnest(${integerArray(levels.lane_ids)}::integer[], ${integerArray(levels.priorities)}::integer[])
               as level(lane_id, priority)
       cross join lateral (
               select job.id, job.created_at
                 from baton.job
                where job.lane_id = level.lane_id and ${isThere}
                  and - job.priority = - level.priority::smallint
                  and job.created_at < baton.clock() - ${ageMs}::integer * interval '1 ms'
                order by job.queue_position
                limit ${most}
                  for update skip locked
             ) as head
       -- Of each lane alone: where no worker takes jobs, they would hold up those of all others for ever.
       where not exists (select from baton.job
                          where id = any(${liftedIds}::uuid[]) and lane_id = level.lane_id and state in ('queued', 'waiting'))
    ),
    lifted as materialized (
      select id, row_number() over (order by created_at, id) as n
        from old
       order by created_at, id
       limit greatest(1, (select count(*) from spot))
    ),
    -- A lifted job can get a position below the floor of its key, where no search for parked jobs would find it.
    unfloored as (
      update baton.limit_key set parked_floor_until = null
       where key = ${key}::text and parked_floor_until is not null and exists (select from lifted)
    )
    update baton.job
       set priority = ${levels.top_priority},
           -- Behind all others when these are few.
           queue_position = least(spot.queue_position, nextval('baton.job_queue_position_seq'))
      from lifted
      left join spot on spot.n = lifted.n
     where job.id = lifted.id
    returning job.id, job.lane_id`,
    key === null ? "job_lift" : "job_lift_waiting",
  );
}
