/** The jobs that are leased for a worker ahead of its free slots, and how many there should be. See prefetcher.ts. */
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
 * A prefetched job has its permits and its turn. Scarce permits would lie unused while another worker idles, and jobs that a rate has
 * spaced would start together. Large jobs keep slots for themselves.
 */
export function canPrefetch(lane: Lane): boolean {
  return lane.slots === 1 && !(lane.isLimited && (lane.whole.arePermitsScarce || lane.hasRate()));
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
  /** Jobs of statements under way. */
  reservedCount = 0;
  /** Statements under way that return jobs. Meanwhile the worker gets none: they would overtake those. */
  returningCount = 0;
  /** Grows with each recall, which also applies to statements under way. */
  recallCount = 0;
  /** None of its jobs may be sent. */
  isRecalled = false;
  readonly #now: () => number;
  /** By priority, then by arrival. */
  readonly #entries: Prefetched<Of>[] = [];
  #bytes = 0;
  #lentSlots = 0;
  /** A worker that falls silent is idle or runs slow steps. */
  #lentUntilMs = 0;
  #ended = 0;
  #endedAtMs = 0;

  constructor(now: () => number) {
    this.#now = now;
  }

  get entries(): readonly Prefetched<Of>[] {
    return this.#entries;
  }

  /** With those of statements under way. */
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

  /** How many jobs it should have now, by Little's law. */
  get window(): number {
    const ended = this.#endedBy(this.#now());
    if (ended < ENDED_MIN || this.#bytes >= BATCH_BYTES_MAX) return 0;
    return Math.min(JOBS_MAX, Math.floor((ended * HORIZON_MS) / DECAY_MS));
  }

  /** Counts an attempt that has freed its slot. Long ones tend to end in waves, and say nothing about the next moment. */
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
