/**
 * Leases ready jobs for the worker groups that have free slots, and delivers them. Each group has one lease at a time: what becomes ready
 * or free meanwhile shares the next one.
 *
 * A lease reserves slots in memory, commits the jobs as running, and only then sends them. If it finds too few jobs, the lane is marked
 * empty, and is not searched until the next wake-up or poll. So a wrong mark leaves jobs waiting beside idle workers.
 *
 * The jobs of batch handlers are passed to the `BatchLeaser`, and poison jobs are chosen by the `PoisonJobLeaser`. A new job that finds a
 * free slot and no backlog can bypass this file: its insert leases it (`Workers.reserveFor`). If a scheduling policy
 * holds across servers, `Turns` decides for which workers this server leases.
 */
import { setTimeout as sleep } from "node:timers/promises";

import { restMsAfter } from "../../../db/dead-entries.ts";
import { isOutage } from "../../../db/errors.ts";
import { HeadReads } from "../../../db/head-reads.ts";
import type { LoopDependencies } from "../../background/dispatch/due-batches.ts";
import { BadJobs } from "./bad-jobs.ts";
import { BatchMeasure } from "../../../base/batch-measure.ts";
import { BATCH_BYTES_MAX, LEASE_BATCH_MAX, LEASE_LANES_MAX } from "../../../base/limits.ts";
import type { TaskBatch } from "../../queues/domain/task-view.ts";
import {
  jobLease,
  LANE_HEAD,
  laneQuotas,
  type LanePosition,
  type LaneQuota,
  type LeaseRow,
  type TimedSearch,
} from "../../lease/store/job-lease.ts";
import { laneReady } from "../../lease/store/ready-survey.ts";
import { leaseLimited } from "../../limits/transactions/lease-limited.ts";
import type { Lane } from "../../queues/dispatch/lane.ts";
import type { Lanes } from "../../queues/dispatch/lanes.ts";
import type { LeaseOffer, PoolOf, WorkerGroup } from "../../workers/dispatch/worker-group.ts";
import { toDelivery } from "../../workers/dispatch/worker-session.ts";
import {
  release,
  reservedAhead,
  reservedSlot,
  type ReservedSlot,
} from "../../workers/dispatch/reserved-slot.ts";
import type { Workers } from "../../workers/dispatch/workers.ts";
import { BatchLeaser } from "../../batches/dispatch/batch-leaser.ts";
import { PoisonJobLeaser } from "./poison-job-leaser.ts";
import type { Turns } from "./turns.ts";
import { UnfitJobs } from "./unfit-jobs.ts";

/** How long a group waits after a lease has failed. */
const ERROR_WAIT_MS = 500;

export interface LeaserOptions extends LoopDependencies {
  readonly lanes: Lanes;
  readonly workers: Workers;
  readonly now: () => number;
  /** Absent: the workers of other servers are never considered. */
  readonly turns?: Turns | undefined;
}

export class Leaser {
  /** Statements that leased jobs. */
  readonly batches = new BatchMeasure();
  /** Statements that found no job, and those that failed. */
  emptyCount = 0;
  failedCount = 0;
  readonly #options: LeaserOptions;
  readonly #poisonJobs: PoisonJobLeaser;
  readonly #bad: BadJobs;
  readonly #unfit: UnfitJobs;
  readonly #batchLeaser: BatchLeaser;
  readonly #woken = new Set<WorkerGroup>();
  #isScheduled = false;
  #isStopped = false;
  readonly #polls = new HeadReads();
  /** Lanes that count as empty while reads from their heads are slow, with the timer that wakes each for its next such read. */
  readonly #restingHeads = new Map<Lane, NodeJS.Timeout>();
  readonly #running = new Set<Promise<void>>();

  constructor(options: LeaserOptions) {
    this.#options = options;
    this.#bad = new BadJobs(options);
    this.#unfit = new UnfitJobs(options);
    this.#batchLeaser = new BatchLeaser({ ...options, wake: (lane) => this.wakeLanes([lane]) });
    this.#poisonJobs = new PoisonJobLeaser({
      ...options,
      lease: (lane, crashCount, slots) => this.#leasePoisonJobs(lane, crashCount, slots),
    });
    options.workers.onFree((group) => this.wake(group));
  }

  /** Looks for jobs for a group, soon. Cheap to call often. */
  wake(group: WorkerGroup): void {
    if (this.#isStopped || group.isLeasing) return;
    this.#woken.add(group);
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    // Deferred to the end of this event-loop tick, so that several freed slots or new jobs share one statement.
    setImmediate(() => this.#run());
  }

  /** Looks for jobs for every group that can run one of these lanes, which may have ready jobs now. */
  wakeLanes(lanes: Iterable<Lane>): void {
    // A lane may be the view of one worker with a deadline. New jobs concern all workers, so the whole lane is woken.
    for (const { whole: lane } of lanes) {
      lane.markBacklog();
      this.#poisonJobs.wakeLane(lane);
      for (const group of this.#options.workers.groupsOf(lane)) this.wake(group);
    }
  }

  /** Reloads the routings and which lanes and workers are paused, and looks for jobs in the other lanes, poison jobs included. */
  async pollPauses(): Promise<void> {
    const { lanes, workers } = this.#options;
    await Promise.all([lanes.loadPaused(), workers.loadPaused(), workers.loadRoutings()]);
    this.#poisonJobs.wake();
    this.wakeLanes([...lanes.all()].filter((lane) => lane.hasBacklog));
  }

  /** Finds lanes with ready jobs whose wake-up never reached this server. */
  async pollOnce(): Promise<void> {
    await this.#bad.retry();
    const { db, now } = this.#options;
    // Behind a long snapshot, a poll reads the dead entries of all lanes.
    if (!this.#polls.beginIfDue(now())) return;
    const large = [...this.#options.lanes.all()].filter((lane) => lane.slots > 1);
    const wakeUps = large.map((lane) => lane.wakeUps);
    const { laneIds, entryCount } = await laneReady(db);
    this.#polls.ended(restMsAfter(entryCount), now());
    const lanes = await this.#options.lanes.resolve(laneIds);
    // The last lease has found no job in these lanes, so their jobs may be where no lease looks.
    for (const lane of lanes) if (!lane.hasBacklog) lane.readyRanges.lookFromHead();
    // A worker keeps slots free while a lane of multi-slot jobs has a backlog. If another server has leased these jobs, no lease here would
    // find that out until enough slots are free, and the kept slots would idle.
    large.forEach((lane, index) => {
      if (!lanes.includes(lane)) lane.markEmpty(wakeUps[index] ?? -1);
    });
    this.wakeLanes(lanes.filter((lane) => this.#options.workers.groupsOf(lane).length > 0));
  }

  /** Stops leasing and waits for the statements under way. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#woken.clear();
    for (const timer of this.#restingHeads.values()) clearTimeout(timer);
    this.#restingHeads.clear();
    await Promise.all([...this.#running, this.#poisonJobs.stop()]);
    this.#batchLeaser.stop();
  }

  #run(): void {
    this.#isScheduled = false;
    const groups = [...this.#woken];
    this.#woken.clear();
    for (const group of groups) {
      if (group.isLeasing || this.#isStopped) continue;
      group.isLeasing = true;
      const running = this.#leaseUntilEmpty(group)
        .catch(async (error: unknown) => {
          this.#options.onError(error);
          // An immediate retry would fail in the same way.
          await sleep(ERROR_WAIT_MS);
        })
        .finally(() => {
          group.isLeasing = false;
          this.#running.delete(running);
          // `wake` ignores a group that is leasing, so a wake-up since the loop's last check would be lost.
          if (group.canLease) this.wake(group);
        });
      this.#running.add(running);
    }
  }

  async #leaseUntilEmpty(group: WorkerGroup): Promise<void> {
    const { workers } = this.#options;
    const poolOf: PoolOf = (lanes) =>
      workers.pools.forLease(group, lanes, (lane) => workers.groupsOf(lane));
    while (!this.#isStopped && group.canLease) {
      // Poison jobs that wait for a limit go first. Otherwise ordinary jobs would take every permit that becomes free.
      const pass = this.#poisonJobs.passForPermits;
      if (pass !== undefined) await pass;
      const offer = group.nextLease(LEASE_LANES_MAX, LEASE_BATCH_MAX, poolOf);
      if (offer === undefined) return;
      await this.#withPartners(group, offer, () => this.#useOffer(group, offer));
      if (group.deadline) await this.#unfit.passOver(offer.lanes, group.deadline);
    }
  }

  /** Keeps the other groups of an offer from leasing meanwhile. Their leases would take the same jobs, for workers that the policy has not chosen. */
  async #withPartners(
    group: WorkerGroup,
    { pool }: LeaseOffer,
    lease: () => Promise<void>,
  ): Promise<void> {
    if (pool.open === undefined) return lease();
    const partners = [...pool.open].filter((one) => one !== group);
    for (const partner of partners) partner.isLeasing = true;
    try {
      await lease();
    } finally {
      for (const partner of partners) {
        partner.isLeasing = false;
        if (partner.canLease) this.wake(partner);
      }
    }
  }

  /** Leases for the slots of an offer, unless the scheduling policy must compare them with those of other servers first. */
  #useOffer(group: WorkerGroup, offer: LeaseOffer): Promise<void> {
    const { turns } = this.#options;
    const looked = this.#nextLanes(group, offer.lanes);
    if (turns === undefined || !turns.applyTo(group, offer, looked))
      return this.#leaseOnce(group, offer, looked);
    for (const slot of slotsOf(offer)) release(slot);
    return turns.take(group, looked, {
      among: this.#bad.others,
      lease: (lane, workers) => this.#leaseOnce(group, { ...offer, workers, ahead: [] }, [lane]),
      wake: (lane) => this.wakeLanes([lane]),
    });
  }

  /** @param looked the lanes to search */
  async #leaseOnce(group: WorkerGroup, offer: LeaseOffer, looked: readonly Lane[]): Promise<void> {
    const { now } = this.#options;
    // The offer has reserved its slots. Every path below must deliver or unreserve them, or the workers lose that capacity.
    const slots = slotsOf(offer);
    const [first] = looked;
    const declared = first && group.batches.get(first.task);
    if (first && declared) return this.#leaseBatches(first, declared, slots);
    // Read before the statement: if a job is queued while it runs, the count changes, and the lane is not marked empty.
    const wakeUps = looked.map((lane) => lane.wakeUps);
    const startMs = now();
    // A polling worker represents many clients, so the server cannot isolate poison jobs there. It gets them like any other job.
    const crashes = slots.every(({ session }) => session.isPolling) ? "any" : undefined;
    const among = this.#bad.others;
    const fit = group.deadline?.fit(looked);
    const searches = looked.map((lane): LaneQuota => ({
      laneId: lane.id,
      // A job that has waited for a limit returns to its old position, which may be before the end of the last lease. See `#withRanges`.
      from: lane.isLimited ? LANE_HEAD : lane.leaseStart.next(startMs),
      most: slots.length,
      crashes,
      among,
      fit,
    }));
    let quotas;
    let leased;
    try {
      quotas = await this.#quotas(await this.#withRanges(looked, searches), slots.length);
      leased = await this.#lease(quotas.rows, slots);
    } catch (error) {
      return this.#recover(error, looked, slots);
    }
    const { rows } = leased;
    this.#count(rows.length, now() - startMs);
    const byLane = Map.groupBy(rows, (row) => row.lane_id);
    // The database's clock may be adjusted during the search, so its result is capped at the time that has passed here.
    const searchMs = Math.min(quotas.searchMs + leased.searchMs, now() - startMs);
    this.#notePositions(looked, searches, byLane, Math.max(0, searchMs));
    this.#deliver(rows, slots);
    const unused = offer.workers[rows.length];
    if (unused !== undefined) offer.pool.chooser.continueAt(offer.pool, unused);
    // A worker may have been reserved for poison jobs during this lease, while its slots seemed taken. They may be free again.
    if (slots.some(({ session }) => session.isReserved)) this.#poisonJobs.wake();
    // A lease also stops when the inputs reach the size of one response. Too few rows then do not mean that a lane is empty.
    const isCut = inputBytes(rows) >= BATCH_BYTES_MAX;
    if (rows.length < slots.length && !isCut) {
      const emptied = lanesEmptied(quotas.rows, byLane);
      const { hasMoreLimited } = leased;
      looked.forEach((lane, index) => {
        // A lane that has filled its lease quota, or had none, may have more jobs. So may a lane with limits whose lease has examined only
        // its first jobs (`hasMoreLimited`) and parked them because their keys are full: jobs of other keys can be behind them. If such a
        // lane were marked empty, these jobs would wait beside idle workers until the next wake-up or poll.
        if (!emptied.has(lane.id) || (lane.isLimited && hasMoreLimited)) return;
        this.#foundTooFew(lane, searches[index]?.from ?? LANE_HEAD, wakeUps[index] ?? -1);
      });
    }
  }

  async #leaseBatches(
    lane: Lane,
    declared: TaskBatch,
    slots: readonly ReservedSlot[],
  ): Promise<void> {
    const { now } = this.#options;
    const startMs = now();
    try {
      const jobCount = await this.#batchLeaser.lease(lane, declared, slots, this.#bad.others);
      this.#count(jobCount, now() - startMs);
    } catch (error) {
      return this.#recover(error, [lane], slots);
    }
    if (slots.some(({ session }) => session.isReserved)) this.#poisonJobs.wake();
  }

  /**
   * Frees the slots of a lease that failed.
   *
   * @throws the lease's error, unless a bad job was found and quarantined, so that the next lease can succeed
   */
  async #recover(
    error: unknown,
    lanes: readonly Lane[],
    slots: readonly ReservedSlot[],
  ): Promise<void> {
    this.#options.workers.unreserve(slots);
    this.failedCount += 1;
    if (!isOutage(error) && (await this.#bad.findIn(lanes.map(({ id }) => id)))) return;
    throw error;
  }

  #count(jobCount: number, tookMs: number): void {
    if (jobCount === 0) this.emptyCount += 1;
    else this.batches.add(jobCount, tookMs);
    this.#options.workers.assignSeconds.observe(tookMs / 1_000, jobCount);
  }

  async #leasePoisonJobs(
    lane: Lane,
    crashes: number,
    slots: readonly ReservedSlot[],
  ): Promise<void> {
    const quota = {
      laneId: lane.id,
      from: LANE_HEAD,
      most: slots.length,
      crashes,
      among: this.#bad.others,
      fit: slots[0]?.session.deadline?.fit([lane]),
    };
    const { rows } = await this.#lease([quota], slots).catch(async (error: unknown) => {
      this.#options.workers.unreserve(slots);
      if (!isOutage(error)) await this.#bad.findIn([lane.id]);
      throw error;
    });
    this.#deliver(rows, slots);
  }

  #deliver(rows: readonly LeaseRow[], slots: readonly ReservedSlot[]): void {
    const { lanes, workers, announce } = this.#options;
    const jobs = inSlots(rows, slots).map((row) => {
      const lane = row && lanes.byId(row.lane_id);
      if (row === undefined || lane === undefined) return undefined;
      lane.countReady(-1);
      return toDelivery(row, lane);
    });
    workers.deliver(jobs, slots);
    announce({ changedJobIds: rows.map((row) => row.id) });
  }

  /**
   * Chooses the lanes of the next lease. Usually all lanes compete by priority and queue position. A lane with fair shares has positions
   * that cannot be compared with those of other lanes, and a lane of batches has its own leaser. So each of these is leased alone, in
   * rotation with the rest.
   *
   * @returns one such lane, or all the other lanes
   */
  #nextLanes(group: WorkerGroup, lanes: readonly Lane[]): readonly Lane[] {
    const { limits } = this.#options.lanes;
    const separate = lanes.filter(
      ({ isLimited, namespaceId, queue, task }) =>
        group.batches.has(task) || (isLimited && limits.of(namespaceId, queue, task).isShared),
    );
    if (separate.length === 0) return lanes;
    const others = lanes.filter((lane) => !separate.includes(lane));
    const choices = separate.map((lane) => [lane]);
    if (others.length > 0) choices.push(others);
    group.rotationCount += 1;
    return choices[group.rotationCount % choices.length] ?? lanes;
  }

  /** Leases the jobs of lanes with limits first, and then jobs of the other lanes for the slots that are left. */
  async #lease(quotas: readonly LaneQuota[], slots: readonly ReservedSlot[]): Promise<Leased> {
    const { db, lanes, announce } = this.#options;
    const workerIds = slots.map((slot) => slot.session.id);
    const limited = quotas.filter(({ laneId }) => lanes.byId(laneId)?.isLimited === true);
    if (limited.length === 0) {
      return { ...(await jobLease(db, quotas, workerIds, BATCH_BYTES_MAX)), hasMoreLimited: false };
    }
    const slotCount = limited.reduce((sum, { most }) => sum + most, 0);
    const { rows, isEmptied, arePermitsScarce, effects } = await leaseLimited(
      db,
      limited,
      workerIds.slice(0, slotCount),
    );
    for (const lane of limited.flatMap(({ laneId }) => lanes.byId(laneId) ?? []))
      lane.arePermitsScarce = arePermitsScarce ?? lane.arePermitsScarce;
    announce(effects);
    const others = quotas.filter((quota) => !limited.includes(quota));
    const left = workerIds.slice(rows.length);
    const { rows: more, searchMs } =
      others.length === 0 || left.length === 0
        ? { rows: [], searchMs: 0 }
        : await jobLease(db, others, left, BATCH_BYTES_MAX);
    return { rows: [...rows, ...more], searchMs, hasMoreLimited: !isEmptied };
  }

  /**
   * Handles a lane that gave fewer jobs than its lease quota. Only a search from the head proves that the lane is empty, so the next search
   * starts further back.
   *
   * While searches from the head are slow (ADR 10), the lane is marked empty without that proof, and a timer repeats the search later. New
   * jobs can then go straight to free slots. Otherwise each would be queued first, and its lease would make the head slower still.
   *
   * @param from where the search began
   * @param wakeUps the lane's count of wake-ups before the search
   */
  #foundTooFew(lane: Lane, from: LanePosition, wakeUps: number): void {
    if (from === LANE_HEAD) return lane.markEmpty(wakeUps);
    const restMs = lane.leaseStart.foundTooFew(from, this.#options.now());
    if (restMs === 0) return;
    lane.markEmpty(wakeUps);
    if (this.#isStopped || this.#restingHeads.has(lane)) return;
    const timer = setTimeout(() => {
      this.#restingHeads.delete(lane);
      this.wakeLanes([lane]);
    }, Math.ceil(restMs));
    timer.unref();
    this.#restingHeads.set(lane, timer);
  }

  /** Narrows the searches in lanes with limits to the parts that have jobs, while those lanes have many dead entries. */
  #withRanges(
    lanes: readonly Lane[],
    searches: readonly LaneQuota[],
  ): Promise<readonly LaneQuota[]> | readonly LaneQuota[] {
    const { db, now } = this.#options;
    if (!lanes.some(({ isLimited }) => isLimited)) return searches;
    return Promise.all(
      searches.map(async (search, index) => {
        const lane = lanes[index];
        return lane?.isLimited
          ? { ...search, ranges: await lane.readyRanges.next(db, now) }
          : search;
      }),
    );
  }

  /** The lease quota of each lane, so that the first jobs across all lanes are leased and no other rows are locked. */
  async #quotas(
    searches: readonly LaneQuota[],
    slotCount: number,
  ): Promise<TimedSearch<LaneQuota>> {
    if (searches.length === 1) return { rows: searches, searchMs: 0 };
    const { rows, searchMs } = await laneQuotas(this.#options.db, searches, slotCount);
    const readyCount = rows.reduce((sum, row) => sum + row.count, 0);
    // With fewer jobs than slots, every lane keeps its full quota, because only a lane that falls short of its quota is marked empty.
    // Otherwise an empty lane would keep its backlog, and the group would search it in an endless loop.
    if (readyCount < slotCount) return { rows: searches, searchMs };
    // There is a job for every slot. Lanes that have none of the first jobs are left out.
    const counts = new Map(rows.map((row) => [row.lane_id, row.count]));
    const quotas = searches.flatMap((search) => {
      const most = counts.get(search.laneId);
      return most === undefined ? [] : [{ ...search, most }];
    });
    return { rows: quotas, searchMs };
  }

  /** Records where the lease has ended in each lane, for the next search. @param searches in the order of `lanes` */
  #notePositions(
    lanes: readonly Lane[],
    searches: readonly LaneQuota[],
    byLane: RowsByLane,
    searchMs: number,
  ): void {
    const { now } = this.#options;
    searches.forEach(({ laneId, from, most }, index) => {
      const start = lanes[index]?.leaseStart;
      if (from === LANE_HEAD)
        start?.lookedFromHead(searchMs, now(), leasedCount(byLane, laneId) >= most);
      lanes[index]?.readyRanges.leased(leasedCount(byLane, laneId));
      const last = byLane.get(laneId)?.at(-1);
      if (last !== undefined) start?.leased(last.priority, last.queue_position, now());
    });
  }
}

interface Leased extends TimedSearch<LeaseRow> {
  /** Whether lanes with limits may have more jobs that could start. */
  readonly hasMoreLimited: boolean;
}

function slotsOf({ workers, slots, ahead }: LeaseOffer): readonly ReservedSlot[] {
  return workers.map((session) => reservedSlot(session, slots)).concat(ahead.map(reservedAhead));
}

/** Matches rows to slots by worker. By index alone, one job that was not leased would shift the others to the wrong workers. */
function inSlots(
  rows: readonly LeaseRow[],
  slots: readonly ReservedSlot[],
): readonly (LeaseRow | undefined)[] {
  const byWorker = Map.groupBy(rows, (row) => row.worker_id);
  const leftOf = new Map(Array.from(byWorker, ([workerId, own]) => [workerId, own.values()]));
  return slots.map(({ session }) => leftOf.get(session.id)?.next().value);
}

type RowsByLane = ReadonlyMap<number, readonly LeaseRow[]>;

function leasedCount(byLane: RowsByLane, laneId: number): number {
  return byLane.get(laneId)?.length ?? 0;
}

function inputBytes(rows: readonly LeaseRow[]): number {
  return rows.reduce((sum, row) => sum + Buffer.byteLength(row.input), 0);
}

/** The lanes that gave fewer jobs than their lease quotas. */
function lanesEmptied(quotas: readonly LaneQuota[], byLane: RowsByLane): ReadonlySet<number> {
  return new Set(
    quotas
      .filter(({ laneId, most }) => leasedCount(byLane, laneId) < most)
      .map(({ laneId }) => laneId),
  );
}
