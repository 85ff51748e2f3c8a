/** Fires schedules when they are due, and works off backfills. Every server does; the schedules' locks share out the work. */
import { setTimeout as sleep } from "node:timers/promises";

import { ELSEWHERE_MS, type DuePass } from "../../base/due-service.ts";
import { SLOW_POLL_MS, TICK_BATCH_MAX } from "../../base/limits.ts";
import type { Database } from "../../db/db.ts";
import {
  DueBatches,
  type DueWork,
  type LoopDependencies,
} from "../../engine/background/dispatch/due-batches.ts";
import { NO_EFFECTS } from "../../engine/jobs/transactions/effects.ts";
import { backfillNext } from "../store/backfill.ts";
import { scheduleNextDue } from "../store/schedule.ts";
import {
  fireDueSchedules,
  skipDueTicks,
  type ScheduleParts,
} from "../transactions/advance-schedules.ts";
import { backfillOnce } from "../transactions/backfill.ts";
import { replayOnce } from "../transactions/missed-ticks.ts";

/**
 * Pause behind a small batch when more is due. A batch costs as much as 40 ticks: with 1,000 ticks a second it has 10 of them
 * instead of 3.
 */
const GAP_MS = 5;
/** A pass ends after this many batches, so that the service can stop even when schedules come due faster than they are fired. */
const BATCHES_MAX = 100;
/** Backfills that take turns. Later ones wait until one of these is done. */
const BACKFILLS_MAX = 100;

/** Fires the schedules that are due. */
export function ticking(db: Database, parts: ScheduleParts): DueWork {
  return {
    loop: "ticks",
    noun: "schedule",
    batchMax: TICK_BATCH_MAX,
    index: "schedule_due_next",
    next: (most, among) => scheduleNextDue(db, most, among),
    take: (most, among) => fireDueSchedules(db, parts, most, among),
    fail: (id, error) => skipDueTicks(db, parts, id, error),
  };
}

/** The pass that fires all schedules that are due. */
export function tickPass(loop: LoopDependencies, parts: ScheduleParts): DuePass {
  const batches = new DueBatches(loop, ticking(loop.db, parts));
  const fireWhileFull = async (): Promise<void> => {
    for (let batch = 0; batch < BATCHES_MAX; batch += 1) {
      if ((await batches.takeBatch()).count < TICK_BATCH_MAX) return;
    }
  };
  return async () => {
    await batches.retry();
    const firstInMs = await batches.dueInMs();
    if (firstInMs > 0) return firstInMs;
    for (let batch = 0; batch < BATCHES_MAX; batch += 1) {
      const startMs = performance.now();
      const { count, dueInMs = 0 } = await batches.takeBatch();
      const leftMs = Math.ceil(dueInMs - (performance.now() - startMs));
      if (leftMs > 0) return Math.min(SLOW_POLL_MS, leftMs);
      if (count === 0) return ELSEWHERE_MS;
      // Behind a full batch there are more: this process decides about one while PostgreSQL writes the other.
      if (count === TICK_BATCH_MAX) await Promise.all([fireWhileFull(), fireWhileFull()]);
      else await sleep(GAP_MS);
    }
    return 0;
  };
}

/** The pass that works off backfills, a part of each in turn: a long one does not hold up the others. */
export function backfillPass(loop: LoopDependencies, parts: ScheduleParts): DuePass {
  const { db, announce } = loop;
  return new DueBatches(loop, {
    loop: "backfills",
    noun: "backfill of",
    batchMax: BACKFILLS_MAX,
    next: (most, among) => backfillNext(db, most, among),
    take: async (most, among) => {
      let count = 0;
      for (const backfill of await backfillNext(db, most, among)) {
        const effects = backfill.is_serial
          ? await replayOnce(db, parts, backfill)
          : await backfillOnce(db, parts, backfill.id);
        if (effects === undefined) continue;
        announce(effects);
        count += 1;
      }
      return { count, effects: NO_EFFECTS };
    },
  }).passOnce;
}
