import { TRANSITIONS, type JobState } from "../../src/engine/jobs/domain/job.ts";

/** Tells whether a job may go from one state to another in one step. */
export function canTransition(from: JobState, to: JobState): boolean {
  return (TRANSITIONS[from] as readonly JobState[]).includes(to);
}
