/** The slots of a worker: which attempts have them, and which get them next. */
import { AsyncResource } from "node:async_hooks";

import type { Attempt } from "./attempt.ts";
import type { Clock } from "./clock.ts";
import type { WorkerSettings } from "./options.ts";
import { SLOT_WAIT_MS_MAX, SlotLending } from "./slot-lending.ts";

export interface SlotsOptions {
  readonly settings: WorkerSettings;
  readonly clock: Clock;
  /** Whether a handler may start now, if it finds its slots. */
  readonly mayStart: (attempt: Attempt) => boolean;
  readonly start: (attempt: Attempt) => void;
  readonly giveBack: (attempt: Attempt) => void;
}

export class Slots {
  readonly #options: SlotsOptions;
  /** The attempts that wait for slots, in the order of their arrival. The server counts them as started in that order. */
  #ready = new Set<Attempt>();
  /** The waiting attempts that have already started: functions that have lent their slots, and wait to get them back. */
  #resuming = new Map<Attempt, (hasSlot: boolean) => void>();
  readonly #lending = new SlotLending();
  /** A handler must not inherit the asynchronous context, such as the span, of the function whose slot it gets. */
  readonly #fillApart = AsyncResource.bind(() => this.fill());
  #takenSlots = 0;
  #readySlots = 0;
  /**
   * Whether the worker has ever offered lent slots. If so, more jobs can arrive than `slots` and `prefetch` allow, and `add` accepts them.
   */
  #hasLent = false;
  #isWatching = false;

  constructor(options: SlotsOptions) {
    this.#options = options;
  }

  get hasReady(): boolean {
    return this.#ready.size > 0;
  }

  /** Whether a function may stay while it waits for a call, without keeping other jobs from starting. */
  get isHalfFree(): boolean {
    const used = this.#takenSlots + this.#readySlots + this.#lending.committingCount;
    return 2 * used <= this.#options.settings.slots;
  }

  /** What to tell the server: how many jobs of functions the worker takes beyond its slots. */
  offer(): number | undefined {
    const lent = this.#lending.lentSlots();
    this.#hasLent ||= lent > 0;
    return this.#hasLent ? lent : undefined;
  }

  /** Lets an attempt wait for its slots. @returns false when the worker has no room for it */
  add(attempt: Attempt): boolean {
    const { settings } = this.#options;
    const wanted = this.#takenSlots + this.#readySlots + slotsOf(attempt);
    if (!this.#hasLent && wanted > settings.slots + settings.prefetch) return false;
    this.#wait(attempt);
    return true;
  }

  /** Frees the slots of an attempt, or ends its wait for them. Does nothing if the attempt neither has slots nor waits. */
  release(attempt: Attempt): void {
    if (attempt.hasSlots) this.#takenSlots -= slotsOf(attempt);
    else if (this.#ready.delete(attempt)) this.#readySlots -= slotsOf(attempt);
    this.#resume(attempt, false);
    attempt.hasSlots = false;
  }

  /** Replaces the collections of waiting attempts with copies. base/table-renewal.ts says why. */
  renewTables(): void {
    this.#resuming = new Map(this.#resuming);
    this.#ready = new Set(this.#ready);
  }

  /** Removes the attempts that have not started. */
  clear(): readonly Attempt[] {
    const ready = [...this.#ready].filter(({ phase }) => phase === "ready");
    for (const attempt of ready) this.release(attempt);
    return ready;
  }

  /** Gives the free slots to the waiting attempts, in order. */
  fill(): void {
    const { settings, mayStart, start } = this.#options;
    // The set is iterated once. A new iterator for each attempt would have to skip all entries that were deleted before.
    for (const next of this.#ready) {
      // If the first attempt does not fit, later ones must not overtake it, because the server assumes that they start in order.
      if (this.#takenSlots + slotsOf(next) > settings.slots && this.#takenSlots > 0)
        return this.#watchWaits();
      // This is checked for each attempt, because the previous handler may have blocked the process until the lease expired.
      if (next.phase === "ready" && !mayStart(next)) return;
      this.#resume(next, true);
      this.release(next);
      next.hasSlots = true;
      this.#takenSlots += slotsOf(next);
      if (next.phase === "ready") start(next);
    }
  }

  /** Whether a function gives up its slot for a checkpoint. Middleware is user code that runs throughout its job. */
  lends(attempt: Attempt): boolean {
    const { lendsSlots, runLayers } = this.#options.settings;
    return (
      lendsSlots !== "never" && runLayers.length === 0 && attempt.hasSlots && slotsOf(attempt) === 1
    );
  }

  /** Frees the slot of a function until a checkpoint is acknowledged. @returns false when it has got none back in time */
  async lendUntil(attempt: Attempt, acknowledged: Promise<unknown>): Promise<boolean> {
    const { clock } = this.#options;
    const nowMs = clock.now();
    this.#lending.begin(nowMs - attempt.readyAt, nowMs);
    this.release(attempt);
    this.#fillApart();
    try {
      await acknowledged;
    } finally {
      this.#lending.end();
    }
    if (attempt.phase !== "running") return false;
    this.#wait(attempt);
    return new Promise((resolve) => {
      this.#resuming.set(attempt, resolve);
      this.#fillApart();
    });
  }

  #wait(attempt: Attempt): void {
    const { settings, clock } = this.#options;
    if (settings.isPrefetchAutomatic) attempt.readyAt = clock.now();
    this.#ready.add(attempt);
    this.#readySlots += slotsOf(attempt);
  }

  #resume(attempt: Attempt, hasSlot: boolean): void {
    if (this.#resuming.size === 0) return;
    this.#resuming.get(attempt)?.(hasSlot);
    this.#resuming.delete(attempt);
  }

  #watchWaits(): void {
    if (this.#isWatching || !(this.#hasLent || this.#resuming.size > 0)) return;
    const { clock, giveBack } = this.#options;
    for (const attempt of this.#ready) {
      const leftMs = attempt.readyAt + SLOT_WAIT_MS_MAX - clock.now();
      if (leftMs > 0) {
        this.#isWatching = true;
        clock.after(leftMs, () => {
          this.#isWatching = false;
          this.fill();
        });
        return;
      }
      this.#lending.stop();
      this.release(attempt);
      if (attempt.phase === "ready") giveBack(attempt);
    }
  }
}

function slotsOf({ job }: Attempt): number {
  return Math.max(1, job.slots);
}
