import { newJobId } from "../../src/base/job-id.ts";
import type { Lane } from "../../src/engine/queues/dispatch/lane.ts";
import type { CheckedJob } from "../../src/engine/submit/dispatch/submit-check.ts";

/** A job that was checked and waits to be written. */
export function aCheckedJob(lane: Lane): CheckedJob {
  return {
    id: newJobId(0),
    lane,
    laneId: lane.id,
    workerId: undefined,
    priority: 0,
    input: "null",
    maxAttempts: 3,
    extra: undefined,
    keyed: undefined,
  };
}
