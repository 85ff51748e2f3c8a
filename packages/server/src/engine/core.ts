/**
 * Builds the engine of one server, in two steps that module.ts calls. `startCore` takes the server's lease in the cluster and creates the
 * state that all features share. `wireDispatch` creates the in-memory objects of the features and connects them.
 *
 * This file also stops a server whose database was restored under it. The server's memory of workers and running attempts would no longer
 * match the tables.
 */
import type { Retries } from "./jobs/domain/job-spec.ts";
import type { Logger } from "pino";

import type { Finding } from "../base/finding.ts";
import type { ReadReplica } from "../db/replica/read-replica.ts";
import type { AroundSubmit } from "./jobs/domain/job-spec.ts";
import type { OutboxHooks } from "./submit/domain/outbox-hooks.ts";
import { logFailure } from "./background/dispatch/log-failure.ts";
import { DueService } from "../base/due-service.ts";
import { AppError } from "../base/errors.ts";
import { PARTITION_DAYS_AHEAD, SLOW_POLL_MS } from "../base/limits.ts";
import { LoopTally } from "../base/loop-tally.ts";
import { Idleness } from "../base/time/idleness.ts";
import type { Database, Db } from "../db/db.ts";
import { errorCode } from "../db/error-code.ts";
import { asConnectionError, isLockTimeout, isUnavailable } from "../db/errors.ts";
import { withRetry } from "../db/retry.ts";
import { Announcer } from "./watching/dispatch/announcer.ts";
import { FlowWriter } from "./diagnosis/dispatch/flow-writer.ts";
import { WaitReasonReader } from "./diagnosis/dispatch/wait-reason-reader.ts";
import type { JobSpans } from "./workers/dispatch/job-spans.ts";
import { Lanes } from "./queues/dispatch/lanes.ts";
import { Leaser } from "./assignment/dispatch/leaser.ts";
import { Turns } from "./assignment/dispatch/turns.ts";
import { Notifier } from "./cluster/dispatch/notifier.ts";
import { isShutOut } from "./cluster/store/server.ts";
import { ServerLease } from "./cluster/dispatch/server-lease.ts";
import { Outcomes } from "./outcomes/dispatch/outcomes.ts";
import { Reports } from "./outcomes/dispatch/reports.ts";
import { Stops } from "./outcomes/dispatch/stops.ts";
import { OwnedJobs } from "./submit/dispatch/owned-jobs.ts";
import { JobStarter } from "./submit/dispatch/start-jobs.ts";
import { SubmitCheck } from "./submit/dispatch/submit-check.ts";
import { Submissions } from "./submit/dispatch/submit.ts";
import { Watchers } from "./watching/dispatch/watchers.ts";
import { SealedStreams } from "./connections/dispatch/sealed-streams.ts";
import { LeaseRenewals } from "./connections/dispatch/lease-renewals.ts";
import { Prefetcher } from "./assignment/dispatch/prefetcher.ts";
import { WorkerDeparture } from "./connections/dispatch/worker-departure.ts";
import { WorkerEndpoint } from "./connections/dispatch/worker-endpoint.ts";
import { Workers } from "./workers/dispatch/workers.ts";
import type { SchedulingPolicy } from "./workers/domain/scheduling-policy.ts";
import { partitionEnsure } from "./jobs/store/event.ts";
import type { JobOwners } from "./jobs/transactions/job-owner.ts";
import { incidentNoteTasks } from "./risks/store/risk.ts";
import { NO_SECRET_KEYS, type SecretKeys } from "./secrets/transactions/secrets.ts";
import { Manifests } from "./deployments/dispatch/manifests.ts";
import type { Eraser } from "./changes/transactions/change-bulk.ts";

export interface EngineOptions {
  readonly db: Database;
  /** For lists and other reads of users, and for new lanes, apart from the engine's own statements. */
  readonly reads: Database;
  /** A standby database, which replaces `reads` in the calls that app/display.ts lists. */
  readonly replica?: ReadReplica | undefined;
  /**
   * A pool only for the leases of this server and its workers. If renewals had to wait behind other statements, the other servers would
   * take a busy server for dead.
   */
  readonly leases: Database;
  /** Gives the connection for LISTEN. @default db */
  readonly listening?: Pick<Database, "connect"> | undefined;
  /** Whether the server fails when its database or schema is dropped, so that the next one migrates. @default it waits for a restore */
  readonly failsAtReset?: boolean | undefined;
  /** The size of the pool `db`, for the checks of `baton doctor`. @default that of the setting */
  readonly databaseConnections?: number | undefined;
  /** How many connections this server may open at present, for the same checks. @default the checks work it out */
  readonly connectionCount?: (() => number) | undefined;
  /** What `baton doctor` reports about the settings of this server, given the number of running servers. */
  readonly checkSetup?: ((serverCount: number) => readonly Finding[]) | undefined;
  readonly logger: Logger;
  /** Shown in lists of servers. */
  readonly name: string;
  readonly version: string;
  readonly payloadBytesMax: number;
  /** Whether workers can reach this server yet. Until they can, their silence proves nothing. @default they can */
  readonly isListening?: (() => boolean) | undefined;
  /** How long a drained or stopping server keeps its workers, while load balancers drop it. @default 0 */
  readonly stopDelayMs?: number | undefined;
  /** How a job's worker is chosen among those of all servers. @default least-loaded, among the workers of this server */
  readonly schedulingPolicy?: SchedulingPolicy | undefined;
  /** How long idempotency keys are kept. */
  readonly idempotencyMs: () => number;
  /** See {@link StopsOptions.usualAttemptTimeoutMs}. */
  readonly usualAttemptTimeoutMs?: (() => number) | undefined;
  /** For jobs whose spec and task set none. An option that is not configured is absent. */
  readonly usualRetries?: Retries | undefined;
  /** @default nothing is traced */
  readonly spans?: JobSpans | undefined;
  /** The keys that encrypt secrets. @default none: there can be no secrets */
  readonly secretKeys?: SecretKeys | undefined;
  /** The enqueue middleware of plugins. */
  readonly aroundSubmit?: AroundSubmit | undefined;
}

/** How long a start waits for a database that is unavailable for a moment, or for a machine that is busy. */
const DATABASE_START_WAIT_MS = 60_000;

export interface Core extends EngineOptions {
  /** What reacts to the ends of the jobs of runs and schedules. It is empty at first, and filled in when those modules start. */
  readonly owners: { -readonly [Kind in keyof JobOwners]: JobOwners[Kind] };
  /** Empty at first too. */
  readonly eraser: Partial<Eraser>;
  readonly secretKeys: SecretKeys;
  readonly lease: ServerLease;
  /** Counters for metrics, since the start of this server. */
  readonly counts: { lostWorkers: number; vacuums: number };
  readonly loops: LoopTally;
  readonly idleness: Idleness;
  readonly stopping: AbortController;
  readonly outbox: OutboxHooks;
  /** Resolved when this server must not go on. */
  readonly failed: PromiseWithResolvers<AppError>;
  readonly now: () => number;
  readonly onError: (error: unknown) => void;
}

/** Joins the cluster, and creates the state that all features share. */
export async function startCore(options: EngineOptions): Promise<Core> {
  const now = (): number => performance.now();
  const onError = (error: unknown): void => logFailure(options.logger, error);
  await partitionEnsure(options.db, PARTITION_DAYS_AHEAD).catch((error: unknown) => {
    // Creating a partition can time out on a lock, for example behind a long query. That must not prevent the start: the default partitions
    // take new rows until the retention loop creates the missing ones.
    if (!isLockTimeout(error) && !isUnavailable(error)) throw error;
    onError(error);
  });
  // A retry after a lost response can insert a second row for this server. That is harmless: nothing renews the first row, so it is soon
  // declared dead.
  const lease = await atStart(options, () =>
    ServerLease.take(options.leases, options, now, () =>
      options.logger.warn(
        "the database was restored, or a standby was promoted; what it has lost is fenced. Run baton doctor, and see docs/postgresql.md#after-a-restore",
      ),
    ),
  );
  const core: Core = {
    ...options,
    owners: {},
    eraser: {},
    secretKeys: options.secretKeys ?? NO_SECRET_KEYS,
    lease,
    counts: { lostWorkers: 0, vacuums: 0 },
    loops: new LoopTally(),
    outbox: {},
    idleness: new Idleness(now),
    stopping: new AbortController(),
    failed: Promise.withResolvers(),
    now,
    onError,
  };
  // A failover, or a restore that replaces the database, breaks all connections. So each new connection is checked before its first use.
  // Otherwise this server would write to the restored tables with ids from its caches that they may no longer have. If connections survive
  // a restore, a failed renewal of the lease runs the same check (loops.ts).
  for (const pool of [core.db, core.reads, core.leases])
    pool.checkConnections((connection) => requireUnrestored(core, connection));
  return core;
}

const RESTORES = {
  dump: "The database was restored from a dump while this server ran. Start the server again.",
  rewind:
    "The database was restored to an earlier time, or has failed over to a standby that may lack commits, while this server ran.",
  reset:
    "The database or its schema baton was dropped, with all jobs. Baton migrates again as soon as the database exists and no restore is running.",
};
/** PostgreSQL's error codes for a missing database, schema or table. */
const DROPPED = /^(?:3D000|3F000|42P01)$/;

/**
 * Checks whether the database was restored since this server joined. If so, it abandons all pools and makes the server fail.
 *
 * @throws a connection error in that case
 */
export async function requireUnrestored(core: Core, connection: Db): Promise<void> {
  const restore = await core.lease
    .findRestore(connection)
    .catch((error: unknown) => failIfReset(core, error));
  if (restore !== undefined) cutOff(core, restore);
}

/**
 * Rethrows an error. If the error shows that the schema was dropped and `failsAtReset` is set, it also makes the server fail. So does
 * the refusal of its lease after an offline migration.
 *
 * @param error of a statement that uses only tables that every release has, so a missing table cannot be a pending migration
 * @throws always
 */
export function failIfReset(core: Core, error: unknown): never {
  if (isShutOut(error)) core.failed.resolve(new AppError("schema_too_new", error.message));
  if (core.failsAtReset === true && DROPPED.test(errorCode(error))) cutOff(core, "reset");
  throw error;
}

function cutOff(core: Core, restore: keyof typeof RESTORES): never {
  for (const pool of [core.db, core.reads, core.leases]) pool.abandon();
  core.failed.resolve(new AppError("unavailable", RESTORES[restore], { restore }));
  throw asConnectionError(new Error(RESTORES[restore]));
}

/** Retries a statement during the start of the server. On a busy machine, opening the first connection can exceed the connect timeout. */
export function atStart<Result>(
  { db }: Pick<EngineOptions, "db">,
  work: () => Promise<Result>,
): Promise<Result> {
  return withRetry(db, work, DATABASE_START_WAIT_MS);
}

export type Dispatch = ReturnType<typeof wireDispatch>;

/**
 * Creates the in-memory objects that a job passes through: submit, lease, outcome. Each gets the objects created before it. Almost all of
 * them need the announcer, and it needs them, so it is created early and connected to them last.
 */
export function wireDispatch(core: Core) {
  const { db, lease, onError } = core;
  const hasOthers = (): boolean => lease.hasOthers;
  const lanes = new Lanes(db, core.reads);
  const announcer = new Announcer(lanes, onError);
  const { announce } = announcer;
  const workers = new Workers({ ...core, lanes, hasOthers });
  const check = new SubmitCheck({ ...core, lanes });
  const onListKey = (laneId: number): void =>
    void incidentNoteTasks(db, "order_list_key", [laneId]).catch(onError);
  const placement = new JobStarter({ ...core, workers, announce, onListKey });
  const submissions = new Submissions({ ...core, check, workers, placement });
  const serverId = (): number => lease.id;
  const notifier = new Notifier({ db, serverId, hasOthers, onError });
  const wakeOthers = (laneIds: readonly number[]): void => notifier.lanes(laneIds);
  const turns = new Turns({ ...core, workers, serverId, wakeOthers });
  const leaser = new Leaser({ ...core, lanes, workers, announce, turns });
  const prefetcher = new Prefetcher({ ...core, workers, announce });
  const areResultsAwaited = (): boolean => watchers.areJobsWatched;
  const outcomes = new Outcomes({
    ...core,
    lanes,
    workers,
    announce,
    areResultsAwaited,
    random: Math.random,
  });
  const onAbandoned = (laneIds: readonly number[]): void =>
    void incidentNoteTasks(db, "handler_abandoned", laneIds).catch(onError);
  const stops = new Stops({ ...core, lanes, workers, outcomes, onAbandoned });
  const reports = new Reports({ ...core, announce });
  const waitReasons = new WaitReasonReader({ ...core, db: core.reads, lanes, workers });
  const watchers = new Watchers({
    db,
    lanes,
    holds: waitReasons,
    pollMs: SLOW_POLL_MS,
    hasOthers,
    onError,
  });
  const dueService = new DueService({}, (error, loop) => logFailure(core.logger, error, loop));
  announcer.connect({
    leaser,
    prefetcher,
    stops,
    dueService,
    watchers,
    otherServers: notifier,
    idleness: core.idleness,
  });
  const manifests = new Manifests({ ...core, serverId });
  const dependencies = {
    lanes,
    manifests,
    announcer,
    announce,
    workers,
    check,
    submissions,
    leaser,
    prefetcher,
    outcomes,
    stops,
    reports,
  };
  const workerEndpoint = new WorkerEndpoint({
    ...core,
    ...dependencies,
    serverId,
    epoch: lease.epoch,
  });
  const sealedStreams = new SealedStreams({ ...core, workers, announce });
  const { insert: insertJobs } = new OwnedJobs(lanes, placement, core.usualRetries);
  return {
    ...dependencies,
    ...{
      watchers,
      holds: waitReasons,
      dueService,
      notifier,
      workerEndpoint: workerEndpoint,
      placement,
      insertJobs,
    },
    sealedStreams,
    flowWriter: new FlowWriter(db, announcer.tally, serverId),
    leaseRenewals: new LeaseRenewals({
      ...core,
      onSealed: (workerId, sealed) => {
        if (!sealedStreams.takeBack(workerId, sealed)) notifier.sealed(workerId, sealed);
      },
    }),
    departure: new WorkerDeparture({
      workerEndpoint: workerEndpoint,
      hasOthers: () => lease.hasSuccessor,
      stopDelayMs: core.stopDelayMs ?? 0,
    }),
  };
}
