/** Deletes app events. One function serves a single event, a filter, a retention and an erasure. */
import type { Db } from "../../db/db.ts";
import { deleteAttached } from "../../engine/changes/transactions/delete-jobs.ts";
import { eventNameLock } from "../../workflows/subscriptions/store/missed-event.ts";
import { eventLock } from "../store/app-event.ts";
import { eventDelete, eventNames, eventUses } from "../store/event-delete.ts";

/**
 * Deletes those of these events that nothing needs any more, with their deliveries. The jobs and runs that they have started stay.
 *
 * @param tx a transaction
 * @param uuids one that is no event of the namespace is in neither list of the result
 */
export async function deleteEvents(
  tx: Db,
  uuids: readonly string[],
  {
    namespaceId,
    isDryRun,
  }: { readonly namespaceId: number; readonly isDryRun?: boolean | undefined },
): Promise<{ readonly deleted: readonly string[]; readonly kept: readonly string[] }> {
  const found = uuids.length === 0 ? [] : await eventNames(tx, namespaceId, uuids);
  if (found.length === 0) return { deleted: [], kept: [] };
  // Without this lock, a concurrent repeat of an emit could see neither the event nor the hash that it leaves, and start its work again.
  await eventNameLock(tx, namespaceId, [...new Set(found.map(({ name }) => name))]);
  const numbers = found.map(({ number }) => number);
  await eventLock(tx, numbers);
  const uses = await eventUses(tx, numbers);
  const deleted = uses.flatMap(({ uuid, is_needed: isNeeded }) => (isNeeded ? [] : uuid));
  if (isDryRun !== true && deleted.length > 0) {
    await eventDelete(tx, deleted);
    await deleteAttached(tx, "event", deleted);
  }
  return { deleted, kept: uses.flatMap(({ uuid, is_needed: isNeeded }) => (isNeeded ? uuid : [])) };
}
