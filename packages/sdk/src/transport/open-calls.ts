import { BatonError } from "../base/errors.ts";
import { TableRenewal } from "../base/table-renewal.ts";

/** Tracks open calls, so that closing a client can cancel them. grpc-js would let them continue, and keep the process alive. */
export class OpenCalls {
  #calls = new Set<{ cancel(): void }>();
  readonly #renewal = new TableRenewal();
  #isClosed = false;

  /** Counts a call as open, and lets the signal cancel it, until the returned function is called. */
  track(call: { cancel(): void }, signal?: AbortSignal): () => void {
    const onAbort = (): void => call.cancel();
    signal?.addEventListener("abort", onAbort, { once: true });
    if (this.#renewal.isDueAfter(1, this.#calls.size)) this.#calls = new Set(this.#calls);
    this.#calls.add(call);
    return () => {
      signal?.removeEventListener("abort", onAbort);
      this.#calls.delete(call);
    };
  }

  /** What calls fail with after `close`; undefined before it. */
  closedError(): BatonError | undefined {
    return this.#isClosed
      ? new BatonError("connection_failed", "the client was closed")
      : undefined;
  }

  /** @throws BatonError connection_failed after `close` */
  checkOpen(): void {
    const error = this.closedError();
    if (error !== undefined) throw error;
  }

  /** Cancels all calls; further ones are refused. */
  close(): void {
    this.#isClosed = true;
    for (const call of this.#calls) call.cancel();
    this.#calls.clear();
  }
}
