/**
 * Decides which new runs start under a limit of runs, which wait, and which are refused or cancelled. The caller has locked the keys. Child
 * runs and the successors that take over a mailbox do not pass `admitRuns`: they always wait for room, whatever `whenFull` says, and only
 * `runsWithRoom` applies to them.
 *
 * Each run brings its own count, so runs with one key can have different counts.
 */
import type { WhenFull } from "../../../engine/limits/domain/when-full.ts";

export interface NewLimitedRun {
  readonly id: string;
  /** Runs with one key share a limit. */
  readonly key: string;
  readonly count: number;
  readonly whenFull: WhenFull;
}

export interface RunAdmission {
  /** New runs that do not start yet. */
  readonly waitingIds: ReadonlySet<string>;
  /** The new runs that are dropped, and the runs that are replaced, which can be new too. */
  readonly cancelledIds: ReadonlySet<string>;
  /** The first run that is refused. If there is one, none of the runs may be created. */
  readonly refused?: { readonly key: string; readonly count: number; readonly otherIds: string[] };
}

/**
 * Decides about new runs in their order. Waiting runs count as well as running ones. Otherwise a new run could take the room that an ended
 * run has left before the timer of a waiting run fires, and under steady load that run would never start. Only a run with a higher count
 * can overtake.
 *
 * @param live ids of the unfinished runs with each key
 */
export function admitRuns(
  runs: readonly NewLimitedRun[],
  live: ReadonlyMap<string, readonly string[]>,
): RunAdmission {
  const waitingIds = new Set<string>();
  const cancelledIds = new Set<string>();
  const keys = new Map<string, { readonly ids: string[]; replacedCount: number }>();
  for (const { id, key, count, whenFull } of runs) {
    const known = keys.get(key) ?? { ids: [...(live.get(key) ?? [])], replacedCount: 0 };
    keys.set(key, known);
    const { ids } = known;
    if (ids.length >= count) {
      if (whenFull === "refuse") {
        return { waitingIds, cancelledIds, refused: { key, count, otherIds: ids } };
      }
      // A run that replaces others waits until they have ended. A dropped run is inserted as waiting, so it starts no step before its
      // cancel.
      waitingIds.add(id);
      if (whenFull === "drop") cancelledIds.add(id);
      if (whenFull === "replace") {
        // Replaces all earlier runs of the key. `replacedCount` only avoids quadratic work when a thousand new runs replace each other.
        for (const other of ids.slice(known.replacedCount)) cancelledIds.add(other);
        known.replacedCount = ids.length;
      }
    }
    ids.push(id);
  }
  return { waitingIds, cancelledIds };
}

/** A run that waits until fewer than `count` runs with its key run. */
export type WaitingRun = Pick<NewLimitedRun, "id" | "count">;

/** The ids of waiting runs that may start now. @param waiting with one key, the oldest first */
export function runsWithRoom(
  runningCount: number,
  waiting: readonly WaitingRun[],
): readonly string[] {
  const ids: string[] = [];
  for (const { id, count } of waiting) if (runningCount + ids.length < count) ids.push(id);
  return ids;
}

/** How many unfinished runs of a key {@link admitRuns} must know. Undefined: all, because it may have to name or replace them. */
export function liveRunsNeeded(runs: readonly NewLimitedRun[]): number | undefined {
  if (runs.some(({ whenFull }) => whenFull === "refuse" || whenFull === "replace"))
    return undefined;
  return Math.max(...runs.map(({ count }) => count));
}
