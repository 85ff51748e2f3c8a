/**
 * A session: one connection of a worker, as this server sees it. It counts the worker's slots, and tracks the attempts that are leased to
 * it. Jobs reach the worker through its sink, and the worker's messages arrive through its `WorkerConnection`.
 *
 * A worker with an explicit `prefetch` gets more jobs than it has slots. The session mirrors the order in which the worker starts them, so
 * that a job's timeout does not run while it waits for a slot.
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

/** A job that is leased to a worker, without its input. */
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
  /** The permits that it takes from limits. */
  readonly permits?: Permits | undefined;
  readonly isCancelRequested: boolean;
  /** How long its handler has run. More than 0 if the worker has reconnected while the handler ran. */
  readonly runningMs: number;
}

/** A job on its way down to a worker. */
export interface JobDelivery extends Assignment {
  readonly input: string;
  /** The attempt's timeout. Set only for a worker with a deadline. */
  readonly timeoutMs?: number | undefined;
  /** Values in the input that must not be logged. */
  readonly secrets?: readonly GivenSecret[] | undefined;
  /** Both are those of its {@link LeasedAttempt}. They are set in place when the job is sent, because a copy costs 2 µs a job. */
  serial?: number | undefined;
  deadlineAtMs?: number | undefined;
}

export interface StoppedAttempt extends AttemptRef {
  readonly holdsPermits?: true;
}

/** The messages that the server sends to a worker. */
export interface WorkerSink {
  /** Whether the worker is behind in reading its stream, so that further messages would pile up in this server. */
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

/** An attempt that is leased to a worker and was delivered. Instants are of this process's monotonic clock. */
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
  /** Numbers the attempts that this session has sent, from 1. 0 if the worker has brought the attempt from an earlier connection. */
  serial: number;
  /** When the job's total deadline passes. */
  readonly deadlineAtMs: number | undefined;
  /** When its handler can have started: at delivery, or when a slot became free. */
  startedAtMs: number | undefined;
  /** When its handler was last heard of. */
  heardAtMs: number;
  /** Whether the worker is downloading or uploading stored values for it, and when that last changed. Absent: it never has. */
  transfer?: { readonly isUnderWay: boolean; readonly sinceMs: number };
  isCancelRequested: boolean;
  /** Set once the worker was told to stop it. At `endsAtMs` the server ends the attempt itself. */
  stop: { readonly reason: StopReason; readonly endsAtMs: number } | undefined;
  /** Its handler has outlived the grace period, and keeps its permits. */
  isOverdue?: boolean;
  logLineCount: number;
  /**
   * It was sent after the worker had announced its drain. If the worker then closes its stream in order, it has not started this attempt.
   * Never set for an attempt that the worker has brought along, because a seal can begin a drain while the worker is still joining.
   */
  isAfterDrain: boolean;
  /** Set for an item of a batch: the slots that all items share. */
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
  /** The id of the worker's row, and the number of this connection. */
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
  /** The worker asks for each job, and has only the free slots that it opens. See {@link WorkerSession.openSlots}. */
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
  readonly leasedBatches = new Map<string, SharedSlots>();
  readonly slots: number;
  readonly leaseMs: number;
  readonly sink: WorkerSink;
  readonly accessEnded: AbortSignal | undefined;
  /** The attempts that were delivered to the worker and have not ended, by job id. */
  held = new Map<string, LeasedAttempt>();
  /** The attempts in `held` that are of poison jobs, which may crash the worker. */
  readonly poisonJobs = new Set<LeasedAttempt>();
  /** Attempts that have ended, but that the table may still show as running. */
  readonly ending = new EndingAttempts();
  readonly prefetched: PrefetchBuffer<JobDelivery> | undefined;
  /** Makes the prefetcher check this session's buffer. */
  wakePrefetcher: (() => void) | undefined;
  group: SlotCounter | undefined;
  metrics: WorkerMetrics | undefined;
  /** Counts its messages of outcomes since the last commit of one. See `Outcomes.#lingerMs`. */
  lingeringCount = 0;
  /** The serial of the attempt that was sent last. */
  sentCount = 0;
  isDraining = false;
  /** An operator has paused the worker, so it gets no new jobs. */
  isPaused = false;
  /** It was welcomed before its manifest was applied, and gets no jobs until then. */
  awaitsManifest = false;
  /** Reconciled with the table and allowed to get jobs. */
  isReady = false;
  isClosed = false;
  readonly isPolling: boolean;
  #isReserved = false;
  /** The most slots that its jobs may take, including those of an explicit `prefetch`. */
  #capacity: number;
  /** The worker was silent for too long, and is being detached. Messages that still arrive do not extend its lease. */
  isLost = false;
  /** The worker has missed a heartbeat, so new jobs would probably wait in it. */
  #isQuiet = false;
  readonly reading = new StreamReading();
  #heardAtMs: number;
  /** When the worker got a job while it had none. An idle worker sends few heartbeats, so its silence counts from this instant. */
  #owesAnswerSinceMs = Number.NEGATIVE_INFINITY;
  /**
   * Grows with each reconciliation. A job whose slot was reserved under an older count is delivered by a reconciliation, not by its lease.
   */
  reconcileCount = 0;
  /** Slots that its jobs take. */
  #leasedSlots = 0;
  /** Slots that are reserved for leases in progress. */
  #reservedSlots = 0;
  /** How many of the taken and reserved slots belong to multi-slot jobs. */
  #largeSlots = 0;
  /** Slots of jobs whose handlers can have started. */
  #startedSlots = 0;
  /** The attempts that wait for a slot inside the worker, in the order in which it will start them. A batch has one entry. */
  readonly #waiting = new StartQueue<LeasedAttempt>(
    (leased) =>
      (leased.shared ? leased.shared.items.size > 0 : this.held.get(leased.jobId) === leased) &&
      leased.startedAtMs === undefined,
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

  /** The most slots that its jobs may take, including those of an explicit `prefetch`. */
  get capacity(): number {
    return this.#capacity;
  }

  /** Changes how many jobs a polling worker asks for. Lowering the number does not stop jobs that are already on their way. */
  openSlots(by: number): void {
    this.#capacity += by;
    this.group?.recount();
  }

  /** Takes note of a sign of life. */
  heard(nowMs: number): void {
    this.#heardAtMs = nowMs;
    if (!this.#isQuiet) return;
    this.#isQuiet = false;
    this.wakePrefetcher?.();
    this.group?.recount();
  }

  /** Gives the worker no further jobs until its next sign of life, if it owes an answer and has been silent for half of its lease. */
  checkQuiet(nowMs: number): void {
    if (this.#isQuiet || this.isPolling || !this.#isOwing || this.mayHaveUnread(nowMs)) return;
    if (this.silentMs(nowMs) <= this.leaseMs / 2) return;
    this.#isQuiet = true;
    this.group?.recount();
  }

  /** The time since the worker's last sign of life, or since it got a job while it was idle, whichever is later. */
  silentMs(nowMs: number): number {
    return nowMs - Math.max(this.#heardAtMs, this.#owesAnswerSinceMs);
  }

  /** Whether the worker was silent for too long. The bound is its lease, and is longer for an idle worker, which sends fewer heartbeats. */
  isSilent(nowMs: number): boolean {
    if (this.mayHaveUnread(nowMs)) return false;
    return this.silentMs(nowMs) > (this.#isOwing ? this.leaseMs : idleSilenceMsMax(this.leaseMs));
  }

  /**
   * A worker that got a job and has not answered since still owes an answer if the server has ended that job meanwhile. Otherwise a dead
   * worker whose jobs time out would count as idle, and would be given further jobs for longer.
   */
  get #isOwing(): boolean {
    return this.held.size > 0 || this.#owesAnswerSinceMs > this.#heardAtMs;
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

  /** Whether a job that takes this many slots can go to the worker. */
  hasFree(slots: number): boolean {
    return this.freeCount >= this.#taken(slots);
  }

  /** The slots that a job takes here. A polling worker asks for a number of jobs, so each counts as one. */
  #taken(slots: number): number {
    return this.isPolling ? 1 : slots;
  }

  /** Whether the worker is reserved for poison jobs, and gets no others. See assignment/dispatch/poison-job-leaser.ts. */
  get isReserved(): boolean {
    return this.#isReserved;
  }

  setReserved(isReserved: boolean): void {
    if (this.#isReserved === isReserved) return;
    this.#isReserved = isReserved;
    this.group?.recount();
  }

  /**
   * Whether the worker drains, and no further job can reach it. The jobs of a lease in progress could, unless there is a prefetch buffer to
   * catch them.
   */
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
      !this.#isQuiet &&
      !this.isLost &&
      !this.isClosed &&
      !this.sink.isFull &&
      (this.prefetched?.returningCount ?? 0) === 0
    );
  }

  /** Slots that are not free. */
  get loadCount(): number {
    return this.#leasedSlots + this.#reservedSlots + (this.prefetched?.count ?? 0);
  }

  /** Slots of jobs that take one each. */
  get smallLoadCount(): number {
    return this.loadCount - this.#largeSlots;
  }

  /** Reserves the slots of one job for a lease in progress. */
  reserve(slots = 1): void {
    const taken = this.#taken(slots);
    this.#reservedSlots += taken;
    if (taken > 1) this.#largeSlots += taken;
    this.#freeChanged(-taken);
  }

  /** Cancels a reservation of {@link reserve}. */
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

  /** Reserves room in the prefetch buffer for one job of a lease in progress (1), or cancels that reservation (-1). */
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

  /** Removes the prefetched jobs that have a free slot, in their order. It stops at a job whose lane was paused after the lease. */
  takeStartable(nowMs: number): readonly JobDelivery[] {
    const { prefetched } = this;
    if (prefetched === undefined) return [];
    const free = this.#capacity - this.#leasedSlots - this.#reservedSlots;
    // A job that was sent can no longer be recalled. Without a free or lent slot, it would wait behind a slow handler while other workers
    // idle. The announcement of a pause recalls the whole buffer anyway, so `isHeld` (paused) matters only if this server has learned of
    // the pause from a poll, or if a reconciliation has buffered the job since.
    const end = prefetched.entries.findIndex(
      ({ job: { lane } }, index) => lane.isHeld || index >= free + prefetched.lentTo(lane),
    );
    const taken = prefetched.take(end < 0 ? Infinity : end);
    this.#freeChanged(taken.length);
    // The deadline is relative to the lease, so the time in the buffer is subtracted.
    return taken.map(({ job, sinceMs }) =>
      job.deadlineInMs === undefined
        ? job
        : { ...job, deadlineInMs: job.deadlineInMs - (nowMs - sinceMs) },
    );
  }

  /** Makes the prefetcher return this worker's prefetched jobs to their queues. */
  recall(): void {
    if (this.prefetched === undefined || this.prefetched.count === 0) return;
    this.prefetched.recall();
    this.wakePrefetcher?.();
  }

  /** Tracks an attempt, and takes its slots. The caller delivers the job, or the worker has presented it on connecting. */
  hold(job: Assignment, nowMs: number): LeasedAttempt {
    const startedAtMs = nowMs - job.runningMs;
    const leased: LeasedAttempt = {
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
      serial: 0,
      deadlineAtMs: job.deadlineInMs === undefined ? undefined : nowMs + job.deadlineInMs,
      startedAtMs: undefined,
      heardAtMs: nowMs,
      isCancelRequested: job.isCancelRequested,
      stop: undefined,
      logLineCount: 0,
      isAfterDrain: false,
      shared: job.batch && this.#sharedSlots(job.batch.id),
    };
    // Only the first job after a sign of life starts the wait for an answer. That matters only if the server ends a dead worker's jobs
    // within its lease, as after a short attempt timeout. Each next job would restart the wait, so the worker would never count as silent,
    // and would make job after job time out.
    if (this.held.size === 0 && this.#heardAtMs >= this.#owesAnswerSinceMs) {
      this.#owesAnswerSinceMs = nowMs;
    }
    this.held.set(job.id, leased);
    if (leased.crashCount >= POISON_CRASHES && !this.isPolling) this.poisonJobs.add(leased);
    // The items of a batch share one call of the handler, so only the first item takes slots.
    if (leased.shared !== undefined) {
      const [first = leased] = leased.shared.items.add(leased);
      leased.startedAtMs = first.startedAtMs;
      if (first !== leased) return leased;
    }
    const slots = this.#taken(leased.lane.slots);
    this.#leasedSlots += slots;
    if (slots > 1) this.#largeSlots += slots;
    this.#freeChanged(-slots);
    if (this.#waiting.first() === undefined && this.#canStart(leased))
      this.#start(leased, startedAtMs);
    else this.#waiting.push(leased);
    return leased;
  }

  #sharedSlots(batchId: string): SharedSlots {
    const shared = this.leasedBatches.get(batchId) ?? { batchId, items: new Set() };
    this.leasedBatches.set(batchId, shared);
    return shared;
  }

  /** The attempt with this fence, if it was delivered to the worker and has not ended. */
  find(jobId: string, attempt: number): LeasedAttempt | undefined {
    const leased = this.held.get(jobId);
    return leased?.attempt === attempt ? leased : undefined;
  }

  /** The fences of all attempts that this session knows: delivered, prefetched or ending. A reconciliation sends any others. */
  fences(): ReadonlySet<string> {
    const fences = new Set(this.ending.fences());
    for (const { jobId, attempt } of this.held.values()) fences.add(fenceOf(jobId, attempt));
    for (const { job } of this.prefetched?.entries ?? []) fences.add(fenceOf(job.id, job.attempt));
    return fences;
  }

  /** Frees the slots of an attempt that has ended. @returns the waiting attempts that the worker can start in these slots */
  letGo(leased: LeasedAttempt, nowMs: number): readonly LeasedAttempt[] {
    if (!this.held.delete(leased.jobId)) return NO_ATTEMPTS;
    // V8 rehashes an old map into the old generation, where each discarded table keeps its entries alive until a full collection.
    if (this.held.size === 0) this.held = new Map();
    if (leased.crashCount > 0) this.poisonJobs.delete(leased);
    if (leased.shared !== undefined) {
      leased.shared.items.delete(leased);
      if (leased.shared.items.size > 0) return NO_ATTEMPTS;
      this.leasedBatches.delete(leased.shared.batchId);
    }
    const slots = this.#taken(leased.lane.slots);
    this.#leasedSlots -= slots;
    if (slots > 1) this.#largeSlots -= slots;
    // A polling worker's slot closes with its job. The worker opens another one when it asks for the next job.
    if (this.isPolling) this.#capacity -= 1;
    else this.#freeChanged(slots);
    this.group?.ended(nowMs);
    this.prefetched?.ended(nowMs - (leased.startedAtMs ?? nowMs), nowMs);
    this.wakePrefetcher?.();
    if (leased.startedAtMs !== undefined) this.#startedSlots -= slots;
    return this.#startWaiting(nowMs);
  }

  /** Starts waiting attempts in the order of their delivery, as the worker does: a small job does not overtake a large one. */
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

  /**
   * Whether an attempt has its slots. A worker can reconnect with fewer slots than one of its jobs takes. That job starts when nothing else
   * runs.
   */
  #canStart({ lane }: LeasedAttempt): boolean {
    // Without this case, that job and all behind it would never count as started, so their attempt timeouts would never fire.
    if (this.#startedSlots === 0) return true;
    return this.#startedSlots + this.#taken(lane.slots) <= this.slots;
  }

  #freeChanged(by: number): void {
    // The group counts no slots of a worker that takes no jobs. It recounts when that changes.
    if (!this.takesJobs) return;
    // With prefetched jobs, `free` can be negative. The group counts only the part above zero.
    const free = this.#capacity - this.loadCount;
    this.group?.freeChanged(Math.max(0, free) - Math.max(0, free - by));
  }

  #start(leased: LeasedAttempt, startedAtMs: number): void {
    this.#startedSlots += this.#taken(leased.lane.slots);
    leased.startedAtMs = startedAtMs;
    // A handler has its whole heartbeat timeout from when this server began to listen.
    leased.heardAtMs = Math.max(leased.heardAtMs, startedAtMs);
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

/** Converts the row of a running job to an assignment. */
export function toAssignment(row: RunningJob, lane: Lane): Assignment {
  return {
    ...toDelivery({ ...row, input: "" }, lane),
    isCancelRequested: row.is_cancel_requested,
  };
}
