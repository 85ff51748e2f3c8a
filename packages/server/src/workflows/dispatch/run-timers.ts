/** Wakes runs whose timers are due. Every server does; the locks of the runs share out the work. */
import { ELSEWHERE_MS, nextDueIn } from "../../base/due-service.ts";
import { RUN_BATCH_MAX } from "../../base/limits.ts";
import type { Database } from "../../db/db.ts";
import type { Effects } from "../../engine/transactions/effects.ts";
import { timerNextDue } from "../store/timer.ts";
import { fireDueTimers } from "../transactions/fire-timers.ts";
import type { RunParts } from "../transactions/run-parts.ts";

/** One pass: wakes all runs that are due. @returns milliseconds until the next one is */
export async function fireTimersOnce(
  db: Database,
  parts: RunParts,
  announce: (effects: Effects) => void,
): Promise<number> {
  for (;;) {
    const dueInMs = await nextDueIn(timerNextDue(db));
    if (dueInMs > 0) return dueInMs;
    const { count, effects } = await fireDueTimers(db, parts, RUN_BATCH_MAX);
    announce(effects);
    if (count === 0) return ELSEWHERE_MS;
  }
}
