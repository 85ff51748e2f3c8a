/**
 * The loop that carries out bulk changes. Each pass does one step of the change that has waited longest, so a large change cannot starve
 * the others. Progress is in the database, so any server can continue what another one began.
 */
import { reasonOf } from "../../../base/error-reason.ts";
import { BULK_CHANGE_TRIES_MAX, SLOW_POLL_MS } from "../../../base/limits.ts";
import type { Database } from "../../../db/db.ts";
import { isDatabaseTrouble } from "../../../db/errors.ts";
import { bulkChangeDefer, bulkChangeEnd, bulkChangeNext } from "../store/bulk-change.ts";
import { stepBulkChange, type BulkStepDependencies } from "../transactions/change-bulk.ts";
import type { Effects } from "../../jobs/transactions/effects.ts";

/** For the id of each bulk change, how many consecutive tries of the change's next step have failed on this server because of the database. */
export type FailedSteps = Map<string, number>;

/** One step of one change. @param failures of earlier calls @returns milliseconds until the next one */
export async function changeBulkOnce(
  db: Database,
  dependencies: BulkStepDependencies,
  announce: (effects: Effects) => void,
  failures: FailedSteps,
): Promise<number> {
  const id = await bulkChangeNext(db);
  if (id === undefined) return SLOW_POLL_MS;
  try {
    const effects = await stepBulkChange(db, dependencies, id);
    failures.delete(id);
    // The change has ended, or another server is doing a step of it and will look for the next step itself.
    if (effects === undefined) return SLOW_POLL_MS;
    announce(effects);
    return 0;
  } catch (error) {
    const reason = reasonOf(error);
    if (!isDatabaseTrouble(error)) {
      // The error is not transient. The step would fail again and again, and keep the other changes waiting.
      await bulkChangeEnd(db, id, "failed", reason);
      throw error;
    }
    // Lets the other changes go first. If this statement fails too, the database is unavailable, and the try does not count against the
    // change.
    await bulkChangeDefer(db, id);
    const tries = (failures.get(id) ?? 0) + 1;
    failures.set(id, tries);
    if (tries >= BULK_CHANGE_TRIES_MAX) {
      const message = `The database did not carry out the next step in ${tries} tries: ${reason}. Try a narrower filter.`;
      await bulkChangeEnd(db, id, "failed", message);
      failures.delete(id);
    }
    throw error;
  }
}
