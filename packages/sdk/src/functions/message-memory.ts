/**
 * Counts the messages and signals of a run before its function parses them. The function may keep them all, and every replay reads
 * them again: a run that ended one worker would end the next.
 */
import { RETAINED_BYTES_MAX } from "../base/memory/heap.ts";
import { retainedBytesOf } from "../base/memory/retained-bytes.ts";
import type { StepRecord } from "../gen/baton/v1/function.ts";
import { Snooze } from "../jobs/control-errors.ts";

/** Of one run, and of all running functions. */
const BYTES_MAX = RETAINED_BYTES_MAX;
/** A run with less never waits for others. */
const LIGHT_BYTES_MAX = BYTES_MAX / 64;
const SNOOZE_MS = 1_000;

let processBytes = 0;

export class MessagesTooLarge extends Error {}

/** Of one job of a function. */
export class MessageMemory {
  /** It outlasts `release`: a replay that has given way would otherwise be kept as a small one, and fill the heap. */
  bytes = 0;
  #releasedBytes = 0;
  readonly #classes = new Set<number>();

  /** Also for what a kept function has from earlier jobs. */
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
    // At once, or the other runs of the same acknowledgement would give way too.
    this.release();
    throw new Snooze(SNOOZE_MS, "The messages of other runs fill the worker's memory.");
  }

  release(): void {
    processBytes -= this.bytes - this.#releasedBytes;
    this.#releasedBytes = this.bytes;
  }
}
