/**
 * The engine as a module of the server: jobs, queues, workers, limits, pauses and secrets. All other modules build on it. This file
 * collects the operations, loops and risks of the features, and defines the steps of a shutdown: `retire`, `drain`, `stop` and `close`.
 */
import { ChangeTurns } from "./changes/dispatch/change-turns.ts";
import { engineRisks } from "./diagnosis/dispatch/engine-risks.ts";
import { RiskReader } from "./risks/dispatch/risk-reader.ts";
import { LOOP_REPORT_MS, LoopReports } from "./cluster/dispatch/loop-reports.ts";
import { ERROR_GROUPS } from "./diagnosis/operations/errors.ts";
import { HEALTH } from "./diagnosis/operations/health.ts";
import { DISMISSALS } from "./diagnosis/operations/dismissals.ts";
import { WORK_HEALTH } from "./diagnosis/operations/work-health.ts";
import { COUNT_MAX } from "../base/limits.ts";
import { withRetry } from "../db/retry.ts";
import {
  atStart,
  startCore,
  wireDispatch,
  type Core,
  type Dispatch,
  type EngineOptions,
} from "./core.ts";
import { pruneJobs } from "./prune-jobs.ts";
import { SharedReads } from "./background/dispatch/shared-reads.ts";
import { Quotas } from "./submit/dispatch/quotas.ts";
import { Summaries } from "./diagnosis/dispatch/summaries.ts";
import { engineLoops, enginePasses, listen } from "./loops.ts";
import { BULK_CHANGES } from "./changes/operations/bulk-changes.ts";
import { CLUSTER } from "./cluster/operations/cluster.ts";
import { JOB_CHECKPOINTS } from "./connections/operations/job-checkpoints.ts";
import type { EngineDependencies } from "./context.ts";
import { JOB_CHANGES } from "./changes/operations/job-changes.ts";
import { JOB_MANAGEMENT } from "./changes/operations/job-management.ts";
import { JOB_BY_KEY } from "./jobs/operations/job-by-key.ts";
import { JOB_LISTS } from "./jobs/operations/job-lists.ts";
import { JOB_READS } from "./jobs/operations/job-reads.ts";
import { LIMITS } from "./limits/operations/limits.ts";
import { QUEUES } from "./queues/operations/queues.ts";
import { SECRETS } from "./secrets/operations/secrets.ts";
import { TASKS } from "./queues/operations/tasks.ts";
import { UNDELIVERED } from "./background/operations/undelivered.ts";
import { every, unlessIdle, provide, type Module } from "./server-module.ts";
import { eventLatest } from "./jobs/store/event.ts";
import { queueList } from "./queues/store/lane.ts";
import { drainServer } from "./cluster/transactions/change-cluster.ts";
import { taskSection } from "./deployments/dispatch/task-section.ts";
import { databaseRisks } from "./diagnosis/dispatch/database-risks.ts";

/** How long shutdown waits for an unreachable database. Workers report their outcomes to the next server. */
const DATABASE_STOP_WAIT_MS = 15_000;

/**
 * Interval between checks of the workers' manifests. A declaration can stay in force for this long after its last worker's lease has
 * ended.
 */
const MANIFEST_POLL_MS = 1_000;
const QUOTA_REFRESH_MS = 2_000;

export const ENGINE_OPERATIONS = {
  ...JOB_CHANGES,
  ...JOB_READS,
  ...JOB_BY_KEY,
  ...JOB_MANAGEMENT,
  ...JOB_LISTS,
  ...ERROR_GROUPS,
  ...BULK_CHANGES,
  ...QUEUES,
  ...LIMITS,
  ...TASKS,
  ...CLUSTER,
  ...JOB_CHECKPOINTS,
  ...HEALTH,
  ...DISMISSALS,
  ...WORK_HEALTH,
  ...UNDELIVERED,
  ...SECRETS,
};

export interface Engine extends Module {
  readonly core: Core;
  readonly dispatch: Dispatch;
  readonly dependencies: EngineDependencies;
  /**
   * Reports the server as not ready, and hands over leadership. Calls are still served. Resolves after the stop delay, when the workers
   * have been moved to other servers.
   */
  readonly retire: () => Promise<void>;
  /** Reports the server as not ready, disconnects the remaining workers, and limits the time for which statements wait for the database. */
  readonly drain: () => void;
}

/** Joins the cluster of a migrated database. */
export async function engineModule(options: EngineOptions): Promise<Engine> {
  const core = await startCore(options);
  const dispatch = wireDispatch(core);
  const { db, reads, owners, secretKeys, spans, lease } = core;
  const {
    lanes,
    workers,
    submissions,
    watchers,
    holds: waitReasons,
    workerEndpoint,
    announce,
    flowWriter,
  } = dispatch;
  const quotas = new Quotas(reads);
  await atStart(core, () =>
    Promise.all([
      quotas.refreshOnce(),
      lanes.load(),
      workers.loadPaused(),
      workers.loadRoutings(),
      flowWriter.passOnce(),
    ]),
  );
  let isRetired = false;
  const turnUnready = (): void => {
    if (isRetired) return;
    isRetired = true;
    core.idleness.wake();
    void drainServer(db, lease.id, true).catch(core.onError);
  };
  const dependencies: EngineDependencies = {
    ...{ db, reads, owners, secretKeys, spans, quotas },
    ...{
      lanes,
      submissions,
      watchers,
      holds: waitReasons,
      workerEndpoint,
      announce,
    },
    replica: core.replica,
    manifests: dispatch.manifests,
    leaseRenewals: dispatch.leaseRenewals,
    aroundSubmit: options.aroundSubmit,
    outbox: core.outbox,
    databaseConnections: core.databaseConnections,
    connectionCount: core.connectionCount,
    checkSetup: core.checkSetup,
    changeTurns: new ChangeTurns(core.databaseConnections),
    loopReports: new LoopReports(core),
    risks: new RiskReader(reads),
    summaries: summariesOf(core),
    sharedJobs: new SharedReads(),
    sharedErrors: new SharedReads(),
    sharedRisks: new SharedReads(),
    sharedWorkHealth: new SharedReads(),
    sharedQueueHealth: new SharedReads(),
    isStopping: () => isRetired || lease.isDraining,
    warn: (message) => core.logger.warn(message),
  };
  return {
    core,
    dispatch,
    dependencies,
    operations: provide(ENGINE_OPERATIONS, dependencies),
    declares: { task: taskSection(dependencies) },
    loops: {
      ...engineLoops(core, dispatch),
      listen: { ...every(0, () => listen(core, dispatch)), isEndless: true },
      report_loops: every(LOOP_REPORT_MS, () => dependencies.loopReports.reportOnce()),
      apply_manifests: unlessIdle(MANIFEST_POLL_MS, () => dependencies.manifests.settleOnce()),
      refresh_quotas: unlessIdle(QUOTA_REFRESH_MS, () => quotas.refreshOnce()),
    },
    due: enginePasses(core, dispatch),
    risks: [
      ...engineRisks(lanes, workers, dependencies.loopReports),
      ...databaseRisks(core.db, core.name),
    ],
    prune: pruneJobs,
    retire: () => {
      turnUnready();
      return dispatch.departure.shutDown();
    },
    drain: () => {
      turnUnready();
      void dispatch.departure.shutDown();
      workerEndpoint.close("server_shutdown");
      // Without this timer, an unreachable database would block the shutdown forever, because writes of outcomes are retried without end.
      // The delay is longer than calls and outcomes normally take to finish.
      setTimeout(() => {
        for (const pool of [db, reads, core.leases]) pool.abandon();
      }, DATABASE_STOP_WAIT_MS).unref();
    },
    stop: () => stopDispatch(dispatch),
    close: async () => {
      // A failed write must not keep the server from giving up its lease. The statistics then say that they are incomplete.
      await withRetry(db, () => flowWriter.close()).catch(core.onError);
      await lease.giveUp(dispatch.departure.extraLeaseMs);
    },
  };
}

function summariesOf({ reads }: Core): Summaries {
  return new Summaries((namespaceId) =>
    withRetry(reads, async () => {
      // The position of the latest event is part of the summary, so new events change it even if the counts stay the same.
      const [sequence, queues] = await Promise.all([
        eventLatest(reads),
        queueList(reads, namespaceId, COUNT_MAX),
      ]);
      return { sequence, queues };
    }),
  );
}

/**
 * Stops leasing, then waits until accepted submits, outcomes and reports are written. The notifier closes last, so those writes can still
 * wake other servers.
 */
async function stopDispatch(dispatch: Dispatch): Promise<void> {
  const { leaser, watchers, submissions, outcomes, reports, stops, notifier } = dispatch;
  await dispatch.manifests.idle();
  await leaser.stop();
  await watchers.stop();
  await Promise.all([submissions.idle(), outcomes.idle(), reports.idle()]);
  await dispatch.prefetcher.idle();
  stops.stop();
  notifier.close();
}
