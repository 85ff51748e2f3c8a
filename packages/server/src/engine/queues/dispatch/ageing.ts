/**
 * Keeps jobs of low priority from starving while jobs of higher priority keep arriving. An old job is lifted: it gets the highest priority
 * among the competing jobs, and every twentieth position among those. Only the leader finds anything to do. If all jobs have one priority,
 * a pass costs it one look at the ready index.
 */
import type { Database } from "../../../db/db.ts";
import { jobLift, levelsMixed, levelsMixedWaiting } from "../store/ageing.ts";
import type { Effects } from "../../jobs/transactions/effects.ts";

/** A job can be lifted this long after it was created. */
const AGE_MS = 60_000;
/** Lifted jobs get one in this many positions. */
const EVERY = 20;
/** The most jobs that one pass lifts for one namespace or limit key. */
const LIFTED_MAX = 500;
/** The most lifted jobs that are remembered for one namespace or limit key. */
const KEPT_MAX = 2_000;
/** The most combinations of limit key, lane and priority that one pass reads. */
const LEVELS_MAX = 10_000;

export class Ageing {
  /**
   * The ids of recently lifted jobs, newest first, by namespace or limit key. A lane gets no further lifts while one of them waits there.
   */
  #lifted: ReadonlyMap<string, readonly string[]> = new Map();

  /** One pass. @returns how many jobs were lifted */
  async passOnce(
    db: Database,
    serverId: number,
    announce: (effects: Effects) => void,
  ): Promise<number> {
    const lifted = new Map<string, readonly string[]>();
    let count = 0;
    const ready = await levelsMixed(db, serverId);
    const waiting = await levelsMixedWaiting(db, serverId, LEVELS_MAX);
    for (const levels of [...ready, ...waiting]) {
      const before = this.#lifted.get(levels.name) ?? [];
      const jobs = await jobLift(db, levels, {
        ageMs: AGE_MS,
        every: EVERY,
        most: LIFTED_MAX,
        liftedIds: before,
      });
      count += jobs.length;
      // Earlier lifts are remembered too. Some of these jobs may be in lanes without a worker, where every pass would otherwise lift more.
      lifted.set(levels.name, [...jobs.map(({ id }) => id), ...before].slice(0, KEPT_MAX));
      if (jobs.length > 0) {
        announce({ requeuedLaneIds: [...new Set(jobs.map((job) => job.lane_id))] });
      }
    }
    this.#lifted = lifted;
    return count;
  }
}
