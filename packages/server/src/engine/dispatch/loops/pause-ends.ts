/** Ends pauses whose time is over. */
import { nextDueIn } from "../../../base/due-service.ts";
import type { Database } from "../../../db/db.ts";
import { pauseNextOver } from "../../store/pause.ts";
import { endPausesOver } from "../../transactions/change-pauses.ts";
import type { Effects } from "../../transactions/effects.ts";

/** One pass. @returns milliseconds until the next one */
export async function endPausesOnce(
  db: Database,
  announce: (effects: Effects) => void,
): Promise<number> {
  for (;;) {
    const next = await pauseNextOver(db);
    const dueInMs = await nextDueIn(Promise.resolve(next));
    const [first] = next;
    if (first === undefined || dueInMs > 0) return dueInMs;
    announce(await endPausesOver(db, first.namespace_id));
  }
}
