/** Runs work in the order of its arrival, as much at once as fits. Work that would never fit runs alone. */
export class ByteSemaphore {
  readonly #bytesMax: number;
  readonly #uncountedBytes: number;
  readonly #waiting = new Set<{ readonly bytes: number; readonly start: () => void }>();
  #bytes = 0;

  /** @param uncountedBytes work up to this size never waits */
  constructor(bytesMax: number, uncountedBytes: number) {
    [this.#bytesMax, this.#uncountedBytes] = [bytesMax, uncountedBytes];
  }

  /** Of the running work, and at most the limit. */
  get bytes(): number {
    return this.#bytes;
  }

  /** @param work must not wait for other work of this semaphore, or both could wait for ever */
  during<Result>(bytes: number, work: () => Promise<Result>): Promise<Result> {
    if (bytes <= this.#uncountedBytes) return work();
    const own = Math.floor(Math.min(bytes, this.#bytesMax));
    const turn = new Promise<void>((start) => void this.#waiting.add({ bytes: own, start }));
    this.#admit();
    return turn.then(work).finally(() => {
      this.#bytes -= own;
      this.#admit();
    });
  }

  #admit(): void {
    for (const next of this.#waiting) {
      if (this.#bytes + next.bytes > this.#bytesMax) return;
      this.#waiting.delete(next);
      this.#bytes += next.bytes;
      next.start();
    }
  }
}
