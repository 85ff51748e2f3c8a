/**
 * Wakes the runs that new code may let go on: those that other code has paused, and those that wait in a removed step. During a
 * rolling deployment, old code can take the job of such a run, or begin that wait. So they are woken again when it has ended.
 */
import type { Among } from "../../../db/among.ts";
import type { Database, Db } from "../../../db/db.ts";
import { NO_EFFECTS, type Effects } from "../../../engine/jobs/transactions/effects.ts";
import { runsMismatched, runsWaitingIn } from "../../functions/store/function-record.ts";
import {
  rolloutPut,
  rolloutTakeEnded,
  type Rollout,
} from "../../functions/store/function-rollout.ts";
import { resumeTimer, timerInsert } from "../../runs/store/timer.ts";

/** Called when a worker registers a function. */
export async function wakeForNewCode(db: Db, rollout: Rollout): Promise<Effects> {
  // Before the wake: the last old worker can take its job and leave.
  await rolloutPut(db, rollout);
  return wakeRuns(db, rollout);
}

/** Wakes the runs of one function whose rollout may have ended. */
export function wakeAfterRollout(
  db: Database,
  among: Among,
): Promise<{ readonly count: number; readonly effects: Effects }> {
  return db.transaction(async (tx) => {
    const ended = await rolloutTakeEnded(tx, among);
    if (ended === undefined) return { count: 0, effects: NO_EFFECTS };
    return { count: 1, effects: await wakeRuns(tx, ended) };
  });
}

async function wakeRuns(
  db: Db,
  { namespaceId, workflow, removedSteps }: Rollout,
): Promise<Effects> {
  const runs = [
    ...(await runsMismatched(db, namespaceId, workflow)),
    ...(await runsWaitingIn(db, namespaceId, workflow, removedSteps)),
  ];
  if (runs.length === 0) return NO_EFFECTS;
  await timerInsert(
    db,
    runs.map(({ id }) => resumeTimer(id, "resumed")),
  );
  return { timerInMs: 0 };
}
