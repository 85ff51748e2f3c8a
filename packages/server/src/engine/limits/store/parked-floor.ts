/**
 * Finds the jobs that are parked for a key without reading the dead index entries before them, which stay while a backup holds a snapshot.
 *
 * The key's row has a **floor**: the lowest queue position among its parked jobs. Behind an old snapshot, the end of a job raises the
 * floor. Parking a job lowers it. In case a job gets below the floor all the same, a floor expires, and the next search begins
 * at the head of the index. Such a job is woken late, but no limit is exceeded.
 */
import { NO_FLOOR, REST_MS_MAX } from "../../../db/dead-entries.ts";
import { sql, type Statement } from "../../../db/sql.ts";

/** For an outer row named `limit_key`: whether it has a floor that has not expired. */
export const hasParkedFloor = sql`limit_key.parked_floor_until > baton.clock()`;

/** For an outer row named `limit_key`, which may be all nulls: where the search for the key's parked jobs begins. */
export const parkedFloor = sql`case when ${hasParkedFloor} then limit_key.parked_floor else ${NO_FLOOR} end`;

/**
 * For an outer row named `limit_key`: the lowest position of a job that is parked for the key. It is null if there is none.
 * The search skips through the index, with one probe for each lane and priority.
 */
export const lowestParked = sql`(
    with recursive head as (
      (select lane_id, - priority as urgency, queue_position from baton.job
        where waits_for = limit_key.key and queue_position >= ${parkedFloor}
        order by lane_id, - priority, queue_position limit 1)
      union all
      select next.* from head cross join lateral (
        select lane_id, - priority, queue_position from baton.job
         where waits_for = limit_key.key and (lane_id, - priority) > (head.lane_id, head.urgency) and queue_position >= ${parkedFloor}
         order by lane_id, - priority, queue_position limit 1) as next
    )
    select min(queue_position) from head)`;

/**
 * The assignments that raise the floor, in an update of `baton.limit_key`. They also remove a floor that has expired.
 *
 * @param lowest the result of {@link lowestParked}. If it is null, the floor does not rise
 */
export function raiseParkedFloor(lowest: Statement): Statement {
  return sql`parked_floor = coalesce(${lowest}, limit_key.parked_floor),
    parked_floor_until = case when ${hasParkedFloor} then limit_key.parked_floor_until
                              when ${lowest} is not null then baton.clock() + ${REST_MS_MAX}::integer * interval '1 ms' end`;
}
