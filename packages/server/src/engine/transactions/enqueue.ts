import type { Database, Db } from "../../db/db.ts";
import type { NewJob } from "../store/jobs/job-insert.ts";
import type { Receipt } from "../store/jobs/receipt.ts";
import { decideStarts } from "./permits.ts";
import { findPlaces, takePlaces } from "./place-shared.ts";
import { insertInOrder, isOrdered } from "./turns.ts";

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

/** Inserts jobs with limits. @returns the state of each, in order */
export function enqueueLimited(
  database: Database,
  jobs: readonly NewJob[],
  receipts: readonly Receipt[] = [],
): Promise<readonly string[]> {
  if (!jobs.some((job) => (job.workerId ?? job.extra?.share) !== undefined || isOrdered(job)))
    return enqueuePlain(database, jobs, receipts);
  return database.transaction(async (tx) => {
    const places = await findPlaces(tx, jobs);
    const { ids, take } = await decideStarts(tx, jobs);
    const rows = jobs.map((job) => (ids.has(job.id) ? job : { ...job, workerId: undefined }));
    const states = await enqueuePlain(tx, rows, receipts);
    await take(jobs.filter((_, index) => states[index] === "running"));
    await takePlaces(tx, jobs, states, places);
    return states;
  });
}

/** Of a new job that is neither delayed nor paused. */
export function expectedState({ workerId }: NewJob): string {
  return workerId === undefined ? "queued" : "running";
}
