/**
 * Estimates the memory of a run's messages and signals before its function parses them. The function may keep them all, and every replay
 * reads them again. So a run that made one worker run out of memory would crash the next worker too.
 */
import { RETAINED_BYTES_MAX } from "../base/memory/heap.ts";
import { retainedBytesOf } from "../base/memory/retained-bytes.ts";
import type { StepRecord } from "../gen/baton/v1/function.ts";
import { Snooze } from "../jobs/control-errors.ts";

/** The limit for one run, and also for all running functions together. */
const BYTES_MAX = RETAINED_BYTES_MAX;
/** A run whose messages take less than this is never snoozed to make room for other runs. */
const LIGHT_BYTES_MAX = BYTES_MAX / 64;
const SNOOZE_MS = 1_000;

let processBytes = 0;

export class MessagesTooLarge extends Error {}

/** Counts the message memory of one job of a function. */
export class MessageMemory {
  /** `release` does not reset this count. A snoozed replay would otherwise be remembered as small, and such replays would fill the heap. */
  bytes = 0;
  #releasedBytes = 0;
  readonly #classes = new Set<number>();

  /** Counts more bytes. It is also called for the messages that a kept function has from earlier jobs. */
  add(bytes: number): void {
    this.bytes += bytes;
    processBytes += bytes;
  }

  /** @param isIdle no step runs, so the job can end without leaving one in doubt @throws MessagesTooLarge, Snooze */
  admit(records: readonly StepRecord[], isIdle: boolean): void {
    const before = this.bytes;
    for (const { kind, output } of records)
      if (kind === "signal" && output !== undefined)
        this.add(retainedBytesOf(output, this.#classes));
    if (this.bytes > BYTES_MAX)
      throw new MessagesTooLarge(
        `The run cannot go on: parsed, its messages would take more than ${BYTES_MAX} bytes. Raise the worker's --max-old-space-size, or force a cancel.`,
      );
    if (!isIdle || processBytes <= BYTES_MAX) return;
    if (this.bytes <= Math.max(before, LIGHT_BYTES_MAX)) return;
    // Released at once, or the other runs in the same acknowledgement would still see full memory, and would be snoozed too.
    this.release();
    throw new Snooze(SNOOZE_MS, "The messages of other runs fill the worker's memory.");
  }

  release(): void {
    processBytes -= this.bytes - this.#releasedBytes;
    this.#releasedBytes = this.bytes;
  }
}
