import { UUID_PATTERN } from "../../../base/job-id.ts";

/** Says which work has started a job, run or app event, or has sent a message. An erasure follows that link. */
export interface Started {
  /** The id of a job, run or app event; `batch:` and the id of a job stands for that job's batch. An invalid value is ignored. */
  readonly startedBy?: string | undefined;
}

const STARTED_BY = new RegExp(`^(?:batch:)?${UUID_PATTERN}$`);

export function validStartedBy({ startedBy }: Started): string | undefined {
  return startedBy !== undefined && STARTED_BY.test(startedBy) ? startedBy : undefined;
}
