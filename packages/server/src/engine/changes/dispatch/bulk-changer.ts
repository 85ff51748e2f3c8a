/** Carries out changes of many jobs, step by step and in turn. Any server can go on with what another one began. */
import { reasonOf } from "../../../base/error-reason.ts";
import { BULK_CHANGE_TRIES_MAX, SLOW_POLL_MS } from "../../../base/limits.ts";
import type { Database } from "../../../db/db.ts";
import { isDatabaseTrouble } from "../../../db/errors.ts";
import { bulkChangeDefer, bulkChangeEnd, bulkChangeNext } from "../store/bulk-change.ts";
import { stepBulkChange, type BulkStepDependencies } from "../transactions/change-bulk.ts";
import type { Effects } from "../../jobs/transactions/effects.ts";

/** By the id of a change: how many tries of its next step the database has not carried out. */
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
    // Another server works on it, and looks for the next one itself.
    if (effects === undefined) return SLOW_POLL_MS;
    announce(effects);
    return 0;
  } catch (error) {
    const reason = reasonOf(error);
    if (!isDatabaseTrouble(error)) {
      // It would fail again and again, and keep the others waiting.
      await bulkChangeEnd(db, id, "failed", reason);
      throw error;
    }
    // When this fails too, the database is unavailable, and the step is not to blame.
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
