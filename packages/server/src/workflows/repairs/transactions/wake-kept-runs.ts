/**
 * A server of 0.4 does not pass a step that an operator has kept. If the step before it ends on such a server, the run has no job and no timer
 * left, and would wait for ever. So current servers wake every run that has such a step. A run that must still wait stays as it is.
 */
import type { Db } from "../../../db/db.ts";
import { NO_EFFECTS, type Effects } from "../../../engine/jobs/transactions/effects.ts";
import { resumeTimer, timerInsert } from "../../runs/store/timer.ts";
import { runsWithKeptSteps } from "../store/kept-run.ts";

/** Does not resume a run that is paused. */
export async function wakeKeptRuns(db: Db): Promise<Effects> {
  const runs = await runsWithKeptSteps(db);
  if (runs.length === 0) return NO_EFFECTS;
  await timerInsert(
    db,
    runs.map(({ id }) => resumeTimer(id, "woken")),
  );
  return { timerInMs: 0 };
}
