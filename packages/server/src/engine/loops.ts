/**
 * The schedule of the engine's background work: which pass runs how often. The passes themselves are in the features.
 *
 * `engineLoops` run at intervals. `enginePasses` run when something is due, or when a write says that it may be. `listen` receives the
 * wake-ups of other servers.
 */
import { isDeepStrictEqual } from "node:util";

import type { DuePass } from "../base/due-service.ts";
import { AppError } from "../base/errors.ts";
import {
  DELIVERY_MS_MAX,
  REAP_INTERVAL_MS,
  REBALANCE_INTERVAL_MS,
  SERVER_LEASE_MS_DEFAULT,
  SLOW_POLL_MS,
  WORKER_LEASE_MS_DEFAULT,
} from "../base/limits.ts";
import { hasWaitingBulks } from "../base/memory/memory-budget.ts";
import { failIfReset, requireUnrestored, type Core, type Dispatch } from "./core.ts";
import { applyLimitsOnce, limitRedrivenBy, promoteFairly } from "./limits/dispatch/apply-limits.ts";
import { moveToQueueBy } from "./limits/dispatch/move-to-queue.ts";
import { readmittingTicks } from "./changes/transactions/readmit-ticks.ts";
import { Ageing } from "./queues/dispatch/ageing.ts";
import { BacklogSampler } from "./diagnosis/dispatch/backlog-sampler.ts";
import { changeBulkOnce, type FailedSteps } from "./changes/dispatch/bulk-changer.ts";
import { expiredDeletions } from "./changes/dispatch/delete-expired.ts";
import { DueBatches, type DueWork } from "./background/dispatch/due-batches.ts";
import { expiry, keyOpening, pauseEnding, promotion } from "./due-work.ts";
import { hookStarts } from "./failure-hooks/dispatch/start-hooks.ts";
import { tidyLeasesOnce } from "./lease/dispatch/lease-tidier.ts";
import { runListener } from "./cluster/dispatch/notifier.ts";
import { reapGoneOnce, Reaper, type ReapOptions } from "./cluster/dispatch/reaper.ts";
import { Vacuumer } from "./background/dispatch/vacuumer.ts";
import { PolledAttempts } from "./connections/dispatch/polled-attempts.ts";
import { releaseSchemaJobsOnce } from "./deployments/dispatch/schema-release.ts";
import { WAITS_INTERVAL_MS } from "./retention/dispatch/job-waits.ts";
import { RETURN_MS } from "./workers/domain/steady-clock.ts";
import { every, unlessIdle, type Loop } from "./server-module.ts";
import { jobCancelRequested } from "./lease/store/job-lease.ts";
import { TicketMarks } from "./ordering/dispatch/ticket-marks.ts";
import { wakeWaitingJobs } from "./limits/transactions/wake-keys.ts";
import { noteRefusedServer } from "./cluster/transactions/refuse-server.ts";

/** Interval between writes of the counts for charts, which therefore lag by up to this time. */
const FLOWS_INTERVAL_MS = 10_000;

/** After a sample of the backlog, the loop rests 100 times as long as the sample took. So long queues cost about 1 % of a processor. */
const SAMPLE_REST_TIMES = 100;
/** Interval between full reads of tasks, lanes and pauses, in case a notification was lost. */
const RELOAD_INTERVAL_MS = 30_000;

/**
 * Recovery sweeps scan indexes from their start. While a long snapshot is open these are full of entries of ended jobs: a
 * sweep then takes seconds, and rests this many times as long, at most a minute.
 */
const SWEEP_REST_TIMES = 20;

/** Interval between looks for jobs that others of higher priority keep waiting. */
const AGE_INTERVAL_MS = 5_000;

/** Interval between looks for jobs that have waited for too long. After a slow sweep it is longer, see {@link SWEEP_REST_TIMES}. */
const EXPIRE_INTERVAL_MS = 1_000;

/** Interval between looks at the dead rows of live jobs: at 30,000 jobs a second there are 150,000 by then. */
const VACUUM_INTERVAL_MS = 5_000;

/** Interval between looks for an old snapshot. Behind one, each job reads the dead tickets of its key from about two intervals. */
const MARK_INTERVAL_MS = 250;

/** Interval between searches for workers that are marked as connected but are not. */
const DETACH_ABSENT_INTERVAL_MS = 10_000;

type Loops = Readonly<Record<string, Loop>>;

export function engineLoops(core: Core, dispatch: Dispatch): Loops {
  return {
    ...leaseLoops(core, dispatch),
    ...reaperLoops(core, dispatch),
    ...pollLoops(core, dispatch),
    ...finishedJobLoops(core, dispatch),
    ...maintenanceLoops(core, dispatch),
  };
}

export function enginePasses(
  core: Core,
  { lanes, announce }: Dispatch,
): Readonly<Record<string, DuePass>> {
  const { db, owners } = core;
  const passOf = (work: DueWork): DuePass => new DueBatches({ ...core, announce }, work).passOnce;
  const bulkDependencies = {
    owners,
    limitRedriven: readmittingTicks(owners, limitRedrivenBy(lanes)),
    moveToQueue: moveToQueueBy(lanes),
    eraser: core.eraser,
  };
  const failedSteps: FailedSteps = new Map();
  return {
    promote_jobs: passOf(promotion(db, (most, among) => promoteFairly(db, lanes, most, among))),
    open_keys: passOf(keyOpening(db)),
    end_pauses: passOf(pauseEnding(db)),
    bulk_changes: () => changeBulkOnce(db, bulkDependencies, announce, failedSteps),
  };
}

/**
 * Renews this server's lease, and manages the workers that are connected to it. Each task is a loop of its own. If a slow sweep could
 * delay a renewal, the other servers would declare this one dead.
 */
function leaseLoops(core: Core, { workerEndpoint, departure }: Dispatch): Loops {
  const { lease, logger, failed } = core;
  let isDraining = false;
  let logged = { serverLeaseMs: SERVER_LEASE_MS_DEFAULT, workerLeaseMs: WORKER_LEASE_MS_DEFAULT };
  const renewOnce = async (): Promise<void> => {
    // The renewal fails when other servers have declared this one dead. Its workers must reconnect, because the cluster no longer counts
    // them as connected here.
    const renewal = lease.renew(workerEndpoint.isDraining);
    if (!(await renewal.catch((error: unknown) => failIfReset(core, error)))) {
      workerEndpoint.close("server_lease_lost");
      // A restore can also have removed this server's row. Then the server must fail, and not rejoin: its caches and its memory of running
      // attempts would describe rows that no longer exist.
      await requireUnrestored(core, core.leases);
      logger.warn(
        "this server was declared dead; it rejoins the cluster and its workers reconnect",
      );
      await lease.retake().catch((error: unknown) => failIfReset(core, error));
      workerEndpoint.reopen("server_lease_lost");
    }
    // Another live server had this name first.
    if (lease.hasNamesake) {
      const error = serverNameInUse(core.name);
      await noteRefusedServer(core.db, core.name, error);
      failed.resolve(error);
    }
    if (lease.isDraining !== isDraining) {
      isDraining = lease.isDraining;
      logger.info({ isDraining }, isDraining ? "draining on request" : "takes workers again");
      if (!isDraining) departure.undrain();
      else if (!core.stopping.signal.aborted) departure.drain();
    }
    const times = { serverLeaseMs: lease.serverLeaseMs, workerLeaseMs: lease.workerLeaseMs };
    if (!isDeepStrictEqual(times, logged)) logger.info(times, "lease times of the cluster");
    logged = times;
  };
  const dropSilentOnce = async (): Promise<void> => {
    // `dropSilentOnce` measures by the ordinary clock. Without this test, a server that was frozen would drop the healthy workers that it
    // could not hear (ADR 35).
    if (lease.steadyClock.isRunning) await workerEndpoint.dropSilentOnce(lease.steadyClock.graceMs);
  };
  const rebalanceOnce = async (): Promise<void> => {
    // Does not rebalance while bulk submits wait for memory. A worker that knows only this server's address reconnects here, and under that
    // load the reconnect can take longer than its lease.
    if (hasWaitingBulks()) return;
    const count = lease.hasOthers ? await workerEndpoint.rebalanceOnce() : 0;
    if (count > 0) logger.info({ count }, "rebalanced workers to other servers");
  };
  // When this server has not reached the database for too long, it sends its workers to the other servers, which may still reach it. This
  // is a loop of its own, because `renewOnce` can hang in just that situation.
  const handOverOnce = async (): Promise<void> => {
    // `gapMs` is the time since the last confirmed renewal, and `trustedMs` how long this server relies on one.
    const isCutOff = lease.steadyClock.gapMs >= lease.trustedMs;
    if (isCutOff && lease.hasOthers) workerEndpoint.sendAway("server_lease_lost");
  };
  const renewalIntervalMs = (): number => lease.renewalIntervalMs;
  return {
    renew_lease: every(renewalIntervalMs, renewOnce),
    drop_silent_workers: every(REAP_INTERVAL_MS, dropSilentOnce),
    drop_replaced_workers: unlessIdle(renewalIntervalMs, () => workerEndpoint.dropReplacedOnce()),
    drop_unauthorized_workers: every(renewalIntervalMs, () =>
      workerEndpoint.dropUnauthorizedOnce(),
    ),
    hand_over_workers: every(renewalIntervalMs, handOverOnce),
    rebalance_workers: every(REBALANCE_INTERVAL_MS, rebalanceOnce),
  };
}

/** A cluster that has chosen short leases wants to recover quickly after the start of a server too. With the default lease, this is no limit. */
const START_GRACE_LEASES = 5;

/** Takes jobs back from lost workers, and ends jobs that waited for too long. */
function reaperLoops(core: Core, { workerEndpoint, announce }: Dispatch): Loops {
  const { logger, counts } = core;
  const { steadyClock } = core.lease;
  const options = (): ReapOptions => ({
    ...core,
    serverId: core.lease.id,
    graceMs: steadyClock.graceMs,
    startGraceMs: Math.max(
      Math.min(RETURN_MS, START_GRACE_LEASES * core.lease.workerLeaseMs),
      core.stopDelayMs ?? 0,
    ),
    announce,
    onLost: (worker, jobCount) => {
      counts.lostWorkers += 1;
      logger.warn({ worker: worker.name, jobCount }, "worker lost; its jobs were reclaimed");
    },
  });
  const reaper = new Reaper(options, steadyClock.read);
  workerEndpoint.onDetached(() => {
    core.idleness.wake();
    reaper.wake();
  });
  const reapAlone = core.idleness.resting(() => reaper.passOnce());
  const expiring = new DueBatches({ ...core, announce }, expiry(core.db, core.owners));
  const expireOnce = async (): Promise<void> => {
    // A pass returns the time until the next one, so 0 means that more may be due.
    while ((await expiring.passOnce()) === 0);
  };
  const polled = new PolledAttempts({ ...core, workerEndpoint });
  return {
    adopt_polled_attempts: unlessIdle(SLOW_POLL_MS, () => polled.passOnce()),
    reap_workers: every(REAP_INTERVAL_MS, async () => {
      // A starting server renews its lease before it listens. If it reaped then, workers that cannot reconnect yet would lose the jobs that
      // they still run. While the steady clock stands still, this server cannot know yet whether an outage calls for a grace period.
      if (!steadyClock.isRunning || core.isListening?.() === false) return;
      // Only an optimisation: a server without others lets the reaper rest while it is idle.
      await (core.lease.hasOthers ? reaper.passOnce() : reapAlone());
    }),
    detach_absent_workers: unlessIdle(DETACH_ABSENT_INTERVAL_MS, () =>
      workerEndpoint.detachAbsentOnce(),
    ),
    reap_gone_workers: unlessIdle(SLOW_POLL_MS, () => reapGoneOnce(options()), SWEEP_REST_TIMES),
    expire_jobs: unlessIdle(EXPIRE_INTERVAL_MS, expireOnce, SWEEP_REST_TIMES),
  };
}

/** Works on finished jobs. These loops poll, because triggers note their work, so the server that ends a job does not know of it. */
function finishedJobLoops(core: Core, dispatch: Dispatch): Loops {
  const untilCaughtUp = (work: DueWork): Loop["pass"] => {
    const batches = new DueBatches({ ...core, announce: dispatch.announce }, work);
    return async () => {
      while ((await batches.passOnce()) === 0 && !core.stopping.signal.aborted);
    };
  };
  return {
    start_failure_hooks: unlessIdle(SLOW_POLL_MS, untilCaughtUp(hookStarts(core.db, dispatch))),
    delete_expired_jobs: unlessIdle(SLOW_POLL_MS, untilCaughtUp(expiredDeletions(core.db))),
    write_job_waits: every(WAITS_INTERVAL_MS, () => dispatch.watchers.waits.writeOnce(core.db)),
  };
}

/** Polls for the changes that announcements normally report. Because of these polls, a lost announcement only delays a job. */
function pollLoops(core: Core, dispatch: Dispatch): Loops {
  const { lanes, leaser, announcer } = dispatch;
  const ageing = new Ageing();
  const ageOnce = () => ageing.passOnce(core.db, core.lease.id, announcer.announce);
  return {
    age_jobs: unlessIdle(AGE_INTERVAL_MS, ageOnce, SWEEP_REST_TIMES),
    reload_lanes: every(RELOAD_INTERVAL_MS, () => lanes.load()),
    poll_holds: unlessIdle(SLOW_POLL_MS, () => leaser.pollPauses()),
    apply_limits: unlessIdle(SLOW_POLL_MS, () =>
      applyLimitsOnce(core.db, lanes, announcer.announce),
    ),
    poll_jobs: unlessIdle(SLOW_POLL_MS, () => pollJobsOnce(core, dispatch), SWEEP_REST_TIMES),
  };
}

/** Looks for ready jobs, for waiting jobs that can go on, and for cancel requests whose notice did not reach this server. */
async function pollJobsOnce({ db }: Core, dispatch: Dispatch): Promise<void> {
  const { lanes, leaser, workers, announcer } = dispatch;
  await leaser.pollOnce();
  await workers.pollOnce();
  announcer.announce(await wakeWaitingJobs(db));
  await releaseSchemaJobsOnce({ db, lanes, announce: announcer.announce });
  const busyWorkerIds = [...workers.all()]
    .filter((session) => session.held.size > 0)
    .map((session) => session.id);
  if (busyWorkerIds.length === 0) return;
  const rows = await jobCancelRequested(db, busyWorkerIds, DELIVERY_MS_MAX);
  announcer.announce({
    stops: rows.map((row) => ({
      jobId: row.id,
      attempt: row.attempt,
      workerId: row.worker_id,
      message: "The job was cancelled.",
    })),
  });
}

/** Keeps the tables of jobs and leases small, and writes the counts for charts. */
function maintenanceLoops(core: Core, { flowWriter }: Dispatch): Loops {
  const { db, logger, now, stopping } = core;
  const sampler = new BacklogSampler();
  const marks = new TicketMarks();
  const vacuumer = new Vacuumer({
    db,
    signal: stopping.signal,
    now,
    onNotice: (message) => logger.warn({ notice: message }, "vacuum of the jobs' table"),
  });
  return {
    // This loop gets no longer rest after a slow pass. Lease batches that it leaves would pile up, and make the next pass slower still.
    tidy_leases: unlessIdle(SLOW_POLL_MS, () => tidyLeasesOnce(db)),
    vacuum: unlessIdle(VACUUM_INTERVAL_MS, async () => {
      if (await vacuumer.passOnce()) core.counts.vacuums += 1;
    }),
    watch_snapshots: unlessIdle(
      MARK_INTERVAL_MS,
      () => marks.passOnce(db, core.lease.isLeader),
      SWEEP_REST_TIMES,
    ),
    sample_backlog: every(
      FLOWS_INTERVAL_MS,
      () => sampler.passOnce(db, core.lease.isLeader),
      SAMPLE_REST_TIMES,
    ),
    write_job_counts: every(FLOWS_INTERVAL_MS, () => flowWriter.passOnce()),
  };
}

/** Listens to the other servers until this one stops. */
export function listen(core: Core, dispatch: Dispatch): Promise<void> {
  const { db, lease, stopping, onError } = core;
  const { announcer, leaser } = dispatch;
  return runListener({
    db: core.listening ?? db,
    serverId: () => lease.id,
    onWakeUp: (wakeUp) => {
      const { lanes, stops, isHoldChanged, isLimitChanged, tasks, hints, outbox } = wakeUp;
      if (outbox !== undefined) return core.outbox.wake?.(outbox);
      if (wakeUp.sealed !== undefined)
        return void dispatch.sealedStreams.takeBack(wakeUp.sealed.workerId, wakeUp.sealed);
      announcer.hear({
        hints,
        queuedLaneIds: lanes,
        requeuedLaneIds: wakeUp.requeued,
        returned: wakeUp.returned?.map(([laneId, priority, first, last]) => ({
          laneId,
          priority,
          first,
          last,
        })),
        stops: stops?.map(([jobId, attempt, workerId, message]) => ({
          jobId,
          attempt,
          workerId,
          message,
        })),
        isLimitChanged,
        isHoldChanged,
        changedTasks: tasks?.map(([namespaceId, name]) => ({ namespaceId, names: [name] })),
      });
    },
    // Wake-ups that were sent while this server was not listening are lost, so it polls once for everything.
    onConnected: () => {
      core.outbox.wake?.([]);
      void leaser
        .pollPauses()
        .then(() => pollJobsOnce(core, dispatch))
        // Shutdown closes the pool without waiting for this poll, so an error is expected then.
        .catch((error: unknown) => stopping.signal.aborted || onError(error));
    },
    signal: stopping.signal,
    onError,
  });
}

function serverNameInUse(name: string): AppError {
  return new AppError(
    "server_name_in_use",
    `Another running server on this database has the name ${JSON.stringify(name)}. Set another BATON_SERVER_NAME.`,
    { name },
  );
}
