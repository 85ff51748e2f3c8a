/** Keeps history bounded: partitions are made ahead and dropped when their retention is over, never emptied row by row. */
import { AUDIT_DAYS_DEFAULT, PARTITION_DAYS_AHEAD, SWEEP_BATCH_MAX } from "../domain/limits.ts";
import { forgetUnusedKeys } from "../operations/permits.ts";
import type { Database } from "../store/db.ts";
import { partitionDrop, partitionEnsure, PARTITIONED, type Partitioned } from "../store/event.ts";
import { bulkChangePrune } from "../store/bulk-change.ts";
import { credentialPrune } from "../store/credential.ts";
import { idempotencyPrune } from "../store/job-enqueue.ts";
import { jobMinutePrune } from "../store/job-minute.ts";
import { memberPrune } from "../store/limit-member.ts";
import { workerPausePrune } from "../store/pause.ts";
import { receiptPrune } from "../store/receipt.ts";
import { runChildrenRenew, runTreePrune } from "../store/run-tree.ts";
import { runValuePrune } from "../store/run-value.ts";
import { serverPrune } from "../store/server.ts";
import { workerPrune } from "../store/worker.ts";
import { sharePrune } from "../store/permit.ts";

export interface Retention {
  /** Succeeded and cancelled jobs, in days. */
  readonly finishedDays: number;
  /** Dead jobs, attempts and logs, in days. */
  readonly deadDays: number;
  /** The audit log, in days. @default AUDIT_DAYS_DEFAULT */
  readonly auditDays?: number | undefined;
}

/** One pass. @returns the names of the dropped partitions */
export async function pruneOnce(db: Database, retention: Retention): Promise<readonly string[]> {
  await partitionEnsure(db, PARTITION_DAYS_AHEAD);
  const daysKept: Readonly<Record<Partitioned, number>> = {
    job_ended: retention.finishedDays,
    job_dead: retention.deadDays,
    // Of all jobs that are still shown.
    attempt: Math.max(retention.finishedDays, retention.deadDays),
    log_line: Math.max(retention.finishedDays, retention.deadDays),
    event: retention.finishedDays,
    audit: retention.auditDays ?? AUDIT_DAYS_DEFAULT,
    // Longer than the jobs that they started, so that a backfill of a month can be compared with it.
    tick: Math.max(retention.finishedDays, retention.deadDays),
    delivery: Math.max(retention.finishedDays, retention.deadDays),
    // Failed runs can be retried as long as dead jobs can be redriven.
    run_finished: Math.max(retention.finishedDays, retention.deadDays),
    run_step: Math.max(retention.finishedDays, retention.deadDays),
  };
  // Each round reaches the children of those before.
  while ((await runChildrenRenew(db, daysKept.run_finished, SWEEP_BATCH_MAX)) > 0);
  const dropped: string[] = [];
  for (const table of PARTITIONED)
    dropped.push(...(await partitionDrop(db, table, daysKept[table])));
  // Rows without a partition of their own: few, and gone in small steps.
  const keptDays = daysKept.attempt;
  await untilDone((limit) => idempotencyPrune(db, limit));
  await untilDone((limit) => receiptPrune(db, limit));
  await untilDone((limit) => workerPrune(db, keptDays, limit));
  await workerPausePrune(db);
  await untilDone((limit) => serverPrune(db, keptDays, limit));
  await untilDone((limit) => jobMinutePrune(db, keptDays, limit));
  await untilDone((limit) => memberPrune(db, limit));
  await untilDone((limit) => sharePrune(db, limit));
  await forgetUnusedKeys(db);
  await untilDone((limit) => runValuePrune(db, limit));
  await untilDone((limit) => runTreePrune(db, limit));
  await untilDone((limit) => credentialPrune(db, keptDays, limit));
  await untilDone((limit) => bulkChangePrune(db, keptDays, limit));
  return dropped;
}

async function untilDone(prune: (limit: number) => Promise<number>): Promise<void> {
  while ((await prune(SWEEP_BATCH_MAX)) === SWEEP_BATCH_MAX);
}
