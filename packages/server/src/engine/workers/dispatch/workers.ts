/** The workers connected to this server, their groups, and the way jobs are delivered to them. */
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
import { fenceOf, type AttemptRef } from "../../jobs/domain/job.ts";
import type { SchedulingPolicy } from "../domain/scheduling-policy.ts";
import { POISON_CRASHES } from "../../lease/domain/poison-jobs.ts";
import { hasLabels } from "../../jobs/domain/worker-selector.ts";
import type { PresentedAttempt } from "../domain/worker-hello.ts";
import { jobLeasedBy, jobLeasedLong, jobInputs } from "../../lease/store/job-lease.ts";
import { workerPaused } from "../../pauses/store/pause.ts";
import { workerWithLeases } from "../store/worker.ts";
import type { JobSpans } from "./job-spans.ts";
import type { Lane } from "../../queues/dispatch/lane.ts";
import type { Lanes } from "../../queues/dispatch/lanes.ts";
import { batchCalls } from "../../background/dispatch/batch-calls.ts";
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
  /** @default least-loaded */
  readonly schedulingPolicy?: SchedulingPolicy | undefined;
  /** Of attempts whose job and task have none; 0 is no limit. @default ATTEMPT_TIMEOUT_MS_DEFAULT */
  readonly usualAttemptTimeoutMs?: (() => number) | undefined;
  readonly onError: (error: unknown) => void;
  /** Absent: nothing is traced. */
  readonly spans?: JobSpans | undefined;
}

export class Workers {
  readonly tally = new WorkerTally();
  /** For each job that was leased to a worker, how long that took. */
  readonly assignSeconds = new Histogram(STATEMENT_SECONDS);
  readonly #options: WorkersOptions;
  readonly #byId = new Map<number, WorkerSession>();
  readonly #groups = new Map<string, WorkerGroup>();
  readonly #groupOf = new Map<WorkerSession, WorkerGroup>();
  readonly #groupsOf = new Map<Lane, WorkerGroup[]>();
  /** Names of labels that lanes want, by namespace. Workers with the same values of these are in one group. */
  readonly #wantedLabels = new Map<number, ReadonlySet<string>>();
  /** Namespaces with jobs that take several slots. Workers with equally many slots are in one group there. */
  readonly #sizedNamespaces = new Set<number>();
  readonly #reconciling = new Set<WorkerSession>();
  readonly #reconcileAgain = new Set<WorkerSession>();
  /** Paused workers, by namespace and id or name, and whether they have to end. */
  #paused: ReadonlyMap<string, boolean> = new Map();

  /** Hundreds of workers can arrive at once, so their jobs are read together. */
  readonly #heldBy = batchCalls("arriving workers", async (workerIds: readonly number[]) => {
    const { db } = this.#options;
    const rows = await withRetry(db, () => jobLeasedBy(db, workerIds), Number.POSITIVE_INFINITY);
    const byWorker = Map.groupBy(rows, (row) => row.worker_id);
    return (workerId) => byWorker.get(workerId) ?? [];
  });

  #onFree: (group: WorkerGroup) => void = () => undefined;
  #onHeld: (held: LeasedAttempt) => void = () => undefined;
  #onSuspects: (session: WorkerSession) => void = () => undefined;
  #onPrefetch: (session: WorkerSession) => void = () => undefined;

  constructor(options: WorkersOptions) {
    this.#options = options;
    options.lanes.onLane((lane) => this.#addLane(lane));
  }

  /** Calls `listener` when a group has free slots, and maybe jobs to lease for them. */
  onFree(listener: (group: WorkerGroup) => void): void {
    this.#onFree = listener;
  }

  /** Calls `listener` for each attempt that a worker holds, or that can have started, from now on. */
  onHeld(listener: (held: LeasedAttempt) => void): void {
    this.#onHeld = listener;
  }

  /** An attempt begins or ends to move stored values, which changes when it is due. */
  noteTransfer(held: LeasedAttempt, isUnderWay: boolean, sinceMs: number): void {
    if (held.transfer?.isUnderWay === isUnderWay) return;
    held.transfer = { isUnderWay, sinceMs };
    this.#onHeld(held);
  }

  /** Calls `listener` when a worker may have room for suspects, or may be reserved for no reason. */
  onSuspects(listener: (session: WorkerSession) => void): void {
    this.#onSuspects = listener;
  }

  /** Calls `listener` when a worker's prefetched jobs may start or must return, or when it may have room for more. */
  onPrefetch(listener: (session: WorkerSession) => void): void {
    this.#onPrefetch = listener;
  }

  /** Reads which workers are paused. Those get no jobs from now on, and the others do. */
  async loadPaused(): Promise<void> {
    const rows = await workerPaused(this.#options.db);
    this.#paused = new Map(
      rows.map(({ namespaceId, name, thenStops }) => [`${namespaceId} ${name}`, thenStops]),
    );
    for (const session of this.#byId.values()) this.#pause(session);
  }

  #pause(session: WorkerSession): void {
    if (this.#paused.size === 0 && !session.isPaused) return;
    const { namespaceId, name, instance } = session;
    const thenStops =
      this.#paused.get(`${namespaceId} ${instance}`) ?? this.#paused.get(`${namespaceId} ${name}`);
    // It answers that it drains, which comes into its row.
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

  groups(): IterableIterator<WorkerGroup> {
    return this.#groups.values();
  }

  byId(id: number): WorkerSession | undefined {
    return this.#byId.get(id);
  }

  /** Of the attempts of a task whose jobs have none; 0 is no limit. */
  usualTimeoutMs({ namespaceId, task }: Pick<Lane, "namespaceId" | "task">): number {
    const { lanes, usualAttemptTimeoutMs } = this.#options;
    return (
      lanes.task(namespaceId, task)?.attemptTimeoutMs ??
      usualAttemptTimeoutMs?.() ??
      ATTEMPT_TIMEOUT_MS_DEFAULT
    );
  }

  /** Groups of connected workers that can run a lane. */
  groupsOf(lane: Lane): readonly WorkerGroup[] {
    return this.#groupsOf.get(lane) ?? NO_GROUPS;
  }

  #addLane(lane: Lane): void {
    this.#wantLabels(lane);
    this.#wantSlots(lane);
    for (const group of this.#groups.values()) {
      if (group.canRun(lane) && !this.groupsOf(lane).includes(group)) this.#link(group, lane);
    }
  }

  /** Puts workers into other groups when a lane wants a label that no lane did. */
  #wantLabels({ namespaceId, wants: { requires = {}, prefers = {} } }: Lane): void {
    const known = this.#wantedLabels.get(namespaceId) ?? new Set<string>();
    const news = [...Object.keys(requires), ...Object.keys(prefers)].filter(
      (name) => !known.has(name),
    );
    if (news.length === 0) return;
    this.#wantedLabels.set(namespaceId, new Set([...known, ...news]));
    for (const session of this.#groupOf.keys()) {
      const isOther = news.some((name) => Object.hasOwn(session.labels, name));
      if (session.namespaceId === namespaceId && isOther) this.#regroup(session);
    }
  }

  /** Puts workers into groups by their slots when the first lane wants several. */
  #wantSlots({ namespaceId, slots }: Lane): void {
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
   * Takes a worker in: holds what it holds by right, then delivers what the table says it holds but it never got. An
   * older connection of the worker is closed.
   *
   * @param presented what the worker says it holds
   * @param welcome called with those of them that are not its own, before any job is delivered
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
      // The answers to the two statements that attached them can arrive in either order.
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
      this.#hold(session, { ...job, runningMs });
    }
    welcome(
      presented.filter((ref) => ref.isLost !== true && !own.has(fenceOf(ref.jobId, ref.attempt))),
    );
    await this.#deliverMissing(session, jobs);
    // It may have brought suspects along from another connection.
    session.setReserved(session.suspects.size > 0);
    session.isReady = true;
    // Now that it was welcomed it can be told to end.
    this.#pause(session);
    this.offer(session);
    if (this.#reconcileAgain.delete(session)) this.reconcile(session.id);
  }

  /** A worker may take jobs from now on. */
  offer(session: WorkerSession): void {
    session.wakePrefetcher?.();
    this.#onSuspects(session);
    session.group?.recount();
  }

  /** Ends a worker's stream and forgets the worker, which reconnects. */
  close(session: WorkerSession, reason: string): void {
    this.leave(session);
    session.sink.goodbye(reason);
  }

  /** Forgets a worker whose stream is over. The table still says what it holds. */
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

  /** Promises a free slot for a lane to a job that is about to be inserted, when nothing waits before it. */
  reserveFor(lane: Lane, priority?: number): ReservedSlot | undefined {
    if (lane.hasBacklog) return undefined;
    for (const group of this.groupsOf(lane)) {
      if (group.backlogCount > 0 || group.deadline || group.takesBatches(lane)) continue;
      const session = group.pick(priority, lane.slots);
      if (session === undefined) continue;
      session.reserve(lane.slots);
      return reservedSlot(session, lane.slots);
    }
    for (const group of this.groupsOf(lane)) {
      const session =
        group.backlogCount > 0 || group.deadline ? undefined : group.reserveAhead(lane);
      if (session !== undefined) return reservedAhead(session);
    }
    return undefined;
  }

  /**
   * Delivers jobs that were leased for reserved slots, and takes the promises back.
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
      // A closed worker that polls gives the job back. The server that takes over could not know that no client has it.
      const isGone = session.isClosed && !session.isPolling && slot.recallCount === undefined;
      if (isGone || !session.isReady || slot.reconcileCount !== session.reconcileCount) {
        // The worker reconnected or was reconciled meanwhile: the table knows what it should have.
        this.reconcile(session.id);
        return;
      }
      if (slot.recallCount !== undefined || (session.isDraining && session.prefetched)) {
        session.prefetch(job);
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
    for (const job of jobs) this.#hold(session, job);
    this.#options.spans?.leased(jobs, session.name);
    session.sink.jobs(session.deadline?.withTimeouts(jobs) ?? jobs);
    if (session.sink.isFull) session.group?.recount();
  }

  /** Frees the slot of an attempt that is over, whose outcome is on its way into the table. */
  letGo(session: WorkerSession, held: LeasedAttempt, nowMs: number): void {
    session.ending.add(held);
    for (const started of session.letGo(held, nowMs)) this.#onHeld(started);
    if (session.isReserved || held.crashCount >= POISON_CRASHES) this.#onSuspects(session);
  }

  /** Takes promises back whose statement failed; what it may have leased all the same is found and delivered. */
  unreserve(slots: readonly (ReservedSlot | undefined)[]): void {
    const ids = new Set<number>();
    for (const slot of slots) {
      if (slot === undefined) continue;
      release(slot);
      ids.add(slot.session.id);
    }
    for (const id of ids) this.reconcile(id);
  }

  /** Delivers what the table says that a worker holds but it was never given. Meanwhile it gets nothing else. */
  reconcile(workerId: number): void {
    const session = this.#byId.get(workerId);
    if (session === undefined) return;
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
   * Looks for jobs that a worker here holds by the table, but was never given. That happens when it came here while a
   * statement of its former server was under way, which leased a job for it that nobody is there to deliver.
   */
  async pollOnce(): Promise<void> {
    if (this.#byId.size === 0) return;
    // Of a thousand idle workers, none is asked for.
    const holding = (await workerWithLeases(this.#options.db))
      .map((row) => row.worker_id)
      .filter((id) => this.#byId.has(id));
    if (holding.length === 0) return;
    // Noted before the table is read: what a worker there has held for longer than DELIVERY_MS_MAX was delivered before.
    const known = new Map(holding.map((id) => [id, this.#byId.get(id)?.fences()]));
    const rows = await jobLeasedLong(this.#options.db, holding, DELIVERY_MS_MAX);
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

  /** What the table says that a worker holds. */
  async #assignments(session: WorkerSession): Promise<readonly SizedAssignment[]> {
    const rows = await this.#heldBy(session.id);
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
            },
          ];
    });
  }

  /** Delivers what of this was never given to the worker, reading inputs in parts of bounded size. */
  async #deliverMissing(session: WorkerSession, jobs: readonly SizedAssignment[]): Promise<void> {
    const known = session.fences();
    const missing = jobs.filter(({ id, attempt }) => !known.has(fenceOf(id, attempt)));
    const parts = [...Map.groupBy(missing, (job) => job.batch?.id).values()].flatMap((own) =>
      partsOf(own, JOBS_PER_MESSAGE_MAX, (job) => job.inputBytes),
    );
    for (const part of parts) {
      const inputs = await this.#inputs(part);
      if (session.isClosed) return;
      const delivered: JobDelivery[] = [];
      for (const job of part) {
        const input = inputs.get(job.id);
        // It has ended meanwhile.
        if (input === undefined) continue;
        const isOrdinary = job.crashCount < POISON_CRASHES && job.batch === undefined;
        // Whatever its limits say now, it may have been leased ahead of a slot.
        if (session.prefetched && job.lane.slots === 1 && isOrdinary) {
          session.prefetch({ ...job, input });
          if (job.isCancelRequested) session.recall();
        } else {
          this.#hold(session, job);
          delivered.push({ ...job, input });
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

  #hold(session: WorkerSession, job: Assignment): void {
    const nowMs = this.#options.now();
    // The table has ended an earlier attempt of which this server did not hear, or the worker would not get another one.
    const earlier = session.held.get(job.id);
    const started = earlier === undefined ? [] : session.letGo(earlier, nowMs);
    for (const held of started) this.#onHeld(held);
    this.#onHeld(session.hold(job, nowMs));
  }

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
    const wanted = [...(this.#wantedLabels.get(namespaceId) ?? [])].sort();
    const labels = Object.fromEntries(
      wanted.flatMap((name) => {
        const value = Object.hasOwn(ownLabels, name) ? ownLabels[name] : undefined;
        return value === undefined ? [] : [[name, value]];
      }),
    );
    // Who polls asks for jobs, whatever these take.
    const isSized = this.#sizedNamespaces.has(namespaceId) && !isPolling;
    const slots = isSized ? ownSlots : Number.POSITIVE_INFINITY;
    const key = JSON.stringify([
      namespaceId,
      ...names,
      labels,
      isSized ? slots : 0,
      [...batches],
      deadline && id,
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
    // The first one with a free slot gets a job.
    const isFirst = prefers !== undefined && hasLabels(group.labels, prefers);
    this.#groupsOf.set(lane, isFirst ? [group, ...groups] : [...groups, group]);
  }
}

interface SizedAssignment extends Assignment {
  readonly inputBytes: number;
  readonly leasedAgoMs: number;
}

const NO_GROUPS: readonly WorkerGroup[] = [];
