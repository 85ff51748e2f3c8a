/** Pairs of a place in line and when it was the latest one, with this much time between them at least. */
const SAMPLE_INTERVAL_MS = 5_000;
const SAMPLES_MAX = 1_000;

/**
 * Tells for how long jobs have been in line. Their rows say only when they were submitted, which for delayed jobs and
 * retries was long before. But places in line are given out in ascending order, so samples of the latest one date them all.
 */
export class QueueClock {
  #samples: { readonly position: number; readonly atMs: number }[] = [];

  /** @param position the latest that was given out at `nowMs` */
  note(position: number, nowMs: number): void {
    const last = this.#samples.at(-1);
    if (last !== undefined && nowMs - last.atMs < SAMPLE_INTERVAL_MS) return;
    this.#samples.push({ position, atMs: nowMs });
    // Every second one of the older half goes: the longer ago, the less it matters when exactly.
    if (this.#samples.length > SAMPLES_MAX) {
      this.#samples = this.#samples.filter(
        (_, index) => index > SAMPLES_MAX / 2 || index % 2 === 0,
      );
    }
  }

  /** How long ago a place was given out at most; infinite when that was before the first sample. */
  mostAgoMs(position: number, nowMs: number): number {
    const before = this.#samples.findLast((sample) => sample.position < position);
    return before === undefined ? Number.POSITIVE_INFINITY : nowMs - before.atMs;
  }
}
