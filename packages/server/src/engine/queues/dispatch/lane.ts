/**
 * One lane as this server sees it. Besides the lane's row, it has the backlog flag: whether the table may have ready jobs.
 *
 * The leaser searches only lanes with a backlog, and new jobs go straight to free slots only in lanes without one. A flag that is wrongly
 * set costs one empty search. A flag that is wrongly cleared leaves jobs waiting until the next poll, and lets new jobs overtake them.
 */
import { Outage } from "../domain/batch-outage.ts";
import { FUNCTION_TASK_PREFIX } from "../../jobs/domain/job.ts";
import { readSelector, type LaneSelector } from "../../jobs/domain/worker-selector.ts";
import type { LimitedJobs } from "../../limits/domain/job-limit.ts";
import type { Route } from "../domain/version-routing.ts";
import type { LaneRow } from "../store/lane.ts";
import { LeaseStart } from "../../lease/dispatch/lease-start.ts";
import { ReadyRanges } from "../../lease/dispatch/ready-ranges.ts";

/** Counts lanes that have a backlog. */
export interface BacklogCounter {
  backlogChanged(by: 1 | -1): void;
}

/** The jobs of one queue and task that have the same worker selector, and either all have limits or none. */
export class Lane {
  readonly id: number;
  readonly namespaceId: number;
  readonly queue: string;
  readonly task: string;
  readonly wants: LaneSelector;
  /** Slots of a worker that each of its jobs takes. */
  readonly slots: number;
  /** Whether it is for jobs with limits. */
  readonly isLimited: boolean;
  /** Whether its jobs run a durable function, see docs/protocol.md. */
  readonly isFunction: boolean;
  /** The worker groups that can run this lane. Each counts its lanes with a backlog. */
  readonly counters = new Set<BacklogCounter>();
  readonly leaseStart = new LeaseStart();
  /** Takes the place of `leaseStart` in a lane with limits. */
  readonly readyRanges: ReadyRanges;
  readonly outage: Outage;
  /** The lane that this one is a view of, or else the lane itself. See {@link openView}. */
  readonly whole: Lane;
  /** The kinds of limit that cover its queue and task now. */
  readonly limits: () => Pick<LimitedJobs, "hasRate" | "hasBreaker">;
  /** The version whose workers may run its jobs at present. A view has none of its own: see `whole`. */
  route: Route | undefined;
  /** Whether the last lease found that its limits, and not the slots, bound how many of its jobs run. */
  arePermitsScarce = false;
  /** Whether the table may have ready jobs. It is cleared only after a search has found too few. */
  #mayHaveReady = true;
  #isPaused = false;
  #readyCount = Number.POSITIVE_INFINITY;
  /** Grows with each wake-up. A search that began before the wake-up may have missed the new job, and must not clear the flag. */
  #wakeUps = 0;
  readonly #row: LaneRow;
  #views: readonly Lane[] = [];

  constructor(
    row: LaneRow,
    limits: Lane["limits"] = () => ({ hasRate: false, hasBreaker: false }),
    whole?: Lane,
  ) {
    this.#row = row;
    this.whole = whole ?? this;
    this.outage = whole?.outage ?? new Outage();
    this.readyRanges = whole?.readyRanges ?? new ReadyRanges(row.id);
    this.limits = limits;
    this.id = row.id;
    this.namespaceId = row.namespaceId;
    this.queue = row.queue;
    this.task = row.task;
    this.wants = readSelector(row.wants);
    this.slots = this.wants.slots ?? 1;
    this.isLimited = row.isLimited;
    this.isFunction = row.task.startsWith(FUNCTION_TASK_PREFIX);
  }

  /**
   * Creates a view of the lane with its own backlog flag, for a worker with a deadline. That worker's leases skip the jobs that do not fit.
   * If they marked the lane itself as empty, other workers would miss these jobs.
   */
  openView(): Lane {
    const view = new Lane(this.#row, this.limits, this);
    view.setPaused(this.#isPaused);
    this.#views = [...this.#views, view];
    return view;
  }

  closeView(view: Lane): void {
    this.#views = this.#views.filter((other) => other !== view);
  }

  get isHeld(): boolean {
    return this.#isPaused;
  }

  /** Whether the table may have jobs that can be leased: the lane may have ready jobs, and is not paused. */
  get hasBacklog(): boolean {
    return this.#mayHaveReady && !this.#isPaused;
  }

  get wakeUps(): number {
    return this.#wakeUps;
  }

  /**
   * An estimate of the ready jobs: those that this server has queued and not leased since the lane was last empty. It misses retries and
   * the work of other servers. Infinite until the lane has been found empty once.
   */
  get readyCount(): number {
    return this.#readyCount;
  }

  /** Adds the jobs that this server has queued to the estimate, or subtracts those that it has leased. */
  countReady(by: number): void {
    this.#readyCount = Math.max(0, this.#readyCount + by);
  }

  /** Records a wake-up: the table may have a ready job. */
  markBacklog(): void {
    this.#wakeUps += 1;
    this.#set(true, this.#isPaused);
    for (const view of this.#views) view.markBacklog();
  }

  /** Records that a search found the lane empty, unless a wake-up came meanwhile. @param wakeUps the count before the search */
  markEmpty(wakeUps: number): void {
    if (wakeUps !== this.#wakeUps) return;
    this.#readyCount = 0;
    this.#set(false, this.#isPaused);
  }

  /** Notes whether a pause keeps its jobs from starting. */
  setPaused(isPaused: boolean): void {
    // A lease that ran before this server learned of the pause has found nothing, and may have marked the lane empty although it has jobs.
    // Without this wake-up, they would wait for the next poll after the resume.
    if (this.#isPaused && !isPaused) this.markBacklog();
    this.#set(this.#mayHaveReady, isPaused);
    for (const view of this.#views) view.setPaused(isPaused);
  }

  #set(mayHaveReady: boolean, isPaused: boolean): void {
    const had = this.hasBacklog;
    this.#mayHaveReady = mayHaveReady;
    this.#isPaused = isPaused;
    if (had === this.hasBacklog) return;
    for (const counter of this.counters) counter.backlogChanged(had ? -1 : 1);
  }
}
