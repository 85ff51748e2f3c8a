/**
 * Leases the jobs of batch tasks, one batch for each reserved slot, and delivers them.
 *
 * Usually a `BatchBuffer` forms the batches, and `leaseItems` leases them. A long backlog without a batch key and without limits takes a
 * fast path of one statement. A lane whose batches are only waiting to fill is marked as empty, so that the leaser does not poll it in a
 * loop. A timer wakes the lane when its first batch is due.
 */
import type { Among } from "../../../db/among.ts";
import type { TaskBatch } from "../../queues/domain/task-view.ts";
import { fullBatchesLease } from "../store/full-batches.ts";
import { LANE_HEAD, type JobChoice, type LeaseRow } from "../../lease/store/job-lease.ts";
import { leaseItems, newBatchId } from "../transactions/lease-items.ts";
import type { Lane } from "../../queues/dispatch/lane.ts";
import type { LoopDependencies } from "../../background/dispatch/due-batches.ts";
import { release, type ReservedSlot } from "../../workers/dispatch/reserved-slot.ts";
import { toDelivery, type JobDelivery } from "../../workers/dispatch/worker-session.ts";
import type { Workers } from "../../workers/dispatch/workers.ts";
import { BatchBuffer, LEASE_ITEMS_MAX } from "./batch-buffer.ts";

interface BatchLeaserOptions extends LoopDependencies {
  readonly workers: Workers;
  readonly now: () => number;
  readonly wake: (lane: Lane) => void;
}

/** For each slot the jobs that it gets. */
type Batches = readonly (readonly LeaseRow[])[];

export class BatchLeaser {
  readonly #options: BatchLeaserOptions;
  /** The buffers for each declaration. Each group of workers has its own declarations, so its buffers are collected with the group. */
  readonly #buffers = new WeakMap<TaskBatch, Map<Lane, BatchBuffer>>();
  readonly #timers = new Map<Lane, { readonly atMs: number; readonly timer: NodeJS.Timeout }>();

  constructor(options: BatchLeaserOptions) {
    this.#options = options;
  }

  /** Uses or releases the slots, unless it throws. @returns how many jobs it has leased */
  async lease(
    lane: Lane,
    declared: TaskBatch,
    slots: readonly ReservedSlot[],
    among: Among | undefined,
  ): Promise<number> {
    const buffer = this.#bufferOf(lane, declared);
    // The fast path is only an optimisation for long lanes, but its other two conditions are needed. It reads no batch key and takes no
    // permits, so it would put jobs of different tenants into one batch, and would exceed limits.
    const isPlain = buffer.isLong && declared.key === undefined && !lane.isLimited;
    const workerIds = slots.map(({ session }) => session.id);
    const choice = { among, fit: slots[0]?.session.deadline?.fit([lane]) };
    let batches: Batches;
    try {
      batches = isPlain ? await this.#leaseFull(lane, declared, workerIds, choice) : [];
      // The fast path has leased jobs that the buffer still lists. If it has leased none, the buffer decides.
      if (batches[0]?.length) buffer.invalidate();
      else batches = await this.#leaseDue(lane, declared, buffer, workerIds, choice);
    } catch (error) {
      // It is unknown whether the lease has committed, so the buffer may be outdated.
      buffer.invalidate();
      throw error;
    }
    slots.forEach((slot, index) =>
      this.#deliver(slot, batches[index]?.map((row) => toDelivery(row, lane.whole)) ?? []),
    );
    const changedJobIds = batches.flat().map(({ id }) => id);
    lane.whole.countReady(-changedJobIds.length);
    this.#options.announce({ changedJobIds });
    return changedJobIds.length;
  }

  stop(): void {
    for (const { timer } of this.#timers.values()) clearTimeout(timer);
    this.#timers.clear();
  }

  async #leaseFull(
    lane: Lane,
    { size }: TaskBatch,
    workerIds: readonly number[],
    choice: JobChoice,
  ): Promise<Batches> {
    const wanted = workerIds
      .slice(0, Math.ceil(LEASE_ITEMS_MAX / size))
      .map((workerId) => ({ id: newBatchId(), workerId }));
    const { db, now } = this.#options;
    const startMs = now();
    const from = lane.leaseStart.next(startMs);
    const batches = await fullBatchesLease(db, { laneId: lane.id, from, ...choice }, size, wanted);
    const last = batches.flat().at(-1);
    if (from === LANE_HEAD)
      lane.leaseStart.lookedFromHead(now() - startMs, now(), last !== undefined);
    if (last !== undefined) lane.leaseStart.leased(last.priority, last.queue_position, now());
    return batches;
  }

  async #leaseDue(
    lane: Lane,
    declared: TaskBatch,
    buffer: BatchBuffer,
    workerIds: readonly number[],
    choice: JobChoice,
  ): Promise<Batches> {
    // Taken before the read, so that `markEmpty` does nothing if a job is queued meanwhile.
    const { wakeUps } = lane;
    const due = await buffer.due(workerIds.length, choice);
    if (due.length === 0) {
      lane.markEmpty(wakeUps);
      this.#wakeAt(lane, buffer.nextAtMs);
      return [];
    }
    const leased = await leaseItems(this.#options.db, lane, declared, due, workerIds);
    buffer.leased(due, leased);
    this.#options.announce(leased.effects);
    return leased.batches;
  }

  #deliver(slot: ReservedSlot, items: readonly JobDelivery[]): void {
    const { session, reconcileCount } = slot;
    release(slot);
    if (items.length === 0) return;
    // The jobs are leased to the worker in any case. If its session has closed or was reconciled since the slot was reserved, they are left
    // to a reconciliation, which delivers what the database has leased to the worker. Sent from here, they would go to a closed connection,
    // or to a worker that the reconciliation has already given them.
    const isCurrent =
      session.isReady && !session.isClosed && reconcileCount === session.reconcileCount;
    if (isCurrent) this.#options.workers.send(session, items);
    else this.#options.workers.reconcile(session.id);
  }

  #bufferOf(lane: Lane, declared: TaskBatch): BatchBuffer {
    const { db, now } = this.#options;
    const buffers = this.#buffers.get(declared) ?? new Map<Lane, BatchBuffer>();
    const buffer = buffers.get(lane) ?? new BatchBuffer(db, lane, declared, now);
    this.#buffers.set(declared, buffers.set(lane, buffer));
    return buffer;
  }

  #wakeAt(lane: Lane, atMs: number): void {
    const known = this.#timers.get(lane);
    if (atMs >= (known?.atMs ?? Infinity)) return;
    clearTimeout(known?.timer);
    const wake = (): void => {
      this.#timers.delete(lane);
      this.#options.wake(lane);
    };
    const inMs = Math.max(1, Math.ceil(atMs - this.#options.now()));
    this.#timers.set(lane, { atMs, timer: setTimeout(wake, inMs).unref() });
  }
}
