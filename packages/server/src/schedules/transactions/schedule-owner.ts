/** What a schedule does when jobs of its ticks end: ticks that waited for them start, in the same transaction. */
import type { Transaction } from "../../db/transaction.ts";
import { NO_EFFECTS, type Effects } from "../../engine/jobs/transactions/effects.ts";
import type { EndedJob, JobOwner } from "../../engine/jobs/transactions/job-owner.ts";
import * as store from "../store/schedule.ts";
import { scheduleLock } from "../store/schedule.ts";
import {
  advancing,
  withRules,
  writeSchedules,
  type ScheduleChange,
  type ScheduleParts,
} from "./advance-schedules.ts";
import { readmitTicks, settleLocked } from "./redriven-ticks.ts";

export function scheduleOwner(parts: ScheduleParts): JobOwner {
  return {
    lock: scheduleLock,
    react: (tx, ended) => settle(tx, parts, ended, undefined),
    fail: (tx, ended, failure) => settle(tx, parts, ended, failure.message),
    readmit: (tx, work) => readmitTicks(tx, parts, work),
  };
}

/** @param failure why no tick can start now */
async function settle(
  tx: Transaction,
  parts: ScheduleParts,
  ended: readonly EndedJob[],
  failure: string | undefined,
): Promise<Effects> {
  const bySchedule = Map.groupBy(ended, ({ owner }) => owner.id);
  const rows = await store.scheduleRead(tx, [...bySchedule.keys()]);
  // Jobs of backfills concern no other tick.
  const endedIds = new Set(ended.map(({ jobId }) => jobId));
  const concerned = rows.filter((row) =>
    row.activity?.running?.some(({ jobId }) => endedIds.has(jobId)),
  );
  if (concerned.length === 0) return NO_EFFECTS;
  const changes: ScheduleChange[] = [];
  for (const locked of await withRules(tx, parts, concerned)) {
    const own = bySchedule.get(locked.row.id) ?? [];
    changes.push(await settleLocked(tx, parts, locked, advancing(locked), own));
  }
  return writeSchedules(
    tx,
    parts,
    changes,
    failure === undefined ? undefined : { reason: failure, isFailure: true },
  );
}
