/** The memory that a worker shares with the thread which renews its lease. Values are instants of the main thread's `performance.now()`. */

/** The position of each value. */
const CELLS = {
  /** When the main thread's event loop last turned. 0 while the worker runs nothing. */
  lapAt: 0,
  /** A block that lasts beyond this instant counts as a hang, and the thread lets the lease expire. */
  coveredUntil: 1,
  /** The end of the lease, as the main thread knows it. */
  mainLeaseEndsAt: 2,
  /** The end of the lease that the thread has renewed. */
  threadLeaseEndsAt: 3,
} as const;

type Cell = keyof typeof CELLS;

export function makeCells(): BigInt64Array {
  const bytes = Object.keys(CELLS).length * BigInt64Array.BYTES_PER_ELEMENT;
  return new BigInt64Array(new SharedArrayBuffer(bytes));
}

export function readCell(cells: BigInt64Array, cell: Cell): number {
  return Number(Atomics.load(cells, CELLS[cell]));
}

export function writeCell(cells: BigInt64Array, cell: Cell, instant: number): void {
  Atomics.store(cells, CELLS[cell], BigInt(Math.floor(Math.max(0, instant))));
}

/** Milliseconds of the one monotonic clock that all threads share. */
export function processNow(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}
