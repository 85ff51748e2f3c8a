/** Lets jobs go on that wait for a rate, or for a key that was closed for a time. */
import { ELSEWHERE_MS, nextDueIn } from "../../../base/due-service.ts";
import { SWEEP_BATCH_MAX } from "../../../base/limits.ts";
import type { Database } from "../../../db/db.ts";
import { limitKeyNextOpening } from "../../store/limits/permit.ts";
import type { Effects } from "../../transactions/effects.ts";
import { openKeys } from "../../transactions/permits.ts";

/** One pass: opens all keys whose time has come. @returns milliseconds until the next one opens */
export async function openKeysOnce(
  db: Database,
  announce: (effects: Effects) => void,
): Promise<number> {
  for (;;) {
    const dueInMs = await nextDueIn(limitKeyNextOpening(db));
    if (dueInMs > 0) return dueInMs;
    const { count, effects } = await openKeys(db, SWEEP_BATCH_MAX);
    announce(effects);
    if (count === 0) return ELSEWHERE_MS;
  }
}
