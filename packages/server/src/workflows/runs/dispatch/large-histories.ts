/**
 * Lets a server read one large history at a time. The view of 50,000 steps has 22 MB of JSON, so several at once would use up the heap,
 * the connections and the event loop.
 */
import { setImmediate as nextTick, setTimeout as sleep } from "node:timers/promises";

import { AppError } from "../../../base/errors.ts";

/** A history up to this size is read at once. */
export const SMALL_HISTORY_RECORDS_MAX = 2_000;
const READERS_MAX = 100;
const REST_MS_MAX = 500;

export class LargeHistories {
  #previous: Promise<unknown> = Promise.resolve();
  #readerCount = 0;

  /** Calls `read` after the earlier ones, and after a rest for other work. @throws AppError unavailable */
  async inTurn<Result>(read: () => Promise<Result>): Promise<Result> {
    if (this.#readerCount >= READERS_MAX) {
      const message = `${READERS_MAX} calls are already waiting to read large runs. Try again later.`;
      throw new AppError("unavailable", message);
    }
    const before = this.#previous;
    const done = Promise.withResolvers<number>();
    this.#previous = done.promise.then(rest);
    this.#readerCount += 1;
    await before;
    const startMs = performance.now();
    try {
      return await read();
    } finally {
      this.#readerCount -= 1;
      done.resolve(startMs);
    }
  }
}

/** Waits as long as the read took, up to `REST_MS_MAX`. That includes what its caller does with the result in the same event-loop tick. */
async function rest(startMs: number): Promise<void> {
  await nextTick();
  await sleep(Math.min(performance.now() - startMs, REST_MS_MAX));
}
