/**
 * Leaves the entries of a namespace that another installation serves to a relay. If this server claimed them, the relay would not see them.
 */
import type { AppError } from "../../base/errors.ts";
import type { Db } from "../../db/db.ts";
import { entriesNoteRefusal } from "../store/stuck-entry.ts";

/** Every poll finds these entries again, so the reason is noted on them at most this often. */
const NOTE_INTERVAL_MS = 2_000;

export function foreignEntries(
  db: Db,
  elsewhere: (namespace: string) => AppError | undefined,
): (namespace: string) => Promise<void> | undefined {
  const nextAtMs = new Map<string, number>();
  return (namespace) => {
    const refusal = elsewhere(namespace);
    if (refusal === undefined) return undefined;
    if (performance.now() < (nextAtMs.get(namespace) ?? 0)) return Promise.resolve();
    nextAtMs.set(namespace, performance.now() + NOTE_INTERVAL_MS);
    const message = `The home of its namespace is the installation "${String(refusal.details["home"])}". It waits for a relay to there.`;
    return entriesNoteRefusal(db, namespace, { code: refusal.code, message });
  };
}
