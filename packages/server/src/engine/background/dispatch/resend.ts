/**
 * Resends the undelivered items that an operator has asked for. A lease gives each item to one server at a time. The item is deleted only
 * after it was sent, so a crash can repeat it, but cannot lose it.
 */
import { HEAP_BYTES } from "@baton/sdk/internal";

import type { Database } from "../../../db/db.ts";
import { withPatientRetry } from "../../../db/retry.ts";
import {
  undeliveredDelete,
  undeliveredFail,
  undeliveredLease,
  undeliveredRelease,
  type Resend,
} from "../store/undelivered.ts";

/** A pass starts no resend after this time, so that the loop's new items do not wait for long. */
const PASS_MS = 1_000;
const LEASE_MARGIN_MS = 60_000;
/**
 * The largest item that this server reads. A server with a larger heap may have stored a larger one, and reading that would crash this
 * server each time that the item's lease expires.
 */
const BYTES_MAX = Math.floor(HEAP_BYTES / 5);
const TOO_LARGE = "It is too large for this server. Raise --max-old-space-size, and resend it.";

/** Gives each requested item of a loop one try, the oldest first. `timeoutMs` is how long `send` can wait for another system. */
export async function resendOnce<Content>(
  {
    db,
    loop,
    timeoutMs = 0,
    stopping,
  }: {
    readonly db: Database;
    readonly loop: string;
    readonly timeoutMs?: number;
    readonly stopping?: AbortSignal;
  },
  send: (item: Resend<Content>) => Promise<unknown>,
): Promise<void> {
  const endMs = performance.now() + PASS_MS;
  while (performance.now() < endMs) {
    if (stopping?.aborted === true) return;
    const item = await undeliveredLease<Content>(db, loop, timeoutMs + LEASE_MARGIN_MS, BYTES_MAX);
    if (item === undefined) return;
    const sending = item.isTooLarge ? Promise.reject(new Error(TOO_LARGE)) : send(item);
    await sending.then(
      () => withPatientRetry(db, () => undeliveredDelete(db, item.id)),
      (error: unknown) =>
        withPatientRetry(db, () =>
          // A send that a shutdown has interrupted has not failed. Another server continues it, without a new request.
          stopping?.aborted === true
            ? undeliveredRelease(db, item.id)
            : undeliveredFail(db, item.id, error),
        ),
    );
  }
}
