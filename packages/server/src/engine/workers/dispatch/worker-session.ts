/**
 * One connected worker as this server sees it: its slots and the attempts it holds. Jobs reach the worker through it;
 * what the worker says comes in by its `WorkerConnection`.
 */
import type { GivenSecret } from "../../../base/secret-text.ts";
import { NO_DECLARATIONS, type Declarations } from "../domain/batch-declaration.ts";
import type { Membership } from "../../jobs/domain/batch-membership.ts";
import type { JobOptions } from "../../jobs/domain/check-spec.ts";
import { idleSilenceMsMax } from "../domain/heartbeat.ts";
import type { Permits } from "../../limits/domain/job-limit.ts";
import { fenceOf, type AttemptRef, type Owner } from "../../jobs/domain/job.ts";
import { POISON_CRASHES } from "../../lease/domain/poison-jobs.ts";
import type { Labels } from "../../jobs/domain/worker-selector.ts";
import type { RunningJob, LeasedJob } from "../../lease/store/job-lease.ts";
import { ownerOf } from "../../jobs/store/owner.ts";
import type { WorkerKey } from "../store/worker.ts";
import type { Lane } from "../../queues/dispatch/lane.ts";
import { EndingAttempts } from "./ending-attempts.ts";
import type { PrefetchBuffer } from "./prefetch-buffer.ts";
import type { WorkerDeadline } from "./worker-deadline.ts";
import { StartQueue } from "./start-queue.ts";
import { StreamReading } from "./stream-reading.ts";
import type { WorkerMetrics } from "./worker-metrics.ts";

export const STOP_REASONS = [
  "cancelled",
  "timed_out",
  "heartbeat_timed_out",
  "deadline_exceeded",
  "stale_lease",
] as const;
export type StopReason = (typeof STOP_REASONS)[number];

/** A job that a worker holds or is to hold. */
export interface Assignment {
  readonly id: string;
  readonly attempt: number;
  readonly lane: Lane;
  readonly inputContentType: string | undefined;
  readonly priority: number;
  readonly maxAttempts: number;
  readonly failureCount: number;
  readonly lostCount: number;
  readonly crashCount: number;
  readonly createdAt: Date;
  readonly tags: readonly string[];
  readonly options: JobOptions | undefined;
  readonly batch?: Membership | undefined;
  readonly deadlineInMs: number | undefined;
  readonly owner: Owner | undefined;
  /** What it takes of limits. */
  readonly permits?: Permits | undefined;
  readonly isCancelRequested: boolean;
  /** How long its handler has run; more than 0 for a worker that came back with it. */
  readonly runningMs: number;
}

/** A job on its way down to a worker. */
export interface JobDelivery extends Assignment {
  readonly input: string;
  /** For a worker with a deadline. */
  readonly timeoutMs?: number | undefined;
  /** Values in the input that must not be logged. */
  readonly secrets?: readonly GivenSecret[] | undefined;
}

export interface StoppedAttempt extends AttemptRef {
  readonly holdsPermits?: true;
}

/** What goes down to a worker. */
export interface WorkerSink {
  /** Whether the worker has not read what it was given, so that more would pile up here. */
  readonly isFull: boolean;
  /** Whether the stream has ended: nothing reaches the worker any more. */
  readonly isOver: boolean;
  /** @param jobs single jobs, or one batch */
  jobs(jobs: readonly JobDelivery[]): void;
  stop(refs: readonly StoppedAttempt[], reason: StopReason, graceMs: number, message: string): void;
  /** Tells the worker to finish what it runs, and to end. Absent: it cannot be told. */
  drain?(): void;
  /** Ends the stream; the worker keeps its jobs and reconnects. */
  goodbye(reason: string): void;
}

/** An attempt that a worker holds. Instants are of this process's monotonic clock. */
export interface LeasedAttempt {
  readonly jobId: string;
  readonly attempt: number;
  readonly lane: Lane;
  readonly maxAttempts: number;
  readonly failureCount: number;
  readonly lostCount: number;
  readonly crashCount: number;
  readonly options: JobOptions | undefined;
  readonly batch?: Membership | undefined;
  readonly owner: Owner | undefined;
  readonly permits: Permits | undefined;
  /** When the job's total deadline passes. */
  readonly deadlineAtMs: number | undefined;
  /** When its handler can have started: at delivery, or when a slot became free. */
  startedAtMs: number | undefined;
  /** When its handler was last heard of. */
  heardAtMs: number;
  /** Whether it moves stored values, and since when that is so. Absent: it never has. */
  transfer?: { readonly isUnderWay: boolean; readonly sinceMs: number };
  isCancelRequested: boolean;
  /** Told to stop, and when the server ends the attempt itself. */
  stop: { readonly reason: StopReason; readonly endsAtMs: number } | undefined;
  /** Its handler has outlived the grace period, and keeps its permits. */
  isOverdue?: boolean;
  logLineCount: number;
  /** It was on its way when the worker had said that it drains: a worker that closes its stream has not seen it. */
  readonly isAfterDrain: boolean;
  /** Of an item of a batch. */
  readonly shared?: SharedSlots | undefined;
}

/** The items of a batch that have not ended. The first takes the slots, and the last frees them. */
interface SharedSlots {
  readonly batchId: string;
  readonly items: Set<LeasedAttempt>;
}

/** Counts the free slots of several workers. */
export interface SlotCounter {
  /** Lanes with ready jobs that these workers can run. */
  readonly backlogCount: number;
  freeChanged(by: number): void;
  /** An attempt is over. */
  ended(nowMs: number): void;
  recount(): void;
  /** The worker may have room for prefetched jobs. */
  offerPrefetch(worker: WorkerSession): void;
  notePrefetched(priority: number): void;
}

export interface WorkerSessionOptions {
  /** Of its row, and of its connection. */
  readonly key: WorkerKey;
  readonly namespaceId: number;
  readonly instance: string;
  readonly name: string;
  readonly labels?: Labels | undefined;
  readonly slots: number;
  readonly prefetch: number;
  readonly batches?: Declarations | undefined;
  readonly atMostOnceTasks?: readonly string[] | undefined;
  readonly deadline?: WorkerDeadline | undefined;
  /** Absent: its prefetch is not automatic. */
  readonly prefetched?: PrefetchBuffer<JobDelivery> | undefined;
  readonly leaseMs: number;
  /** It asks for jobs: it has as many free slots as it opens, see {@link WorkerSession.openSlots}. */
  readonly isPolling?: boolean | undefined;
  readonly sink: WorkerSink;
  /** Aborted when the worker may not be connected any more. */
  readonly accessEnded?: AbortSignal | undefined;
  readonly nowMs: number;
}

export class WorkerSession {
  readonly id: number;
  readonly key: WorkerKey;
  readonly namespaceId: number;
  readonly instance: string;
  readonly name: string;
  readonly labels: Labels;
  readonly batches: Declarations;
  readonly atMostOnceTasks: readonly string[];
  readonly deadline: WorkerDeadline | undefined;
  readonly heldBatches = new Map<string, SharedSlots>();
  readonly slots: number;
  readonly leaseMs: number;
  readonly sink: WorkerSink;
  readonly accessEnded: AbortSignal | undefined;
  held = new Map<string, LeasedAttempt>();
  /** Those of them whose jobs may crash it. */
  readonly suspects = new Set<LeasedAttempt>();
  /** Attempts that are over but may still stand as running in the table. */
  readonly ending = new EndingAttempts();
  readonly prefetched: PrefetchBuffer<JobDelivery> | undefined;
  /** Has the prefetcher look at it. */
  wakePrefetcher: (() => void) | undefined;
  group: SlotCounter | undefined;
  figures: WorkerMetrics | undefined;
  /** Its messages of outcomes since the last commit of any. */
  lingeringCount = 0;
  isDraining = false;
  /** By an operator: it gets no new jobs. */
  isPaused = false;
  /** It was welcomed before its manifest was applied, and gets no jobs until then. */
  awaitsManifest = false;
  /** Reconciled with the table and allowed to get jobs. */
  isReady = false;
  isClosed = false;
  readonly isPolling: boolean;
  #isReserved = false;
  /** Jobs that it holds at most. */
  #capacity: number;
  /** Found silent and being booked out: whatever it says now prolongs nothing. */
  isLost = false;
  readonly reading = new StreamReading();
  #heardAtMs: number;
  /** When it was given something while it held nothing: it answers that within its lease. */
  #owesAnswerSinceMs = Number.NEGATIVE_INFINITY;
  /** Grows with each reconciliation: what was leased before it is delivered by the next one. */
  reconcileCount = 0;
  /** Slots that its jobs take. */
  #heldSlots = 0;
  /** Slots promised to statements under way. */
  #reservedSlots = 0;
  /** Those of both that belong to jobs which take several. */
  #largeSlots = 0;
  /** Slots of jobs whose handlers can have started. */
  #startedSlots = 0;
  /** Held behind the slots, in the order the worker will start them. */
  readonly #waiting = new StartQueue<LeasedAttempt>(
    (held) =>
      (held.shared ? held.shared.items.size > 0 : this.held.get(held.jobId) === held) &&
      held.startedAtMs === undefined,
  );

  constructor(options: WorkerSessionOptions) {
    this.id = options.key.id;
    this.key = options.key;
    this.namespaceId = options.namespaceId;
    this.instance = options.instance;
    this.name = options.name;
    this.labels = options.labels ?? {};
    this.slots = options.slots;
    this.batches = options.batches ?? NO_DECLARATIONS;
    this.atMostOnceTasks = options.atMostOnceTasks ?? [];
    this.leaseMs = options.leaseMs;
    this.sink = options.sink;
    this.deadline = options.deadline;
    this.prefetched = options.prefetched;
    this.accessEnded = options.accessEnded;
    this.#heardAtMs = options.nowMs;
    this.isPolling = options.isPolling ?? false;
    this.#capacity = this.isPolling ? 0 : options.slots + options.prefetch;
  }

  /** Jobs that it holds at most. */
  get capacity(): number {
    return this.#capacity;
  }

  /** Of a worker that polls: takes so many jobs more, or, with a negative number, less. What is on its way still comes. */
  openSlots(by: number): void {
    this.#capacity += by;
    this.group?.recount();
  }

  /** Takes note of a sign of life. */
  heard(nowMs: number): void {
    this.#heardAtMs = nowMs;
  }

  /** How long it owes a sign of life: since the last one, or since it was given something after it. */
  silentMs(nowMs: number): number {
    return nowMs - Math.max(this.#heardAtMs, this.#owesAnswerSinceMs);
  }

  /** Whether it was silent for longer than it may: its lease, or, while nothing depends on it, more. */
  isSilent(nowMs: number): boolean {
    if (this.mayHaveUnread(nowMs)) return false;
    const isOwing = this.held.size > 0 || this.#owesAnswerSinceMs > this.#heardAtMs;
    return this.silentMs(nowMs) > (isOwing ? this.leaseMs : idleSilenceMsMax(this.leaseMs));
  }

  /** Whether the worker may have sent messages that this server has not read yet. Then its silence proves nothing. */
  mayHaveUnread(nowMs: number): boolean {
    return this.reading.isBehind(nowMs) && !this.sink.isOver;
  }

  /** Slots that are free for new jobs. */
  get freeCount(): number {
    if (!this.takesJobs) return 0;
    return Math.max(0, this.#capacity - this.loadCount);
  }

  /** Whether a job that takes so many slots finds them now. */
  hasFree(slots: number): boolean {
    return this.freeCount >= this.#taken(slots);
  }

  /** Who polls counts jobs, whatever they take. */
  #taken(slots: number): number {
    return this.isPolling ? 1 : slots;
  }

  /** Whether it gets only suspects, see assignment/dispatch/poison-job-leaser.ts. */
  get isReserved(): boolean {
    return this.#isReserved;
  }

  setReserved(isReserved: boolean): void {
    if (this.#isReserved === isReserved) return;
    this.#isReserved = isReserved;
    this.group?.recount();
  }

  /** Whether no further job is sent to it, even by a statement under way. */
  get hasLastJob(): boolean {
    return this.isDraining && (this.prefetched !== undefined || this.#reservedSlots === 0);
  }

  /** Whether it gets ordinary jobs. */
  get takesJobs(): boolean {
    return this.isAvailable && !this.#isReserved;
  }

  /** Whether it gets any jobs. */
  get isAvailable(): boolean {
    return (
      this.isReady &&
      !this.isDraining &&
      !this.isPaused &&
      !this.awaitsManifest &&
      this.deadline?.isKnown !== false &&
      !this.isLost &&
      !this.isClosed &&
      !this.sink.isFull &&
      (this.prefetched?.returningCount ?? 0) === 0
    );
  }

  /** Slots that are not free. */
  get loadCount(): number {
    return this.#heldSlots + this.#reservedSlots + (this.prefetched?.count ?? 0);
  }

  /** Slots of jobs that take one each. */
  get smallLoadCount(): number {
    return this.loadCount - this.#largeSlots;
  }

  /** Promises the slots of one job to a statement under way. */
  reserve(slots = 1): void {
    const taken = this.#taken(slots);
    this.#reservedSlots += taken;
    if (taken > 1) this.#largeSlots += taken;
    this.#freeChanged(-taken);
  }

  /** Takes such a promise back. */
  release(slots = 1): void {
    const taken = this.#taken(slots);
    this.#reservedSlots -= taken;
    if (taken > 1) this.#largeSlots -= taken;
    this.#freeChanged(taken);
  }

  /** How many more jobs of a lane can be leased ahead of its free slots. */
  prefetchRoom(lane: Lane): number {
    const { prefetched } = this;
    if (prefetched === undefined || !this.takesJobs) return 0;
    return this.#capacity + prefetched.lentTo(lane) + prefetched.window - this.loadCount;
  }

  /** Promises that room to one job of a statement under way, or takes the promise back. */
  reserveAhead(by: 1 | -1): void {
    if (this.prefetched !== undefined) this.prefetched.reservedCount += by;
    this.#freeChanged(-by);
    if (by < 0) this.wakePrefetcher?.();
  }

  /** Keeps a leased job until a slot is free. */
  prefetch(job: JobDelivery): void {
    this.prefetched?.add(job);
    this.#freeChanged(-1);
    this.group?.notePrefetched(job.priority);
    this.wakePrefetcher?.();
  }

  /** Removes the prefetched jobs that find a slot now. */
  takeStartable(nowMs: number): readonly JobDelivery[] {
    const { prefetched } = this;
    if (prefetched === undefined) return [];
    const free = this.#capacity - this.#heldSlots - this.#reservedSlots;
    const end = prefetched.entries.findIndex(
      ({ job: { lane } }, index) => lane.isHeld || index >= free + prefetched.lentTo(lane),
    );
    const taken = prefetched.take(end < 0 ? Infinity : end);
    this.#freeChanged(taken.length);
    return taken.map(({ job, sinceMs }) =>
      job.deadlineInMs === undefined
        ? job
        : { ...job, deadlineInMs: job.deadlineInMs - (nowMs - sinceMs) },
    );
  }

  /** Has its prefetched jobs return to their queues. */
  recall(): void {
    if (this.prefetched === undefined || this.prefetched.count === 0) return;
    this.prefetched.recall();
    this.wakePrefetcher?.();
  }

  /** Books a job as held. The caller has delivered it, or the worker said that it has it. */
  hold(job: Assignment, nowMs: number): LeasedAttempt {
    const startedAtMs = nowMs - job.runningMs;
    const held: LeasedAttempt = {
      jobId: job.id,
      attempt: job.attempt,
      lane: job.lane,
      maxAttempts: job.maxAttempts,
      failureCount: job.failureCount,
      lostCount: job.lostCount,
      crashCount: job.crashCount,
      options: job.options,
      batch: job.batch,
      owner: job.owner,
      permits: job.permits,
      deadlineAtMs: job.deadlineInMs === undefined ? undefined : nowMs + job.deadlineInMs,
      startedAtMs: undefined,
      heardAtMs: nowMs,
      isCancelRequested: job.isCancelRequested,
      stop: undefined,
      logLineCount: 0,
      isAfterDrain: this.isDraining,
      shared: job.batch && this.#sharedSlots(job.batch.id),
    };
    // Given one job after the other, a worker that never answers must not seem to have just begun.
    if (this.held.size === 0 && this.#heardAtMs >= this.#owesAnswerSinceMs) {
      this.#owesAnswerSinceMs = nowMs;
    }
    this.held.set(job.id, held);
    if (held.crashCount >= POISON_CRASHES && !this.isPolling) this.suspects.add(held);
    if (held.shared !== undefined) {
      const [first = held] = held.shared.items.add(held);
      held.startedAtMs = first.startedAtMs;
      if (first !== held) return held;
    }
    const slots = this.#taken(held.lane.slots);
    this.#heldSlots += slots;
    if (slots > 1) this.#largeSlots += slots;
    this.#freeChanged(-slots);
    if (this.#waiting.first() === undefined && this.#canStart(held)) this.#start(held, startedAtMs);
    else this.#waiting.push(held);
    return held;
  }

  #sharedSlots(batchId: string): SharedSlots {
    const shared = this.heldBatches.get(batchId) ?? { batchId, items: new Set() };
    this.heldBatches.set(batchId, shared);
    return shared;
  }

  /** The attempt of this fence, if the worker holds it. */
  find(jobId: string, attempt: number): LeasedAttempt | undefined {
    const held = this.held.get(jobId);
    return held?.attempt === attempt ? held : undefined;
  }

  /** All attempts that it holds, that are prefetched, or whose outcomes are being written. */
  fences(): ReadonlySet<string> {
    const fences = new Set(this.ending.fences());
    for (const { jobId, attempt } of this.held.values()) fences.add(fenceOf(jobId, attempt));
    for (const { job } of this.prefetched?.entries ?? []) fences.add(fenceOf(job.id, job.attempt));
    return fences;
  }

  /** Frees the slots of an attempt that is over. @returns attempts that can have started in its place */
  letGo(held: LeasedAttempt, nowMs: number): readonly LeasedAttempt[] {
    if (!this.held.delete(held.jobId)) return NO_ATTEMPTS;
    // V8 rehashes an old map into the old generation, where each discarded table keeps its entries alive until a full collection.
    if (this.held.size === 0) this.held = new Map();
    if (held.crashCount > 0) this.suspects.delete(held);
    if (held.shared !== undefined) {
      held.shared.items.delete(held);
      if (held.shared.items.size > 0) return NO_ATTEMPTS;
      this.heldBatches.delete(held.shared.batchId);
    }
    const slots = this.#taken(held.lane.slots);
    this.#heldSlots -= slots;
    if (slots > 1) this.#largeSlots -= slots;
    // Who polls says when it takes the next one.
    if (this.isPolling) this.#capacity -= 1;
    else this.#freeChanged(slots);
    this.group?.ended(nowMs);
    this.prefetched?.ended(nowMs - (held.startedAtMs ?? nowMs), nowMs);
    this.wakePrefetcher?.();
    if (held.startedAtMs !== undefined) this.#startedSlots -= slots;
    return this.#startWaiting(nowMs);
  }

  /** In the order in which they came, as the worker does: a small job does not overtake a large one. */
  #startWaiting(nowMs: number): readonly LeasedAttempt[] {
    let next = this.#waiting.first();
    if (next === undefined || !this.#canStart(next)) return NO_ATTEMPTS;
    const started: LeasedAttempt[] = [];
    while (next !== undefined && this.#canStart(next)) {
      this.#waiting.shift();
      this.#start(next, nowMs);
      if (next.shared === undefined) started.push(next);
      else
        for (const item of next.shared.items) {
          item.startedAtMs = item.heardAtMs = nowMs;
          started.push(item);
        }
      next = this.#waiting.first();
    }
    return started;
  }

  /** One that takes more slots than there are starts when nothing else runs: the worker had more when it was given the job. */
  #canStart({ lane }: LeasedAttempt): boolean {
    if (this.#startedSlots === 0) return true;
    return this.#startedSlots + this.#taken(lane.slots) <= this.slots;
  }

  #freeChanged(by: number): void {
    if (!this.takesJobs) return;
    // Below zero with prefetched jobs.
    const free = this.#capacity - this.loadCount;
    this.group?.freeChanged(Math.max(0, free) - Math.max(0, free - by));
  }

  #start(held: LeasedAttempt, startedAtMs: number): void {
    this.#startedSlots += this.#taken(held.lane.slots);
    held.startedAtMs = startedAtMs;
    // A handler has its whole heartbeat timeout from when this server began to listen.
    held.heardAtMs = Math.max(held.heardAtMs, startedAtMs);
  }
}

const NO_ATTEMPTS: readonly LeasedAttempt[] = [];

/** A leased row as a delivery. */
export function toDelivery(row: LeasedJob, lane: Lane): JobDelivery {
  return {
    id: row.id,
    attempt: row.attempt,
    lane,
    input: row.input,
    inputContentType: row.input_content_type ?? undefined,
    priority: row.priority,
    maxAttempts: row.max_attempts,
    failureCount: row.failure_count,
    lostCount: row.lost_count,
    crashCount: row.crash_count,
    createdAt: new Date(row.created_ms),
    tags: row.tags ?? [],
    options: row.options ?? undefined,
    batch: row.batch ?? undefined,
    deadlineInMs: row.deadline_in_ms ?? undefined,
    owner: ownerOf(row.owner),
    permits: row.permits ?? undefined,
    isCancelRequested: false,
    runningMs: 0,
  };
}

/** A running row as what its worker holds. */
export function toAssignment(row: RunningJob, lane: Lane): Assignment {
  return {
    ...toDelivery({ ...row, input: "" }, lane),
    isCancelRequested: row.is_cancel_requested,
  };
}
