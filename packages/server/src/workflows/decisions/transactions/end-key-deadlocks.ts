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

/** Each takes a transaction. Further ones follow in the next sweep. */
const PASSED_MAX = 100;

/** The steps of one sweep, by the names under which they are set aside. They do not depend on each other. */
export async function keyDeadlockSteps(
  db: Database,
  dependencies: RunDependencies,
  announce: (effects: Effects) => void,
): Promise<Readonly<Record<string, () => Promise<void>>>> {
  const waits = waitsToPass(await deadTicketWaits(db)).slice(0, PASSED_MAX);
  return {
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

async function pass(tx: Transaction, dependencies: RunDependencies, wait: Wait): Promise<Effects> {
  const { runId, holderId, jobId, key } = wait;
  const rows = await runLock(tx, [runId, holderId]);
  // Either run may have gone on before it was locked.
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
  const advanced = await advanceRuns(tx, dependencies, warned, () => [{ kind: "woken" }]);
  return mergeEffects([advanced, await wakeFirst(tx, [key])]);
}
