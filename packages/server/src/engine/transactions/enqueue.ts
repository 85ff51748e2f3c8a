import type { Db } from "../../db/db.ts";
import type { NewJob } from "../store/jobs/job-insert.ts";
import type { Receipt } from "../store/jobs/receipt.ts";
import { insertInOrder } from "./turns.ts";

/** Inserts jobs without keys. @returns the state of each, in order */
export async function enqueuePlain(
  db: Db,
  jobs: readonly NewJob[],
  receipts: readonly Receipt[] = [],
): Promise<readonly string[]> {
  const surprising = await insertInOrder(db, jobs, false, receipts);
  if (surprising.length === 0) return jobs.map(expectedState);
  const byId = new Map(surprising.map((row) => [row.id, row.state]));
  return jobs.map((job) => byId.get(job.id) ?? expectedState(job));
}

/** Of a new job that is neither delayed nor paused. */
export function expectedState({ workerId }: NewJob): string {
  return workerId === undefined ? "queued" : "running";
}
