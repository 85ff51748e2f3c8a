/** Schedules and calendars. Schedules own the jobs of their ticks. */
import { dropPartitions, historyDays } from "../engine/dispatch/loops/pruner.ts";
import type { Engine } from "../engine/module.ts";
import { provide, type Module } from "../engine/server-module.ts";
import type { OwnedWork } from "../engine/transactions/job-owner.ts";
import { backfillPass, tickPass } from "./dispatch/ticker.ts";
import { loadTimeZones } from "./domain/zone-offsets.ts";
import { SCHEDULE_CHANGES } from "./operations/schedule-changes.ts";
import { SCHEDULE_READS } from "./operations/schedule-reads.ts";
import type { ScheduleParts } from "./transactions/advance-schedules.ts";
import { scheduleOwner } from "./transactions/schedule-owner.ts";

export const SCHEDULE_OPERATIONS = { ...SCHEDULE_READS, ...SCHEDULE_CHANGES };

export interface Schedules extends Module {
  readonly parts: { readonly schedules: ScheduleParts };
}

/** @param work starts what ticks ask for */
export function scheduleModule({ core, parts: engine }: Engine, work: OwnedWork): Schedules {
  const { owners, announce } = engine;
  const schedules: ScheduleParts = { owners, payloadBytesMax: core.payloadBytesMax, ...work };
  loadTimeZones();
  return {
    parts: { schedules },
    operations: provide(SCHEDULE_OPERATIONS, { ...engine, schedules }),
    due: {
      ticks: tickPass({ ...core, announce }, schedules),
      backfills: backfillPass({ ...core, announce }, schedules),
    },
    owners: { schedule: scheduleOwner(schedules) },
    // Longer than the jobs that they started, so that a backfill of a month can be compared with it.
    prune: (from, retention) => dropPartitions(from, historyDays(retention), "tick"),
  };
}
