import { PARTITION_DAYS_AHEAD } from "../../../base/limits.ts";
import { partitionEnsure } from "../../store/event.ts";
import { bulkChangePrune } from "../../store/jobs/bulk-change.ts";
import { idempotencyPrune } from "../../store/jobs/job-enqueue.ts";
import { jobMinutePrune } from "../../store/jobs/job-minute.ts";
import { receiptPrune } from "../../store/jobs/receipt.ts";
import { memberPrune } from "../../store/limits/limit-member.ts";
import { sharePrune } from "../../store/limits/permit.ts";
import { workerPausePrune } from "../../store/pause.ts";
import { serverPrune } from "../../store/server.ts";
import { workerPrune } from "../../store/worker.ts";
import { forgetUnusedKeys } from "../../transactions/permits.ts";
import { dropPartitions, historyDays, untilDone, type Prune } from "./pruner.ts";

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
