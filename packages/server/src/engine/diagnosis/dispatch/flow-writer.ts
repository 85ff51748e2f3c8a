/** Writes how many jobs came and ended here, for the charts of the dashboard, and which tasks lost attempts. */
import type { Db } from "../../../db/db.ts";
import { jobMinuteAdd } from "../store/job-minute.ts";
import { incidentNoteTasks } from "../../risks/store/risk.ts";
import type { JobTally } from "../../outcomes/dispatch/job-tally.ts";

/** Writes how many jobs have arrived and ended on this server. If a write fails, the counts go back to the tally, and are added to a later minute. */
export async function writeFlowsOnce(
  db: Db,
  tally: Pick<JobTally, "takeFlows" | "returnFlows">,
): Promise<void> {
  const flows = tally.takeFlows();
  if (flows.length === 0) return;
  try {
    const lostIn = flows.filter(({ lostCount }) => lostCount > 0).map(({ laneId }) => laneId);
    await incidentNoteTasks(db, "attempt_lost", lostIn);
    await jobMinuteAdd(db, flows);
  } catch (error) {
    tally.returnFlows(flows);
    throw error;
  }
}
