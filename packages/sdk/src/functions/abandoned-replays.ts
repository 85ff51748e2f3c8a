/**
 * A replay that a worker drops never continues, so it would hold the permits of a module-level limiter for ever. Rejecting its steps frees
 * the permits, but also runs its `catch` and `finally` blocks. So its steps are rejected only once another replay is stuck. If that
 * unblocks the stuck replay, the function is known to share something, and its later replays are released as soon as they are dropped.
 */
import { setImmediate as nextTurn } from "node:timers/promises";
import { getHeapStatistics } from "node:v8";

import { BatonError } from "../base/errors.ts";
import { RETAINED_BYTES_MAX } from "../base/memory/heap.ts";
import { messageOf } from "../worker/job-error.ts";
import type { PromisedStep } from "./promised-step.ts";
import { causesOf } from "./step-failed.ts";

export const SHARED_ADVICE =
  "The function shares a limiter, lock or promise with other runs. Create it inside the function, or use the option limit of steps and calls.";

/** Only the latest abandoned replays are remembered, because the replay that has taken the last permit is among them. */
const REPLAYS_MAX = 1_000;
const BYTES_MAX = Math.min(16 * 1024 * 1024, RETAINED_BYTES_MAX / 8);
/** Code that catches every rejection in a loop would spin for ever. Beyond these limits, its steps no longer reject. */
const REJECTIONS_MAX = 50_000;
const REJECTIONS_PER_NAME_MAX = 100;

const ABANDONED = new BatonError("invalid_argument", SHARED_ADVICE);
/** The abandoned replays with their estimated bytes, the oldest first. */
const abandoned = new Map<PendingSteps, number>();
const sharing = new WeakSet<object>();
let abandonedBytes = 0;
let unwindingCount = 0;

/** Whether an error was caused by releasing an abandoned replay. It can reach another replay through a shared promise. */
export function isOfAbandonedReplay(error: unknown): boolean {
  return causesOf(error).includes(ABANDONED);
}

/** The steps of one replay whose promises have not settled. */
export class PendingSteps {
  readonly steps = new Set<PromisedStep>();
  /** The replay was released, so each step that it creates is rejected. */
  isReleased = false;
  /** The replay's code is still reacting to those rejections. */
  isUnwinding = false;
  readonly #code: object;
  readonly #onRelease: () => void;
  readonly #counts = new Map<string, number>();
  #count = 0;

  /** @param code identifies the function */
  constructor(code: object, onRelease: () => void) {
    [this.#code, this.#onRelease] = [code, onRelease];
  }

  get isSharing(): boolean {
    return sharing.has(this.#code);
  }

  add(step: PromisedStep): void {
    this.steps.add(step);
    if (this.isReleased) void this.#release();
  }

  /** @param bytes about what the replay takes in memory */
  abandon(bytes: number): void {
    if (this.isSharing) return void this.#release();
    if (this.steps.size === 0 || bytes > BYTES_MAX) return;
    abandoned.set(this, bytes);
    abandonedBytes += bytes;
    const countMax = isHeapTight() ? 1 : REPLAYS_MAX;
    for (const oldest of abandoned.keys()) {
      if (abandoned.size <= countMax && abandonedBytes <= BYTES_MAX) break;
      oldest.#forget();
    }
  }

  /**
   * Releases the abandoned replays of this function.
   * @param isAll also those of other functions
   * @returns whether that has unblocked this replay
   */
  async unblock(isAll: boolean, hasMoved: () => boolean): Promise<boolean> {
    const suspects = [...abandoned.keys()].filter((one) => isAll || one.#code === this.#code);
    for (const one of suspects) void one.#release();
    while (suspects.some(({ isUnwinding }) => isUnwinding) && !hasMoved()) await nextTurn();
    if (hasMoved()) sharing.add(this.#code);
    return hasMoved();
  }

  #forget(): void {
    abandonedBytes -= abandoned.get(this) ?? 0;
    abandoned.delete(this);
  }

  async #release(): Promise<void> {
    if (this.isUnwinding) return;
    this.#forget();
    this.#onRelease();
    this.isReleased = this.isUnwinding = true;
    if ((unwindingCount += 1) === 1) process.on("unhandledRejection", warnOf);
    while (this.steps.size > 0) {
      for (const { spec, reject } of this.steps) {
        const count = (this.#counts.get(spec.name) ?? 0) + 1;
        this.#counts.set(spec.name, count);
        if (count <= REJECTIONS_PER_NAME_MAX && (this.#count += 1) <= REJECTIONS_MAX)
          reject(ABANDONED);
      }
      this.steps.clear();
      await nextTurn();
    }
    if ((unwindingCount -= 1) === 0) process.off("unhandledRejection", warnOf);
    this.isUnwinding = false;
  }
}

/** Measures the heap, because a function's variables can be far larger than its history. Bun is exempt: it would walk its whole heap. */
function isHeapTight(): boolean {
  if ("bun" in process.versions) return false;
  const { used_heap_size: used, heap_size_limit: limit } = getHeapStatistics();
  return used > limit / 8;
}

/** A released replay can throw anywhere. Its unhandled rejections must not end the process, so they become warnings. */
function warnOf(reason: unknown): void {
  if (!isOfAbandonedReplay(reason))
    process.emitWarning(`unhandled rejection while a replay was dropped: ${messageOf(reason)}`);
}
