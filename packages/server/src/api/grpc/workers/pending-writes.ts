import { OUTCOME_PENDING_BYTES_MAX } from "../../../base/limits.ts";

/** Limits how many bytes from one worker may wait to be written to the database. */
export class PendingWrites {
  readonly #waiting = new Set<Promise<void>>();
  #bytes = 0;

  /** Resolves when there is room for more. @param writes must not reject */
  async add(writes: readonly Promise<void>[], bytes: number): Promise<void> {
    const written: Promise<void> = Promise.all(writes).then(() => {
      this.#waiting.delete(written);
      this.#bytes -= bytes;
    });
    this.#waiting.add(written);
    this.#bytes += bytes;
    while (this.#bytes > OUTCOME_PENDING_BYTES_MAX) await Promise.race(this.#waiting);
  }
}
