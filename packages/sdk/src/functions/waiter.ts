import { setImmediate as nextTurn } from "node:timers/promises";

/** Lets an execution sleep until its function has created a step or ended, or until an attempt has ended. */
export class Waiter {
  /** Called when the function has created a step or has ended. */
  onMove: () => void = () => undefined;
  #wake: (() => void) | undefined;

  /** @returns false if the time is over first */
  async wait(ms: number): Promise<boolean> {
    // The function may have more microtasks to run, so it gets one more turn of the event loop.
    return (await within(ms, (done) => (this.#wake = done))) && nextTurn(true);
  }

  wake(): void {
    this.#wake?.();
    this.#wake = undefined;
  }

  moved(): void {
    this.wake();
    this.onMove();
  }
}

/** @returns whether `done` was called in time */
function within(ms: number, start: (done: () => void) => void): Promise<boolean> {
  return new Promise((resolve) => {
    const timer = setTimeout(() => resolve(false), ms);
    start(() => {
      clearTimeout(timer);
      resolve(true);
    });
  });
}
