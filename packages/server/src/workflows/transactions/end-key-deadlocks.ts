/**
 * Ends deadlocks of ordered keys. Suppose that two runs each react to a dead job by calling a task under the key that the other one's
 * dead job blocks. Neither could end, so neither key would become free. One of them passes the other's dead job, and both get a warning.
 *
 * A sweep finds such cycles, because the runs and their children close them in separate transactions.
 */
import type { Database } from "../../db/db.ts";
import {
  deadTurnLend,
  deadTurnReclaim,
  deadTurnWaits,
} from "../../engine/store/limits/dead-turn.ts";
import { limitKeyLock } from "../../engine/store/limits/permit.ts";
import { mergeEffects, type Effects } from "../../engine/transactions/effects.ts";
import { locksOf } from "../../engine/transactions/key-locks.ts";
import { wakeFirst } from "../../engine/transactions/turns.ts";
import { waitsToPass } from "../domain/key-deadlocks.ts";
import { warn } from "../domain/repairs/unresolved.ts";
import { runLock } from "../store/run.ts";
import { advanceRuns } from "./advance-runs.ts";
import type { RunParts } from "./run-parts.ts";

/** Each takes a transaction. Further ones follow in the next sweep. */
const PASSED_MAX = 100;

export async function endKeyDeadlocks(db: Database, parts: RunParts): Promise<Effects> {
  const effects = [await wakeFirst(db, await deadTurnReclaim(db))];
  for (const wait of waitsToPass(await deadTurnWaits(db)).slice(0, PASSED_MAX)) {
    const { runId, holderId, jobId, key } = wait;
    const text = `Runs were waiting for each other's ordered keys. To end the deadlock, run ${runId} has passed the dead job ${jobId} of run ${holderId}. Set keyOnFailure on the step that has failed to decide this yourself.`;
    const passed = await db.transaction(async (tx) => {
      const rows = await runLock(tx, [runId, holderId]);
      // Either run may have gone on before it was locked.
      const isStuck = waitsToPass(await deadTurnWaits(tx)).some(
        (one) => one.runId === runId && one.jobId === jobId && one.key === key,
      );
      if (!isStuck) return [];
      await limitKeyLock(tx, locksOf([key]));
      if (!(await deadTurnLend(tx, wait))) return [];
      const warned = rows.map((row) => {
        const state = { ...row.state };
        warn(state, text);
        return { ...row, state };
      });
      const advanced = await advanceRuns(tx, parts, warned, () => [{ kind: "woken" }]);
      return [advanced, await wakeFirst(tx, [key])];
    });
    effects.push(...passed);
  }
  return mergeEffects(effects);
}
