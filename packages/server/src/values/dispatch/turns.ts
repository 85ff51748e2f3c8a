import { AppError } from "../../base/errors.ts";

/** A semaphore with weights, first come, first served. */
export class Turns {
  readonly #waiting: { readonly weight: number; readonly resolve: () => void }[] = [];
  readonly #waitingMax: number;
  #free: number;

  constructor(capacity: number, waitingMax: number) {
    this.#free = capacity;
    this.#waitingMax = waitingMax;
  }

  /** @param weight at most the capacity @throws AppError unavailable */
  async run<Result>(work: () => Promise<Result>, weight: number = 1): Promise<Result> {
    if (this.#waiting.length >= this.#waitingMax)
      throw new AppError("unavailable", "The server is busy with large values. Try again.");
    await new Promise<void>((resolve) => {
      this.#waiting.push({ weight, resolve });
      this.#admit();
    });
    try {
      return await work();
    } finally {
      this.#free += weight;
      this.#admit();
    }
  }

  #admit(): void {
    for (let next = this.#waiting[0]; next && next.weight <= this.#free; next = this.#waiting[0]) {
      this.#free -= next.weight;
      this.#waiting.shift()?.resolve();
    }
  }
}
