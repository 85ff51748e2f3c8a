/** The attempts of undoable steps in one worker whose results have no record: they timed out, were cut off, or returned no JSON. */
import { within } from "../waiter.ts";

/** Without its entry, a step stays in doubt. */
const KEYS_MAX = 1_000;
/** How long a compensation waits for a step in doubt. Most HTTP clients give up sooner. */
const RECOVERY_MS = 30_000;

interface Entry {
  readonly attempts: Set<Promise<unknown>>;
  result?: { readonly value: unknown };
  /** Replays share one wait. */
  wait?: Promise<unknown> | undefined;
}

export class LateResults {
  /** By idempotency key, the oldest first. */
  readonly #entries = new Map<string, Entry>();

  add(key: string, attempt: Promise<unknown>): void {
    const [oldest = ""] = this.#entries.keys();
    if (this.#entries.size >= KEYS_MAX) this.#entries.delete(oldest);
    const entry = this.#entries.get(key) ?? { attempts: new Set() };
    entry.attempts.add(attempt);
    entry.wait = undefined;
    this.#entries.set(key, entry);
    attempt.then(
      (value) => (entry.result = { value }),
      () => undefined,
    );
  }

  delete(key: string): void {
    this.#entries.delete(key);
  }

  /** Waits for the attempts that still run, so that no effect follows its compensation. */
  async resultOf(key: string): Promise<Entry["result"]> {
    const entry = this.#entries.get(key);
    if (entry === undefined) return undefined;
    await (entry.wait ??= within(
      RECOVERY_MS,
      (resolve) => void Promise.allSettled(entry.attempts).then(resolve),
    ));
    return entry.result;
  }
}
