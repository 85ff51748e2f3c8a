/**
 * Tracks when an attempt transfers values or its last chunks. That time counts for no timeout or grace period, so that the size of a value
 * cannot change an outcome.
 */
import { STOP_GRACE_MS, TRANSFER_MS_MAX } from "../base/limits.ts";
import type { Clock } from "../worker/clock.ts";

/** A shorter transfer, such as the encryption of a small value, is not reported to the server. */
const UNREPORTED_MS = 10;

/** The transfers of one attempt. Overlapping transfers count as one. */
export class Transfers {
  /** For the attempt's progress reports: whether a transfer is under way. Undefined if there is nothing to report. */
  reported: boolean | undefined;
  /** When the last transfer ended; Infinity while a transfer is under way. */
  endsAt = -Infinity;
  readonly #clock: Clock;
  readonly #report: () => void;
  #count = 0;
  #cancelReport: (() => void) | undefined;

  constructor(clock: Clock, report: () => void) {
    this.#clock = clock;
    this.#report = report;
  }

  /** True during a transfer and for `STOP_GRACE_MS` after it, because a function may have further results. */
  get isMoving(): boolean {
    return this.#clock.now() < this.endsAt + STOP_GRACE_MS;
  }

  async run<Result>(work: () => Promise<Result>): Promise<Result> {
    this.endsAt = Infinity;
    this.#count += 1;
    if (this.#count === 1)
      this.#cancelReport = this.#clock.after(UNREPORTED_MS, () => this.#tell(true));
    try {
      return await work();
    } finally {
      this.#count -= 1;
      if (this.#count === 0) this.#end();
    }
  }

  /** After a reconnect, reports a running transfer again. */
  restart(): void {
    if (this.reported === true) this.#report();
    else this.reported = undefined;
  }

  #end(): void {
    this.#cancelReport?.();
    this.endsAt = this.#clock.now();
    if (this.reported === true) this.#tell(false);
  }

  #tell(isUnderWay: boolean): void {
    this.reported = isUnderWay;
    this.#report();
  }
}

/** As `clock.after`, but also waits while results are on their way, for at most `TRANSFER_MS_MAX`. */
export function afterTransfers(
  clock: Clock,
  isMoving: () => boolean,
  delayMs: number,
  callback: () => void,
): () => void {
  const lastAt = clock.now() + delayMs + TRANSFER_MS_MAX;
  const check = (): void => {
    if (clock.now() < lastAt && isMoving()) cancel = clock.after(STOP_GRACE_MS, check);
    else callback();
  };
  let cancel = clock.after(delayMs, check);
  return () => cancel();
}
