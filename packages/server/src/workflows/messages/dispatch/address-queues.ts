/** Sends to one address in turn. At once they would wait for one lock, and hold all connections meanwhile. */
import { AppError } from "../../../base/errors.ts";
import { INTAKE_PENDING_BYTES_MAX } from "../../../base/limits.ts";

/** About what a waiting call weighs beside its payload. */
const CALL_BYTES = 4_096;

export class AddressQueues {
  readonly #last = new Map<string, Promise<unknown>>();
  #bytes = 0;

  /** @throws AppError resource_exhausted */
  async inTurn<Result>(
    address: string,
    bytes: number,
    send: () => Promise<Result>,
  ): Promise<Result> {
    const before = this.#last.get(address);
    if (before !== undefined && this.#bytes > INTAKE_PENDING_BYTES_MAX)
      throw new AppError(
        "resource_exhausted",
        "Too many messages are waiting to be written. Try again later.",
      );
    const sending = before?.then(send, send) ?? send();
    this.#last.set(address, sending);
    this.#bytes += bytes + CALL_BYTES;
    try {
      return await sending;
    } finally {
      this.#bytes -= bytes + CALL_BYTES;
      if (this.#last.get(address) === sending) this.#last.delete(address);
    }
  }
}
