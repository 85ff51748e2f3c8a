/** Decides which of several new runs start, where at most so many with one key run at the same time. */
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
  /** New ones that are dropped, and all that are replaced. */
  readonly cancelledIds: ReadonlySet<string>;
  /** The first that is refused: then none may start. */
  readonly refused?: { readonly key: string; readonly count: number; readonly otherIds: string[] };
}

/**
 * Decides about new runs in their order. Those that wait already come first.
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
      waitingIds.add(id);
      if (whenFull === "drop") cancelledIds.add(id);
      if (whenFull === "replace") {
        // Each once: a thousand runs may replace each other.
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

/** How many live runs with their key {@link admitRuns} must know for these; undefined: all, to name or replace them. */
export function liveRunsNeeded(runs: readonly NewLimitedRun[]): number | undefined {
  if (runs.some(({ whenFull }) => whenFull === "refuse" || whenFull === "replace"))
    return undefined;
  return Math.max(...runs.map(({ count }) => count));
}
