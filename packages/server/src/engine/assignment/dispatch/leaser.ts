/** Leases ready jobs for groups of workers with free slots: one statement at a time for each group. */
import { setTimeout as sleep } from "node:timers/promises";

import { isOutage } from "../../../db/errors.ts";
import type { LoopDependencies } from "../../background/dispatch/due-batches.ts";
import { BadJobs } from "./bad-jobs.ts";
import { BatchMeasure } from "../../../base/batch-measure.ts";
import { BATCH_BYTES_MAX, LEASE_BATCH_MAX, LEASE_LANES_MAX } from "../../../base/limits.ts";
import type { TaskBatch } from "../../queues/domain/task-view.ts";
import {
  jobLease,
  LANE_HEAD,
  laneReady,
  laneQuotas,
  type LanePosition,
  type LaneQuota,
  type LeaseRow,
  type TimedSearch,
} from "../../lease/store/job-lease.ts";
import { leaseLimited } from "../../limits/transactions/lease-limited.ts";
import type { Lane } from "../../queues/dispatch/lane.ts";
import type { Lanes } from "../../queues/dispatch/lanes.ts";
import type { LeaseOffer, WorkerGroup } from "../../workers/dispatch/worker-group.ts";
import { toDelivery } from "../../workers/dispatch/worker-session.ts";
import {
  reservedAhead,
  reservedSlot,
  type ReservedSlot,
} from "../../workers/dispatch/reserved-slot.ts";
import type { Workers } from "../../workers/dispatch/workers.ts";
import { BatchLeaser } from "../../batches/dispatch/batch-leaser.ts";
import { PoisonJobLeaser } from "./poison-job-leaser.ts";
import { UnfitJobs } from "./unfit-jobs.ts";

/** Behind a lease that the database refused. */
const ERROR_WAIT_MS = 500;

export interface LeaserOptions extends LoopDependencies {
  readonly lanes: Lanes;
  readonly workers: Workers;
  readonly now: () => number;
}

export class Leaser {
  /** Statements that leased jobs. */
  readonly batches = new BatchMeasure();
  /** Statements that found no job, and those that failed. */
  emptyCount = 0;
  failedCount = 0;
  readonly #options: LeaserOptions;
  readonly #suspects: PoisonJobLeaser;
  readonly #bad: BadJobs;
  readonly #unfit: UnfitJobs;
  readonly #batchLeaser: BatchLeaser;
  readonly #woken = new Set<WorkerGroup>();
  #isScheduled = false;
  #isStopped = false;
  /** Lanes that are looked at from their heads when these looks have rested. */
  readonly #restingHeads = new Map<Lane, NodeJS.Timeout>();
  readonly #running = new Set<Promise<void>>();

  constructor(options: LeaserOptions) {
    this.#options = options;
    this.#bad = new BadJobs(options);
    this.#unfit = new UnfitJobs(options);
    this.#batchLeaser = new BatchLeaser({ ...options, wake: (lane) => this.wakeLanes([lane]) });
    this.#suspects = new PoisonJobLeaser({
      ...options,
      lease: (lane, crashCount, slots) => this.#leaseSuspects(lane, crashCount, slots),
    });
    options.workers.onFree((group) => this.wake(group));
  }

  /** Looks for jobs for a group, soon. Cheap to call often. */
  wake(group: WorkerGroup): void {
    if (this.#isStopped || group.isLeasing) return;
    this.#woken.add(group);
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    // After this turn of the event loop: several freed slots or new jobs make one statement.
    setImmediate(() => this.#run());
  }

  /** Looks for jobs for every group that can run one of these lanes, which may have ready jobs now. */
  wakeLanes(lanes: Iterable<Lane>): void {
    for (const { whole: lane } of lanes) {
      lane.markBacklog();
      this.#suspects.wakeLane(lane);
      for (const group of this.#options.workers.groupsOf(lane)) this.wake(group);
    }
  }

  /** Reads what is paused, and looks for jobs in the other lanes, suspects included. */
  async pollHolds(): Promise<void> {
    const { lanes, workers } = this.#options;
    await Promise.all([lanes.loadHeld(), workers.loadPaused()]);
    this.#suspects.wake();
    this.wakeLanes([...lanes.all()].filter((lane) => lane.hasBacklog));
  }

  /** Finds lanes with ready jobs that nobody told this server of. */
  async pollOnce(): Promise<void> {
    await this.#bad.retry();
    const large = [...this.#options.lanes.all()].filter((lane) => lane.slots > 1);
    const wakeUps = large.map((lane) => lane.wakeUps);
    const rows = await laneReady(this.#options.db);
    const lanes = await this.#options.lanes.resolve(rows.map((row) => row.lane_id));
    // Workers keep slots for these: they must not when another server has leased the jobs.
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
    await Promise.all([...this.#running, this.#suspects.stop()]);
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
          // What the database refuses now it refuses again at once.
          await sleep(ERROR_WAIT_MS);
        })
        .finally(() => {
          group.isLeasing = false;
          this.#running.delete(running);
          // Woken in the moment between the last look and here.
          if (group.canLease) this.wake(group);
        });
      this.#running.add(running);
    }
  }

  async #leaseUntilEmpty(group: WorkerGroup): Promise<void> {
    while (!this.#isStopped && group.canLease) {
      const pass = this.#suspects.passForPermits;
      if (pass !== undefined) await pass;
      const turn = group.nextLease(LEASE_LANES_MAX, LEASE_BATCH_MAX);
      if (turn === undefined) return;
      await this.#leaseOnce(group, turn);
      if (group.deadline) await this.#unfit.passOver(turn.lanes, group.deadline);
    }
  }

  async #leaseOnce(group: WorkerGroup, turn: LeaseOffer): Promise<void> {
    const { now } = this.#options;
    const looked = this.#inTurn(group, turn.lanes);
    const slots = turn.workers
      .map((session) => reservedSlot(session, turn.slots))
      .concat(turn.ahead.map(reservedAhead));
    const [first] = looked;
    const declared = first && group.batches.get(first.task);
    if (first && declared) return this.#leaseBatches(first, declared, slots);
    const wakeUps = looked.map((lane) => lane.wakeUps);
    const startMs = now();
    // A worker that polls stands for many clients, which cannot be kept apart.
    const crashes = slots.every(({ session }) => session.isPolling) ? "any" : undefined;
    const among = this.#bad.others;
    const fit = group.deadline?.fit(looked);
    const looks = looked.map((lane): LaneQuota => ({
      laneId: lane.id,
      // Jobs that waited for a limit return to their old places.
      from: lane.isLimited ? LANE_HEAD : lane.leaseStart.next(startMs),
      most: slots.length,
      crashes,
      among,
      fit,
    }));
    let shares;
    let leased;
    try {
      shares = await this.#shares(looks, slots.length);
      leased = await this.#lease(shares.rows, slots);
    } catch (error) {
      return this.#recover(error, looked, slots);
    }
    const { rows } = leased;
    this.#count(rows.length, now() - startMs);
    const byLane = Map.groupBy(rows, (row) => row.lane_id);
    // The database measures by a clock that may be set: never more than what passed here.
    const searchMs = Math.min(shares.searchMs + leased.searchMs, now() - startMs);
    this.#notePlaces(looked, looks, byLane, Math.max(0, searchMs));
    this.#deliver(rows, slots);
    // Reserved during this lease, when its slots seemed taken.
    if (slots.some(({ session }) => session.isReserved)) this.#suspects.wake();
    // Whether the inputs of more would have been too much for one answer.
    const isCut = inputBytes(rows) >= BATCH_BYTES_MAX;
    if (rows.length < slots.length && !isCut) {
      const emptied = lanesEmptied(shares.rows, byLane);
      const { hasMoreLimited } = leased;
      looked.forEach((lane, index) => {
        if (!emptied.has(lane.id) || (lane.isLimited && hasMoreLimited)) return;
        this.#foundTooFew(lane, looks[index]?.from ?? LANE_HEAD, wakeUps[index] ?? -1);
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
    if (slots.some(({ session }) => session.isReserved)) this.#suspects.wake();
  }

  /** Frees the slots of a lease that failed. @throws its error, unless a bad job was the cause */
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

  async #leaseSuspects(lane: Lane, crashes: number, slots: readonly ReservedSlot[]): Promise<void> {
    const share = {
      laneId: lane.id,
      from: LANE_HEAD,
      most: slots.length,
      crashes,
      among: this.#bad.others,
      fit: slots[0]?.session.deadline?.fit([lane]),
    };
    const { rows } = await this.#lease([share], slots).catch(async (error: unknown) => {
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
   * A lane that keys share takes turns with the others: places in its line tell nothing of theirs. So does a lane of batches.
   *
   * @returns one such lane, or all others
   */
  #inTurn(group: WorkerGroup, lanes: readonly Lane[]): readonly Lane[] {
    const { limits } = this.#options.lanes;
    const shared = lanes.filter(
      ({ isLimited, namespaceId, queue, task }) =>
        group.batches.has(task) || (isLimited && limits.of(namespaceId, queue, task).isShared),
    );
    if (shared.length === 0) return lanes;
    const others = lanes.filter((lane) => !shared.includes(lane));
    const turns = shared.map((lane) => [lane]);
    if (others.length > 0) turns.push(others);
    group.turnCount += 1;
    return turns[group.turnCount % turns.length] ?? lanes;
  }

  /** Leases jobs of lanes with limits, and jobs of the others for the slots that are left. */
  async #lease(shares: readonly LaneQuota[], slots: readonly ReservedSlot[]): Promise<Leased> {
    const { db, lanes, announce } = this.#options;
    const workerIds = slots.map((slot) => slot.session.id);
    const limited = shares.filter(({ laneId }) => lanes.byId(laneId)?.isLimited === true);
    if (limited.length === 0) {
      return { ...(await jobLease(db, shares, workerIds, BATCH_BYTES_MAX)), hasMoreLimited: false };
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
    const others = shares.filter((share) => !limited.includes(share));
    const left = workerIds.slice(rows.length);
    const { rows: more, searchMs } =
      others.length === 0 || left.length === 0
        ? { rows: [], searchMs: 0 }
        : await jobLease(db, others, left, BATCH_BYTES_MAX);
    return { rows: [...rows, ...more], searchMs, hasMoreLimited: !isEmptied };
  }

  /**
   * Takes a lane for empty that gave less than was wanted, or has it looked at from further back. Where a look from the head
   * is slow that comes later, and new jobs do not wait for it: else each of them would queue in a lane that is empty, and its
   * lease would make reads from the head slower.
   *
   * @param from where the look began
   * @param wakeUps of the lane, before it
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

  /** How much to take from which lane, so that the jobs that come first of all are leased. */
  async #shares(looks: readonly LaneQuota[], slotCount: number): Promise<TimedSearch<LaneQuota>> {
    if (looks.length === 1) return { rows: looks, searchMs: 0 };
    const { rows, searchMs } = await laneQuotas(this.#options.db, looks, slotCount);
    const readyCount = rows.reduce((sum, row) => sum + row.count, 0);
    if (readyCount < slotCount) return { rows: looks, searchMs };
    // Enough for every slot: nothing of the other lanes comes first.
    const counts = new Map(rows.map((row) => [row.lane_id, row.count]));
    const shares = looks.flatMap((look) => {
      const most = counts.get(look.laneId);
      return most === undefined ? [] : [{ ...look, most }];
    });
    return { rows: shares, searchMs };
  }

  /** @param looks in the order of `lanes` */
  #notePlaces(
    lanes: readonly Lane[],
    looks: readonly LaneQuota[],
    byLane: RowsByLane,
    searchMs: number,
  ): void {
    const { now } = this.#options;
    looks.forEach(({ laneId, from, most }, index) => {
      const start = lanes[index]?.leaseStart;
      if (from === LANE_HEAD)
        start?.lookedFromHead(searchMs, now(), leasedCount(byLane, laneId) >= most);
      const last = byLane.get(laneId)?.at(-1);
      if (last !== undefined) start?.leased(last.priority, last.queue_position, now());
    });
  }
}

interface Leased extends TimedSearch<LeaseRow> {
  /** Whether lanes with limits may have more jobs that could start. */
  readonly hasMoreLimited: boolean;
}

/** For each slot a row that was leased for its worker, as far as there are. */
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

/** The lanes that gave less than their share. */
function lanesEmptied(shares: readonly LaneQuota[], byLane: RowsByLane): ReadonlySet<number> {
  return new Set(
    shares
      .filter(({ laneId, most }) => leasedCount(byLane, laneId) < most)
      .map(({ laneId }) => laneId),
  );
}
