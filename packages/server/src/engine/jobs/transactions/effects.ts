/** What a write caused beyond its own rows. The caller of the write gives it to the announcer after the commit. */
import type { AttemptRef, FinalState, Outcome } from "../domain/job.ts";

/** A running attempt whose worker must be told to stop. */
export interface StopNotice extends AttemptRef {
  readonly workerId: number;
  readonly message: string;
}

/** A job that is new. */
export interface Arrival {
  readonly laneId: number;
}

/** An attempt or a job that ended. */
export interface Ending {
  readonly laneId: number;
  /** Absent: the job is tried again. */
  readonly state?: FinalState | undefined;
  /** Absent: no worker had the job. */
  readonly outcome?: Outcome | undefined;
  /** Absent: its handler never started. */
  readonly durationMs?: number | undefined;
}

export interface TaskNames {
  readonly namespaceId: number;
  readonly names: readonly string[];
}

export interface Effects {
  /** Lanes that have new ready jobs. */
  readonly queuedLaneIds?: readonly number[] | undefined;
  /** Lanes whose ready jobs may stand anywhere: taken back from workers, they keep their old places. */
  readonly requeuedLaneIds?: readonly number[] | undefined;
  /** Milliseconds until something scheduled is due; 0 when that is not known. */
  readonly dueInMs?: number | undefined;
  /** The same for a timer of a run. These are frequent, and nothing else needs a look because of them. */
  readonly timerInMs?: number | undefined;
  /** Jobs whose watchers look again. */
  readonly changedJobIds?: readonly string[] | undefined;
  /** For waits on any server, see `Watchers.hints`. At most 60 ASCII characters each. */
  readonly hints?: readonly string[] | undefined;
  readonly stops?: readonly StopNotice[] | undefined;
  /** Tasks whose definitions changed. */
  readonly changedTasks?: readonly TaskNames[] | undefined;
  /** A limit of jobs was defined or deleted. */
  readonly isLimitChanged?: boolean | undefined;
  /** A pause began or ended, a key was closed, or jobs became suspects. */
  readonly isHoldChanged?: boolean | undefined;
  /** Not all of its new jobs go to workers at once. Their admission announces them itself. */
  readonly hasQueued?: boolean | undefined;
  /** For figures only. */
  readonly arrivals?: readonly Arrival[] | undefined;
  readonly endings?: readonly Ending[] | undefined;
}

export const NO_EFFECTS: Effects = {};

/** What several writes caused together. */
export function mergeEffects(parts: readonly Effects[]): Effects {
  const [first = NO_EFFECTS, ...others] = parts.filter((part) => part !== NO_EFFECTS);
  if (others.length === 0) return first;
  const all = [first, ...others];
  return {
    queuedLaneIds: all.flatMap((part) => part.queuedLaneIds ?? []),
    requeuedLaneIds: all.flatMap((part) => part.requeuedLaneIds ?? []),
    dueInMs: earliest(all.flatMap((part) => part.dueInMs ?? [])),
    timerInMs: earliest(all.flatMap((part) => part.timerInMs ?? [])),
    changedJobIds: all.flatMap((part) => part.changedJobIds ?? []),
    hints: all.flatMap((part) => part.hints ?? []),
    stops: all.flatMap((part) => part.stops ?? []),
    changedTasks: all.flatMap((part) => part.changedTasks ?? []),
    isLimitChanged: all.some((part) => part.isLimitChanged),
    isHoldChanged: all.some((part) => part.isHoldChanged),
    hasQueued: all.some((part) => part.hasQueued),
    arrivals: all.flatMap((part) => part.arrivals ?? []),
    endings: all.flatMap((part) => part.endings ?? []),
  };
}

function earliest(timesMs: readonly number[]): number | undefined {
  return timesMs.length === 0 ? undefined : Math.min(...timesMs);
}
