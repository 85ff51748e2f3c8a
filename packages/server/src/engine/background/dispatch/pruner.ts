/** What the passes that keep history bounded share. engine/retention has the rule of how long jobs and runs live. */
import type { Steps } from "./run-apart.ts";
import { SWEEP_BATCH_MAX } from "../../../base/limits.ts";
import type { Database } from "../../../db/db.ts";
import { partitionDrop, type Partitioned } from "../../jobs/store/event.ts";

export interface Retention {
  /** Succeeded and cancelled jobs, in days. */
  readonly finishedDays: number;
  /** Dead jobs, attempts and logs, in days. */
  readonly deadDays: number;
  /** The user has set `deadDays`, so it also ends what still waits in the list of risks. @default false */
  readonly isDeadDaysSet?: boolean;
  /** The audit log, in days. @default AUDIT_DAYS_DEFAULT */
  readonly auditDays?: number | undefined;
}

/** The steps of one pass over the tables of a module. */
export type Prune = (db: Database, retention: Retention) => Steps;

/** How long anything is kept that belongs to a job which may still be shown. */
export function historyDays({ finishedDays, deadDays }: Retention): number {
  return Math.max(finishedDays, deadDays);
}

/** One step for each table. */
export function dropPartitions(
  db: Database,
  daysKept: number,
  ...tables: readonly Partitioned[]
): Steps {
  return Object.fromEntries(
    tables.map((table) => [table, () => partitionDrop(db, table, daysKept)]),
  );
}

/** Repeats a bounded deletion until nothing is left. It is for small tables without partitions. */
export async function untilDone(prune: (limit: number) => Promise<number>): Promise<void> {
  while ((await prune(SWEEP_BATCH_MAX)) === SWEEP_BATCH_MAX);
}
