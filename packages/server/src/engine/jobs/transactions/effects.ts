/**
 * Effects are what a write has caused beyond its own rows: jobs that became ready, attempts to stop, caches to reload. A transaction
 * returns them, and its caller gives them to the announcer (watching/dispatch/announcer.ts) after the commit. Before the commit, a woken
 * loop would not see the change yet. A lost effect only delays work, because polls find the same changes. Lost `arrivals` and `endings`
 * are missing from metrics and charts.
 */
import type { LaneRange } from "../domain/position-ranges.ts";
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
  /** Lanes that have ready jobs at new queue positions. */
  readonly queuedLaneIds?: readonly number[] | undefined;
  /**
   * Lanes with jobs that returned from workers. These keep their old queue positions, so the next lease must search the lane from its
   * start.
   */
  readonly requeuedLaneIds?: readonly number[] | undefined;
  /** Jobs that are ready again at their old queue positions, where these are known. Their lanes need no search from the start. */
  readonly returned?: readonly LaneRange[] | undefined;
  /** Milliseconds until something scheduled is due; 0 when that is not known. */
  readonly dueInMs?: number | undefined;
  /** The same for a timer of a run. It is a separate field because timers are frequent, and should not wake the other timed loops. */
  readonly timerInMs?: number | undefined;
  /** Jobs that clients who watch them should read again. */
  readonly changedJobIds?: readonly string[] | undefined;
  /** Runs that have ended. A client that watches such a run gets its result at once, although a watch normally pauses between two views. */
  readonly endedRunIds?: readonly string[] | undefined;
  /** For waits on any server, see `Watchers.hints`. At most 60 ASCII characters each. */
  readonly hints?: readonly string[] | undefined;
  readonly stops?: readonly StopNotice[] | undefined;
  /** Tasks whose definitions changed. */
  readonly changedTasks?: readonly TaskNames[] | undefined;
  /** A limit of jobs was defined or deleted. */
  readonly isLimitChanged?: boolean | undefined;
  /** A pause began or ended, a key was closed, jobs became poison jobs, or the routing of versions changed. */
  readonly isHoldChanged?: boolean | undefined;
  /**
   * Whether some of the new jobs were not leased at their insert. It is only information for the caller: the admission announces those
   * jobs itself.
   */
  readonly hasQueued?: boolean | undefined;
  /** `arrivals` and `endings` only feed metrics and charts. */
  readonly arrivals?: readonly Arrival[] | undefined;
  readonly endings?: readonly Ending[] | undefined;
}

export const NO_EFFECTS: Effects = {};

/** What several writes caused together. */
export function mergeEffects(effects: readonly Effects[]): Effects {
  const [first = NO_EFFECTS, ...others] = effects.filter((one) => one !== NO_EFFECTS);
  if (others.length === 0) return first;
  const all = [first, ...others];
  return {
    queuedLaneIds: all.flatMap((one) => one.queuedLaneIds ?? []),
    requeuedLaneIds: all.flatMap((one) => one.requeuedLaneIds ?? []),
    returned: all.flatMap((one) => one.returned ?? []),
    dueInMs: earliest(all.flatMap((one) => one.dueInMs ?? [])),
    timerInMs: earliest(all.flatMap((one) => one.timerInMs ?? [])),
    changedJobIds: all.flatMap((one) => one.changedJobIds ?? []),
    endedRunIds: all.flatMap((one) => one.endedRunIds ?? []),
    hints: all.flatMap((one) => one.hints ?? []),
    stops: all.flatMap((one) => one.stops ?? []),
    changedTasks: all.flatMap((one) => one.changedTasks ?? []),
    isLimitChanged: all.some((one) => one.isLimitChanged),
    isHoldChanged: all.some((one) => one.isHoldChanged),
    hasQueued: all.some((one) => one.hasQueued),
    arrivals: all.flatMap((one) => one.arrivals ?? []),
    endings: all.flatMap((one) => one.endings ?? []),
  };
}

function earliest(timesMs: readonly number[]): number | undefined {
  return timesMs.length === 0 ? undefined : Math.min(...timesMs);
}
