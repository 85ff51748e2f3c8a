import type { Database } from "../../../db/db.ts";
import { isOutage, isUnavailable } from "../../../db/errors.ts";
import { quarantineClear, quarantineNote } from "../store/quarantine.ts";

/** The independent steps of a pass, by the names under which their failures are recorded. */
export type Steps = Readonly<Record<string, () => Promise<unknown>>>;

/**
 * Runs steps one at a time. A step that fails gets a quarantine record, and the others still run.
 *
 * @throws the first failure, after the last step; at once when the database is unavailable
 */
export async function runApart(db: Database, loop: string, steps: Steps): Promise<void> {
  const failures: unknown[] = [];
  for (const [item, step] of Object.entries(steps)) {
    try {
      await step();
      // Clearing at the end of the pass could delete a newer failure that another server has recorded.
      await quarantineClear(db, loop, item);
    } catch (error) {
      if (isUnavailable(error)) throw error;
      failures.push(error);
      if (!isOutage(error)) await quarantineNote(db, { loop, item, error, isRetried: true });
    }
  }
  if (failures.length > 0) throw failures[0];
}
