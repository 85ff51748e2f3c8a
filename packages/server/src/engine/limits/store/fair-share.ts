/**
 * Statements about fair shares. `baton.share_place` has the next position of each key in a lane, and `baton.shared_lane` has the lane's
 * virtual time: the highest position that was leased. engine/limits/domain/fair-share.ts explains both.
 */
import { bigintArray, integerArray, textArray, uuidArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import { KEY_LOCK } from "./permit.ts";

/** Locks fair-share keys until the transaction ends, so that two submits do not give out the same positions. @param locks ascending */
export async function fairShareLock(tx: Db, locks: readonly number[]): Promise<void> {
  await tx.query(
    sql`
    select pg_advisory_xact_lock(${KEY_LOCK + 1}, lock) from unnest(${integerArray(locks)}::integer[]) as lock`,
    "share_lock",
  );
}

/** The position that the next job of a key gets in a lane. */
export interface FairPosition {
  readonly laneId: number;
  readonly key: string;
  readonly position: number;
}

/** The next positions of these keys in these lanes. A key that is new or was pruned has none. */
export function fairShareGet(
  tx: Db,
  laneIds: readonly number[],
  keys: readonly string[],
): Promise<readonly FairPosition[]> {
  return tx.query(
    sql`
    select lane_id as "laneId", key, next_position as position
      from baton.share_place
     where lane_id = any(${integerArray(laneIds)}::integer[]) and key = any(${textArray(keys)}::text[])`,
    "share_get",
  );
}

/** Writes the next positions of keys that this transaction has locked. */
export async function fairSharePut(tx: Db, positions: readonly FairPosition[]): Promise<void> {
  await tx.query(
    sql`
    insert into baton.share_place (lane_id, key, next_position)
    select unnest(${integerArray(positions.map(({ laneId }) => laneId))}::integer[]),
           unnest(${textArray(positions.map(({ key }) => key))}::text[]),
           unnest(${bigintArray(positions.map(({ position }) => position))}::bigint[])
    on conflict (lane_id, key) do update set next_position = excluded.next_position`,
    "share_put",
  );
}

/**
 * Deletes the next positions that are not ahead of their lane's virtual time, because such a key begins at that time anyway. It also
 * deletes those of lanes without ready or parked jobs, where no other key is left to be fair to.
 *
 * @returns how many of at most `limit`
 */
export async function fairSharePrune(db: Db, limit: number): Promise<number> {
  const rows = await db.query(sql`
    with line as materialized (
      select lane_id, position,
             not exists (select from baton.job
                          where job.lane_id = shared_lane.lane_id and job.is_in_line and job.state = 'queued')
             and lane_id not in (select distinct job.lane_id from baton.job where job.waits_for is not null) as is_empty
        from baton.shared_lane
    )
    delete from baton.share_place
     where ctid = any(array(
             select place.ctid
               from baton.share_place as place
               join line on line.lane_id = place.lane_id
              where place.next_position <= line.position or line.is_empty
              order by place.lane_id, place.key
              limit ${limit}
                for update of place skip locked))
    returning key`);
  return rows.length;
}

/**
 * Returns the virtual time of each lane. A lane that has none begins at the next ordinary queue position, so jobs that were queued before
 * the fair share stay ahead.
 */
export async function sharedLaneGet(
  tx: Db,
  laneIds: readonly number[],
): Promise<ReadonlyMap<number, number>> {
  const rows = await tx.query<{ readonly lane_id: number; readonly position: number }>(
    sql`
    with made as (
      insert into baton.shared_lane (lane_id, position)
      select lane_id, nextval('baton.job_queue_position_seq')
        from unnest(${integerArray(laneIds)}::integer[]) as lane_id
       where not exists (select from baton.shared_lane where shared_lane.lane_id = lane_id.lane_id)
       order by lane_id
      on conflict do nothing
      returning lane_id, position
    )
    select lane_id, position from made
    union all
    select lane_id, position from baton.shared_lane where lane_id = any(${integerArray(laneIds)}::integer[])`,
    "shared_lane_get",
  );
  return new Map(rows.map((row) => [row.lane_id, row.position]));
}

/** Advances the virtual times of lanes to these positions, never backwards. A lane without a fair share has no row, and is left alone. */
export async function sharedLaneMove(
  tx: Db,
  positions: ReadonlyMap<number, number>,
): Promise<void> {
  await tx.query(
    sql`
    update baton.shared_lane
       set position = greatest(shared_lane.position, given.position)
      from unnest(${integerArray([...positions.keys()])}::integer[], ${bigintArray([...positions.values()])}::bigint[])
             as given(lane_id, position)
     where shared_lane.lane_id = any(${integerArray([...positions.keys()])}::integer[])
       and shared_lane.lane_id = given.lane_id`,
    "shared_lane_move",
  );
}

/** Sets the queue positions of jobs that this transaction has queued. */
export async function jobPositionSet(
  tx: Db,
  positions: ReadonlyMap<string, number>,
): Promise<void> {
  await tx.query(
    sql`
    update baton.job
       set queue_position = given.position
      from (select unnest(${uuidArray([...positions.keys()])}::uuid[]) as id,
                   unnest(${bigintArray([...positions.values()])}::bigint[]) as position) as given
     where job.id = any(${uuidArray([...positions.keys()])}::uuid[])
       and job.id = given.id`,
    "job_place",
  );
}
