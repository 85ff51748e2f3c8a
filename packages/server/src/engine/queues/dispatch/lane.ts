import { Outage } from "../domain/batch-outage.ts";
import { FUNCTION_TASK_PREFIX } from "../../jobs/domain/job.ts";
import { readSelector, type WorkerSelector } from "../../jobs/domain/worker-selector.ts";
import type { LaneRow } from "../store/lane.ts";
import { LeaseStart } from "../../lease/dispatch/lease-start.ts";

/** Counts lanes that have a backlog. */
export interface BacklogCounter {
  backlogChanged(by: 1 | -1): void;
}

/** A queue's jobs of one task. */
export class Lane {
  readonly id: number;
  readonly namespaceId: number;
  readonly queue: string;
  readonly task: string;
  readonly wants: WorkerSelector;
  /** Slots of a worker that each of its jobs takes. */
  readonly slots: number;
  /** Whether it is for jobs with limits. */
  readonly isLimited: boolean;
  /** Whether its jobs run a durable function, see docs/protocol.md. */
  readonly isFunction: boolean;
  /** Those who count the lanes that have a backlog. */
  readonly counters = new Set<BacklogCounter>();
  readonly leaseStart = new LeaseStart();
  readonly outage: Outage;
  /** Itself, unless it is a view. */
  readonly whole: Lane;
  /** Whether a rate limit covers its queue and task now. */
  readonly hasRate: () => boolean;
  /** Whether the last lease found that its limits, and not the slots, bound how many of its jobs run. */
  arePermitsScarce = false;
  /** Whether ready jobs may stand in the table. Only a lease that found fewer than it wanted clears it. */
  #mayHaveReady = true;
  #isHeld = false;
  #readyCount = Number.POSITIVE_INFINITY;
  /** Grows with each wake-up, so that a lease that began before does not clear the flag. */
  #wakeUps = 0;
  readonly #row: LaneRow;
  #views: readonly Lane[] = [];

  constructor(row: LaneRow, hasRate = (): boolean => false, whole?: Lane) {
    this.#row = row;
    this.whole = whole ?? this;
    this.outage = whole?.outage ?? new Outage();
    this.hasRate = hasRate;
    this.id = row.id;
    this.namespaceId = row.namespaceId;
    this.queue = row.queue;
    this.task = row.task;
    this.wants = readSelector(row.wants);
    this.slots = this.wants.slots ?? 1;
    this.isLimited = row.isLimited;
    this.isFunction = row.task.startsWith(FUNCTION_TASK_PREFIX);
  }

  /** The lane for a worker that takes only some of its jobs. If its leases marked the lane itself as empty, others would miss the rest. */
  openView(): Lane {
    const view = new Lane(this.#row, this.hasRate, this);
    view.setHeld(this.#isHeld);
    this.#views = [...this.#views, view];
    return view;
  }

  closeView(view: Lane): void {
    this.#views = this.#views.filter((other) => other !== view);
  }

  get isHeld(): boolean {
    return this.#isHeld;
  }

  /** Whether jobs may stand in the table that could be leased now. */
  get hasBacklog(): boolean {
    return this.#mayHaveReady && !this.#isHeld;
  }

  get wakeUps(): number {
    return this.#wakeUps;
  }

  /**
   * How many ready jobs were submitted here and not leased here since a lease found the lane empty: a hint, as others do so
   * too, and as jobs are queued otherwise. Infinite until a lease did.
   */
  get readyCount(): number {
    return this.#readyCount;
  }

  /** Counts jobs that were queued here, or leased. */
  countReady(by: number): void {
    this.#readyCount = Math.max(0, this.#readyCount + by);
  }

  /** Notes that a ready job may stand in the table. */
  markBacklog(): void {
    this.#wakeUps += 1;
    this.#set(true, this.#isHeld);
    for (const view of this.#views) view.markBacklog();
  }

  /** Notes that a lease that began at `wakeUps` found the lane empty. */
  markEmpty(wakeUps: number): void {
    if (wakeUps !== this.#wakeUps) return;
    this.#readyCount = 0;
    this.#set(false, this.#isHeld);
  }

  /** Notes whether a pause keeps its jobs from starting. */
  setHeld(isHeld: boolean): void {
    // While it was held a lease found nothing there, whatever stands in it.
    if (this.#isHeld && !isHeld) this.markBacklog();
    this.#set(this.#mayHaveReady, isHeld);
    for (const view of this.#views) view.setHeld(isHeld);
  }

  #set(mayHaveReady: boolean, isHeld: boolean): void {
    const had = this.hasBacklog;
    this.#mayHaveReady = mayHaveReady;
    this.#isHeld = isHeld;
    if (had === this.hasBacklog) return;
    for (const counter of this.counters) counter.backlogChanged(had ? -1 : 1);
  }
}
