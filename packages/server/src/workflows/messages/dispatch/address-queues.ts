/**
 * Lets a server send one message at a time to each address. Concurrent sends to one run would all wait for its lock, each with a database
 * connection, and leave no connection for other work.
 */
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
    // The bound is shared by all addresses, but refuses only a send that would have to wait. So one busy address cannot block idle ones.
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
