import type { Database } from "../../src/db/db.ts";
import { beginPause, endPause } from "../../src/engine/changes/transactions/change-pauses.ts";

/** Pauses a queue of the namespace "default". */
export async function pauseQueue(db: Database, name: string, reason?: string): Promise<void> {
  await beginPause(db, 1, { kind: "queue", name, reason, by: "a test" });
}

export async function resumeQueue(db: Database, name: string): Promise<void> {
  await endPause(db, 1, { kind: "queue", name });
}
