/** The time in which an attempt moves values or its last chunks counts for no timeout or grace period, so their size changes no outcome. */
import { STOP_GRACE_MS, TRANSFER_MS_MAX } from "../base/limits.ts";
import type { Clock } from "../worker/clock.ts";

/** A shorter one, such as the encryption of a small value, is not worth a message. */
const UNREPORTED_MS = 10;

/** Of one attempt. Those that overlap count as one. */
export class Transfers {
  /** For its progress reports: whether one is under way. Absent: the server has nothing to learn. */
  reported: boolean | undefined;
  /** Infinity while one is under way. */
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

  /** For a new connection. */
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
