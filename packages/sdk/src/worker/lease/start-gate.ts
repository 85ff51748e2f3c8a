/**
 * Decides, for the jobs of one stream, between the main thread that begins them and the thread that returns them.
 *
 * Both change one shared number atomically, so no job is both begun and returned. The number is the highest serial that has begun. Once the
 * gate is sealed, it is the bitwise complement of that serial, and never changes again.
 */

/** Counts as begun whatever the server has sent. */
const ALL = Number.MAX_SAFE_INTEGER;

export class StartGate {
  readonly cell: BigInt64Array;

  constructor(cell: BigInt64Array = new BigInt64Array(new SharedArrayBuffer(8))) {
    this.cell = cell;
  }

  get isSealed(): boolean {
    return Atomics.load(this.cell, 0) < 0n;
  }

  /** Call it right before a job begins. @returns false if the gate is sealed, so that the job must not begin */
  pass(serial = ALL): boolean {
    const begun = Atomics.load(this.cell, 0);
    if (begun < 0n) return false;
    const next = begun > serial ? begun : BigInt(serial);
    return Atomics.compareExchange(this.cell, 0, begun, next) === begun;
  }

  /** Call it when the stream has ended. No job can be returned afterwards. @returns false if jobs may have been returned before */
  retire(): boolean {
    return this.pass(ALL);
  }

  /** Lets no further job begin. @returns the highest serial that has begun */
  seal(): number {
    for (;;) {
      const begun = Atomics.load(this.cell, 0);
      if (begun < 0n) return Number(~begun);
      if (begun === BigInt(ALL)) return ALL;
      Atomics.compareExchange(this.cell, 0, begun, ~begun);
    }
  }
}
