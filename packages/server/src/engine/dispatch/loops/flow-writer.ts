/** Writes how many jobs came and ended here, for the charts of the dashboard. */
import type { Db } from "../../../db/db.ts";
import { jobMinuteAdd } from "../../store/jobs/job-minute.ts";
import type { JobTally } from "../job-tally.ts";

/** One pass. What could not be written counts for a later minute. */
export async function writeFlowsOnce(
  db: Db,
  tally: Pick<JobTally, "takeFlows" | "returnFlows">,
): Promise<void> {
  const flows = tally.takeFlows();
  if (flows.length === 0) return;
  try {
    await jobMinuteAdd(db, flows);
  } catch (error) {
    tally.returnFlows(flows);
    throw error;
  }
}
