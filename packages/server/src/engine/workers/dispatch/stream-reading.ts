/** A stream whose messages wait for the database is not read further. The worker's heartbeats and results then wait in it, unseen. */

/** A shorter pause is ordinary batching. After a longer one, the server gets this long to read what has piled up. */
export const CATCH_UP_MS = 1_000;

/** Tells whether the server is behind in reading one worker's stream. Instants are of the process's monotonic clock. */
export class StreamReading {
  #pausedAtMs: number | undefined;
  #caughtUpAtMs = Number.NEGATIVE_INFINITY;

  pause(nowMs: number): void {
    this.#pausedAtMs = nowMs;
  }

  resume(nowMs: number): void {
    if (this.#isPausedLong(nowMs)) this.#caughtUpAtMs = nowMs + CATCH_UP_MS;
    this.#pausedAtMs = undefined;
  }

  isBehind(nowMs: number): boolean {
    return this.#isPausedLong(nowMs) || nowMs < this.#caughtUpAtMs;
  }

  #isPausedLong(nowMs: number): boolean {
    return this.#pausedAtMs !== undefined && nowMs - this.#pausedAtMs > CATCH_UP_MS;
  }
}
