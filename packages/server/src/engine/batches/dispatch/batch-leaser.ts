/** Leases the jobs of batch tasks, one batch for each reserved slot. A lane whose batches only wait to fill counts as empty. */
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
  /** Each group of workers has declarations of its own, so its lines go with it. */
  readonly #lines = new WeakMap<TaskBatch, Map<Lane, BatchBuffer>>();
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
    const line = this.#lineOf(lane, declared);
    const isPlain = line.isLong && declared.key === undefined && !lane.isLimited;
    const workerIds = slots.map(({ session }) => session.id);
    const choice = { among, fit: slots[0]?.session.deadline?.fit([lane]) };
    let batches: Batches;
    try {
      batches = isPlain ? await this.#leaseFull(lane, declared, workerIds, choice) : [];
      if (batches[0]?.length) line.invalidate();
      else batches = await this.#leaseDue(lane, declared, line, workerIds, choice);
    } catch (error) {
      line.invalidate();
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
    line: BatchBuffer,
    workerIds: readonly number[],
    choice: JobChoice,
  ): Promise<Batches> {
    const { wakeUps } = lane;
    const due = await line.due(workerIds.length, choice);
    if (due.length === 0) {
      lane.markEmpty(wakeUps);
      this.#wakeAt(lane, line.nextAtMs);
      return [];
    }
    const leased = await leaseItems(this.#options.db, lane, declared, due, workerIds);
    line.leased(due, leased);
    this.#options.announce(leased.effects);
    return leased.batches;
  }

  #deliver(slot: ReservedSlot, items: readonly JobDelivery[]): void {
    const { session, reconcileCount } = slot;
    release(slot);
    if (items.length === 0) return;
    const isCurrent =
      session.isReady && !session.isClosed && reconcileCount === session.reconcileCount;
    if (isCurrent) this.#options.workers.send(session, items);
    else this.#options.workers.reconcile(session.id);
  }

  #lineOf(lane: Lane, declared: TaskBatch): BatchBuffer {
    const { db, now } = this.#options;
    const lines = this.#lines.get(declared) ?? new Map<Lane, BatchBuffer>();
    const line = lines.get(lane) ?? new BatchBuffer(db, lane, declared, now);
    this.#lines.set(declared, lines.set(lane, line));
    return line;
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
