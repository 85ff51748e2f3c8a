/**
 * The engine's timed work: delayed jobs, expired jobs, rate limits that reopen, and pauses that end. Each function describes one kind for
 * background/dispatch/due-batches.ts: `next` finds what is due first, and `take` processes a batch. `among` restricts both to certain
 * items, so that an item that fails can be found and quarantined.
 */
import type { Among } from "../db/among.ts";
import { SWEEP_BATCH_MAX } from "../base/limits.ts";
import type { Database } from "../db/db.ts";
import { jobExpired, jobNextDue, type jobPromote } from "./jobs/store/job-change.ts";
import { limitKeyNextOpening } from "./limits/store/permit.ts";
import { pauseNextOver } from "./pauses/store/pause.ts";
import { endPausesOver } from "./changes/transactions/change-pauses.ts";
import { NO_EFFECTS } from "./jobs/transactions/effects.ts";
import type { JobOwners } from "./jobs/transactions/job-owner.ts";
import { openKeys } from "./limits/transactions/wake-keys.ts";
import { expireJobs } from "./outcomes/transactions/sweep.ts";
import type { DueWork } from "./background/dispatch/due-batches.ts";

/** Moves scheduled jobs whose time has come to the state `queued`. */
export function promotion(
  db: Database,
  promote: (most: number, among: Among) => ReturnType<typeof jobPromote>,
): DueWork {
  return {
    loop: "promote_jobs",
    noun: "job",
    batchMax: SWEEP_BATCH_MAX,
    index: "job_due",
    next: (most, among) => jobNextDue(db, most, among),
    take: async (most, among) => {
      const moved = await promote(most, among);
      const queuedLaneIds = [...new Set(moved.map((row) => row.lane_id))];
      return { count: moved.length, effects: moved.length === 0 ? NO_EFFECTS : { queuedLaneIds } };
    },
  };
}

/** Ends jobs that wait past their queue timeout or deadline. */
export function expiry(db: Database, owners: JobOwners): DueWork {
  return {
    loop: "expire_jobs",
    noun: "job",
    batchMax: SWEEP_BATCH_MAX,
    index: "job_expiring",
    next: (most, among) => jobExpired(db, most, among),
    take: async (most, among) => {
      const { endedIds, effects } = await expireJobs(db, owners, most, among);
      return { count: endedIds.length, effects };
    },
  };
}

/** Wakes the jobs of limit keys that can start jobs again: their rate allows it, or the time for which they were closed is over. */
export function keyOpening(db: Database): DueWork {
  return {
    loop: "open_keys",
    noun: "limit key",
    batchMax: SWEEP_BATCH_MAX,
    index: "limit_key_opens",
    next: (most, among) => limitKeyNextOpening(db, most, among),
    take: (most, among) => openKeys(db, most, among),
  };
}

/** Ends pauses whose time is over, one namespace at a time. */
export function pauseEnding(db: Database): DueWork {
  return {
    loop: "end_pauses",
    noun: "pauses of namespace",
    batchMax: 1,
    next: (most, among) => pauseNextOver(db, most, among),
    take: async (most, among) => {
      const [first] = await pauseNextOver(db, most, among);
      // The next pause may end in the future, if another server has just ended the one that was due. Testing `due_in_ms` is only an
      // optimisation, because `endPausesOver` deletes only pauses whose time is over.
      if (first === undefined || first.due_in_ms > 0) return { count: 0, effects: NO_EFFECTS };
      return { count: 1, effects: await endPausesOver(db, first.namespace_id) };
    },
  };
}
