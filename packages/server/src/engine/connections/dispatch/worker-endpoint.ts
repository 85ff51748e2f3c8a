/**
 * Where workers connect and leave. It turns a hello into a row and a session, and keeps the two consistent afterwards.
 *
 * A worker's row says to which server it is connected. While the row is attached to a running server, no reaper looks at the worker. So
 * every session that ends must detach or release its row, or the worker's jobs would stay `running` for ever. Detaching starts the worker's
 * lease, within which it can reconnect to any server and keep its jobs.
 *
 * Every kind of worker connects here: SDKs over a stream, the server's own workers, and the polling and pushed workers with which `compat`
 * represents the clients of other schedulers.
 */
import { AppError } from "../../../base/errors.ts";
import {
  REBALANCE_REST_TIMES,
  REBALANCE_TRIES,
  REBALANCED_WORKERS_MAX,
  WORKERS_PER_SERVER_MAX,
} from "../../../base/limits.ts";
import type { Caller, Scope } from "../../../base/scope.ts";
import type { Database } from "../../../db/db.ts";
import { withPatientRetry, withRetry } from "../../../db/retry.ts";
import { declarationsOf } from "../../workers/domain/batch-declaration.ts";
import { heartbeatIntervalMs, idleHeartbeatIntervalMs } from "../../workers/domain/heartbeat.ts";
import type { AttemptRef } from "../../jobs/domain/job.ts";
import { SYSTEM_QUEUE } from "../../jobs/domain/new-job.ts";
import { surplusWorkers } from "../domain/surplus-workers.ts";
import type { Namesake } from "../../workers/domain/namesakes.ts";
import { withCodeVersions } from "../../jobs/domain/code-versions.ts";
import { VALUES_LABEL } from "../../jobs/domain/worker-selector.ts";
import {
  checkHello,
  remainingLeaseMs,
  type LeaseTerms,
  type WorkerHello,
} from "../../workers/domain/worker-hello.ts";
import { serverLoads } from "../../cluster/store/server.ts";
import {
  workerAbsent,
  workerDetach,
  workerDrain,
  workerEndPolling,
  workerReplaced,
  type WorkerKey,
} from "../../workers/store/worker.ts";
import type { JobOwners } from "../../jobs/transactions/job-owner.ts";
import {
  NO_SECRET_KEYS,
  readSecrets,
  type SecretKeys,
} from "../../secrets/transactions/secrets.ts";
import { releaseWorker } from "../../outcomes/transactions/sweep.ts";
import type {
  RegisterDependencies,
  Registration,
} from "../../deployments/dispatch/register-worker.ts";
import type { Outcomes } from "../../outcomes/dispatch/outcomes.ts";
import type { Reports } from "../../outcomes/dispatch/reports.ts";
import { batchCalls } from "../../background/dispatch/batch-calls.ts";
import { DrainGate } from "./drain-gate.ts";
import { HelloQueue } from "./hello-queue.ts";
import { admits, referToNewerWorker } from "./opaque-jobs.ts";
import { PrefetchBuffer } from "../../workers/dispatch/prefetch-buffer.ts";
import type { Prefetcher } from "../../assignment/dispatch/prefetcher.ts";
import {
  applicantOf,
  registerCohort,
  streamEnded,
  type Applicant,
  type Registered,
} from "./register-cohort.ts";
import { Rerouter } from "./rerouter.ts";
import { WorkerConnection } from "./worker-connection.ts";
import { WorkerDeadline } from "../../workers/dispatch/worker-deadline.ts";
import { WorkerSecrets } from "./worker-secrets.ts";
import { WorkerSession, type WorkerSink } from "../../workers/dispatch/worker-session.ts";
import type { Workers } from "../../workers/dispatch/workers.ts";
import { awaitManifest } from "../../deployments/dispatch/await-manifest.ts";
import { releaseLabels } from "../../deployments/dispatch/check-manifest.ts";
import { WorkerInputs } from "../../deployments/dispatch/worker-inputs.ts";
import { WorkerSchemas } from "../../deployments/dispatch/worker-schemas.ts";
import { WorkerTemplates } from "../../deployments/dispatch/worker-templates.ts";

export interface WorkerEndpointOptions extends RegisterDependencies {
  /** The connection that is reserved for leases. Use it only for reads: a write could wait for a lock, and so delay the server's own renewal. */
  readonly leases: Database;
  readonly workers: Workers;
  readonly prefetcher: Prefetcher;
  readonly outcomes: Outcomes;
  readonly reports: Reports;
  readonly serverId: () => number;
  readonly lease: LeaseTerms;
  /** The epoch of the database's lineage, which each restore raises. @default 0 */
  readonly epoch?: number;
  readonly owners: JobOwners;
  readonly now: () => number;
  /** @default none */
  readonly secretKeys?: SecretKeys | undefined;
}

/** The answer to a hello. */
export interface WorkerWelcome {
  /** How long its lease lasts, in milliseconds, counted from when it sent its hello. */
  readonly leaseMs: number;
  /** The whole lease of a worker that has asked for none. */
  readonly defaultLeaseMs?: number;
  readonly heartbeatIntervalMs: number;
  /** The interval while the worker has no jobs. */
  readonly idleHeartbeatIntervalMs: number;
  /** The attempts that the hello has named, but that are no longer leased to the worker. It must give them up. */
  readonly stale: readonly AttemptRef[];
  /** The epoch of the database's lineage, if the database was ever restored. Attempt numbers can repeat in another epoch. */
  readonly epoch?: number;
  /** Absent for a worker that names no sources. */
  readonly namesakes?: readonly Namesake[];
  readonly registration?: Registration;
}

/**
 * Why a server accepts no workers.
 *
 * - `server_draining`, `server_shutdown`: the server's load balancer has had time to drop it. See worker-departure.ts. A draining server
 *   still accepts the workers that depend on it.
 * - `server_lease_lost`: a worker that connected now would be registered under a server that counts as dead.
 */
export type ClosedReason = "server_draining" | "server_shutdown" | "server_lease_lost";

export class WorkerEndpoint {
  readonly rerouter: Rerouter;
  readonly #options: WorkerEndpointOptions;
  /** The hellos that are being registered. Their rows may exist before their sessions do. */
  readonly #arriving = new Set<WorkerHello>();
  /** Several can apply at once, such as when a drained server loses its lease. */
  readonly #closedFor = new Set<ClosedReason>();
  readonly #hellos = new HelloQueue<Applicant, Registered>((cohort) =>
    registerCohort(this.#options, cohort),
  );
  /** Detaches a worker's row. Calls share a statement, because a broken network ends hundreds of streams at once. */
  readonly #detach = batchCalls("ended connections", async (keys: readonly WorkerKey[]) => {
    const { db } = this.#options;
    await withPatientRetry(db, () => workerDetach(db, keys));
    this.#onDetached();
    return () => undefined;
  });

  /** Workers that chose this server, and may as well choose another one. */
  readonly #movable = new WeakSet<WorkerSession>();
  /** Workers that serve only the system queue, as a server's own worker does. */
  readonly #system = new WeakSet<WorkerSession>();
  readonly #drainGate: DrainGate;
  /** How many checks in a row have found a surplus of workers on this server that had not shrunk since the check before. */
  #surplusCount = 0;
  #lastSurplus = 0;

  #onDetached: () => void = () => undefined;

  constructor(options: WorkerEndpointOptions) {
    this.#options = options;
    this.#drainGate = new DrainGate(options);
    this.rerouter = new Rerouter(options);
  }

  /** Whether a drain turns new workers away. */
  get isDraining(): boolean {
    return this.#closedFor.has("server_draining");
  }

  /** Whether any worker can connect. */
  get isOpen(): boolean {
    return this.#closedFor.size === 0;
  }

  /** Calls `listener` when a worker has lost its connection: its lease runs out unless it comes back. */
  onDetached(listener: () => void): void {
    this.#onDetached = listener;
  }

  /**
   * Connects a worker: registers it, creates its session, and lets it resume its running attempts.
   *
   * @param onWelcome called once, before the first job goes down `sink`
   * @throws AppError invalid_argument, permission_denied, resource_exhausted, connection_replaced, unavailable
   */
  async connect(
    scope: Scope,
    hello: WorkerHello,
    sink: WorkerSink,
    onWelcome: (welcome: WorkerWelcome) => void,
  ): Promise<WorkerConnection> {
    this.#arriving.add(hello);
    try {
      return await this.#accept(scope, hello, sink, onWelcome);
    } finally {
      this.#arriving.delete(hello);
    }
  }

  async #accept(
    scope: Scope,
    hello: WorkerHello,
    sink: WorkerSink,
    onWelcome: (welcome: WorkerWelcome) => void,
  ): Promise<WorkerConnection> {
    const { namespaceId, caller } = scope;
    const problem = checkHello(hello);
    if (problem !== undefined) throw new AppError("invalid_argument", problem.message);
    const { db, workers, serverId, now } = this.#options;
    if (this.#closedFor.has("server_lease_lost")) throw leaseLost();
    if (this.#closedFor.has("server_shutdown"))
      throw new AppError("unavailable", "The server is shutting down. Connect again.");
    const isSystem = hello.queues.length > 0 && hello.queues.every((one) => one === SYSTEM_QUEUE);
    const isAdmittedToDrain = this.isDraining;
    if (isAdmittedToDrain && !isSystem) await this.#drainGate.admit(namespaceId, hello);
    if (workers.count >= WORKERS_PER_SERVER_MAX || this.#arriving.size > WORKERS_PER_SERVER_MAX) {
      throw new AppError(
        "resource_exhausted",
        `This server has reached its limit of ${WORKERS_PER_SERVER_MAX} workers. Connect to another one.`,
      );
    }
    const leaseMs = hello.leaseMs || this.#options.lease.workerLeaseMs;
    // Only the server sets this label. A worker that claimed it among its own labels would get values that its SDK cannot read.
    const { [VALUES_LABEL]: _claimed, ...own } = withCodeVersions(hello.labels, hello.codeVersions);
    const templates = new WorkerTemplates(hello);
    const schemas = new WorkerSchemas({ db, now }, hello);
    const labels = {
      ...own,
      ...releaseLabels(hello.manifest),
      ...schemas.labels,
      ...templates.labels,
      ...(hello.knowsValues === true && { [VALUES_LABEL]: "true" }),
    };
    const registeredServerId = serverId();
    const applicant = applicantOf(scope, hello, sink, {
      labels,
      serverId: registeredServerId,
      leaseMs,
    });
    const { tasks, queues, atMostOnceTasks } = applicant.row;
    const { key, registration, namesakes, secretInputs } = await this.#hellos.add(applicant);
    const { secretKeys = NO_SECRET_KEYS, owners } = this.#options;
    const secrets = new WorkerSecrets({
      sink,
      read: (names) => withPatientRetry(db, () => readSecrets(db, secretKeys, namespaceId, names)),
      linksIn: (input) => owners.run?.links?.valuesIn(input) ?? [],
      fillLinks: (runId, input) =>
        withPatientRetry(db, async () => owners.run?.links?.fill(db, runId, input)),
      admits: (job) => admits(this.#options, session, job),
      onUnstarted: ({ jobId, attempt }, end) => {
        const leased = session.find(jobId, attempt);
        if (leased !== undefined)
          this.#options.outcomes.end(session, leased, { ...end, isUnstarted: true });
      },
    });
    // A job passes from the session through `inputs` and then `secrets` to the stream. Secrets are filled in last, because `inputs` can
    // replace a job's input.
    const inputs = new WorkerInputs(this.#options, secrets, { templates, schemas }, () => session);
    const deadline =
      hello.hasDeadline === true
        ? new WorkerDeadline({
            now,
            codeVersions: new Map(Object.entries(hello.codeVersions ?? {})),
            usualTimeoutMs: (lane) => workers.usualTimeoutMs(lane),
          })
        : undefined;
    const session: WorkerSession = new WorkerSession({
      key,
      namespaceId,
      instance: hello.instance,
      name: hello.name,
      labels,
      slots: hello.slots,
      // A worker with a deadline gets no jobs ahead of its slots. A job that waited in the worker might no longer fit before the deadline.
      prefetch: deadline ? 0 : hello.prefetch,
      deadline,
      batches: declarationsOf(hello.tasks),
      atMostOnceTasks,
      prefetched: hello.isPrefetchAutomatic === true ? new PrefetchBuffer(now) : undefined,
      leaseMs,
      isPolling: hello.isPolling,
      sink: inputs,
      accessEnded: caller.ended,
      nowMs: now(),
    });
    awaitManifest(this.#options, session, hello);
    const isPinned = hello.isPolling === true || hello.isPinned === true;
    // A server's own worker, which serves only the system queue, cannot connect elsewhere either.
    if (isSystem) this.#system.add(session);
    else if (!isPinned) this.#movable.add(session);
    try {
      await this.rerouter.admit({ namespaceId, labels });
      // The stream may have ended during the statements. Then the row is detached below.
      if (sink.isOver) throw streamEnded();
      // The redactors of resumed attempts must exist before the worker can report anything about them.
      if (secretInputs.length > 0) await secrets.resume(secretInputs, hello.heldSecrets);
      // A worker that does not number its connections does not report either how long its attempts have run. They are timed from their lease,
      // or each reconnection would restart their timeouts.
      const leased =
        hello.connection === 0
          ? hello.held.map((ref) => ({ ...ref, isTimedFromLease: true }))
          : hello.held;
      await workers.join(session, tasks, queues, leased, (stale) =>
        onWelcome({
          leaseMs: remainingLeaseMs(leaseMs, this.#options.lease),
          ...(hello.leaseMs === 0 && { defaultLeaseMs: leaseMs }),
          heartbeatIntervalMs: heartbeatIntervalMs(leaseMs),
          idleHeartbeatIntervalMs: idleHeartbeatIntervalMs(leaseMs),
          stale,
          ...(namesakes && { namesakes }),
          ...(registration && { registration }),
          ...(this.#options.epoch && { epoch: this.#options.epoch }),
        }),
      );
      for (const { items } of session.leasedBatches.values()) secrets.share([...items]);
      // A `close` or a drain that began during the registration has missed this session, which had not joined yet. Without the test of
      // `isClosed`, the worker would stay here and get jobs. Another id means that this server was declared dead and has rejoined, so the row
      // names the dead id. `dropReplacedOnce` would close that session too, about a second later, so the test of the id only does it sooner.
      const isClosed = [...this.#closedFor].some(
        (reason) => reason !== "server_draining" || !isAdmittedToDrain,
      );
      if (registeredServerId !== serverId() || isClosed) throw leaseLost();
    } catch (error) {
      workers.leave(session);
      await db.unlessDown(this.#detach(session.key));
      throw error;
    }
    const connection = this.#connection(session, secrets, inputs, caller);
    // A server's own worker ends with the server. It only finishes its jobs, or the server would never become safe to stop.
    if (isSystem && this.isDraining) connection.drain();
    return connection;
  }

  /** Begins or ends turning new workers away for a drain. Workers of the system queue reconnect, which decides whether they get jobs. */
  setDraining(isDraining: boolean): void {
    if (isDraining === this.isDraining) return;
    if (isDraining) this.refuseNew("server_draining");
    else this.reopen("server_draining");
    const all = Array.from(this.#options.workers.all());
    const system = all.filter((session) => this.#system.has(session));
    this.dismiss(system, isDraining ? "server_draining" : "rebalanced");
  }

  /** Accepts no further workers until {@link reopen} is called with this reason. Connected workers stay. */
  refuseNew(reason: ClosedReason): void {
    this.#closedFor.add(reason);
  }

  /** Like {@link refuseNew}, and tells all connected workers to connect anew, including those that cannot choose their server. */
  close(reason: ClosedReason): void {
    this.refuseNew(reason);
    const { workers } = this.#options;
    for (const session of workers.all()) workers.close(session, reason);
  }

  reopen(reason: ClosedReason): void {
    this.#closedFor.delete(reason);
  }

  /** How many connected workers can choose another server. */
  get movableCount(): number {
    return this.movableSessions().length;
  }

  /** Tells workers that can choose their server to connect to another one. They keep what they run. */
  sendAway(reason: string, count: number = Infinity): void {
    this.dismiss(this.movableSessions().slice(0, count), reason);
  }

  /** Tells these workers to connect anew, unless their sessions have ended. */
  dismiss(sessions: readonly WorkerSession[], reason: string): void {
    for (const session of sessions)
      if (!session.isClosed) this.#options.workers.close(session, reason);
  }

  /** The workers that can choose their server. Those that run the least come first, because a worker gets no jobs while it connects. */
  movableSessions(): readonly WorkerSession[] {
    return Array.from(this.#options.workers.all())
      .filter((session) => this.#movable.has(session))
      .toSorted((a, b) => a.held.size - b.held.size);
  }

  /**
   * Sends some workers to other servers if this server has more than the average, as after another server has started. The workers
   * keep their running jobs.
   *
   * @returns how many were sent away
   */
  async rebalanceOnce(): Promise<number> {
    const { db, serverId } = this.#options;
    // While a herd arrives, workers that were sent away would join it, and could lose their leases in its queue.
    if (!this.isOpen || this.#arriving.size > 0) return 0;
    const { movableCount } = this;
    const loads = await serverLoads(db, serverId(), SYSTEM_QUEUE);
    const surplus = surplusWorkers(movableCount, loads);
    this.#surplusCount = surplus === 0 || surplus < this.#lastSurplus ? 0 : this.#surplusCount + 1;
    this.#lastSurplus = surplus;
    // If the surplus does not shrink, the workers come straight back, such as when they know no other address. Each try interrupts their
    // deliveries, so the tries become rare.
    const isFutile = this.#surplusCount > REBALANCE_TRIES;
    if (isFutile && this.#surplusCount % REBALANCE_REST_TIMES !== 0) return 0;
    const count = Math.min(surplus, REBALANCED_WORKERS_MAX);
    this.sendAway("rebalanced", count);
    return count;
  }

  /** Disconnects the workers that have been silent for too long, and `graceMs` more. The reaper then reclaims their jobs. */
  async dropSilentOnce(graceMs = 0): Promise<void> {
    const { db, workers, now } = this.#options;
    const nowMs = now();
    for (const session of workers.all()) session.checkQuiet(nowMs);
    const silent = Array.from(workers.all()).filter(
      (one) => one.isLost || one.isSilent(nowMs - graceMs),
    );
    if (silent.length === 0) return;
    for (const session of silent) {
      // Once the row is detached, a reaper may take the worker's jobs. So a heartbeat that arrives during the write must not be answered
      // with a lease, or the worker would keep running jobs that another worker has been given.
      session.isLost = true;
      session.group?.recount();
    }
    // The rows are detached before the sessions close. If the write fails, the next pass finds the sessions and tries again.
    await workerDetach(
      db,
      silent.map((session) => ({ ...session.key, silentMs: session.silentMs(nowMs) })),
    );
    this.#onDetached();
    for (const session of silent) workers.close(session, "lease_expired");
  }

  /** Drops workers whose key was revoked or has expired. Their jobs go back at the end of their lease. */
  async dropUnauthorizedOnce(): Promise<void> {
    const { db, workers } = this.#options;
    const ended = Array.from(workers.all()).filter(({ accessEnded }) => accessEnded?.aborted);
    for (const session of ended) workers.close(session, "access_ended");
    const drop = async ({ id, key, accessEnded }: WorkerSession): Promise<void> => {
      // After a revocation, no server may take a polling worker over and keep its attempts alive. After a mere expiry one may, because the
      // client fetches a new token and continues.
      if (isRevoked(accessEnded?.reason)) await workerEndPolling(db, id);
      await this.#detach(key);
    };
    await Promise.all(ended.map(drop));
  }

  /**
   * Closes the streams of workers whose row no longer names their connection here. Without that they would go on working
   * while their jobs are given to others; so they reconnect at once.
   */
  async dropReplacedOnce(): Promise<void> {
    const { leases, workers, serverId } = this.#options;
    const keys = Array.from(workers.all(), (session) => session.key);
    if (keys.length === 0) return;
    for (const { id, connection } of await workerReplaced(leases, serverId(), keys)) {
      const session = workers.byId(id);
      // The worker may have reconnected here during the query. The connection numbers are compared so that its new stream is not closed.
      // A silent worker is detached and closed by `dropSilentOnce`, which tells it the right reason.
      if (session?.key.connection === connection && !session.isLost)
        workers.close(session, "connection_replaced");
    }
  }

  /**
   * Detaches the rows that name this server, or a stopped one, although the worker has no session here. This is the safety net for a detach
   * that was missed: without it, such a worker's jobs would never be reclaimed.
   */
  async detachAbsentOnce(): Promise<void> {
    const { db, workers, serverId } = this.#options;
    const present = Array.from(workers.all(), (session) => session.id);
    const absent = await workerAbsent(db, serverId(), present);
    // Sessions and arrivals are read after the query. A worker whose row the query has found had begun to arrive by then, so it is in one
    // of them, and is not detached by mistake.
    const arriving = new Set(Array.from(this.#arriving, ({ instance }) => instance.toLowerCase()));
    const lost = absent.filter(
      ({ id, instance }) => workers.byId(id) === undefined && !arriving.has(instance),
    );
    await Promise.all(lost.map(this.#detach));
  }

  #connection(
    session: WorkerSession,
    secrets: WorkerSecrets,
    inputs: WorkerInputs,
    caller: Caller,
  ): WorkerConnection {
    const { db, owners, outcomes, reports, workers, lease, now, announce } = this.#options;
    return new WorkerConnection({
      db,
      scope: { namespaceId: session.namespaceId, caller },
      session,
      secrets,
      outcomes,
      reports,
      now,
      lease,
      refer: (ref) => referToNewerWorker(this.#options, session, ref),
      passOn: (refused) => inputs.passOn(refused),
      onTransfer: (leased, isUnderWay) => workers.noteTransfer(leased, isUnderWay, now()),
      onDeadline: () => workers.offer(session),
      onDrain: () => {
        session.isDraining = true;
        session.recall();
        inputs.giveBack();
        session.group?.recount();
        // A failed write is ignored, because the session decides whether the worker gets jobs.
        void withRetry(db, () => workerDrain(db, session.id))
          .then(() => this.rerouter.rerouteFor(session))
          .catch(() => undefined);
      },
      onClosed: async (inOrder) => {
        // A newer connection has replaced this session, or the code that closed it takes care of its row.
        if (session.isClosed) return;
        workers.leave(session);
        // `held` has the attempts without an outcome, and `isAfterDrain` marks those that were sent after the worker announced its drain.
        // If only such attempts remain and the worker has closed the stream itself (`inOrder`), it has started none of them. So they return
        // at once, and do not count as lost. In any other case a handler may still be running, and the worker keeps its jobs until its
        // lease ends. If they returned at once, a job could run on two workers at the same time.
        const hasStartedNone = [...session.held.values()].every((leased) => leased.isAfterDrain);
        if (session.isDraining && inOrder && hasStartedNone) {
          await this.#options.prefetcher.emptied(session);
          const released = await withPatientRetry(db, () => releaseWorker(db, owners, session.key));
          announce(released.effects);
          if (this.isOpen) await this.rerouter.rerouteFor(session);
          // If this was the last worker of its manifest, programs expect the rollout to have ended when the worker's `drain` returns.
          if (this.isOpen)
            await this.#options.manifests
              .settle(session.namespaceId, 0)
              .catch(this.#options.onError);
        } else {
          await this.#detach(session.key);
          if (this.isOpen) await this.rerouter.rerouteFor(session);
        }
      },
    });
  }
}

function isRevoked(reason: unknown): boolean {
  return reason instanceof AppError && reason.details["reason"] === "revoked";
}

function leaseLost(): AppError {
  return new AppError("unavailable", "The server lost its lease meanwhile. Connect again.");
}
