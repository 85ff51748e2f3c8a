/** The least time between two samples. A sample is the latest queue position at an instant. */
const SAMPLE_INTERVAL_MS = 5_000;
const SAMPLES_MAX = 1_000;

/**
 * Estimates how long jobs have been ready. Their rows say only when they were submitted, which for delayed jobs and retries was long
 * before. But queue positions are drawn in ascending order, so samples of the latest position can date all of them.
 */
export class QueueClock {
  #samples: { readonly position: number; readonly atMs: number }[] = [];

  /** @param position the latest that was given out at `nowMs` */
  note(position: number, nowMs: number): void {
    const last = this.#samples.at(-1);
    if (last !== undefined && nowMs - last.atMs < SAMPLE_INTERVAL_MS) return;
    this.#samples.push({ position, atMs: nowMs });
    // Drops every second sample of the older half: the older a position is, the less its exact age matters.
    if (this.#samples.length > SAMPLES_MAX) {
      this.#samples = this.#samples.filter(
        (_, index) => index > SAMPLES_MAX / 2 || index % 2 === 0,
      );
    }
  }

  /** An upper bound of the time since a position was drawn. Infinite if that was before the first sample. */
  mostAgoMs(position: number, nowMs: number): number {
    const before = this.#samples.findLast((sample) => sample.position < position);
    return before === undefined ? Number.POSITIVE_INFINITY : nowMs - before.atMs;
  }
}
