import { PARTITION_DAYS_AHEAD } from "../domain/limits.ts";
import { forgetUnusedKeys } from "../operations/permits.ts";
import { dropPartitions, historyDays, untilDone, type Prune } from "../services/pruner.ts";
import { bulkChangePrune } from "../store/bulk-change.ts";
import { partitionEnsure } from "../store/event.ts";
import { idempotencyPrune } from "../store/job-enqueue.ts";
import { jobMinutePrune } from "../store/job-minute.ts";
import { memberPrune } from "../store/limit-member.ts";
import { workerPausePrune } from "../store/pause.ts";
import { sharePrune } from "../store/permit.ts";
import { receiptPrune } from "../store/receipt.ts";
import { serverPrune } from "../store/server.ts";
import { workerPrune } from "../store/worker.ts";

/** Also creates the coming partitions of all modules. */
export const pruneJobs: Prune = async (db, retention) => {
  await partitionEnsure(db, PARTITION_DAYS_AHEAD);
  const days = historyDays(retention);
  const dropped = [
    ...(await dropPartitions(db, retention.finishedDays, "job_ended", "event")),
    ...(await dropPartitions(db, retention.deadDays, "job_dead")),
    ...(await dropPartitions(db, days, "attempt", "log_line")),
  ];
  await untilDone((limit) => idempotencyPrune(db, limit));
  await untilDone((limit) => receiptPrune(db, limit));
  await untilDone((limit) => workerPrune(db, days, limit));
  await workerPausePrune(db);
  await untilDone((limit) => serverPrune(db, days, limit));
  await untilDone((limit) => jobMinutePrune(db, days, limit));
  await untilDone((limit) => memberPrune(db, limit));
  await untilDone((limit) => sharePrune(db, limit));
  await forgetUnusedKeys(db);
  await untilDone((limit) => bulkChangePrune(db, days, limit));
  return dropped;
};
