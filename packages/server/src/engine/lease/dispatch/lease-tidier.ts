/** Merges and deletes lease batches, and removes long-running jobs from the ready index. Safe on every server at once. */
import { DELIVERY_MS_MAX } from "../../../base/limits.ts";
import type { Db } from "../../../db/db.ts";
import { leaseBatchTidy } from "../../jobs/store/lease-batch.ts";

/** Jobs in one statement. The end of one of these jobs waits for the statement, which takes 0.1 s if all of them still run. */
const JOBS_MAX = 5_000;
const BATCHES_MAX = 100;

/** One pass: tidies all lease batches that are old enough. */
export async function tidyLeasesOnce(db: Db): Promise<void> {
  while ((await leaseBatchTidy(db, DELIVERY_MS_MAX, BATCHES_MAX, JOBS_MAX)) > 0);
}
