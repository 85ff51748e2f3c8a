/** Keeps the batches of leases few, and what runs for long out of the index of ready jobs. Safe on every server at once. */
import { DELIVERY_MS_MAX } from "../../../base/limits.ts";
import type { Db } from "../../../db/db.ts";
import { leaseBatchTidy } from "../../jobs/store/lease-batch.ts";

/** Of one statement. The end of one of its jobs waits for it: 0.1 s when all of them last. */
const JOBS_MAX = 5_000;
const BATCHES_MAX = 100;

/** One pass: looks through all batches that rested for long enough. */
export async function tidyLeasesOnce(db: Db): Promise<void> {
  while ((await leaseBatchTidy(db, DELIVERY_MS_MAX, BATCHES_MAX, JOBS_MAX)) > 0);
}
