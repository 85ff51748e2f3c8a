import { startTimer } from "../base/timeout.ts";

/** Time as the worker sees it, a parameter so that tests own it. */
export interface Clock {
  /** Milliseconds of a clock that never goes back. */
  readonly now: () => number;
  /** Calls back once after at least this time; the returned function cancels it. */
  readonly after: (delayMs: number, callback: () => void) => () => void;
}

/** The process's monotonic clock. */
export const systemClock: Clock = {
  now: () => performance.now(),
  after: startTimer,
};
