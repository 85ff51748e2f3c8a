import type { Database } from "../../../db/db.ts";
import { isOutage, isUnavailable } from "../../../db/errors.ts";
import { quarantineClear, quarantineNote } from "../store/quarantine.ts";

/** Steps of a pass that do not depend on each other, by the names under which they are set aside. */
export type Steps = Readonly<Record<string, () => Promise<unknown>>>;

/**
 * Runs steps in turn. One that fails is recorded, and the others run all the same.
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
