/**
 * Wakes the runs that new code may let continue: runs that were paused because other code did not fit their history, and runs that wait in
 * a step which the new code has removed.
 *
 * During a rolling deployment, an old worker can lease the job of a woken run and pause it again, or begin the removed wait. So the runs
 * are woken a second time when the rollout has ended.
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
  // The rollout is recorded before the wake. Otherwise the last old worker could lease a woken run's job and leave in between, and no
  // second wake would follow.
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
