import type { ServerResponse } from "node:http";
import { AppError } from "../../base/errors.ts";

/** A request that stays open, such as an event stream. Its signal aborts when its client disconnects or the server stops. */
export interface LongRequest extends Disposable {
  readonly signal: AbortSignal;
}

/** Limits the number of long-lived requests (event streams and waits for results), and aborts them at shutdown. */
export class LongRequests {
  readonly #countMax: number;
  readonly #open = new Set<AbortController>();

  constructor(countMax: number) {
    this.#countMax = countMax;
  }

  /** @throws AppError resource_exhausted */
  open(response: ServerResponse): LongRequest {
    if (this.#open.size >= this.#countMax) {
      throw new AppError(
        "resource_exhausted",
        `This server has reached its limit of ${this.#countMax} event streams and waiting requests. ` +
          "Try again later, or use another server.",
        { countMax: this.#countMax },
      );
    }
    const controller = new AbortController();
    this.#open.add(controller);
    const abort = (): void => controller.abort();
    response.once("close", abort);
    return {
      signal: controller.signal,
      [Symbol.dispose]: () => {
        response.off("close", abort);
        this.#open.delete(controller);
      },
    };
  }

  /** Aborts every open request's signal. */
  abortAll(): void {
    for (const controller of this.#open) controller.abort();
  }
}
