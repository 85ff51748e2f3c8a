/**
 * Finds the jobs that are parked for a key without reading the dead index entries before them, which stay while a backup holds a snapshot.
 *
 * The key's row has a **floor**: the lowest queue position among its parked jobs. The end of a job raises the floor, and parking a job lowers
 * it. A job can still get below the floor, as when a server of release 0.4 parks it. So a floor expires, and the next search begins at the
 * head of the index. Such a job is woken late, but no limit is exceeded.
 */
import { REST_MS_MAX } from "../../../db/dead-entries.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import { settledMark } from "../../ordering/store/ticket-floor.ts";

const isValid = sql`limit_key.parked_floor_until > baton.clock()`;

/** For an outer row named `limit_key`, which may be all nulls: where the search for the key's parked jobs begins. */
export const parkedFloor = sql`case when ${isValid} then limit_key.parked_floor else '-9223372036854775808'::bigint end`;

/**
 * For an outer row named `limit_key`: the lowest position of a job that is parked for the key. It is null if there is none, or if no old
 * snapshot is open. The search skips through the index, with one probe for each lane and priority.
 */
export const lowestParked = sql`
  case when limit_key.has_waiting and ${settledMark} is not null then (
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
    select min(queue_position) from head) end`;

/**
 * The assignments for the floor, in an update of `baton.limit_key`.
 *
 * @param found from {@link lowestParked}
 * @param parked the lowest position that this transaction parks for the key, or null
 */
export function parkedFloorAssignments(found: Statement, parked: Statement): Statement {
  return sql`
    parked_floor = least(coalesce(${found}, limit_key.parked_floor), ${parked}),
    parked_floor_until = case when ${isValid} then limit_key.parked_floor_until
                              when ${found} is not null then baton.clock() + ${REST_MS_MAX}::integer * interval '1 ms' end`;
}
