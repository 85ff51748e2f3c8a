/**
 * The engine of one server, without doors: the hot path of dispatch/, the loops of services/, and the operations that the
 * doors call. `startEngine` lists the parts; each is wired by a function of its own.
 */
import type { Logger } from "pino";

import { createOperations } from "./api/create-operations.ts";
import { AuditLog } from "./api/audit-log.ts";
import { auditWriter } from "./api/audit-writer.ts";
import { createEntrance, type Entrance } from "./api/entrance.ts";
import { Identities, type ConnectionFacts, type IdentitiesOptions } from "./api/identities.ts";
import { Quotas } from "./api/quotas.ts";
import { applyLimitsOnce, limitRedrivenBy, promoteFairly } from "./dispatch/apply-limits.ts";
import { dialectOf } from "./domain/conductor/dialect.ts";
import { Announcer } from "./dispatch/announcer.ts";
import { HoldReader } from "./dispatch/hold-reader.ts";
import type { JobSpans } from "./dispatch/job-spans.ts";
import type { Lane } from "./dispatch/lane.ts";
import { InputCheck } from "./dispatch/input-check.ts";
import { Lanes } from "./dispatch/lanes.ts";
import { Leaser } from "./dispatch/leaser.ts";
import { Outcomes } from "./dispatch/outcomes.ts";
import { OwnedJobs } from "./dispatch/owned-jobs.ts";
import { Placement } from "./dispatch/place.ts";
import { PolledAttempts } from "./dispatch/polled-attempts.ts";
import { Reports } from "./dispatch/reports.ts";
import { RunStarts } from "./dispatch/run-starts.ts";
import { Stops } from "./dispatch/stops.ts";
import { SubmitCheck } from "./dispatch/submit-check.ts";
import { Submissions } from "./dispatch/submit.ts";
import { Watchers } from "./dispatch/watchers.ts";
import { WorkflowLookup } from "./dispatch/workflow-lookup.ts";
import { WorkerDoor } from "./dispatch/worker-door.ts";
import { Workers } from "./dispatch/workers.ts";
import {
  DELIVERY_MS_MAX,
  REAP_INTERVAL_MS,
  REBALANCE_INTERVAL_MS,
  SERVER_RENEW_MS,
  SLOW_POLL_MS,
} from "./domain/limits.ts";
import { EVENT_TASK, SYSTEM_QUEUE } from "./domain/new-job.ts";
import type { Send } from "./domain/notification.ts";
import type { SchedulingPolicy } from "./domain/scheduling-policy.ts";
import { loadTimeZones } from "./domain/schedule/zone-offsets.ts";
import { APPROVAL_LINK_MS, sealApproval } from "./domain/workflow/approval-link.ts";
import { AppError } from "./errors.ts";
import type { RunParts } from "./operations/run-parts.ts";
import { drainServer } from "./operations/change-cluster.ts";
import type { ScheduleParts } from "./operations/advance-schedules.ts";
import type { JobOwners } from "./operations/job-owner.ts";
import { wakeWaitingJobs } from "./operations/permits.ts";
import { Programs } from "./operations/programs.ts";
import { ValueCache } from "./operations/read-values.ts";
import { runOwner } from "./operations/run-owner.ts";
import { scheduleOwner } from "./operations/schedule-owner.ts";
import { refusedRuns, withScheduledRuns } from "./operations/start-scheduled-runs.ts";
import { changeBulkOnce, type FailedSteps } from "./services/bulk-changer.ts";
import { tidyLeasesOnce } from "./services/lease-tidier.ts";
import { Ageing } from "./services/ageing.ts";
import { DueService } from "./services/due-service.ts";
import { runEvery } from "./services/loop.ts";
import { NotificationService } from "./services/notification-service.ts";
import { Notifier, runListener } from "./services/notifier.ts";
import { openKeysOnce } from "./services/key-opener.ts";
import { promoteOnce } from "./services/promoter.ts";
import { noteRefusedServer } from "./operations/refuse-server.ts";
import type { SecretKeys } from "./operations/secrets.ts";
import { endPausesOnce } from "./services/pause-ends.ts";
import { writeFlowsOnce } from "./services/flow-writer.ts";
import { pruneOnce, type Retention } from "./services/pruner.ts";
import { expireOnce, reapGoneOnce, Reaper, type ReapOptions } from "./services/reaper.ts";
import { fireTimersOnce } from "./services/run-timers.ts";
import { ServerLease, type ServerAddresses } from "./services/server-lease.ts";
import { backfillAllOnce, tickOnce } from "./services/ticker.ts";
import { Vacuumer } from "./services/vacuumer.ts";
import { clockSkip } from "./store/clock.ts";
import { isLockTimeout, isUnavailable, type Database } from "./store/db.ts";
import { linkKey } from "./store/link-key.ts";
import { jobCancelRequested } from "./store/job-lease.ts";
import { namespaceNames } from "./store/namespace.ts";
import { withRetry } from "./store/retry.ts";

export interface EngineOptions {
  readonly db: Database;
  /** For lists and other reads of users, and for new lanes, apart from the engine's own statements. */
  readonly reads: Database;
  /** For the leases of this server and its workers alone: a busy server must not be taken for dead. */
  readonly leases: Database;
  readonly logger: Logger;
  /** Shown in lists of servers. */
  readonly name: string;
  readonly version: string;
  readonly payloadBytesMax: number;
  /** How a job's worker is chosen. @default least-loaded */
  readonly schedulingPolicy?: SchedulingPolicy | undefined;
  /** Address at which browsers reach this server, ending with a slash. @default "/" */
  readonly publicUrl?: string | undefined;
  readonly idempotencyMs: number;
  /** See {@link StopsOptions.usualAttemptTimeoutMs}. */
  readonly usualAttemptTimeoutMs?: (() => number) | undefined;
  readonly retention: Retention;
  /** Sends messages through channels. @default none arrives */
  readonly send?: Send | undefined;
  /** Called each minute while the database answers. */
  readonly heartbeat?: (() => Promise<void>) | undefined;
  /** What reacts to the ends of its jobs. @default none */
  readonly owners?: JobOwners | undefined;
  /** @default nothing is traced */
  readonly spans?: JobSpans | undefined;
  /** How callers identify themselves. Absent: they need not, and every caller may do everything. */
  readonly access?: Omit<IdentitiesOptions, "db"> | undefined;
  /** Where the audit log goes, see audit-writer.ts. Absent: there is none. */
  readonly audit?: string | undefined;
  /** Encrypt secrets. @default none: there can be no secrets */
  readonly secretKeys?: SecretKeys | undefined;
}

/** The parts that count what they do. */
type Counting = Pick<Dispatch, "submissions" | "outcomes" | "leaser" | "workers"> &
  Pick<Core, "lease" | "counts"> &
  Pick<Announcer, "tally">;

export interface Engine {
  /** The way to the operations, for all doors. */
  readonly entrance: Entrance;
  readonly workerDoor: WorkerDoor;
  /** The server's name as workers see it. */
  readonly serverName: string;
  /** Id of this server in `operations.serverList()`; another one after its lease was lost. */
  readonly serverId: () => string;
  readonly counting: Counting;
  /** Calls `listener` once for each namespace that uses, or has used, the queue `system`. */
  onSystemQueue(listener: (namespace: string) => void): void;
  /** Calls `listener` once for each namespace whose workflows publish events, or have done so. */
  onEvents(listener: (namespace: string) => void): void;
  /** Moves the clock of a throw-away database forward, and looks for what is due then. */
  skipTime(ms: number): Promise<void>;
  /** Tells the other servers and people where this one listens. */
  announce(addresses: ServerAddresses): void;
  /** Resolves when this server must not go on. */
  readonly failed: Promise<AppError>;
  /** Turns not ready, lets another server lead, and tells workers to connect elsewhere. Calls go on. */
  retire(): void;
  /** Retires, and gives what still waits for the database a limited time. */
  drain(): void;
  /** Drains, finishes what was accepted, and marks the server as stopped. */
  stop(): Promise<void>;
}

/** Interval between looks at partitions and retention. */
const PRUNE_INTERVAL_MS = 10 * 60_000;
/** Charts are behind by so much. */
const FLOWS_INTERVAL_MS = 10_000;

/** How long a start waits for a database that is unavailable for a moment, or for a machine that is busy. */
const DATABASE_START_WAIT_MS = 60_000;

/** How long shutdown waits for an unreachable database. Workers report their outcomes to the next server. */
const DATABASE_STOP_WAIT_MS = 15_000;

/** Interval between full reads of tasks, lanes and pauses, in case a notification was lost. */
const RELOAD_INTERVAL_MS = 30_000;

/**
 * Recovery sweeps scan indexes from their start. While a long snapshot is open these are full of entries of ended jobs: a
 * sweep then takes seconds, and rests this many times as long, at most a minute.
 */
const SWEEP_REST_TIMES = 20;

/** Interval between looks for jobs that others of higher priority keep waiting. */
const AGE_INTERVAL_MS = 5_000;

/** Jobs that waited for too long end at most this much later. */
const EXPIRE_INTERVAL_MS = 1_000;

/** Interval between looks at the dead rows of live jobs: at 30,000 jobs a second there are 150,000 by then. */
const VACUUM_INTERVAL_MS = 5_000;

/** What a server that is killed may not have written of its audit log. */
const AUDIT_WRITE_MS = 500;

/** A revoked key is refused, and its streams end, at most this much later on all servers. */
const ACCESS_REFRESH_MS = 2_000;

/** Interval between searches for workers that are marked as connected but are not. */
const DETACH_ABSENT_INTERVAL_MS = 10_000;

/** Starts the engine on a migrated database. */
export async function startEngine(options: EngineOptions): Promise<Engine> {
  const core = await startCore(options);
  const audit = core.audit === undefined ? undefined : wireAudit(core, core.audit);
  const onStranger =
    audit && ((...given: Parameters<AuditLog["addStranger"]>) => audit.addStranger(...given));
  const identities = new Identities({ ...core.access, db: core.db, onStranger });
  const quotas = new Quotas(core.reads);
  await atStart(core, () => Promise.all([identities.refreshOnce(), quotas.refreshOnce()]));
  const dispatch = wireDispatch(core);
  const workerDoor = wireWorkerDoor(core, dispatch);
  await atStart(core, () => Promise.all([dispatch.lanes.load(), dispatch.workers.loadPaused()]));
  loadTimeZones();
  dispatch.dueService.start();
  const notifications = startNotifications(core);
  const loops = [
    ...runServerLease(core, workerDoor),
    ...runReaper(core, dispatch, workerDoor),
    ...runPolls(core, dispatch),
    ...runMaintenance(core),
    every(core, FLOWS_INTERVAL_MS, () => writeFlowsOnce(core.db, dispatch.announcer.tally)),
    ...runMessages(core, dispatch),
    every(core, ACCESS_REFRESH_MS, () => identities.refreshOnce()),
    every(core, ACCESS_REFRESH_MS, () => quotas.refreshOnce()),
  ];
  if (audit !== undefined) loops.push(every(core, AUDIT_WRITE_MS, () => audit.flushOnce()));
  const { entrance, retire, drain } = wireOperations(core, dispatch, workerDoor, {
    identities,
    audit,
    quotas,
  });
  return {
    entrance,
    workerDoor,
    serverName: options.name,
    serverId: () => String(core.lease.id),
    counting: { ...core, ...dispatch, tally: dispatch.announcer.tally },
    onSystemQueue: (listener) =>
      watchLanes(core, dispatch.lanes, ({ queue }) => queue === SYSTEM_QUEUE, listener),
    onEvents: (listener) =>
      watchLanes(core, dispatch.lanes, ({ task }) => task === EVENT_TASK, listener),
    skipTime: async (ms) => {
      await clockSkip(core.db, ms);
      dispatch.dueService.wake(0);
      notifications.wake();
    },
    announce: (addresses) => core.lease.announce(addresses),
    failed: core.failed.promise,
    retire,
    drain,
    stop: async () => {
      drain();
      core.stopping.abort();
      await notifications.stop();
      await stopDispatch(dispatch);
      await Promise.all(loops);
      await audit?.flushOnce().catch(core.onError);
      await identities.flushUses().catch(core.onError);
      await core.lease.giveUp();
    },
  };
}

/** What all parts need. */
interface Core extends EngineOptions {
  readonly send: Send;
  /** Filled in while the capabilities are wired. */
  readonly owners: Mutable<JobOwners>;
  readonly lease: ServerLease;
  /** Signs approval links. */
  readonly linkKey: string;
  /** Since the start of this server. */
  readonly counts: { lostWorkers: number; vacuums: number };
  readonly stopping: AbortController;
  /** Resolved when this server must not go on. */
  readonly failed: PromiseWithResolvers<AppError>;
  readonly now: () => number;
  readonly onError: (error: unknown) => void;
}

async function startCore(options: EngineOptions): Promise<Core> {
  const now = (): number => performance.now();
  const onError = (error: unknown): void => logFailure(options.logger, error);
  await pruneOnce(options.db, options.retention).catch((error: unknown) => {
    // A long query is in its way, for example; the default partitions take what comes until the next pass.
    if (!isLockTimeout(error) && !isUnavailable(error)) throw error;
    onError(error);
  });
  // A row that was inserted twice is never renewed, and soon declared dead.
  const lease = await atStart(options, () => ServerLease.take(options.leases, options, now));
  return {
    ...options,
    linkKey: await atStart(options, () => linkKey(options.db)),
    send: options.send ?? sendNothing,
    owners: { ...options.owners },
    lease,
    counts: { lostWorkers: 0, vacuums: 0 },
    stopping: new AbortController(),
    failed: Promise.withResolvers(),
    now,
    onError,
  };
}

/** Repeats reads of a start: a busy machine can take longer for a new connection than one may last. */
function atStart<Result>(
  { db }: Pick<EngineOptions, "db">,
  work: () => Promise<Result>,
): Promise<Result> {
  return withRetry(db, work, DATABASE_START_WAIT_MS);
}

function serverNameInUse(name: string): AppError {
  return new AppError(
    "server_name_in_use",
    `Another running server on this database has the name ${JSON.stringify(name)}. Set another BATON_SERVER_NAME.`,
    { name },
  );
}

type Mutable<Shape> = { -readonly [Name in keyof Shape]: Shape[Name] };

type Dispatch = ReturnType<typeof wireDispatch>;

/** The way of a job: submitted, placed or leased, ended. Each part knows those before it. */
function wireDispatch(core: Core) {
  const { db, lease, onError } = core;
  const hasOthers = (): boolean => lease.hasOthers;
  const lanes = new Lanes(db, core.reads);
  const announcer = new Announcer(lanes, onError);
  const { announce } = announcer;
  const workers = new Workers({ ...core, lanes });
  const check = new SubmitCheck({ ...core, lanes });
  const placement = new Placement(workers);
  const submissions = new Submissions({ ...core, check, workers, placement, announce });
  const leaser = new Leaser({ ...core, lanes, workers, announce });
  const outcomes = new Outcomes({ ...core, lanes, workers, announce, random: Math.random });
  const stops = new Stops({ ...core, lanes, workers, outcomes });
  const reports = new Reports({ ...core, announce });
  const holds = new HoldReader({ ...core, db: core.reads, lanes, workers });
  const watchers = new Watchers({ db, lanes, holds, pollMs: SLOW_POLL_MS, hasOthers, onError });
  const runInputs = new InputCheck(core);
  const runs = wireRuns(core, { lanes, placement, runInputs });
  const schedules = wireSchedules(core, runs);
  const runStarts = new RunStarts({ ...core, runs, announce });
  const workflowLookup = new WorkflowLookup(db, runs.programs);
  const bulkParts = { owners: core.owners, limitRedriven: limitRedrivenBy(lanes) };
  const failedSteps: FailedSteps = new Map();
  const dueService = new DueService(
    {
      jobs: () => promoteOnce(db, announce, (most) => promoteFairly(db, lanes, most)),
      keys: () => openKeysOnce(db, announce),
      pauses: () => endPausesOnce(db, announce),
      bulkChanges: () => changeBulkOnce(db, bulkParts, announce, failedSteps),
      timers: () => fireTimersOnce(db, runs, announce),
      ticks: () => tickOnce(db, schedules, announce),
      backfills: () => backfillAllOnce(db, schedules, announce),
    },
    onError,
  );
  const notifier = new Notifier({ db, serverId: () => lease.id, hasOthers, onError });
  announcer.connect({ leaser, stops, dueService, watchers, otherServers: notifier });
  return {
    lanes,
    announcer,
    workers,
    check,
    placement,
    submissions,
    leaser,
    outcomes,
    stops,
    reports,
    watchers,
    holds,
    schedules,
    runs,
    runInputs,
    runStarts,
    workflowLookup,
    dueService,
    notifier,
  };
}

/** What fires schedules. They own the jobs of their ticks. */
function wireSchedules(core: Core, runs: RunParts): ScheduleParts {
  const { owners, payloadBytesMax } = core;
  const insertJobs = withScheduledRuns(runs, runs.insertJobs);
  const schedules: ScheduleParts = {
    owners,
    payloadBytesMax,
    insertJobs,
    refusals: refusedRuns(runs),
  };
  owners.schedule = scheduleOwner(schedules);
  return schedules;
}

/** Tells once of each namespace that has such a lane. */
function watchLanes(
  { reads, onError }: Core,
  lanes: Lanes,
  isMeant: (lane: Lane) => boolean,
  listener: (namespace: string) => void,
): void {
  const told = new Set<number>();
  const look = (lane: Lane): void => {
    const { namespaceId } = lane;
    if (!isMeant(lane) || told.has(namespaceId)) return;
    told.add(namespaceId);
    withRetry(reads, () => namespaceNames(reads, [namespaceId])).then(
      (names) => names.forEach((name) => listener(name)),
      (error: unknown) => {
        told.delete(namespaceId);
        onError(error);
      },
    );
  };
  for (const lane of lanes.all()) look(lane);
  lanes.onLane(look);
}

/** What advances runs of workflows. They own the jobs of their steps. */
function wireRuns(
  core: Core,
  {
    lanes,
    placement,
    runInputs,
  }: { readonly lanes: Lanes; readonly placement: Placement; readonly runInputs: InputCheck },
): RunParts {
  const { owners, payloadBytesMax } = core;
  const { insert: insertJobs } = new OwnedJobs(lanes, placement);
  const approvalUrl: RunParts["approvalUrl"] = (approval, nowMs) => {
    const token = sealApproval(core.linkKey, { ...approval, expiresMs: nowMs + APPROVAL_LINK_MS });
    return `${core.publicUrl ?? `${core.lease.httpAddress ?? ""}/`}approvals/${token}`;
  };
  const programs = new Programs();
  const checkInputs = runInputs.checkRuns.bind(runInputs);
  const rules = { dialectOf, approvalUrl, checkInputs, payloadBytesMax };
  const runs = { owners, insertJobs, programs, values: new ValueCache(), ...rules };
  owners.run = runOwner(runs);
  return runs;
}

/** Finishes what was accepted. */
async function stopDispatch(dispatch: Dispatch): Promise<void> {
  const {
    dueService,
    leaser,
    watchers,
    submissions,
    runStarts,
    outcomes,
    reports,
    stops,
    notifier,
  } = dispatch;
  await dueService.stop();
  await leaser.stop();
  await watchers.stop();
  await Promise.all([submissions.idle(), runStarts.idle(), outcomes.idle(), reports.idle()]);
  stops.stop();
  notifier.close();
}

/** Tells people and systems about events. */
function startNotifications(core: Core): {
  readonly wake: () => void;
  readonly stop: () => Promise<void>;
} {
  const notifications = new NotificationService(core);
  const loop = new DueService({ notifications: notifications.passOnce }, core.onError);
  notifications.onFree(() => loop.wake(0));
  loop.start();
  return {
    wake: () => loop.wake(0),
    stop: async () => {
      await loop.stop();
      await notifications.stop();
    },
  };
}

const sendNothing: Send = async () => ({
  kind: "failed",
  error: "This server sends no messages.",
  isRetryable: false,
});

/** Where workers connect. */
function wireWorkerDoor(core: Core, dispatch: Dispatch): WorkerDoor {
  const { lease } = core;
  return new WorkerDoor({
    ...core,
    ...dispatch,
    announce: dispatch.announcer.announce,
    serverId: () => lease.id,
    renewedAgoMs: () => lease.renewedAgoMs,
  });
}

function wireAudit({ db, name }: Core, target: string): AuditLog {
  return new AuditLog({ server: name, write: auditWriter(target, db) });
}

interface AccessControl {
  readonly identities: Identities;
  readonly audit: AuditLog | undefined;
  readonly quotas: Quotas;
}

/** What the doors call. */
function wireOperations(
  core: Core,
  dispatch: Dispatch,
  workerDoor: WorkerDoor,
  { identities, audit, quotas }: AccessControl,
) {
  let isRetired = false;
  const retire = (): void => {
    if (isRetired) return;
    isRetired = true;
    workerDoor.close("server_shutdown");
    void drainServer(core.db, core.lease.id, true).catch(core.onError);
  };
  let isDraining = false;
  const drain = (): void => {
    if (isDraining) return;
    isDraining = true;
    retire();
    // Longer than calls and their outcomes take to end: what is cut then waits for a database that does not answer.
    setTimeout(() => {
      core.db.abandon();
      core.reads.abandon();
      core.leases.abandon();
    }, DATABASE_STOP_WAIT_MS).unref();
  };
  const operationsIn = createOperations({
    ...core,
    ...dispatch,
    workerDoor,
    identities,
    quotas,
    announce: dispatch.announcer.announce,
    isStopping: () => isRetired || core.lease.isDraining,
  });
  const identify = core.access && ((facts: ConnectionFacts) => identities.identify(facts));
  return {
    entrance: createEntrance({ db: core.db, operationsIn, identify, audit }),
    retire,
    drain,
  };
}

type Loops = readonly Promise<void>[];

/** Keeps this server alive in the eyes of the others. Apart from everything else: no sweep may cost workers their leases. */
function runServerLease(core: Core, workerDoor: WorkerDoor): Loops {
  const { lease, logger, failed } = core;
  let isDraining = false;
  const renewOnce = async (): Promise<void> => {
    if (!(await lease.renew())) {
      logger.warn(
        "this server was declared dead; it rejoins the cluster and its workers reconnect",
      );
      workerDoor.suspend("server_lease_lost");
      await lease.retake();
      if (!isDraining) workerDoor.resume();
    }
    if (lease.hasNamesake) {
      const error = serverNameInUse(core.name);
      await noteRefusedServer(core.db, core.name, error);
      failed.resolve(error);
    }
    if (lease.isDraining !== isDraining) {
      isDraining = lease.isDraining;
      logger.info({ isDraining }, isDraining ? "drained on request" : "takes workers again");
      if (isDraining) workerDoor.suspend("server_draining");
      else workerDoor.resume();
    }
    await workerDoor.dropSilentOnce();
    await workerDoor.dropReplacedOnce();
    await workerDoor.dropUnauthorizedOnce();
  };
  const rebalanceOnce = async (): Promise<void> => {
    const count = await workerDoor.rebalanceOnce();
    if (count > 0) logger.info({ count }, "rebalanced workers to other servers");
  };
  // Other servers may still reach the database. A loop of its own, because a renewal can hang.
  const handOverOnce = async (): Promise<void> => {
    if (!lease.isValid && lease.hasOthers) workerDoor.sendAway("server_lease_lost");
  };
  return [
    every(core, SERVER_RENEW_MS, renewOnce),
    every(core, SERVER_RENEW_MS, handOverOnce),
    every(core, REBALANCE_INTERVAL_MS, rebalanceOnce),
  ];
}

/** Takes jobs back from lost workers, and ends jobs that waited for too long. */
function runReaper(core: Core, dispatch: Dispatch, workerDoor: WorkerDoor): Loops {
  const { logger, now, counts } = core;
  const options = (): ReapOptions => ({
    ...core,
    serverId: core.lease.id,
    announce: dispatch.announcer.announce,
    onLost: (worker, jobCount) => {
      counts.lostWorkers += 1;
      logger.warn({ worker: worker.name, jobCount }, "worker lost; its jobs were reclaimed");
    },
  });
  const reaper = new Reaper(options, now);
  workerDoor.onDetached(() => reaper.wake());
  const polled = new PolledAttempts({ ...core, workerDoor });
  return [
    every(core, SLOW_POLL_MS, () => polled.passOnce()),
    every(core, REAP_INTERVAL_MS, () => reaper.passOnce()),
    every(core, DETACH_ABSENT_INTERVAL_MS, () => workerDoor.detachAbsentOnce()),
    every(core, SLOW_POLL_MS, () => reapGoneOnce(options()), SWEEP_REST_TIMES),
    every(core, EXPIRE_INTERVAL_MS, () => expireOnce(options()), SWEEP_REST_TIMES),
  ];
}

/** Finds what no announcement told of: a lost one costs latency, never a job. */
function runPolls(core: Core, dispatch: Dispatch): Loops {
  const { lanes, leaser, announcer } = dispatch;
  const ageing = new Ageing();
  const ageOnce = () => ageing.passOnce(core.db, core.lease.id, announcer.announce);
  return [
    every(core, AGE_INTERVAL_MS, ageOnce, SWEEP_REST_TIMES),
    every(core, RELOAD_INTERVAL_MS, () => lanes.load()),
    every(core, SLOW_POLL_MS, () => leaser.pollHolds()),
    every(core, SLOW_POLL_MS, () => applyLimitsOnce(core.db, lanes, announcer.announce)),
    every(core, SLOW_POLL_MS, () => pollJobsOnce(core, dispatch), SWEEP_REST_TIMES),
  ];
}

async function pollJobsOnce({ db }: Core, dispatch: Dispatch): Promise<void> {
  const { leaser, workers, announcer } = dispatch;
  await leaser.pollOnce();
  await workers.pollOnce();
  announcer.announce(await wakeWaitingJobs(db));
  const holders = [...workers.all()]
    .filter((session) => session.held.size > 0)
    .map((session) => session.id);
  if (holders.length === 0) return;
  const rows = await jobCancelRequested(db, holders, DELIVERY_MS_MAX);
  announcer.announce({
    stops: rows.map((row) => ({
      jobId: row.id,
      attempt: row.attempt,
      workerId: row.worker_id,
      message: "The job was cancelled.",
    })),
  });
}

/** Keeps the tables small. */
function runMaintenance(core: Core): Loops {
  const { db, logger, now, retention, stopping } = core;
  const vacuumer = new Vacuumer({
    db,
    signal: stopping.signal,
    now,
    onNotice: (message) => logger.warn({ notice: message }, "vacuum of the jobs' table"),
  });
  return [
    // Without rests: what it leaves it finds again, with what has come meanwhile.
    every(core, SLOW_POLL_MS, () => tidyLeasesOnce(db)),
    every(core, VACUUM_INTERVAL_MS, async () => {
      if (await vacuumer.passOnce()) core.counts.vacuums += 1;
    }),
    every(core, PRUNE_INTERVAL_MS, () => pruneOnce(db, retention)),
  ];
}

/** Listens to the other servers. */
function runMessages(core: Core, dispatch: Dispatch): Loops {
  const { db, lease, stopping, onError } = core;
  const { announcer, leaser } = dispatch;
  return [
    runListener({
      db,
      serverId: () => lease.id,
      onWakeUp: ({ lanes, stops, isHoldChanged, isLimitChanged, tasks }) =>
        announcer.hear({
          queuedLaneIds: lanes,
          stops: stops?.map(([jobId, attempt, workerId, message]) => ({
            jobId,
            attempt,
            workerId,
            message,
          })),
          isLimitChanged,
          isHoldChanged,
          changedTasks: tasks?.map(([namespaceId, name]) => ({ namespaceId, names: [name] })),
        }),
      onConnected: () =>
        void leaser
          .pollHolds()
          .then(() => pollJobsOnce(core, dispatch))
          .catch(onError),
      signal: stopping.signal,
      onError,
    }),
  ];
}

/** @param restTimes of the duration of slow passes, before the next one */
function every(
  { stopping, onError }: Core,
  intervalMs: number,
  once: () => Promise<unknown>,
  restTimes = 0,
): Promise<void> {
  return runEvery({ signal: stopping.signal, intervalMs, restTimes, onError }, once);
}

function logFailure(logger: Logger, error: unknown): void {
  // The outage itself is in the log already, once for all passes: see outage-log.ts.
  const isOutage =
    isUnavailable(error) || (error instanceof AppError && error.code === "unavailable");
  if (isOutage) logger.debug({ err: error }, "a background pass found the database unavailable");
  else logger.error({ err: error }, "a background pass failed");
}
