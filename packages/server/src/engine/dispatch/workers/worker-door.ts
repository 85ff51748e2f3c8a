/** Where workers connect and leave: keeps their rows, and what they hold meanwhile. */
import { AppError, connectionReplaced } from "../../../base/errors.ts";
import {
  REBALANCE_REST_TIMES,
  REBALANCE_TRIES,
  WORKERS_PER_SERVER_MAX,
} from "../../../base/limits.ts";
import { LOCAL_ADMINISTRATOR, type Caller, type Scope } from "../../../base/scope.ts";
import type { Database } from "../../../db/db.ts";
import { withPatientRetry, withRetry } from "../../../db/retry.ts";
import { isAtMostOnce } from "../../domain/outcomes/at-most-once.ts";
import { declarationsOf } from "../../domain/batches/declaration.ts";
import { heartbeatIntervalMs, idleHeartbeatIntervalMs } from "../../domain/heartbeat.ts";
import type { AttemptRef } from "../../domain/job.ts";
import { DEFAULT_QUEUE, SYSTEM_QUEUE } from "../../domain/new-job.ts";
import { surplusWorkers } from "../../domain/workers/surplus-workers.ts";
import type { Namesake } from "../../domain/workers/namesakes.ts";
import { withCodeVersions } from "../../domain/workers/code-versions.ts";
import { VALUES_LABEL, wantsText } from "../../domain/wants.ts";
import {
  checkHello,
  remainingLeaseMs,
  type LeaseTerms,
  type WorkerHello,
} from "../../domain/worker-hello.ts";
import { namesakesOf } from "../../store/namesake.ts";
import { secretInputs } from "../../store/secret.ts";
import { serverLoads } from "../../store/server.ts";
import {
  workerAbsent,
  workerAttach,
  workerDetach,
  workerDrain,
  workerEndPolling,
  workerIsOfOther,
  workerReplaced,
  type WorkerKey,
} from "../../store/worker.ts";
import type { JobOwners } from "../../transactions/job-owner.ts";
import { takeJob } from "../../transactions/permits.ts";
import { NO_SECRET_KEYS, readSecrets, type SecretKeys } from "../../transactions/secrets.ts";
import { releaseWorker } from "../../transactions/sweep.ts";
import {
  registerWorker,
  type RegisterParts,
  type Registration,
} from "../manifests/register-worker.ts";
import type { Outcomes } from "../outcomes/outcomes.ts";
import type { Reports } from "../outcomes/reports.ts";
import { admits, referToNewerWorker } from "./opaque-jobs.ts";
import { PrefetchBuffer } from "./prefetch-buffer.ts";
import type { Prefetcher } from "./prefetcher.ts";
import { WorkerConnection } from "./worker-connection.ts";
import { WorkerDeadline } from "./worker-deadline.ts";
import { WorkerSecrets } from "./worker-secrets.ts";
import { WorkerSession, type WorkerSink } from "./worker-session.ts";
import type { Workers } from "./workers.ts";
import { WorkerInputs } from "./worker-inputs.ts";
import { WorkerTemplates } from "./worker-templates.ts";

export interface WorkerDoorOptions extends RegisterParts {
  /** For what runs between two renewals of the server's lease, and must not wait for a connection. */
  readonly leases: Database;
  readonly workers: Workers;
  readonly prefetcher: Prefetcher;
  readonly outcomes: Outcomes;
  readonly reports: Reports;
  readonly serverId: () => number;
  readonly lease: LeaseTerms;
  /** Of the database's lineage. @default 0 */
  readonly epoch?: number;
  readonly owners: JobOwners;
  readonly now: () => number;
  /** @default none */
  readonly secretKeys?: SecretKeys | undefined;
}

/** What a worker learns when it is taken in. */
export interface WorkerWelcome {
  /** How long its lease lasts, in milliseconds, counted from when it sent its hello. */
  readonly leaseMs: number;
  /** The whole lease of a worker that has asked for none. */
  readonly defaultLeaseMs?: number;
  readonly heartbeatIntervalMs: number;
  /** While it holds nothing. */
  readonly idleHeartbeatIntervalMs: number;
  /** Of what it presented: attempts that are not its own any more. */
  readonly stale: readonly AttemptRef[];
  /** Of the database's lineage, once it was restored: attempt numbers can repeat in another one. */
  readonly epoch?: number;
  /** Absent for a worker that names no sources. */
  readonly namesakes?: readonly Namesake[];
  readonly registration?: Registration;
}

export class WorkerDoor {
  readonly #options: WorkerDoorOptions;
  /** Of workers that are being taken in: their rows may exist before their sessions do. */
  readonly #arriving = new Set<WorkerHello>();
  #isClosed = false;
  /** The server has lost its lease: who is taken in now would be booked under a server that is dead. */
  #isSuspended = false;

  /** Workers that chose this server, and may as well choose another one. */
  readonly #movable = new WeakSet<WorkerSession>();
  /** Looks in a row at which this server had too many workers. */
  #surplusCount = 0;

  #onDetached: () => void = () => undefined;

  constructor(options: WorkerDoorOptions) {
    this.#options = options;
  }

  /** Whether workers can connect. */
  get isOpen(): boolean {
    return !this.#isClosed && !this.#isSuspended;
  }

  /** Calls `listener` when a worker has lost its connection: its lease runs out unless it comes back. */
  onDetached(listener: () => void): void {
    this.#onDetached = listener;
  }

  /**
   * Takes a worker in.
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
      return await this.#takeIn(scope, hello, sink, onWelcome);
    } finally {
      this.#arriving.delete(hello);
    }
  }

  async #takeIn(
    scope: Scope,
    hello: WorkerHello,
    sink: WorkerSink,
    onWelcome: (welcome: WorkerWelcome) => void,
  ): Promise<WorkerConnection> {
    const { namespaceId, caller } = scope;
    const problem = checkHello(hello);
    if (problem !== undefined) throw new AppError("invalid_argument", problem.message);
    const { db, lanes, workers, now } = this.#options;
    if (this.#isClosed)
      throw new AppError("unavailable", "The server is shutting down. Connect again.");
    if (this.#isSuspended) throw leaseLost();
    if (workers.count >= WORKERS_PER_SERVER_MAX) {
      throw new AppError(
        "resource_exhausted",
        `This server has reached its limit of ${WORKERS_PER_SERVER_MAX} workers. Connect to another one.`,
      );
    }
    const atMostOnceTasks = hello.tasks.filter(isAtMostOnce).map(({ name }) => name);
    // A refusal would cost a worker the jobs that it holds.
    if (atMostOnceTasks.length > 0 && hello.held.length === 0) await lanes.requireAtMostOnce();
    const findNamesakes = () => withRetry(db, () => namesakesOf(db, namespaceId, hello));
    const disputed = hello.isTentative === true ? await findNamesakes() : [];
    const queues = hello.queues.length > 0 ? [...new Set(hello.queues)] : [DEFAULT_QUEUE];
    const tasks = [...new Set(hello.tasks.map((task) => task.name))];
    const leaseMs = hello.leaseMs || this.#options.lease.workerLeaseMs;
    const { [VALUES_LABEL]: _claimed, ...own } = withCodeVersions(hello.labels, hello.codeVersions);
    const templates = new WorkerTemplates(hello, now);
    const labels = {
      ...own,
      ...templates.labels,
      ...(hello.knowsValues === true && { [VALUES_LABEL]: "true" }),
    };
    const { serverId } = this.#options;
    const bookedAt = serverId();
    const worker = {
      ...hello,
      ...{ labels, namespaceId, tasks, queues, serverId: bookedAt, leaseMs, atMostOnceTasks },
      caller: caller === LOCAL_ADMINISTRATOR ? undefined : caller,
    };
    const arrival = await registerWorker(
      this.#options,
      scope,
      hello,
      new Set(disputed.map(({ task }) => task)),
    );
    let key: WorkerKey | undefined;
    try {
      await this.#makeLanes(namespaceId, queues, tasks);
      refuseOver(sink);
      key = await withRetry(db, (isRepeat) => workerAttach(db, worker, isRepeat));
    } finally {
      await arrival.end(key?.id);
    }
    if (key === undefined) {
      const isOfOther = await withRetry(db, () => workerIsOfOther(db, worker));
      throw isOfOther ? workerIdTaken(hello.instance) : connectionReplaced();
    }
    const { secretKeys = NO_SECRET_KEYS, owners } = this.#options;
    const secrets = new WorkerSecrets({
      sink,
      read: (names) => withPatientRetry(db, () => readSecrets(db, secretKeys, namespaceId, names)),
      linksIn: (input) => owners.run?.links?.valuesIn(input) ?? [],
      fillLinks: (runId, input) =>
        withPatientRetry(db, async () => owners.run?.links?.fill(db, runId, input)),
      admits: (job) => admits(this.#options, session, job),
      onFailed: ({ jobId, attempt }, error) => {
        const held = session.find(jobId, attempt);
        if (held !== undefined)
          this.#options.outcomes.end(session, held, { kind: "retry", error, isUnstarted: true });
      },
    });
    const inputs = new WorkerInputs(this.#options, secrets, templates, () => session);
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
      // A job that waits in the worker may no longer fit when a slot is free.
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
    const isPinned = hello.isPolling === true || hello.isPinned === true;
    if (!isPinned && !queues.every((queue) => queue === SYSTEM_QUEUE)) {
      this.#movable.add(session);
    }
    try {
      // The stream may have ended during the statement; then the row is detached below.
      refuseOver(sink);
      if (atMostOnceTasks.length > 0) {
        // Only its row makes its declarations outlast the definitions of other workers.
        await withRetry(db, () => lanes.refreshTasks(namespaceId, atMostOnceTasks));
        this.#options.announce({ changedTasks: [{ namespaceId, names: atMostOnceTasks }] });
      }
      if (hello.held.length > 0) {
        await secrets.resume(await withRetry(db, () => secretInputs(db, namespaceId, hello.held)));
      }
      const held =
        hello.connection === 0
          ? hello.held.map((ref) => ({ ...ref, isTimedFromLease: true }))
          : hello.held;
      // After its own row, so that of two workers that start together at least one finds the other.
      const namesakes = disputed.length > 0 ? disputed : hello.sources && (await findNamesakes());
      await workers.join(session, tasks, queues, held, (stale) =>
        onWelcome({
          leaseMs: remainingLeaseMs(leaseMs, this.#options.lease),
          ...(hello.leaseMs === 0 && { defaultLeaseMs: leaseMs }),
          heartbeatIntervalMs: heartbeatIntervalMs(leaseMs),
          idleHeartbeatIntervalMs: idleHeartbeatIntervalMs(leaseMs),
          stale,
          ...(namesakes && { namesakes }),
          ...(arrival.registration && { registration: arrival.registration }),
          ...(this.#options.epoch && { epoch: this.#options.epoch }),
        }),
      );
      for (const { items } of session.heldBatches.values()) secrets.share([...items]);
      // Declared dead, or shut down, while the worker came in: what it was told does not hold.
      if (bookedAt !== serverId() || !this.isOpen) throw leaseLost();
    } catch (error) {
      workers.leave(session);
      await withRetry(db, () => workerDetach(db, session.key, 0));
      throw error;
    }
    return this.#connection(session, secrets, inputs, caller);
  }

  async #makeLanes(
    namespaceId: number,
    queues: readonly string[],
    tasks: readonly string[],
  ): Promise<void> {
    const { lanes } = this.#options;
    // Made now, so that the hot path finds them; lanes of many queues and tasks are made when they are first used.
    if (tasks.length * queues.length <= EAGER_LANES_MAX) {
      const names = queues.flatMap((queue) => tasks.map((task) => ({ queue, task })));
      const wantsOf = (task: string): string => wantsText({}, lanes.task(namespaceId, task));
      await Promise.all(
        names.map(({ queue, task }) =>
          lanes.ensure(namespaceId, queue, task, false, wantsOf(task)),
        ),
      );
    }
  }

  /** Tells all workers to go elsewhere, and lets no more in. */
  close(reason: string): void {
    this.#isClosed = true;
    this.#dropAll(reason);
  }

  /** Tells all workers to connect anew, and takes none in until {@link resume}. */
  suspend(reason: string): void {
    this.#isSuspended = true;
    this.#dropAll(reason);
  }

  resume(): void {
    this.#isSuspended = false;
  }

  /** Tells the workers that can choose their server to connect to another one. They keep what they run. */
  sendAway(reason: string): void {
    const { workers } = this.#options;
    for (const session of workers.all()) {
      if (this.#movable.has(session)) workers.close(session, reason);
    }
  }

  #dropAll(reason: string): void {
    const { workers } = this.#options;
    for (const session of workers.all()) workers.close(session, reason);
  }

  /**
   * Sends some workers to other servers when this one has more than they have, as after the start of a server. They keep
   * what they run. @returns how many
   */
  async rebalanceOnce(): Promise<number> {
    const { db, workers, serverId } = this.#options;
    if (!this.isOpen) return 0;
    const movable = Array.from(workers.all()).filter((session) => this.#movable.has(session));
    const loads = await serverLoads(db, serverId(), SYSTEM_QUEUE);
    const surplus = surplusWorkers(movable.length, loads);
    this.#surplusCount = surplus === 0 ? 0 : this.#surplusCount + 1;
    const isInVain = this.#surplusCount > REBALANCE_TRIES;
    if (isInVain && this.#surplusCount % REBALANCE_REST_TIMES !== 0) return 0;
    // Those that run the least first: while they connect, they get no jobs.
    const chosen = movable.toSorted((a, b) => a.held.size - b.held.size).slice(0, surplus);
    for (const session of chosen) workers.close(session, "rebalanced");
    return chosen.length;
  }

  /** Drops workers that were silent for longer than they may; the reaper takes their jobs back. */
  async dropSilentOnce(): Promise<void> {
    const { leases, workers, now } = this.#options;
    for (const session of workers.all()) {
      const nowMs = now();
      if (!session.isLost && !session.isSilent(nowMs)) continue;
      // From here on the reaper may take its jobs: a heartbeat that comes meanwhile must not be told of a lease.
      session.isLost = true;
      session.group?.recount();
      // Booked first: should that fail, the next pass finds the worker here again.
      await workerDetach(leases, session.key, Math.round(session.silentMs(nowMs)));
      this.#onDetached();
      workers.close(session, "lease_expired");
    }
  }

  /** Drops workers whose key was revoked or has expired. Their jobs go back at the end of their lease. */
  async dropUnauthorizedOnce(): Promise<void> {
    const { leases, workers } = this.#options;
    for (const session of workers.all()) {
      if (session.accessEnded?.aborted !== true) continue;
      workers.close(session, "access_ended");
      // A client that polls with a token that has expired fetches the next one, and goes on.
      if (isRevoked(session.accessEnded.reason)) await workerEndPolling(leases, session.id);
      await workerDetach(leases, session.key, 0);
      this.#onDetached();
    }
  }

  /**
   * Closes the streams of workers whose row no longer names their connection here. Without that they would go on working
   * while their jobs are given to others; so they reconnect at once. Runs after {@link dropSilentOnce}, which detaches the
   * silent workers itself.
   */
  async dropReplacedOnce(): Promise<void> {
    const { leases, workers, serverId } = this.#options;
    const keys = Array.from(workers.all(), (session) => session.key);
    if (keys.length === 0) return;
    for (const { id, connection } of await workerReplaced(leases, serverId(), keys)) {
      const session = workers.byId(id);
      if (session?.key.connection === connection) workers.close(session, "connection_replaced");
    }
  }

  /**
   * Books out workers that the table says are connected here, or to a server that stopped, and are not: a net under
   * every other way of booking them out.
   */
  async detachAbsentOnce(): Promise<void> {
    const { db, workers, serverId } = this.#options;
    const present = Array.from(workers.all(), (session) => session.id);
    const absent = await workerAbsent(db, serverId(), present);
    // Looked at after the answer: a row that it contains belongs to a worker that had begun to arrive.
    const arriving = new Set(Array.from(this.#arriving, ({ instance }) => instance.toLowerCase()));
    const lost = absent.filter(
      ({ id, instance }) => workers.byId(id) === undefined && !arriving.has(instance),
    );
    for (const key of lost) await workerDetach(db, key, 0);
    if (lost.length > 0) this.#onDetached();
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
      take: (jobId) => withRetry(db, () => takeJob(db, session.namespaceId, jobId, session.id)),
      refer: (ref) => referToNewerWorker(this.#options, session, ref),
      onTransfer: (held, isUnderWay) => workers.noteTransfer(held, isUnderWay, now()),
      onDeadline: () => workers.offer(session),
      onDrain: () => {
        session.isDraining = true;
        session.recall();
        inputs.giveBack();
        session.group?.recount();
        // For people only; the session decides.
        void withRetry(db, () => workerDrain(db, session.id)).catch(() => undefined);
      },
      onClosed: async (inOrder) => {
        // A session that was left before has a successor, or was booked out by the call that left it.
        if (session.isClosed) return;
        workers.leave(session);
        const hasSeenAll = [...session.held.values()].every((held) => held.isAfterDrain);
        if (session.isDraining && inOrder && hasSeenAll) {
          await this.#options.prefetcher.emptied(session);
          const released = await withPatientRetry(db, () => releaseWorker(db, owners, session.key));
          announce(released.effects);
          // If it was the last of its manifest, the rollout has ended when its `drain` returns.
          if (this.isOpen)
            await this.#options.manifests
              .settle(session.namespaceId, 0)
              .catch(this.#options.onError);
        } else {
          await withPatientRetry(db, () => workerDetach(db, session.key, 0));
          this.#onDetached();
        }
      },
    });
  }
}

/** A worker whose stream has ended connects to another server: this one must not keep its row, nor lease jobs for it. */
function refuseOver(sink: WorkerSink): void {
  if (sink.isOver) throw new AppError("unavailable", "The stream has ended. Connect again.");
}

function isRevoked(reason: unknown): boolean {
  return reason instanceof AppError && reason.details["reason"] === "revoked";
}

function workerIdTaken(instance: string): AppError {
  const message = `Cannot connect as worker ${instance}: it belongs to another identity until its lease ends. Use a new worker_id.`;
  return new AppError("permission_denied", message);
}

function leaseLost(): AppError {
  return new AppError("unavailable", "The server lost its lease meanwhile. Connect again.");
}

/** Lanes made when a worker comes in. */
const EAGER_LANES_MAX = 256;
