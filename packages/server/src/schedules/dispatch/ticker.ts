/** Fires schedules when they are due, and works off backfills. Every server does; the schedules' locks share out the work. */
import { setTimeout as sleep } from "node:timers/promises";

import { ELSEWHERE_MS, nextDueIn } from "../../base/due-service.ts";
import { SLOW_POLL_MS, TICK_BATCH_MAX } from "../../base/limits.ts";
import type { Database } from "../../db/db.ts";
import type { Effects } from "../../engine/transactions/effects.ts";
import { scheduleNextDue } from "../store/schedule.ts";
import { fireDueSchedules, type ScheduleParts } from "../transactions/advance-schedules.ts";
import { backfillOnce } from "../transactions/backfill.ts";

/**
 * Pause behind a small batch when more is due. A batch costs as much as 40 ticks: with 1,000 ticks a second it has 10 of them
 * instead of 3.
 */
const GAP_MS = 5;
/** Then the service can stop, even when schedules are due faster than they can be fired. */
const BATCHES_MAX = 100;

/**
 * One pass: fires all schedules that are due.
 *
 * @returns milliseconds until the next one is due, at most SLOW_POLL_MS: another server may write an earlier one
 */
export async function tickOnce(
  db: Database,
  parts: ScheduleParts,
  announce: (effects: Effects) => void,
): Promise<number> {
  const fire = async (): Promise<{ readonly count: number; readonly dueInMs: number }> => {
    const startMs = performance.now();
    const { count, effects, dueInMs } = await fireDueSchedules(db, parts, TICK_BATCH_MAX);
    announce(effects);
    const leftMs = Math.ceil(dueInMs - (performance.now() - startMs));
    return { count, dueInMs: Math.min(SLOW_POLL_MS, leftMs) };
  };
  const fireWhileFull = async (): Promise<void> => {
    for (let batch = 0; batch < BATCHES_MAX; batch += 1) {
      if ((await fire()).count < TICK_BATCH_MAX) return;
    }
  };
  let nextInMs = await nextDueIn(scheduleNextDue(db));
  for (let batch = 0; nextInMs <= 0 && batch < BATCHES_MAX; batch += 1) {
    const { count, dueInMs } = await fire();
    nextInMs = dueInMs;
    if (dueInMs > 0) break;
    if (count === 0) return ELSEWHERE_MS;
    // Behind a full batch there are more: this process decides about one while PostgreSQL writes the other.
    if (count === TICK_BATCH_MAX) await Promise.all([fireWhileFull(), fireWhileFull()]);
    else await sleep(GAP_MS);
  }
  return Math.max(nextInMs, 0);
}

/** One pass: works off all backfills that no other server works on. @returns SLOW_POLL_MS: a new one wakes its server */
export async function backfillAllOnce(
  db: Database,
  parts: ScheduleParts,
  announce: (effects: Effects) => void,
): Promise<number> {
  for (;;) {
    const filled = await backfillOnce(db, parts);
    if (filled.count === 0) return SLOW_POLL_MS;
    announce(filled.effects);
  }
}
