/**
 * Lets jobs of low priority start though others of higher priority keep coming: those that have waited for long get some of the places
 * in their line. Where all jobs have one priority, it costs the leader one look at the index of ready jobs.
 */
import type { Database } from "../../../db/db.ts";
import { jobLift, levelsMixed, levelsMixedWaiting } from "../store/ageing.ts";
import type { Effects } from "../../jobs/transactions/effects.ts";

/** A job that has waited this long counts as held up. */
const AGE_MS = 60_000;
/** One start in this number goes to such jobs. */
const EVERY = 20;
/** Jobs of a namespace that are lifted at once. */
const LIFTED_MAX = 500;
/** Lifted jobs of a namespace that are remembered. */
const KEPT_MAX = 2_000;
/** Keys of limits, with their lanes and priorities, that are looked at. */
const LEVELS_MAX = 10_000;

export class Ageing {
  /** The jobs that were lifted last, newest first, by what they compete for. */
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
      // The earlier ones, too: some may wait in lanes that no worker looks at.
      lifted.set(levels.name, [...jobs.map(({ id }) => id), ...before].slice(0, KEPT_MAX));
      if (jobs.length > 0) {
        announce({ requeuedLaneIds: [...new Set(jobs.map((job) => job.lane_id))] });
      }
    }
    this.#lifted = lifted;
    return count;
  }
}
