/** The attempts of undoable steps in one worker whose results have no record: they timed out, were cut off, or returned no JSON. */
import { within } from "./look-ahead.ts";

/** Without its entry, a step in doubt runs again. */
const KEYS_MAX = 1_000;
/** How long a compensation waits for a step in doubt. Most HTTP clients give up sooner. */
export const RECOVERY_MS = 30_000;

export class LateResults {
  /** By idempotency key, the oldest first. */
  readonly #attempts = new Map<string, Set<Promise<unknown>>>();

  add(key: string, attempt: Promise<unknown>): void {
    const [oldest = ""] = this.#attempts.keys();
    if (this.#attempts.size >= KEYS_MAX) this.#attempts.delete(oldest);
    this.#attempts.set(key, (this.#attempts.get(key) ?? new Set()).add(attempt));
  }

  delete(key: string): void {
    this.#attempts.delete(key);
  }

  /** Waits for the attempts that still run, so that no effect follows its compensation. */
  async resultOf(key: string): Promise<{ readonly value: unknown } | undefined> {
    let result: { readonly value: unknown } | undefined;
    const ends = [...(this.#attempts.get(key) ?? [])].map(async (attempt) => {
      result = { value: await attempt };
    });
    if (ends.length > 0)
      await within(RECOVERY_MS, (resolve) => void Promise.allSettled(ends).then(resolve));
    return result;
  }
}
