import { setImmediate as nextTurn } from "node:timers/promises";

/** Lets an execution wait until its function or one of its attempts has moved. */
export class Waiter {
  /** The function has moved, or is over. */
  onMove: () => void = () => undefined;
  #wake: (() => void) | undefined;

  /** @returns false if the time is over first */
  async wait(ms: number): Promise<boolean> {
    // The function may be in the middle of a reaction.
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
