/** Parts of a lane's ready index, as ready-ranges.ts remembers them. */

/** The jobs of one priority whose queue positions are between `first` and `last`, both included. */
export interface PositionRange {
  readonly priority: number;
  readonly first: number;
  readonly last: number;
}

export interface LaneRange extends PositionRange {
  readonly laneId: number;
}

/** Where a job is in the ready index. */
export interface PlacedJob {
  readonly lane_id: number;
  readonly priority: number;
  readonly queue_position: number;
}

/** The `last` of a range that has no end. */
export const LAST_POSITION = Number.MAX_SAFE_INTEGER;

/** Ranges that are at most this far apart become one. Reading the entries between them costs about as much as a second index search. */
const GAP_MAX = 16;
/** Each range is an index search in every lease. Beyond this number, the ranges of each priority become one. */
const RANGES_MAX = 128;

/** Returns ranges that cover at least the same positions and do not overlap, in the order in which their jobs are leased. */
export function mergedRanges(ranges: readonly PositionRange[]): readonly PositionRange[] {
  const sorted = ranges.toSorted((a, b) => b.priority - a.priority || a.first - b.first);
  const merged = joined(sorted, GAP_MAX);
  return merged.length > RANGES_MAX ? joined(merged, Infinity) : merged;
}

/** The ranges that cover these jobs. */
export function rangesOf(jobs: readonly PlacedJob[]): readonly LaneRange[] {
  return [...Map.groupBy(jobs, (job) => job.lane_id)].flatMap(([laneId, own]) =>
    mergedRanges(own.map((job) => rangeAt(job.priority, job.queue_position))).map(
      ({ priority, first, last }) => ({ laneId, priority, first, last }),
    ),
  );
}

export function rangeAt(priority: number, position: number): PositionRange {
  return { priority, first: position, last: position };
}

function joined(sorted: readonly PositionRange[], gapMax: number): readonly PositionRange[] {
  const all: PositionRange[] = [];
  for (const { priority, first, last } of sorted) {
    const before = all.at(-1);
    if (before?.priority === priority && first - before.last <= gapMax)
      all[all.length - 1] = { priority, first: before.first, last: Math.max(before.last, last) };
    else all.push({ priority, first, last });
  }
  return all;
}
