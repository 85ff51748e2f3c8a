import { setTimeout as sleep } from "node:timers/promises";

/** The loops and calls of a load, which run until it stops. */
export class Background {
  readonly #over = new AbortController();
  readonly #running = new Set<Promise<unknown>>();

  add(work: Promise<unknown>): void {
    this.#running.add(work);
    void work.then(() => this.#running.delete(work));
  }

  /** @returns false when it has been stopped */
  async sleep(ms: number): Promise<boolean> {
    await sleep(ms, undefined, { signal: this.#over.signal }).catch(() => undefined);
    return !this.#over.signal.aborted;
  }

  /** Ends all sleeps, and resolves when every call has its response. */
  async stop(): Promise<void> {
    this.#over.abort();
    while (this.#running.size > 0) await Promise.all(this.#running);
  }
}
