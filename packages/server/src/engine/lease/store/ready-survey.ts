/** Finds where the ready jobs are in the ready index, and how many entries the search had to read. It locks nothing. */
import assert from "node:assert/strict";

import { PRIORITY_MAX } from "../../../base/limits.ts";
import { bigintArray, integerArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { entriesReadOf } from "../../../db/dead-entries.ts";
import { sql } from "../../../db/sql.ts";
import { LAST_POSITION, rangeAt, type PositionRange } from "../../jobs/domain/position-ranges.ts";

/** The lowest positions that a new job of a lane can get. */
export interface Floors {
  /** From the sequence of queue positions. */
  readonly ordinary: number;
  /** The virtual time of the lane's fair share. Absent: the lane has none. */
  readonly shared: number | undefined;
}

export interface Survey {
  /** They cover every ready job that was found, and may overlap. */
  readonly ranges: readonly PositionRange[];
  readonly floors: Floors;
  readonly entryCount: number;
}

/** How many jobs are read in each range: as many as a small lease examines, so that the survey meets the same dead entries. */
const SAMPLE_COUNT = 32;

const entriesRead = entriesReadOf("job_ready");
const isQueued = sql`job.is_in_line and job.state = 'queued'`;

/** Surveys these ranges of a lane, and the positions of all priorities from the floors on. */
export async function readySurvey(
  db: Db,
  laneId: number,
  { ordinary, shared }: Floors,
  ranges: readonly PositionRange[],
): Promise<Survey> {
  const rows = await db.query<{
    readonly priority: number | null;
    readonly last: number;
    readonly positions: readonly number[];
    readonly next_position: number;
    readonly virtual_time: number | null;
    readonly entry_count: number;
  }>(
    sql`
    with recursive before as materialized (
      select ${entriesRead} as entry_count,
             coalesce(pg_sequence_last_value('baton.job_queue_position_seq'), 0) + 1 as next_position
    ),
    -- Fair shares give out positions far above those of the sequence, and the entries between the two are of earlier jobs.
    tail as (
      select ${ordinary}::bigint as first,
             case when ${shared ?? null}::bigint is null then ${LAST_POSITION}::bigint else next_position end as last
        from before
       union all
      select ${shared ?? null}::bigint, ${LAST_POSITION}::bigint from before where ${shared ?? null}::bigint is not null
    ),
    -- One probe for each priority that has a ready job. The index itself filters by position, so earlier entries cost no row.
    head as (
      select first, last, ${-PRIORITY_MAX - 1}::smallint as urgency, null::bigint as position from tail
       union all
      select head.first, head.last, next.urgency, next.position
        from head
       cross join lateral (
               select - job.priority as urgency, job.queue_position as position
                 from baton.job
                where job.lane_id = ${laneId} and ${isQueued}
                  and - job.priority > head.urgency and job.queue_position between head.first and head.last
                order by - job.priority, job.queue_position
                limit 1
             ) as next
    ),
    found as materialized (
      select - part.urgency as priority, part.last,
             to_json(array(
               select job.queue_position
                 from baton.job
                where job.lane_id = ${laneId} and ${isQueued}
                  and - job.priority = part.urgency and job.queue_position between part.first and part.last
                order by job.queue_position
                limit ${SAMPLE_COUNT})) as positions
        from (select urgency, position as first, last from head where position is not null
               union all
              select unnest(${integerArray(ranges.map(({ priority }) => -priority))}::integer[])::smallint,
                     unnest(${bigintArray(ranges.map(({ first }) => first))}::bigint[]),
                     unnest(${bigintArray(ranges.map(({ last }) => last))}::bigint[])
                from before
             ) as part
    ),
    after as materialized (
      select ${entriesRead} - before.entry_count as entry_count, before.next_position,
             (select position from baton.shared_lane where lane_id = ${laneId}) as virtual_time
        from before, (select count(*) from found) as all_found
    )
    select after.*, found.* from after left join found on true`,
    "ready_survey",
  );
  assert(rows[0] !== undefined, "the left join always gives a row");
  const { next_position, virtual_time, entry_count } = rows[0];
  return {
    // A range with a full sample has more jobs, and only loses its empty start. Any other range shrinks to its jobs.
    ranges: rows.flatMap(({ priority, last, positions }) => {
      if (priority === null) return [];
      const [first = 0] = positions;
      return positions.length === SAMPLE_COUNT
        ? { priority, first, last }
        : positions.map((position) => rangeAt(priority, position));
    }),
    floors: { ordinary: next_position, shared: virtual_time ?? undefined },
    entryCount: entry_count,
  };
}

/** Lanes that have ready jobs, found by skipping through the ready index: costs one probe a lane, not one a job. */
export async function laneReady(
  db: Db,
): Promise<{ readonly laneIds: readonly number[]; readonly entryCount: number }> {
  const [row] = await db.query<{ readonly lane_ids: number[]; readonly entry_count: number }>(
    sql`
    with recursive before as materialized (select ${entriesRead} as entry_count),
    ready as (
      select -1 as lane_id from before
      union all
      select (select job.lane_id from baton.job where ${isQueued} and job.lane_id > ready.lane_id order by job.lane_id limit 1)
        from ready
       where ready.lane_id is not null
    ),
    found as materialized (select array(select lane_id from ready where lane_id >= 0) as lane_ids)
    select found.lane_ids, ${entriesRead} - before.entry_count as entry_count from found, before`,
    "lane_ready",
  );
  return { laneIds: row?.lane_ids ?? [], entryCount: row?.entry_count ?? 0 };
}
