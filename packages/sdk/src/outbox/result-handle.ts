import { BatonError } from "../base/errors.ts";
import type { ResultOptions } from "../jobs/job-handle.ts";
import type { OutboxHandle } from "./transaction.ts";

/** A job or run that a call with `tx` has written. A copy of it, and its JSON, have only `outboxId`. */
export interface OutboxResultHandle<Output = unknown> extends OutboxHandle {
  /** Equals `outboxId`. Where the outbox is in Baton's database, it names the job or run after the commit. */
  readonly id: string;
  /**
   * Waits for the end. Await it after the commit. The outbox must be in Baton's database.
   *
   * @throws BatonError job_not_found or run_not_found after a rollback, outbox_pending, outbox_set_aside; as `result` of other handles
   */
  result(options?: ResultOptions): Promise<Output>;
}

export function withResult(
  { outboxId }: OutboxHandle,
  resultOf: (id: string, options?: ResultOptions) => Promise<unknown>,
): OutboxResultHandle {
  const result = async (options?: ResultOptions): Promise<unknown> => {
    const uuidVersion = outboxId[14];
    if (uuidVersion === "8") return resultOf(outboxId, options);
    const message =
      "the entry was written, but result() needs a newer outbox; run baton outbox install again";
    throw new BatonError("invalid_argument", message);
  };
  // `id` and `result` are not enumerable, because programs compare, clone and store the handle as `{ outboxId }`.
  const hidden = { enumerable: false };
  return Object.defineProperties(
    { outboxId, id: outboxId, result },
    { id: hidden, result: hidden },
  );
}
