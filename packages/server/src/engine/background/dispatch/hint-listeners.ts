/** Lets a call wait for a hint that something may have changed. A hint carries no data: the woken call reads the state again. */

/**
 * A wake-up that is remembered. If it comes between a caller's read and its `wait`, the wait returns at once, so the change is not missed.
 */
export class Hint {
  #isWoken = false;
  #resolve: (() => void) | undefined;

  readonly wake = (): void => {
    this.#isWoken = true;
    this.#resolve?.();
  };

  async wait(timeoutMs: number, signal?: AbortSignal): Promise<void> {
    if (!this.#isWoken && signal?.aborted !== true) {
      await new Promise<void>((resolve) => {
        const timer = setTimeout(done, timeoutMs);
        function done(): void {
          clearTimeout(timer);
          signal?.removeEventListener("abort", done);
          resolve();
        }
        this.#resolve = done;
        signal?.addEventListener("abort", done, { once: true });
      });
      this.#resolve = undefined;
    }
    this.#isWoken = false;
  }
}

/** Listeners by the id of what they watch. */
export class HintListeners {
  readonly #byId = new Map<string, Set<Hint>>();

  add(id: string, hint: Hint): void {
    this.#byId.set(id, (this.#byId.get(id) ?? new Set<Hint>()).add(hint));
  }

  remove(id: string, hint: Hint): void {
    const hints = this.#byId.get(id);
    if (hints?.delete(hint) && hints.size === 0) this.#byId.delete(id);
  }

  /** @param ids absent: all */
  wake(ids: Iterable<string> = this.#byId.keys()): void {
    if (this.#byId.size === 0) return;
    for (const id of ids) for (const hint of this.#byId.get(id) ?? []) hint.wake();
  }
}
