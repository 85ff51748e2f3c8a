/** Rate-limits the warnings of one client: each text is logged at most once a minute, and at most 20 texts a minute. */
import type { WorkerLogger } from "./logger.ts";

const WINDOW_MS = 60_000;
const TEXTS_PER_WINDOW_MAX = 20;

export class Warnings {
  readonly #logger: WorkerLogger;
  readonly #told = new Set<string>();
  #windowStartedAt = Number.NEGATIVE_INFINITY;

  constructor(logger: WorkerLogger) {
    this.#logger = logger;
  }

  tell(
    message: string,
    fields?: Readonly<Record<string, unknown>>,
    level: "info" | "warn" = "warn",
  ): void {
    const now = performance.now();
    if (now - this.#windowStartedAt >= WINDOW_MS) {
      this.#windowStartedAt = now;
      this.#told.clear();
    }
    if (this.#told.has(message) || this.#told.size === TEXTS_PER_WINDOW_MAX) return;
    this.#told.add(message);
    this.#logger[level](message, fields);
  }
}
