/**
 * Implements `skipTime` for tests. It moves the clock of a throw-away database to the end of one wait after another, and lets the runs work
 * in between. With a single jump, a run's timeout would fire together with the sleeps that should end before it.
 */
import { setTimeout as sleep } from "node:timers/promises";

import type { Db } from "../../../db/sql.ts";
import { runActivity } from "../../runs/store/run-activity.ts";

/** A run that is busy for longer is assumed to wait for the test, or for a missing worker. The clock then moves on without it. */
const BUSY_MS_MAX = 5_000;
const POLL_MS = 5;
/** Bounds the stops of one call. Otherwise, skipping a month would take hours for a loop that sleeps for a second. */
const STOPS_MAX = 1_000;

export interface PassedTime {
  readonly ms: number;
  /** Also waits for jobs that belong to no run. */
  readonly awaitsAllJobs: boolean;
}

/** @param skip moves the clock at once */
export async function passTime(
  db: Db,
  skip: (ms: number) => Promise<void>,
  { ms, awaitsAllJobs }: PassedTime,
): Promise<void> {
  const stuckIds = new Set<string>();
  /** Waits until no run is busy. @returns the time until the next wait ends */
  const settle = async (): Promise<number> => {
    const untilMs = performance.now() + BUSY_MS_MAX;
    for (;;) {
      const { busy_ids: ids, due_in_ms: dueInMs } = await runActivity(db, awaitsAllJobs);
      if (performance.now() > untilMs) for (const id of ids) stuckIds.add(id);
      if (ids.every((id) => stuckIds.has(id))) return dueInMs ?? Infinity;
      await sleep(POLL_MS);
    }
  };
  let nextMs = await settle();
  for (let leftMs = ms, stops = 0; leftMs > 0 || stops === 0; stops += 1) {
    if (stops === STOPS_MAX && nextMs < leftMs) {
      process.emitWarning(
        `skipTime has passed ${STOPS_MAX} waits, and skips the remaining ${leftMs} ms at once.`,
      );
      nextMs = leftMs;
    }
    const skippedMs = Math.min(nextMs, leftMs);
    await skip(skippedMs);
    leftMs -= skippedMs;
    nextMs = await settle();
  }
}
