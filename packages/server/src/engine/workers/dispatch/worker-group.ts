/**
 * A worker group: the workers of this server that can run the same lanes. Jobs are leased for a whole group with one statement.
 *
 * The group counts its free slots and its lanes with a backlog, and wakes the leaser when it has both. It
 * reserves slots for the next lease, and keeps slots free for multi-slot jobs, which would otherwise starve.
 *
 * It also counts ended attempts and lets callers wait for room (`until`). With these, submit/dispatch/submit-pace.ts paces submits.
 */
import { NO_DECLARATIONS, type Declarations } from "../domain/batch-declaration.ts";
import type { SchedulingPolicy } from "../domain/scheduling-policy.ts";
import { hasLabels, type Labels } from "../../jobs/domain/worker-selector.ts";
import type { BacklogCounter, Lane } from "../../queues/dispatch/lane.ts";
import { canPrefetch } from "./prefetch-buffer.ts";
import { CANDIDATES_MAX, WorkerChooser, type Candidates } from "./worker-chooser.ts";
import type { WorkerDeadline } from "./worker-deadline.ts";
import type { SlotCounter, WorkerSession } from "./worker-session.ts";
import { isOnRoute } from "../../queues/domain/version-routing.ts";

/** What "lately" means for {@link WorkerGroup.endedLately}. */
const LATELY_MS = 250;

/** A chooser, with the workers among which it chooses. */
export interface WorkerPool extends Candidates<WorkerSession, WorkerGroup> {
  readonly chooser: WorkerChooser;
}

/** Free slots, and lanes with jobs that fit into them. */
export interface LeaseOffer {
  readonly lanes: readonly Lane[];
  /** Slots that each job of these lanes takes. */
  readonly slots: number;
  /** One entry for each job that can be leased: the worker whose slots are reserved for it. */
  readonly workers: readonly WorkerSession[];
  /** One entry for each further job that can be prefetched: the worker in whose buffer room is reserved for it. */
  readonly ahead: readonly WorkerSession[];
  /** The workers among which the policy has chosen `workers`. */
  readonly pool: WorkerPool;
}

/** The workers that may share a lease of these lanes with a group. Undefined: only those of the group itself. */
export type PoolOf = (lanes: readonly Lane[]) => WorkerPool | undefined;

/** A call that waits until the group meets a condition. See {@link WorkerGroup.until}. */
interface Waiter {
  readonly isOver: () => boolean;
  readonly resolve: () => void;
}

/** What decides which lanes a worker can run. */
export type Abilities = Pick<WorkerGroup, "namespaceId" | "tasks" | "queues" | "slots" | "labels">;

/** Whether a worker, or each worker of a group, can run the jobs of a lane. */
export function canRun(worker: Abilities, lane: Lane): boolean {
  return (
    worker.namespaceId === lane.namespaceId &&
    worker.tasks.has(lane.task) &&
    worker.queues.has(lane.queue) &&
    lane.slots <= worker.slots &&
    hasLabels(worker.labels, lane.wants.requires) &&
    isOnRoute(worker.labels, lane.whole.route)
  );
}

export class WorkerGroup implements BacklogCounter, SlotCounter {
  readonly key: string;
  readonly namespaceId: number;
  readonly tasks: ReadonlySet<string>;
  readonly queues: ReadonlySet<string>;
  /** The labels of its workers that appear in the worker selector of some lane. */
  readonly labels: Labels;
  /** The slots of each of its workers. Infinite while the namespace has no multi-slot jobs, so that workers of any size share a group. */
  readonly slots: number;
  readonly batches: Declarations;
  /** Set for a worker with a deadline, which is the only member of its group. */
  readonly deadline: WorkerDeadline | undefined;
  readonly lanes: Lane[] = [];
  readonly workers: WorkerSession[] = [];
  /** Whether a lease statement for its workers is under way. Another group may have started it. */
  isLeasing = false;
  /** Counts the leases in which the leaser had to choose between lanes, so that it rotates through them. */
  rotationCount = 0;
  /** Workers that may have room for prefetched jobs. */
  readonly #prefetching = new Set<WorkerSession>();
  /** A lower bound of the priorities in the prefetch buffers of its workers. */
  #prefetchedPriority = Number.POSITIVE_INFINITY;
  /** The highest priority of the jobs that were queued since the last lease began. */
  #queuedPriority = Number.NEGATIVE_INFINITY;
  #backlogCount = 0;
  #freeCount = 0;
  readonly #ended = new RecentCount(LATELY_MS);
  #endedCount = 0;
  readonly #waiters = new Set<Waiter>();
  #nextLane = 0;
  /** The distinct job sizes of its lanes. A size is the number of slots that one job takes. */
  readonly #sizes: number[] = [];
  #nextSize = 0;
  /** The worker that keeps slots free for a job of this size. It starts one-slot jobs only in its remaining slots. */
  #keeper: { readonly worker: WorkerSession; readonly slots: number } | undefined;
  /** No ready job fits into the free slots, as far as is known. Without this flag the leaser would wake itself in a busy loop. */
  #isStuck = false;
  readonly #onFree: (group: WorkerGroup) => void;
  readonly #ownPool: WorkerPool;

  constructor(
    key: string,
    namespaceId: number,
    tasks: readonly string[],
    queues: readonly string[],
    labels: Labels,
    onFree: (group: WorkerGroup) => void,
    policy: SchedulingPolicy = "least-loaded",
    slots = Number.POSITIVE_INFINITY,
    batches: Declarations = NO_DECLARATIONS,
    deadline?: WorkerDeadline,
  ) {
    this.deadline = deadline;
    this.batches = structuredClone(batches);
    this.#ownPool = { groups: [this], chooser: new WorkerChooser(policy) };
    this.slots = slots;
    this.key = key;
    this.namespaceId = namespaceId;
    this.tasks = new Set(tasks);
    this.queues = new Set(queues);
    this.labels = labels;
    this.#onFree = onFree;
  }

  canRun(lane: Lane): boolean {
    return canRun(this, lane);
  }

  /** Whether its workers get the jobs of a lane in batches, which only the leaser forms. */
  takesBatches(lane: Lane): boolean {
    return this.batches.size > 0 && this.batches.has(lane.task);
  }

  addLane(lane: Lane): void {
    this.lanes.push(lane);
    if (!this.#sizes.includes(lane.slots)) this.#sizes.push(lane.slots);
    // A worker with a deadline keeps no slots for large jobs, which may never fit into its time. So these go first, while all slots are
    // free.
    if (this.deadline) this.#sizes.sort((a, b) => b - a);
    lane.counters.add(this);
    if (lane.hasBacklog) this.#backlogCount += 1;
  }

  /** How many of its lanes may have ready jobs. */
  get backlogCount(): number {
    return this.#backlogCount;
  }

  /** Whether a lease for it may find jobs that can start. */
  get canLease(): boolean {
    return (
      this.#backlogCount > 0 &&
      (this.#freeCount > 0 || this.#prefetching.size > 0) &&
      !this.#isStuck
    );
  }

  backlogChanged(by: 1 | -1): void {
    this.#backlogCount += by;
    this.#isStuck = false;
    if (by < 0) this.#checkKeeper();
    if (this.#backlogCount === 0) this.#checkWaiters();
  }

  /** The free slots of all its workers. The sessions report each change. */
  get freeCount(): number {
    return this.#freeCount;
  }

  /** Counts the free slots again. Call it when a worker has joined or left, or has begun or ceased to take jobs. */
  recount(): void {
    this.#freeCount = this.workers.reduce((sum, worker) => sum + worker.freeCount, 0);
    this.#isStuck = false;
    this.#checkKeeper();
    if (this.#freeCount > 0 && this.#backlogCount > 0) this.#onFree(this);
    this.#checkWaiters();
  }

  /** Records a change in the free slots of a worker that takes jobs. */
  freeChanged(by: number): void {
    this.#freeCount += by;
    if (by <= 0) return;
    this.#isStuck = false;
    if (this.#backlogCount > 0) this.#onFree(this);
    else this.#checkWaiters();
  }

  offerPrefetch(worker: WorkerSession): void {
    if (worker.isClosed) return void this.#prefetching.delete(worker);
    this.#prefetching.add(worker);
    this.#isStuck = false;
    if (this.#backlogCount > 0) this.#onFree(this);
  }

  /** Reserves room for one prefetched job, at the worker with the most room among a few candidates. */
  reserveAhead(lane: Lane): WorkerSession | undefined {
    // While slots are kept for a large job, nothing is prefetched: the prefetched jobs would take the slots that become free.
    if (this.#keeper !== undefined || !canPrefetch(lane) || this.takesBatches(lane))
      return undefined;
    let best: WorkerSession | undefined;
    let bestRoom = 0;
    let candidates = 0;
    for (const worker of this.#prefetching) {
      const room = worker.group === this ? worker.prefetchRoom(lane) : 0;
      if (room > bestRoom) [best, bestRoom] = [worker, room];
      if (room <= 0) this.#prefetching.delete(worker);
      else if ((candidates += 1) === CANDIDATES_MAX) break;
    }
    best?.reserveAhead(1);
    return best;
  }

  /** Records a job that has entered a prefetch buffer. A more urgent job may have been queued during its lease, and then it is recalled. */
  notePrefetched(priority: number): void {
    this.#prefetchedPriority = Math.min(this.#prefetchedPriority, priority);
    this.recallBelow(this.#queuedPriority);
  }

  /** Call it when a job was queued. Recalls the prefetched jobs if any may have a lower priority, because those would start before it. */
  recallBelow(priority: number): void {
    this.#queuedPriority = Math.max(this.#queuedPriority, priority);
    if (priority <= this.#prefetchedPriority) return;
    this.#prefetchedPriority = Number.POSITIVE_INFINITY;
    for (const worker of this.workers) worker.recall();
  }

  ended(nowMs: number): void {
    this.#endedCount += 1;
    this.#ended.add(nowMs);
    this.#checkWaiters();
  }

  /** Attempts that ended so far. */
  get endedCount(): number {
    return this.#endedCount;
  }

  /** Attempts that ended in the last moment: about as many will end in the next one. */
  endedLately(nowMs: number): number {
    return this.#ended.count(nowMs);
  }

  /** How many jobs its workers can have at once. */
  get capacity(): number {
    return this.workers.reduce((sum, worker) => sum + worker.capacity, 0);
  }

  /** Ready jobs in its lanes, as far as this server knows; infinite when it does not. */
  get readyCount(): number {
    return this.lanes.reduce((sum, lane) => sum + (lane.hasBacklog ? lane.readyCount : 0), 0);
  }

  /** Whether new jobs that take this many slots in all would be leased by the statement that inserts them. */
  hasRoom(slots: number): boolean {
    return this.#backlogCount === 0 && this.#freeCount >= slots;
  }

  /**
   * Whether this many new jobs would fit into prefetch buffers that are running low. It is also true if any slot is free, because delaying
   * the jobs would then idle a worker.
   */
  hasRoomAhead(jobCount: number): boolean {
    if (this.#backlogCount > 0) return false;
    if (this.#freeCount > 0) return true;
    let room = 0;
    for (const { prefetched } of this.#prefetching) {
      const { window = 0, count = 0 } = prefetched ?? {};
      if (count <= window / 3) room += window - count;
      if (room >= jobCount) return true;
    }
    return false;
  }

  /** Resolves when `isOver` returns true, or after `waitMs`. It is checked when slots are free, the backlog is gone or an attempt ends. */
  until(isOver: () => boolean, waitMs: number): Promise<void> {
    return new Promise((resolve) => {
      const waiter: Waiter = {
        isOver,
        resolve: () => {
          clearTimeout(timer);
          this.#waiters.delete(waiter);
          resolve();
        },
      };
      const timer = setTimeout(waiter.resolve, waitMs);
      this.#waiters.add(waiter);
      this.#checkWaiters();
    });
  }

  #checkWaiters(): void {
    for (const waiter of this.#waiters) {
      if (waiter.isOver()) waiter.resolve();
    }
  }

  /** One of its own workers, as {@link WorkerChooser.pick} chooses. */
  pick(priority?: number, slots = 1): WorkerSession | undefined {
    return this.#ownPool.chooser.pick(this.#ownPool, priority, slots);
  }

  /**
   * Whether a job of this size can go to a worker. The keeper takes jobs of the size that it waits for, and no other multi-slot jobs. It
   * takes one-slot jobs only while their slots (`smallLoadCount`) leave room for its large job: with 16 slots and a job of 4, they may use
   * 12. Without this bound, small jobs would take each slot that becomes free, and the large job would not start while they keep coming. If
   * it took no small jobs at all, the other 12 slots would idle.
   */
  hasFree(worker: WorkerSession, slots: number): boolean {
    if (!worker.hasFree(slots)) return false;
    const keeper = this.#keeper;
    if (keeper?.worker !== worker || keeper.slots === slots) return true;
    return slots === 1 && worker.smallLoadCount < worker.capacity - keeper.slots;
  }

  /**
   * Reserves slots for the next lease. One lease takes jobs of one size, and the sizes rotate. If no worker has enough free slots for a
   * large job, one worker becomes the keeper. Otherwise small jobs would take each slot as soon as it is free, and the large job would
   * starve.
   *
   * @returns undefined when no job fits into the free slots, or none is ready
   */
  nextLease(lanesMax: number, jobsMax: number, poolOf?: PoolOf): LeaseOffer | undefined {
    for (let step = 0; step < this.#sizes.length; step += 1) {
      const index = (this.#nextSize + step) % this.#sizes.length;
      const slots = this.#sizes[index] ?? 1;
      const lanes = this.lanesWithBacklog(lanesMax, slots);
      if (lanes.length === 0) continue;
      const pool = poolOf?.(lanes) ?? this.#ownPool;
      const workers = this.reserve(jobsMax, slots, pool);
      const ahead = this.#reserveAllAhead(lanes, jobsMax - workers.length);
      if (workers.length + ahead.length === 0) {
        // A worker with a deadline keeps no slots: the large job may never fit into its time, and the slots would idle until the worker
        // ends.
        if (slots > 1 && !this.deadline) this.#keepSlots(slots);
        continue;
      }
      this.#nextSize = (index + 1) % this.#sizes.length;
      if (this.#keeper?.slots === slots) this.#keeper = undefined;
      this.#queuedPriority = Number.NEGATIVE_INFINITY;
      return { lanes, slots, workers, ahead, pool };
    }
    this.#isStuck = true;
    return undefined;
  }

  #reserveAllAhead(lanes: readonly Lane[], most: number): readonly WorkerSession[] {
    // A lease takes jobs of any of these lanes, so the one with the least room counts.
    const lane =
      lanes.find((one) => !canPrefetch(one) || this.takesBatches(one)) ??
      lanes.find((one) => !one.isFunction) ??
      lanes[0];
    const workers: WorkerSession[] = [];
    while (workers.length < most) {
      const worker = lane && this.reserveAhead(lane);
      if (worker === undefined) break;
      workers.push(worker);
    }
    return workers;
  }

  /** Makes the worker with the most free slots the keeper, unless the group has one. */
  #keepSlots(slots: number): void {
    if (this.#keeper !== undefined) return;
    const [worker] = this.workers
      .filter(({ takesJobs }) => takesJobs)
      .toSorted((a, b) => b.freeCount - a.freeCount);
    if (worker !== undefined) this.#keeper = { worker, slots };
  }

  /**
   * Releases the kept slots when no job of their size is ready any more, or when the keeper takes no jobs.
   *
   * Otherwise the slots would idle for a job that has started elsewhere, or a worker that has left would stay the keeper, so that no other
   * worker keeps slots for the large job.
   */
  #checkKeeper(): void {
    if (this.#keeper === undefined) return;
    const { worker, slots } = this.#keeper;
    const isNeeded = this.lanes.some((lane) => lane.hasBacklog && lane.slots === slots);
    if (isNeeded && worker.takesJobs && this.workers.includes(worker)) return;
    this.#keeper = undefined;
    if (this.#backlogCount > 0) this.#onFree(this);
  }

  /** Reserves the slots of up to `most` jobs, best workers first. */
  reserve(most: number, slots = 1, pool = this.#ownPool): WorkerSession[] {
    const workers: WorkerSession[] = [];
    while (workers.length < most) {
      const worker = pool.chooser.pick(pool, undefined, slots);
      if (worker === undefined) {
        // The count says that a slot is free, but no worker has one. The count has drifted, and is corrected. A large job, or a keeper, can
        // also find no worker while slots are really free. Setting the count to 0 then would leave those slots unused.
        if (workers.length === 0 && slots === 1 && this.#keeper === undefined) this.#freeCount = 0;
        break;
      }
      worker.reserve(slots);
      workers.push(worker);
    }
    return workers;
  }

  /** Up to `most` lanes that may have ready jobs of this size. The search continues where the last one ended, so that no lane starves. */
  lanesWithBacklog(most: number, slots = 1): Lane[] {
    const { lanes } = this;
    const found: Lane[] = [];
    let step = 0;
    for (; step < lanes.length && found.length < most; step += 1) {
      const lane = lanes[(this.#nextLane + step) % lanes.length];
      if (lane !== undefined && lane.hasBacklog && lane.slots === slots) found.push(lane);
    }
    this.#nextLane = (this.#nextLane + step) % Math.max(1, lanes.length);
    return found;
  }
}

/** Counts what happened in the last window, roughly: from one to two windows back. */
export class RecentCount {
  readonly #windowMs: number;
  #windowEndMs = 0;
  #before = 0;
  #now = 0;

  constructor(windowMs: number) {
    this.#windowMs = windowMs;
  }

  add(nowMs: number): void {
    this.#advance(nowMs);
    this.#now += 1;
  }

  count(nowMs: number): number {
    this.#advance(nowMs);
    return this.#before + this.#now;
  }

  #advance(nowMs: number): void {
    if (nowMs < this.#windowEndMs) return;
    this.#before = nowMs < this.#windowEndMs + this.#windowMs ? this.#now : 0;
    this.#now = 0;
    this.#windowEndMs = nowMs + this.#windowMs;
  }
}
