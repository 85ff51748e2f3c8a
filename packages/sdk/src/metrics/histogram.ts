/** Counts values by size, in plain numbers: an observation allocates nothing. */
export class Histogram {
  /** Upper bounds, ascending; a value that equals one belongs to it. */
  readonly bounds: readonly number[];
  /** The count of each bucket, not cumulative. The last element counts the values above all bounds. */
  readonly counts: number[];
  sum = 0;

  constructor(bounds: readonly number[]) {
    this.bounds = bounds;
    this.counts = Array.from({ length: bounds.length + 1 }, () => 0);
  }

  /** @param times how often the value occurred */
  observe(value: number, times = 1): void {
    const { bounds, counts } = this;
    let index = 0;
    while (index < bounds.length && value > (bounds[index] ?? 0)) index += 1;
    counts[index] = (counts[index] ?? 0) + times;
    this.sum += value * times;
  }

  get count(): number {
    return this.counts.reduce((total, count) => total + count, 0);
  }
}
