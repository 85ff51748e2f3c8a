/**
 * The sessions of this server, their groups, and the delivery of leased jobs to them.
 *
 * The table decides which jobs a worker has. If a lease's response was lost, or the worker has reconnected meanwhile, this server cannot
 * know what was delivered. It then reconciles: it reads the worker's jobs from the table, and sends those that the session does not know.
 * Otherwise such a job would stay `running` for as long as the worker lives, without ever reaching a handler.
 */
import { Histogram } from "@baton/sdk/metrics";

import { STATEMENT_SECONDS } from "../../../base/batch-measure.ts";
import { connectionReplaced } from "../../../base/errors.ts";
import {
  ATTEMPT_TIMEOUT_MS_DEFAULT,
  DELIVERY_MS_MAX,
  JOBS_PER_MESSAGE_MAX,
} from "../../../base/limits.ts";
import { partsOf } from "../../../base/parts.ts";
import type { Database } from "../../../db/db.ts";
import { withRetry } from "../../../db/retry.ts";
import { attemptOptions, type AttemptOptions } from "../../jobs/domain/attempt-options.ts";
import { fenceOf, type AttemptRef } from "../../jobs/domain/job.ts";
import type { SchedulingPolicy } from "../domain/scheduling-policy.ts";
import { POISON_CRASHES } from "../../lease/domain/poison-jobs.ts";
import { hasLabels, RELEASE_LABELS } from "../../jobs/domain/worker-selector.ts";
import type { PresentedAttempt } from "../domain/worker-hello.ts";
import { jobLeasedBy, jobLeasedLong, jobInputs } from "../../lease/store/job-lease.ts";
import { workerPaused } from "../../pauses/store/pause.ts";
import { routingList, type StampedRouting } from "../store/version-routing.ts";
import { workerWithLeases } from "../store/worker.ts";
import type { JobSpans } from "./job-spans.ts";
import type { Lane } from "../../queues/dispatch/lane.ts";
import type { Lanes } from "../../queues/dispatch/lanes.ts";
import { batchCalls } from "../../background/dispatch/batch-calls.ts";
import { LanePools } from "./lane-pools.ts";
import { release, reservedAhead, reservedSlot, type ReservedSlot } from "./reserved-slot.ts";
import { WorkerGroup } from "./worker-group.ts";
import {
  toAssignment,
  type Assignment,
  type LeasedAttempt,
  type JobDelivery,
  type WorkerSession,
} from "./worker-session.ts";
import { WorkerTally } from "./worker-metrics.ts";

export interface WorkersOptions {
  readonly db: Database;
  readonly lanes: Lanes;
  readonly now: () => number;
  /** @default least-loaded, among the workers of this server only */
  readonly schedulingPolicy?: SchedulingPolicy | undefined;
  /** Whether another server is running. @default none is */
  readonly hasOthers?: (() => boolean) | undefined;
  /** The timeout of attempts whose job and task set none; 0 is no limit. @default ATTEMPT_TIMEOUT_MS_DEFAULT */
  readonly usualAttemptTimeoutMs?: (() => number) | undefined;
  readonly onError: (error: unknown) => void;
  /** Absent: nothing is traced. */
  readonly spans?: JobSpans | undefined;
}

export class Workers {
  readonly tally = new WorkerTally();
  /** For each job that was leased to a worker, how long that took. */
  readonly assignSeconds = new Histogram(STATEMENT_SECONDS);
  readonly pools: LanePools;
  readonly #options: WorkersOptions;
  readonly #byId = new Map<number, WorkerSession>();
  readonly #groups = new Map<string, WorkerGroup>();
  readonly #groupOf = new Map<WorkerSession, WorkerGroup>();
  readonly #groupsOf = new Map<Lane, WorkerGroup[]>();
  /** By namespace, the label names in the worker selectors of lanes. Only these labels split workers into groups. */
  readonly #selectorLabels = new Map<number, ReadonlySet<string>>();
  /** Namespaces with jobs that take several slots. Workers with equally many slots are in one group there. */
  readonly #sizedNamespaces = new Set<number>();
  readonly #reconciling = new Set<WorkerSession>();
  readonly #reconcileAgain = new Set<WorkerSession>();
  /** The paused workers, by namespace and id or name. The value says whether the worker must also drain and exit. */
  #paused: ReadonlyMap<string, boolean> = new Map();
  #routings: readonly StampedRouting[] = [];
  /** For each namespace that has had a routing, how often its routes have changed. */
  readonly #routeChanges = new Map<number, number>();

  /** Reloads which versions get which work. Calls take turns, so that an older answer cannot replace a newer one. */
  readonly loadRoutings = batchCalls<void, void>("reloads of routings", async () => {
    this.#setRoutings(await routingList(this.#options.db, this.#routings));
    return () => undefined;
  });

  /** Hundreds of workers can arrive at once, so their jobs are read together. */
  readonly #leasedTo = batchCalls("arriving workers", async (workerIds: readonly number[]) => {
    const { db } = this.#options;
    const rows = await withRetry(db, () => jobLeasedBy(db, workerIds), Number.POSITIVE_INFINITY);
    const byWorker = Map.groupBy(rows, (row) => row.worker_id);
    return (workerId) => byWorker.get(workerId) ?? [];
  });

  #onFree: (group: WorkerGroup) => void = () => undefined;
  #onLeased: (leased: LeasedAttempt) => void = () => undefined;
  #onPoisonJobs: (session: WorkerSession) => void = () => undefined;
  #onPrefetch: (session: WorkerSession) => void = () => undefined;

  constructor(options: WorkersOptions) {
    this.#options = options;
    this.pools = new LanePools(options.schedulingPolicy);
    options.lanes.onLane((lane) => this.#addLane(lane));
  }

  /** Calls `listener` when a group has free slots, and maybe jobs to lease for them. */
  onFree(listener: (group: WorkerGroup) => void): void {
    this.#onFree = listener;
  }

  /** Calls `listener` when an attempt is delivered or can have started, which changes when it times out. */
  onLeased(listener: (leased: LeasedAttempt) => void): void {
    this.#onLeased = listener;
  }

  /** Records that a transfer of an attempt's stored values has begun or ended, which changes when the attempt times out. */
  noteTransfer(leased: LeasedAttempt, isUnderWay: boolean, sinceMs: number): void {
    if (leased.transfer?.isUnderWay === isUnderWay) return;
    leased.transfer = { isUnderWay, sinceMs };
    this.#onLeased(leased);
  }

  /** Calls `listener` when a worker may have room for poison jobs, or may no longer need to be reserved for them. */
  onPoisonJobs(listener: (session: WorkerSession) => void): void {
    this.#onPoisonJobs = listener;
  }

  /** Calls `listener` when a worker's prefetched jobs may start or must return, or when it may have room for more. */
  onPrefetch(listener: (session: WorkerSession) => void): void {
    this.#onPrefetch = listener;
  }

  /** Reloads which workers are paused. Paused workers get no further jobs, and resumed ones get jobs again. */
  async loadPaused(): Promise<void> {
    const rows = await workerPaused(this.#options.db);
    this.#paused = new Map(
      rows.map(({ namespaceId, name, thenStops }) => [`${namespaceId} ${name}`, thenStops]),
    );
    for (const session of this.#byId.values()) this.#pause(session);
  }

  /** A group's lanes are fixed, so the workers of a namespace whose routes have changed move to new groups. */
  #setRoutings(routings: readonly StampedRouting[]): void {
    const before = this.#routings;
    if (routings.length === before.length && routings.every((one) => before.includes(one))) return;
    this.#routings = routings;
    const byNamespace = Map.groupBy(routings, ({ namespaceId }) => namespaceId);
    // At its first routing, a namespace may have no lane with a route yet. Its groups must still be split by version, for later lanes.
    const first = new Set(byNamespace.keys()).difference(this.#routeChanges);
    const changed = first.union(this.#options.lanes.setRoutings(byNamespace));
    for (const id of changed) this.#routeChanges.set(id, (this.#routeChanges.get(id) ?? 0) + 1);
    for (const session of this.#groupOf.keys()) {
      if (!changed.has(session.namespaceId) || !(RELEASE_LABELS.source in session.labels)) continue;
      this.#regroup(session);
      session.recall();
      this.offer(session);
    }
  }

  #pause(session: WorkerSession): void {
    if (this.#paused.size === 0 && !session.isPaused) return;
    const { namespaceId, name, instance } = session;
    const thenStops =
      this.#paused.get(`${namespaceId} ${instance}`) ?? this.#paused.get(`${namespaceId} ${name}`);
    // The worker replies that it drains, and that reply updates its session and its row.
    if (thenStops === true && session.isReady && !session.isDraining) session.sink.drain?.();
    const isPaused = thenStops !== undefined;
    if (session.isPaused === isPaused) return;
    session.isPaused = isPaused;
    session.group?.recount();
  }

  all(): IterableIterator<WorkerSession> {
    return this.#byId.values();
  }

  get count(): number {
    return this.#byId.size;
  }

  /** The policy that chooses among the workers of all servers. Undefined if none is set, or if this server is the only one. */
  get clusterPolicy(): SchedulingPolicy | undefined {
    const { schedulingPolicy, hasOthers } = this.#options;
    return schedulingPolicy !== undefined && hasOthers?.() === true ? schedulingPolicy : undefined;
  }

  groups(): IterableIterator<WorkerGroup> {
    return this.#groups.values();
  }

  byId(id: number): WorkerSession | undefined {
    return this.#byId.get(id);
  }

  /** The attempt timeout of a task, for jobs that set none; 0 is no limit. */
  usualTimeoutMs({ namespaceId, task }: Pick<Lane, "namespaceId" | "task">): number {
    return this.#options.lanes.task(namespaceId, task)?.attemptTimeoutMs ?? this.defaultTimeoutMs;
  }

  /** The timeout of attempts whose job and task set none; 0 is no limit. */
  get defaultTimeoutMs(): number {
    return this.#options.usualAttemptTimeoutMs?.() ?? ATTEMPT_TIMEOUT_MS_DEFAULT;
  }

  /** Groups of connected workers that can run a lane. */
  groupsOf(lane: Lane): readonly WorkerGroup[] {
    return this.#groupsOf.get(lane) ?? NO_GROUPS;
  }

  #addLane(lane: Lane): void {
    this.#regroupByLabels(lane);
    this.#regroupBySlots(lane);
    for (const group of this.#groups.values()) {
      if (group.canRun(lane) && !this.groupsOf(lane).includes(group)) this.#link(group, lane);
    }
  }

  /** Regroups workers when a lane's worker selector names a new label. Workers that differ in that label can run different lanes. */
  #regroupByLabels({ namespaceId, wants: { requires = {}, prefers = {} } }: Lane): void {
    const known = this.#selectorLabels.get(namespaceId) ?? new Set<string>();
    const news = [...Object.keys(requires), ...Object.keys(prefers)].filter(
      (name) => !known.has(name),
    );
    if (news.length === 0) return;
    this.#selectorLabels.set(namespaceId, new Set([...known, ...news]));
    for (const session of this.#groupOf.keys()) {
      const isOther = news.some((name) => Object.hasOwn(session.labels, name));
      if (session.namespaceId === namespaceId && isOther) this.#regroup(session);
    }
  }

  /** Regroups workers by their number of slots when a namespace gets its first multi-slot lane. Small workers cannot run its jobs. */
  #regroupBySlots({ namespaceId, slots }: Lane): void {
    if (slots === 1 || this.#sizedNamespaces.has(namespaceId)) return;
    this.#sizedNamespaces.add(namespaceId);
    for (const session of this.#groupOf.keys()) {
      if (session.namespaceId === namespaceId) this.#regroup(session);
    }
  }

  #regroup(session: WorkerSession): void {
    const former = this.#groupOf.get(session);
    if (former === undefined) return;
    former.workers.splice(former.workers.indexOf(session), 1);
    const group = this.#group(session, [...former.tasks], [...former.queues]);
    session.group = group;
    this.#groupOf.set(session, group);
    group.workers.push(session);
    former.recount();
    group.recount();
    if (former.workers.length === 0) this.#dropGroup(former);
  }

  /**
   * Adds a worker that has connected, and closes its older connection. The worker keeps the presented attempts that the table confirms.
   * Jobs that the table has leased to it, and that it does not present, are sent with their existing attempt numbers.
   *
   * @param presented the attempts that the worker says it has
   * @param welcome called before any job is delivered, with the presented attempts that are stale
   * @throws AppError connection_replaced when a newer connection of the worker is here already
   */
  async join(
    session: WorkerSession,
    tasks: readonly string[],
    queues: readonly string[],
    presented: readonly PresentedAttempt[],
    welcome: (stale: readonly AttemptRef[]) => void,
  ): Promise<void> {
    const before = this.#byId.get(session.id);
    if (before !== undefined) {
      // The responses of the statements that attached the two connections can arrive in either order, so the numbers decide.
      if (before.key.connection > session.key.connection) throw connectionReplaced();
      this.close(before, "connection_replaced");
    }
    this.#byId.set(session.id, session);
    this.#pause(session);
    this.tally.joined(session);
    if (session.prefetched) session.wakePrefetcher = () => this.#onPrefetch(session);
    const group = this.#group(session, tasks, queues);
    session.group = group;
    this.#groupOf.set(session, group);
    group.workers.push(session);

    const jobs = await this.#assignments(session);
    const has = new Map(presented.map((ref) => [fenceOf(ref.jobId, ref.attempt), ref]));
    const own = new Set(jobs.map((job) => fenceOf(job.id, job.attempt)));
    for (const job of jobs) {
      const ref = has.get(fenceOf(job.id, job.attempt));
      if (ref === undefined) continue;
      const runningMs = ref.runningMs ?? (ref.isTimedFromLease === true ? job.leasedAgoMs : 0);
      this.#track(session, { ...job, runningMs }, job.taskOptions);
    }
    // A worker discards its unsent outcomes of stale attempts. An attempt that it has given up (`isLost`) is therefore not named, or its
    // report would never arrive, and the user would see `worker_lost` instead of the cause, such as a blocked event loop.
    welcome(
      presented.filter((ref) => ref.isLost !== true && !own.has(fenceOf(ref.jobId, ref.attempt))),
    );
    await this.#deliverMissing(session, jobs);
    // The worker may have brought poison jobs from its last connection. It stays reserved until the poison job leaser has decided.
    session.setReserved(session.poisonJobs.size > 0);
    session.isReady = true;
    // Again, because a request to drain can be sent only to a worker that is ready.
    this.#pause(session);
    this.offer(session);
    if (this.#reconcileAgain.delete(session)) this.reconcile(session.id);
  }

  /** Announces that a worker may take jobs. */
  offer(session: WorkerSession): void {
    session.wakePrefetcher?.();
    this.#onPoisonJobs(session);
    session.group?.recount();
  }

  /** Ends a worker's stream and forgets the worker, which reconnects. */
  close(session: WorkerSession, reason: string): void {
    this.leave(session);
    session.sink.goodbye(reason);
  }

  /** Forgets a worker whose stream has ended, and recalls its prefetched jobs. Its other jobs stay leased to it in the table. */
  leave(session: WorkerSession): void {
    if (session.isClosed) return;
    session.isClosed = true;
    session.recall();
    session.group?.offerPrefetch(session);
    this.tally.left(session);
    this.#reconcileAgain.delete(session);
    if (this.#byId.get(session.id) === session) this.#byId.delete(session.id);
    const group = this.#groupOf.get(session);
    if (group === undefined) return;
    this.#groupOf.delete(session);
    group.workers.splice(group.workers.indexOf(session), 1);
    group.recount();
    if (group.workers.length === 0) this.#dropGroup(group);
  }

  /**
   * Reserves a slot, or else room in a prefetch buffer, for a job that is about to be inserted as running.
   *
   * A group with a backlog in any lane is skipped, because the new job would overtake queued ones. Under a {@link clusterPolicy}, the
   * job is always queued, because its worker may be at another server.
   */
  reserveFor(lane: Lane, priority?: number): ReservedSlot | undefined {
    if (lane.hasBacklog || this.clusterPolicy !== undefined) return undefined;
    const free = this.pools.pick(lane, this.groupsOf(lane), priority);
    if (free !== undefined) {
      free.reserve(lane.slots);
      return reservedSlot(free, lane.slots);
    }
    for (const group of this.groupsOf(lane)) {
      const session =
        group.backlogCount > 0 || group.deadline ? undefined : group.reserveAhead(lane);
      if (session !== undefined) return reservedAhead(session);
    }
    return undefined;
  }

  /**
   * Delivers jobs that were leased for reserved slots, and cancels the reservations. A slot without a job becomes free.
   *
   * @param slots in the order of `jobs`
   */
  deliver(
    jobs: readonly (JobDelivery | undefined)[],
    slots: readonly (ReservedSlot | undefined)[],
  ): void {
    const bySession = new Map<WorkerSession, JobDelivery[]>();
    slots.forEach((slot, index) => {
      if (slot === undefined) return;
      const { session } = slot;
      release(slot);
      const job = jobs[index];
      if (job === undefined) return;
      // A closed polling worker still gets the job, and gives it back. The server that takes the worker over could not know that no client
      // has it. A prefetched job goes to the closed session's buffer, whose recall undoes the lease.
      const isGone = session.isClosed && !session.isPolling && slot.recallCount === undefined;
      if (isGone || !session.isReady || slot.reconcileCount !== session.reconcileCount) {
        // If the counts differ, a reconciliation has begun since the slot was reserved, and may have sent the job already. A worker ignores
        // a job that it still has, but one that it has finished would run twice. (`!isReady` adds no case: it means that such a
        // reconciliation is still in progress.) If the session is gone, the job would go to a closed stream, and a worker that has
        // reconnected meanwhile would get it only from `pollOnce`, seconds later. So the table decides what the worker gets.
        this.reconcile(session.id);
        return;
      }
      // A draining worker must get no further job. If it has a buffer, the job goes there and is recalled, which costs no attempt.
      if (slot.recallCount !== undefined || (session.isDraining && session.prefetched)) {
        session.prefetch(job);
        // A recall during the lease also applies to this job. Otherwise it would start in spite of the cancel or the lower limit that
        // caused the recall.
        if (slot.recallCount !== session.prefetched?.recallCount) session.recall();
        return;
      }
      const delivered = bySession.get(session);
      if (delivered === undefined) bySession.set(session, [job]);
      else delivered.push(job);
    });
    for (const [session, delivered] of bySession) this.send(session, delivered);
  }

  /** Gives a worker jobs that are leased to it. */
  send(session: WorkerSession, jobs: readonly JobDelivery[]): void {
    if (jobs.length === 0) return;
    const { lanes } = this.#options;
    for (const job of jobs)
      this.#trackSent(session, job, lanes.task(job.lane.namespaceId, job.lane.task));
    this.#options.spans?.leased(jobs, session.name);
    session.sink.jobs(session.deadline?.withTimeouts(jobs) ?? jobs);
    if (session.sink.isFull) session.group?.recount();
  }

  /** Frees the slots of an attempt whose outcome is about to be written. The caller removes it from `session.ending` afterwards. */
  letGo(session: WorkerSession, leased: LeasedAttempt, nowMs: number): void {
    session.ending.add(leased);
    for (const started of session.letGo(leased, nowMs)) this.#onLeased(started);
    if (session.isReserved || leased.crashCount >= POISON_CRASHES) this.#onPoisonJobs(session);
  }

  /** Cancels the reservations of a failed statement. It may have committed all the same, so the workers are reconciled. */
  unreserve(slots: readonly (ReservedSlot | undefined)[]): void {
    const ids = new Set<number>();
    for (const slot of slots) {
      if (slot === undefined) continue;
      release(slot);
      ids.add(slot.session.id);
    }
    for (const id of ids) this.reconcile(id);
  }

  /** Delivers the jobs that the table has leased to a worker, but that were never sent. Meanwhile the worker gets no other jobs. */
  reconcile(workerId: number): void {
    const session = this.#byId.get(workerId);
    if (session === undefined) return;
    // A read that is in progress may be older than the lease that this call is about, so another read must follow.
    if (this.#reconciling.has(session) || !session.isReady) {
      this.#reconcileAgain.add(session);
      return;
    }
    this.#reconciling.add(session);
    session.isReady = false;
    session.reconcileCount += 1;
    session.group?.recount();
    session.ending.beginReading();
    this.#reconcileOnce(session)
      .catch(this.#options.onError)
      .finally(() => {
        session.ending.endReading();
        session.isReady = !session.isClosed;
        session.wakePrefetcher?.();
        session.group?.recount();
        this.#reconciling.delete(session);
        if (this.#reconcileAgain.delete(session)) this.reconcile(session.id);
      });
  }

  /**
   * Looks for jobs that are leased to a worker of this server, but were never sent. That happens when the worker has moved here while its
   * former server was leasing a job for it: that server has no stream left to deliver the job.
   */
  async pollOnce(): Promise<void> {
    if (this.#byId.size === 0) return;
    // An optimisation: idle workers, of which there may be thousands, are left out of the next query.
    const busyIds = (await workerWithLeases(this.#options.db))
      .map((row) => row.worker_id)
      .filter((id) => this.#byId.has(id));
    if (busyIds.length === 0) return;
    // The fences are copied before the read. A job that was leased more than DELIVERY_MS_MAX ago should be among them. In a later copy, a
    // job that has ended since the read would seem to be missing.
    const known = new Map(busyIds.map((id) => [id, this.#byId.get(id)?.fences()]));
    const rows = await jobLeasedLong(this.#options.db, busyIds, DELIVERY_MS_MAX);
    for (const { worker_id: workerId, job_ids: jobIds, attempts } of rows) {
      const fences = known.get(workerId);
      const isMissing = (jobId: string, index: number): boolean =>
        fences?.has(fenceOf(jobId, attempts[index] ?? 0)) === false;
      if (jobIds.some(isMissing)) this.reconcile(workerId);
    }
  }

  async #reconcileOnce(session: WorkerSession): Promise<void> {
    await this.#deliverMissing(session, await this.#assignments(session));
  }

  /** The jobs that the table has leased to a worker. */
  async #assignments(session: WorkerSession): Promise<readonly SizedAssignment[]> {
    const rows = await this.#leasedTo(session.id);
    const laneIds = [...new Set(rows.map((row) => row.lane_id))];
    const lanes = await this.#options.lanes.resolve(laneIds);
    const byId = new Map(lanes.map((lane) => [lane.id, lane]));
    return rows.flatMap((row) => {
      const lane = byId.get(row.lane_id);
      return lane === undefined
        ? []
        : [
            {
              ...toAssignment(row, lane),
              inputBytes: row.input_bytes,
              leasedAgoMs: row.leased_ago_ms,
              taskOptions: row.task_options ?? undefined,
            },
          ];
    });
  }

  /** Delivers those of these jobs that the session does not know. Their inputs are read in chunks of bounded size. */
  async #deliverMissing(session: WorkerSession, jobs: readonly SizedAssignment[]): Promise<void> {
    const known = session.fences();
    const missing = jobs.filter(({ id, attempt }) => !known.has(fenceOf(id, attempt)));
    // A message has either single jobs or the items of one batch, so the jobs are grouped by batch first.
    const chunks = [...Map.groupBy(missing, (job) => job.batch?.id).values()].flatMap((own) =>
      partsOf(own, JOBS_PER_MESSAGE_MAX, (job) => job.inputBytes),
    );
    for (const chunk of chunks) {
      const inputs = await this.#inputs(chunk);
      if (session.isClosed) return;
      const delivered: JobDelivery[] = [];
      for (const job of chunk) {
        const input = inputs.get(job.id);
        // The attempt has ended since the first read.
        if (input === undefined) continue;
        const isOrdinary = job.crashCount < POISON_CRASHES && job.batch === undefined;
        // The job may have been prefetched, even if its lane allows no prefetch any more. In the buffer, it waits for a free slot.
        if (session.prefetched && job.lane.slots === 1 && isOrdinary) {
          session.prefetch({ ...job, input });
          if (job.isCancelRequested) session.recall();
        } else {
          delivered.push(this.#trackSent(session, { ...job, input }, job.taskOptions));
        }
      }
      if (delivered.length > 0)
        session.sink.jobs(session.deadline?.withTimeouts(delivered) ?? delivered);
    }
  }

  async #inputs(jobs: readonly Assignment[]): Promise<ReadonlyMap<string, string>> {
    const { db } = this.#options;
    const rows = await withRetry(db, () => jobInputs(db, jobs), Number.POSITIVE_INFINITY);
    return new Map(rows.map((row) => [row.id, row.input]));
  }

  #trackSent(
    session: WorkerSession,
    job: JobDelivery,
    ofTask: AttemptOptions | undefined,
  ): JobDelivery {
    const leased = this.#track(session, job, ofTask);
    job.serial = leased.serial = session.sentCount += 1;
    job.deadlineAtMs = leased.deadlineAtMs;
    leased.isAfterDrain = session.isDraining;
    return job;
  }

  /** @param ofTask the options of the job's task when the attempt began, which it keeps */
  #track(
    session: WorkerSession,
    job: Assignment,
    ofTask: AttemptOptions | undefined,
  ): LeasedAttempt {
    const nowMs = this.#options.now();
    // The session may still track an earlier attempt of this job, which ended without this server's knowledge. Its slots must be freed.
    const earlier = session.held.get(job.id);
    const started = earlier === undefined ? [] : session.letGo(earlier, nowMs);
    for (const next of started) this.#onLeased(next);
    const options = attemptOptions(job.options, ofTask);
    const leased = session.hold(options === job.options ? job : { ...job, options }, nowMs);
    this.#onLeased(leased);
    return leased;
  }

  /** Finds or creates a worker's group. The key has everything that decides which lanes a worker can run, and how it gets their jobs. */
  #group(
    {
      namespaceId,
      labels: ownLabels,
      slots: ownSlots,
      isPolling,
      batches,
      deadline,
      id,
    }: WorkerSession,
    tasks: readonly string[],
    queues: readonly string[],
  ): WorkerGroup {
    const names = [[...new Set(tasks)].sort(), [...new Set(queues)].sort()];
    const routeChanges =
      RELEASE_LABELS.source in ownLabels ? this.#routeChanges.get(namespaceId) : undefined;
    const labelNames = [
      ...(this.#selectorLabels.get(namespaceId) ?? []),
      ...(routeChanges === undefined ? [] : Object.values(RELEASE_LABELS)),
    ].sort();
    const labels = Object.fromEntries(
      labelNames.flatMap((name) => {
        const value = Object.hasOwn(ownLabels, name) ? ownLabels[name] : undefined;
        return value === undefined ? [] : [[name, value]];
      }),
    );
    // A polling worker asks for a number of jobs, whatever their size.
    const isSized = this.#sizedNamespaces.has(namespaceId) && !isPolling;
    const slots = isSized ? ownSlots : Number.POSITIVE_INFINITY;
    const key = JSON.stringify([
      namespaceId,
      ...names,
      labels,
      isSized ? slots : 0,
      [...batches],
      deadline && id,
      routeChanges,
    ]);
    const known = this.#groups.get(key);
    if (known !== undefined) return known;
    const group = new WorkerGroup(
      key,
      namespaceId,
      tasks,
      queues,
      labels,
      (free) => this.#onFree(free),
      this.#options.schedulingPolicy,
      slots,
      batches,
      deadline,
    );
    this.#groups.set(key, group);
    for (const lane of this.#options.lanes.all()) {
      if (group.canRun(lane)) this.#link(group, lane);
    }
    return group;
  }

  #dropGroup(group: WorkerGroup): void {
    this.#groups.delete(group.key);
    for (const seen of group.lanes) {
      const lane = seen.whole;
      lane.counters.delete(group);
      lane.closeView(seen);
      this.#groupsOf.set(
        lane,
        this.groupsOf(lane).filter((other) => other !== group),
      );
    }
  }

  #link(group: WorkerGroup, lane: Lane): void {
    group.addLane(group.deadline ? lane.openView() : lane);
    const groups = this.groupsOf(lane);
    const { prefers } = lane.wants;
    // Groups are woken and asked for room in their prefetch buffers in this order, so preferred groups come first.
    const isFirst = prefers !== undefined && hasLabels(group.labels, prefers);
    this.#groupsOf.set(lane, isFirst ? [group, ...groups] : [...groups, group]);
  }
}

interface SizedAssignment extends Assignment {
  readonly inputBytes: number;
  readonly leasedAgoMs: number;
  readonly taskOptions: AttemptOptions | undefined;
}

const NO_GROUPS: readonly WorkerGroup[] = [];
