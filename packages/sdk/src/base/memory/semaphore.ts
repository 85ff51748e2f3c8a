/** A weighted first-in, first-out semaphore. Work that is heavier than the limit runs alone. */
export class Semaphore {
  readonly #weightMax: number;
  readonly #uncountedWeight: number;
  readonly #waiting = new Set<{ readonly weight: number; readonly start: () => void }>();
  #weight = 0;

  /** @param uncountedWeight work up to this size never waits */
  constructor(weightMax: number, uncountedWeight: number = 0) {
    [this.#weightMax, this.#uncountedWeight] = [weightMax, uncountedWeight];
  }

  /** The total weight of the running work. It never exceeds the limit. */
  get weight(): number {
    return this.#weight;
  }

  get waitingCount(): number {
    return this.#waiting.size;
  }

  /** @param weight such as its bytes @param work must not wait for other work of this semaphore, or both could wait for ever */
  during<Result>(weight: number, work: () => Promise<Result>): Promise<Result> {
    if (weight <= this.#uncountedWeight) return work();
    const own = Math.floor(Math.min(weight, this.#weightMax));
    const turn = new Promise<void>((start) => void this.#waiting.add({ weight: own, start }));
    this.#admit();
    return turn.then(work).finally(() => {
      this.#weight -= own;
      this.#admit();
    });
  }

  #admit(): void {
    for (const next of this.#waiting) {
      if (this.#weight + next.weight > this.#weightMax) return;
      this.#waiting.delete(next);
      this.#weight += next.weight;
      next.start();
    }
  }
}
