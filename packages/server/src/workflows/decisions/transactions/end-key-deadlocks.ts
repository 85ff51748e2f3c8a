/**
 * Ends deadlocks of ordered keys. Suppose that two runs each react to a dead job by calling a task under the key that the other one's
 * dead job blocks. Neither could end, so neither key would become free. One of them passes the other's dead job, and both get a warning.
 *
 * A sweep finds such cycles, because the runs and their children close them in separate transactions.
 */
import type { Database } from "../../../db/db.ts";
import type { Transaction } from "../../../db/transaction.ts";
import {
  deadTicketLend,
  deadTicketReclaim,
  deadTicketWaits,
} from "../../../engine/ordering/store/dead-ticket.ts";
import { limitKeyLock } from "../../../engine/limits/store/permit.ts";
import {
  mergeEffects,
  NO_EFFECTS,
  type Effects,
} from "../../../engine/jobs/transactions/effects.ts";
import { locksOf } from "../../../engine/limits/transactions/key-locks.ts";
import { wakeFirst } from "../../../engine/ordering/transactions/tickets.ts";
import { waitsToPass } from "../../limits/domain/key-deadlocks.ts";
import { warn } from "../../runs/domain/unresolved.ts";
import { runLock } from "../../runs/store/run.ts";
import { advanceRuns } from "./advance-runs.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";

type Wait = Awaited<ReturnType<typeof deadTicketWaits>>[number];

/** The most waits that one sweep ends. Each needs a transaction, and further ones follow in the next sweep. */
const PASSED_MAX = 100;

/** The independent steps of one sweep, by name. A step that keeps failing is quarantined under its name, and does not stop the others. */
export async function keyDeadlockSteps(
  db: Database,
  dependencies: RunDependencies,
  announce: (effects: Effects) => void,
): Promise<Readonly<Record<string, () => Promise<void>>>> {
  const waits = waitsToPass(await deadTicketWaits(db)).slice(0, PASSED_MAX);
  return {
    // Once the run that has passed has no job left under the key, the lent ticket goes back to the run of the dead job.
    "lent keys": async () => announce(await wakeFirst(db, await deadTicketReclaim(db))),
    ...Object.fromEntries(
      [...Map.groupBy(waits, ({ runId }) => runId)].map(([runId, own]) => [
        `run ${runId}`,
        async () => {
          for (const wait of own)
            announce(await db.transaction((tx) => pass(tx, dependencies, wait)));
        },
      ]),
    ),
  };
}

/** Lets one waiting run pass the dead job of another run, by lending it that job's ticket. Both runs get a warning. */
async function pass(tx: Transaction, dependencies: RunDependencies, wait: Wait): Promise<Effects> {
  const { runId, holderId, jobId, key } = wait;
  const rows = await runLock(tx, [runId, holderId]);
  // The cycle was found without locks, and either run may have gone on since. Passing a dead job breaks the order of its key, so it is
  // allowed only while the deadlock still exists.
  const isStuck = waitsToPass(await deadTicketWaits(tx)).some(
    (one) => one.runId === runId && one.jobId === jobId && one.key === key,
  );
  if (!isStuck) return NO_EFFECTS;
  await limitKeyLock(tx, locksOf([key]));
  if (!(await deadTicketLend(tx, wait))) return NO_EFFECTS;
  const text = `Runs were waiting for each other's ordered keys. To end the deadlock, run ${runId} has passed the dead job ${jobId} of run ${holderId}. Set keyOnFailure on the step that has failed to decide this yourself.`;
  const warned = rows.map((row) => {
    const state = { ...row.state };
    warn(state, text);
    return { ...row, state };
  });
  // The `woken` event makes each run decide, which stores its state with the warning.
  const advanced = await advanceRuns(tx, dependencies, warned, () => [{ kind: "woken" }]);
  return mergeEffects([advanced, await wakeFirst(tx, [key])]);
}
