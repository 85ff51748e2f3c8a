/**
 * The prefetch buffer of one worker: jobs that are leased to it ahead of its free slots, and wait in this server. The buffer also decides
 * how many jobs it should have (its window). See assignment/dispatch/prefetcher.ts.
 *
 * Only a worker with automatic prefetch has a buffer. The jobs of an explicit `prefetch` are sent at once, and wait in the worker.
 */
import { BATCH_BYTES_MAX } from "../../../base/limits.ts";
import type { Lane } from "../../queues/dispatch/lane.ts";

/** A job returns to its queue after this time, so that another worker starts it within 100 ms. */
export const PREFETCH_WAIT_MS_MAX = 60;
/** The buffer holds what the worker finishes in this time: enough to bridge a few commits. */
const HORIZON_MS = 35;
/** Time constant of the moving count of short attempts. */
const DECAY_MS = 100;
/** Below 160 short attempts a second, the commit of a lease is no bottleneck. */
const ENDED_MIN = 16;
const JOBS_MAX = 1_000;
/** No prefetch for this time after a return, which bounds what returns cost. */
const REST_MS = 100;

/**
 * Whether the jobs of a lane may be prefetched. A prefetched job already has its permits and its ticket. Permits are scarce if the last
 * lease found jobs parked for the lane's limit keys, and few others that could start (`whole` is the lane behind a view). Such permits
 * would lie unused in the buffer while another worker idles, although no concurrency limit would be exceeded. Jobs that a rate limit has
 * spaced out would start together, and those under a circuit breaker would start after it has tripped. Jobs that take several slots are
 * left out too, because the buffer counts one slot for each job.
 */
export function canPrefetch(lane: Lane): boolean {
  if (lane.slots !== 1 || !lane.isLimited) return lane.slots === 1;
  const { hasRate, hasBreaker } = lane.limits();
  return !(lane.whole.arePermitsScarce || hasRate || hasBreaker);
}

interface Job {
  readonly priority: number;
  readonly input: string;
}

export interface Prefetched<Of> {
  readonly job: Of;
  readonly sinceMs: number;
}

export class PrefetchBuffer<Of extends Job> {
  /** Room that is reserved for the jobs of leases in progress. */
  reservedCount = 0;
  /**
   * Transactions in progress that return jobs to their queues. Meanwhile the worker gets no jobs, which would overtake the returning ones.
   */
  returningCount = 0;
  /** Grows with each recall. A lease that was in progress compares it on delivery, so that its jobs are recalled too. */
  recallCount = 0;
  /** Whether the buffered jobs must return to their queues. None of them may be sent. */
  isRecalled = false;
  readonly #now: () => number;
  /** By priority, then by arrival. */
  readonly #entries: Prefetched<Of>[] = [];
  #bytes = 0;
  #lentSlots = 0;
  /** Lent slots expire unless the worker reports them again: a worker that stops reporting is idle or runs slow steps. */
  #lentUntilMs = 0;
  /** The count of short attempts as of `#endedAtMs`. It decays with DECAY_MS. */
  #ended = 0;
  #endedAtMs = 0;

  constructor(now: () => number) {
    this.#now = now;
  }

  get entries(): readonly Prefetched<Of>[] {
    return this.#entries;
  }

  /** The buffered jobs, and the room that is reserved for leases in progress. */
  get count(): number {
    return this.#entries.length + this.reservedCount;
  }

  /** Slots that functions have freed while they wait for a checkpoint. Only other functions get them. */
  lentTo(lane: Lane): number {
    return lane.isFunction && this.#now() < this.#lentUntilMs ? this.#lentSlots : 0;
  }

  lend(slots: number): void {
    this.#lentSlots = Math.max(0, Math.min(JOBS_MAX, slots));
    this.#lentUntilMs = this.#now() + PREFETCH_WAIT_MS_MAX;
  }

  /** How many jobs the buffer should have: the worker's rate of short attempts times HORIZON_MS (Little's law). */
  get window(): number {
    const ended = this.#endedBy(this.#now());
    // ENDED_MIN is only an optimisation: a worker that ends few attempts gains nothing from prefetch, and its jobs would wait in the buffer
    // for up to PREFETCH_WAIT_MS_MAX while other workers could run them. The bound on bytes keeps up to JOBS_MAX large inputs for each
    // worker from filling the server's memory.
    if (ended < ENDED_MIN || this.#bytes >= BATCH_BYTES_MAX) return 0;
    return Math.min(JOBS_MAX, Math.floor((ended * HORIZON_MS) / DECAY_MS));
  }

  /**
   * Counts an attempt that has freed its slot. Long attempts are ignored: they tend to end in waves, and do not predict the next moment.
   * Attempts that end in the rest after a recall are ignored too.
   */
  ended(tookMs: number, nowMs: number): void {
    if (tookMs >= PREFETCH_WAIT_MS_MAX || nowMs < this.#endedAtMs) return;
    this.#ended = this.#endedBy(nowMs) + 1;
    this.#endedAtMs = nowMs;
  }

  add(job: Of): void {
    const index = this.#entries.findLastIndex((entry) => entry.job.priority >= job.priority);
    this.#entries.splice(index + 1, 0, { job, sinceMs: this.#now() });
    this.#bytes += job.input.length;
  }

  /** Removes the first jobs. */
  take(count: number): readonly Prefetched<Of>[] {
    const taken = this.#entries.splice(0, count);
    for (const { job } of taken) this.#bytes -= job.input.length;
    return taken;
  }

  /** Marks the jobs for return. The window is 0 for at least REST_MS, so that the buffer does not refill at once. */
  recall(): void {
    this.recallCount += 1;
    this.isRecalled = this.#entries.length > 0;
    this.#ended = 0;
    this.#endedAtMs = this.#now() + REST_MS;
  }

  #endedBy(nowMs: number): number {
    return this.#ended * Math.exp((this.#endedAtMs - nowMs) / DECAY_MS);
  }
}
