import { setImmediate as nextLoopTick } from "node:timers/promises";

/**
 * Lets the calls of one event-loop tick share a read. The read begins after all of them, so each sees what was committed before its call.
 */
export class TickReads<Result> {
  readonly #waiting = new Map<string, Promise<Result>>();

  read(key: string, read: () => Promise<Result>): Promise<Result> {
    const reading =
      this.#waiting.get(key) ??
      nextLoopTick().then(() => {
        this.#waiting.delete(key);
        return read();
      });
    this.#waiting.set(key, reading);
    return reading;
  }
}
