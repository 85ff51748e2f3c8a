/**
 * The follow-up ids of signals, messages and app events. Each of these finds its own duplicates, but does not know when the first one was
 * sent. So the time of an id's first use is kept as an idempotency key, to be compared with the loaded checkpoint.
 */
import { randomUUID } from "node:crypto";

import { hashText } from "../../../base/hash-text.ts";
import type { Database } from "../../../db/db.ts";
import { withRetry } from "../../../db/retry.ts";
import { checkpointConflict, isFollowUpKey, readKey } from "../../jobs/domain/follow-up-key.ts";
import type { Started } from "../../jobs/domain/started-by.ts";
import { idempotencyClaim, idempotencyTaken, isTakenFor } from "../store/job-enqueue.ts";

interface Sender {
  readonly db: Database;
  readonly namespaceId: number;
  readonly idempotencyMs: () => number;
}

/**
 * Call it before the send. If the send then fails, its id can cause a needless conflict. In the other order, a crash would leave a sent
 * id without a time, and a later call with that id would be dropped.
 *
 * @param what such as "a signal"
 * @returns the id to store. Other ids stay as they are
 * @throws AppError idempotency_conflict
 */
export async function claimSentId(
  { db, namespaceId, idempotencyMs }: Sender,
  sent: Started & { readonly id: string },
  what: string,
): Promise<string> {
  if (!isFollowUpKey(sent.id)) return sent.id;
  const given = readKey(sent.id, sent);
  const key = `baton:sent:${hashText(given.key)}`;
  const claim = { ...given, key, jobId: randomUUID(), fingerprint: "", unordered: "" };
  const [first] = await withRetry(db, async () => {
    const taken = await idempotencyClaim(db, namespaceId, [claim], idempotencyMs());
    return taken.length === 0 ? [] : idempotencyTaken(db, namespaceId, taken);
  });
  const conflict = first && !isTakenFor(first, claim) && checkpointConflict(given, what, {});
  if (conflict) throw conflict;
  return given.key;
}
