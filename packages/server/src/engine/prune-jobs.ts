/**
 * The retention of the engine's tables: one named step for each, which background/dispatch/pruner.ts runs. Large tables lose whole daily
 * partitions. The others are deleted from in bounded batches (`untilDone`).
 */
import { expireWork } from "./retention/dispatch/expire-work.ts";
import { jobWaitPrune } from "./retention/store/job-wait.ts";
import { incidentPrune } from "./risks/store/risk.ts";
import { quarantinePrune } from "./background/store/quarantine.ts";
import { PARTITION_DAYS_AHEAD, SWEEP_BATCH_MAX } from "../base/limits.ts";
import { readerUnsentDays } from "./jobs/store/event-reader.ts";
import { partitionDrop, partitionEnsure } from "./jobs/store/event.ts";
import { bulkChangePrune } from "./changes/store/bulk-change.ts";
import { deletedPrune, deletedSweep } from "./changes/store/job-delete.ts";
import { debouncePrune } from "./submit/store/debounce.ts";
import { idempotencyPrune } from "./submit/store/job-enqueue.ts";
import { countWriterPrune } from "./diagnosis/store/count-writer.ts";
import { jobMinutePrune, taskSuccessPrune } from "./diagnosis/store/job-minute.ts";
import { checkpointPrune } from "./jobs/store/job-checkpoint.ts";
import { workCopyPrune } from "./jobs/store/work-copy.ts";
import { receiptPrune } from "./jobs/store/receipt.ts";
import { inactivePrune } from "./limits/store/inactive-limit.ts";
import { memberPrune } from "./limits/store/limit-member.ts";
import { fairSharePrune } from "./limits/store/fair-share.ts";
import { ticketPrune } from "./ordering/store/ticket.ts";
import { workerPausePrune } from "./pauses/store/pause.ts";
import { serverPrune } from "./cluster/store/server.ts";
import { undeliveredPrune } from "./background/store/undelivered.ts";
import { workerPrune } from "./workers/store/worker.ts";
import { workerReleasePrune } from "./jobs/store/worker-release.ts";
import { breakerPrune } from "./limits/store/breaker.ts";
import { forgetUnusedKeys } from "./limits/transactions/wake-keys.ts";
import { historyDays, untilDone, type Prune } from "./background/dispatch/pruner.ts";
import { inactiveDeclarationPrune } from "./limits/store/inactive-declaration.ts";
import { manifestPrune } from "./deployments/store/manifest.ts";
import { batchHistoryPrune } from "./lease/store/batch-history.ts";
import { dismissalPrune } from "./risks/store/dismissal.ts";

/** The engine's retention steps. The first also creates the partitions of the coming days, for all modules. */
export const pruneJobs: Prune = (db, retention) => {
  const days = historyDays(retention);
  const isLimited = retention.isDeadDaysSet === true;
  return {
    "new partitions": () => partitionEnsure(db, PARTITION_DAYS_AHEAD),
    ...expireWork(db, retention, () => untilDone((limit) => idempotencyPrune(db, limit))),
    // Events outlive the retention while a plugin's listener has not read them. Otherwise a listener that is behind would miss some.
    event: async () =>
      partitionDrop(db, "event", Math.max(retention.finishedDays, await readerUnsentDays(db))),
    job_checkpoint: async () => {
      let afterId: string | undefined;
      do afterId = await checkpointPrune(db, afterId, SWEEP_BATCH_MAX);
      while (afterId !== undefined);
    },
    job_wait: () => jobWaitPrune(db),
    batch_history: () => untilDone((limit) => batchHistoryPrune(db, days, limit)),
    debounce: () => untilDone((limit) => debouncePrune(db, limit)),
    receipt: () => untilDone((limit) => receiptPrune(db, limit)),
    worker: () => untilDone((limit) => workerPrune(db, days, limit)),
    worker_release: () => untilDone((limit) => workerReleasePrune(db, days, limit)),
    manifest: () => manifestPrune(db),
    pause: () => workerPausePrune(db),
    server: () => untilDone((limit) => serverPrune(db, days, limit)),
    job_minute: () => untilDone((limit) => jobMinutePrune(db, days, limit)),
    task_latest_success: () => taskSuccessPrune(db, days),
    count_writer: () => countWriterPrune(db),
    limit_member: () => untilDone((limit) => memberPrune(db, limit)),
    job_turn: () => untilDone((limit) => ticketPrune(db, limit)),
    inactive_limit_state: () => untilDone((limit) => inactivePrune(db, limit)),
    inactive_declaration: () => untilDone((limit) => inactiveDeclarationPrune(db, limit)),
    limit_share: () => untilDone((limit) => fairSharePrune(db, limit)),
    breaker: () => untilDone((limit) => breakerPrune(db, limit)),
    limit_key: () => forgetUnusedKeys(db),
    bulk_change: () => untilDone((limit) => bulkChangePrune(db, days, limit)),
    job_deleted: async () => {
      await untilDone((limit) => deletedSweep(db, limit));
      await untilDone((limit) => deletedPrune(db, limit));
    },
    work_copy: () => untilDone((limit) => workCopyPrune(db, limit)),
    set_aside: () => quarantinePrune(db, days),
    undelivered: () => undeliveredPrune(db, days, isLimited),
    incident: () => incidentPrune(db, days, isLimited).then(() => dismissalPrune(db, days)),
  };
};
