/** Sends undelivered items again. One server at a time has an item, which stays stored until it was sent. */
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

/** No item starts later in a pass, so that the loop's new items do not wait for long. */
const PASS_MS = 1_000;
const LEASE_MARGIN_MS = 60_000;
/** A server with a larger heap may have kept an item. Reading it would end this one after each lease. */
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
          stopping?.aborted === true
            ? undeliveredRelease(db, item.id)
            : undeliveredFail(db, item.id, error),
        ),
    );
  }
}
