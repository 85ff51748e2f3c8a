/** The memory that a worker shares with the thread which renews its lease. Values are instants of the main thread's `performance.now()`. */

/** The position of each value. */
const CELLS = {
  /** From this instant on, the thread renews a lease that is running out. 0 while the worker holds nothing. */
  renewsFrom: 0,
  /** A block that lasts beyond this instant counts as a hang, and the thread lets the lease expire. */
  coveredUntil: 1,
  /** The end of the lease that the stream has granted. */
  streamLeaseEndsAt: 2,
  /** The end of the lease that the thread has renewed. */
  threadLeaseEndsAt: 3,
  /** When a server last answered the thread, with or without a lease. */
  answeredAt: 4,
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
