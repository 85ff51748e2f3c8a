/** Logs an outage of the database once when it starts and once when it is over, however many calls fail meanwhile. */
/** An outage is over when nothing has failed for this time: the longest pause between two tries is shorter. */
const QUIET_MS = 10_000;

/** A pino logger fits. */
interface Logger {
  warn(fields: { readonly err: Error }, message: string): void;
  info(
    fields: { readonly failureCount: number; readonly durationMs: number },
    message: string,
  ): void;
}

export class OutageLog {
  readonly #logger: Logger;
  readonly #quietMs: number;
  #startMs = 0;
  #lastMs = 0;
  #failureCount = 0;
  #end: NodeJS.Timeout | undefined;

  constructor(logger: Logger, quietMs = QUIET_MS) {
    this.#logger = logger;
    this.#quietMs = quietMs;
  }

  failed(error: Error): void {
    this.#lastMs = performance.now();
    this.#failureCount += 1;
    if (this.#end !== undefined) {
      this.#end.refresh();
      return;
    }
    this.#startMs = this.#lastMs;
    this.#logger.warn({ err: error }, "the database is unavailable; retrying");
    this.#end = setTimeout(() => this.#over(), this.#quietMs).unref();
  }

  #over(): void {
    const durationMs = Math.round(this.#lastMs - this.#startMs);
    this.#logger.info(
      { failureCount: this.#failureCount, durationMs },
      "the database is available again",
    );
    this.#failureCount = 0;
    this.#end = undefined;
  }
}
